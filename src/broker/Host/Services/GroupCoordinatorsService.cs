using Akka.Actor;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Groups.Sharing;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Host.Services;

/// <summary>
/// The coordinators of consumer groups, one for each partition of the offsets topic that this broker leads.
/// </summary>
internal sealed class GroupCoordinatorsService(
    ActorSystem system,
    StaticSettings settings,
    ReplicaHost replicas,
    MetadataStore metadata,
    CoordinatorDirectory coordinators,
    ShareStates shares)
    : INodeService
{
    public const string ServiceName = "group-coordinators";

    public string Name => ServiceName;

    public Func<Guid> NewMemberId { get; init; } = Guid.NewGuid;

    /// <summary>The logs must be loaded first, because a coordinator replays its partition's log.</summary>
    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    /// <summary>Starts the coordinator manager. It needs no stop, because it ends with the actor system.</summary>
    public Task StartAsync(CancellationToken stopping)
    {
        var manager = system.ActorOf(
            CoordinatorManager.Props(CreateCoordinatorKind(), replicas.Directory, coordinators), "group-coordinators");
        metadata.Observe(change => PurgeOffsetsOfDeletedTopics(manager, change.DeletedTopics));
        return Task.CompletedTask;
    }

    private CoordinatorActor.Kind CreateCoordinatorKind()
    {
        var groupSettings = GroupSettings.From(settings);
        var codec = (CompressionCodec)settings.GetInt("offsets.topic.compression.codec");
        return new CoordinatorActor.Kind(
            TopicNames.ConsumerOffsets,
            () => new GroupCoordinator(groupSettings, NewMemberId, () => metadata.Current)
            {
                ExpiryTime = replicas.ExpiryTime,
            },
            codec,
            replicas.Contact,
            replicas.RecordTime)
        {
            Calls = new ShareStateCalls(shares, replicas.Time),
            Readers = CoordinatorActor.Kind.CreateReaders(replicas.LogDirectories.Threads),
        };
    }

    private static void PurgeOffsetsOfDeletedTopics(IActorRef manager, IReadOnlyCollection<TopicImage> deleted)
    {
        if (deleted.Count > 0)
        {
            var topics = deleted.Select(topic => topic.Name).ToList();
            var message = new CoordinatorManager.TopicsDeleted(
                (coordinator, now, effects) => ((GroupCoordinator)coordinator).TopicsDeleted(topics, now, effects));
            manager.Tell(message, ActorRefs.NoSender);
        }
    }
}

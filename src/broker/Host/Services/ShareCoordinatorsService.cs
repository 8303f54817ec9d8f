using Akka.Actor;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Host.Services;

/// <summary>
/// The coordinators that store the progress of share groups, one for each partition of the state topic that this broker
/// leads.
/// </summary>
internal sealed class ShareCoordinatorsService(
    ActorSystem system,
    StaticSettings settings,
    ReplicaHost replicas,
    MetadataStore metadata,
    CoordinatorDirectory coordinators) : INodeService
{
    public const string ServiceName = "share-coordinators";

    public string Name => ServiceName;

    /// <summary>The logs must be loaded first, because a coordinator replays its partition's log.</summary>
    public IReadOnlyList<string> After => [PartitionLogsService.ServiceName];

    /// <summary>Starts the coordinator manager. It needs no stop, because it ends with the actor system.</summary>
    public Task StartAsync(CancellationToken stopping)
    {
        var shareSettings = ShareSettings.From(settings);
        var codec = (CompressionCodec)settings.GetInt("share.coordinator.state.topic.compression.codec");
        var kind = new CoordinatorActor.Kind(
            TopicNames.ShareGroupState,
            () => new ShareCoordinator(shareSettings),
            codec,
            replicas.Contact,
            replicas.RecordTime)
        {
            Calls = new ShareLogCalls(replicas, metadata),
            Readers = CoordinatorActor.Kind.CreateReaders(replicas.LogDirectories.Threads),
        };
        var manager = system.ActorOf(CoordinatorManager.Props(kind, replicas.Directory, coordinators), ServiceName);
        metadata.Observe(change => NotifyTopicsDeleted(manager, change.DeletedTopics));
        return Task.CompletedTask;
    }

    private static void NotifyTopicsDeleted(IActorRef manager, IReadOnlyCollection<TopicImage> deleted)
    {
        if (deleted.Count > 0)
        {
            var topics = deleted.Select(topic => topic.Id).ToList();
            manager.Tell(
                new CoordinatorManager.TopicsDeleted(
                    (coordinator, _, effects) => ((ShareCoordinator)coordinator).TopicsDeleted(topics, effects)),
                ActorRefs.NoSender);
        }
    }
}

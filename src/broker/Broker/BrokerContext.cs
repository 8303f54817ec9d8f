using Microsoft.Extensions.Logging;
using Milena.Broker.Producing;
using Milena.Broker.Telemetry;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security.Quotas;
using Milena.Security.Rules;
using Milena.Settings;

namespace Milena.Broker;

/// <summary>
/// What the handlers share: this node's view of the cluster and its own replicas. Made once, at start.
/// </summary>
public sealed record BrokerContext(
    int BrokerId,
    string ClusterId,
    StaticSettings Settings,
    ConfigResolver Configs,
    MetadataStore Metadata,
    ControllerClient Controller,
    ReplicaHost Replicas,
    TimeProvider Time,
    ILoggerFactory Logs)
{
    private static readonly TimeSpan MaxLeaderWait = TimeSpan.FromSeconds(5);

    /// <summary>Writes any report but that on access. Null if the broker is not hosted in a full node.</summary>
    public Func<ReportKind, Task<string>>? Report { get; init; }

    /// <summary>Null if the broker is not hosted in a full node, or has no authorizer.</summary>
    public Func<AccessReport>? ReportAccess { get; init; }

    /// <summary>The directory whose groups the authorizer uses; null for none.</summary>
    public IUserGroups? UserGroups { get; init; }

    /// <inheritdoc cref="MetadataCatchUp.TryAsync"/>
    public Func<Task<bool>> TryCatchUpAsync { get; init; } = () => Task.FromResult(true);

    /// <summary>Provides group offsets from mirror sources. Null if the broker is not hosted in a full node.</summary>
    public Groups.ISourceOffsets? SourceOffsets { get; init; }

    /// <summary>The adjustable log levels. Null if the hosting program supplies its own loggers.</summary>
    public LogLevels? LogLevels { get; init; }

    /// <summary>Receives the metrics that clients push. Null if no receiver is configured.</summary>
    public IClientMetricsReceiver? ClientMetrics { get; init; }

    /// <summary>
    /// Validates a settings change against this broker's listeners. The arguments are the resulting metadata image and
    /// the name of the listener that received the request. Returns an error message, or null if the change is valid.
    /// </summary>
    public Func<MetadataImage, string, string?> ListenersError { get; init; } = (_, _) => null;

    /// <summary>The progress of mirrored partitions. Null if the broker does not fetch for mirrors.</summary>
    public IMirrorProgress? MirrorProgress { get; init; }

    /// <summary>Null if the broker is not hosted in a full node.</summary>
    public Mirrors.IMirrorSupervisors? MirrorSupervisors { get; init; }

    public Sharing.DeadLetterFailures DeadLetterFailures { get; init; } = new();

    public MetadataImage Image => Metadata.Current;

    internal ActiveSiteRule ActiveSite { get; } = new(Metadata, BrokerId, Time);

    private RejectionLog Rejections { get; } = new(Logs.CreateLogger<RejectionLog>(), Time);

    /// <summary>The client quotas. One instance counts for all listeners.</summary>
    /// <remarks>
    /// The burst covers <c>quota.window.num</c> - 1 windows, because Kafka averages a new client's usage over that
    /// time.
    /// </remarks>
    public ClientQuotas Quotas { get; } = new(
        () => Metadata.Current.Access.Quotas,
        TimeSpan.FromSeconds(Settings.GetInt("quota.window.size.seconds"))
            * Math.Max(1, Settings.GetInt("quota.window.num") - 1),
        Time)
    {
        Sample = TimeSpan.FromSeconds(Settings.GetInt("quota.window.size.seconds")),
    };

    /// <summary>The quotas of created and deleted partitions, which have windows of their own.</summary>
    internal ClientQuotas MutationQuotas { get; } = new(
        () => Metadata.Current.Access.Quotas,
        TimeSpan.FromSeconds(Settings.GetInt("controller.quota.window.size.seconds"))
            * Settings.GetInt("controller.quota.window.num"),
        Time);

    /// <inheritdoc cref="RejectionLog.ReportOutcome"/>
    /// <param name="topic">Empty if the request names the topic by its id.</param>
    internal void LogRejection(RequestContext client, Guid topicId, ErrorCode error, string? reason, string topic = "")
    {
        if (error == ErrorCode.None)
        {
            return;
        }

        if (ResolveTopic(ref topic, topicId) != ErrorCode.None)
        {
            topic = Uuid.ToText(topicId);
        }

        Rejections.ReportOutcome(topic, client.ClientId, error, reason);
    }

    /// <inheritdoc cref="ClientQuotas.FindFetchAllowance"/>
    internal int? FindFetchAllowance(RequestContext client) =>
        Quotas.FindFetchAllowance(client.Connection.Principal, client.ClientId);

    /// <summary>
    /// The address at which clients of a listener reach a broker; null if the broker is unknown, fenced or lacks that
    /// listener.
    /// </summary>
    public BrokerEndPoint? EndPointOf(int brokerId, string listenerName)
    {
        if (!Image.Brokers.TryGetValue(brokerId, out var broker) || broker.Fenced)
        {
            return null;
        }

        return broker.EndPoint(listenerName);
    }

    /// <summary>
    /// Sets the topic name from the topic id, if the request carries an id. Otherwise the name stays as it is.
    /// </summary>
    public ErrorCode ResolveTopic(ref string name, Guid topicId)
    {
        if (topicId == Guid.Empty)
        {
            return ErrorCode.None;
        }

        if (Image.FindTopic(topicId) is not { } topic)
        {
            return ErrorCode.UnknownTopicId;
        }

        name = topic.Name;
        return ErrorCode.None;
    }

    /// <summary>
    /// Waits, for a bounded time, until the replicas of these topics that this broker leads have started. A client that
    /// learns of a topic too early gets NOT_LEADER_OR_FOLLOWER, and may then resend its in-flight requests out of
    /// order.
    /// </summary>
    public async Task WhenLeadingAsync(IEnumerable<string> topics)
    {
        var image = Image;
        var ledPartitions = new List<(Guid TopicId, int Partition)>();
        foreach (var topic in topics.Select(image.FindTopic).OfType<TopicImage>())
        {
            for (var partition = 0; partition < topic.Partitions.Length; partition++)
            {
                if (topic.Partitions[partition].Leader == BrokerId)
                {
                    ledPartitions.Add((topic.Id, partition));
                }
            }
        }

        if (!ledPartitions.TrueForAll(entry => Replicas.Directory.IsLeading(entry.TopicId, entry.Partition)))
        {
            await Replicas.Directory.WhenLeadingAsync(ledPartitions, MaxLeaderWait, Time);
        }
    }

    /// <summary>
    /// Whether the metadata makes this broker the partition's leader, and the local replica has just taken over or is
    /// about to. Called after the replica has reported that it is not the leader.
    /// </summary>
    public bool IsAboutToLead(Guid topicId, int partition)
    {
        if (Image.FindTopic(topicId)?.Find(partition) is not { } registration || registration.Leader != BrokerId)
        {
            return false;
        }

        if (Replicas.Directory.Find(topicId, partition) is not { Leadership: { IsLeader: false } leadership })
        {
            // The replica is still starting, or has become the leader meanwhile.
            return true;
        }

        if (leadership.Epoch < registration.LeaderEpoch)
        {
            return true;
        }

        var isOnlineWithoutLeader = leadership is { Leader: PartitionRegistration.NoLeader, IsOffline: false };
        return isOnlineWithoutLeader && leadership.Epoch == registration.LeaderEpoch;
    }

    /// <summary>The replica that must respond for a partition, or why there is none.</summary>
    /// <param name="anyReplica">True if a follower may respond too.</param>
    public ErrorCode FindLeader(
        TopicPartition partition, int currentLeaderEpoch, out Replica? replica, bool anyReplica = false)
    {
        replica = null;
        if (Image.FindTopic(partition.Topic) is not { } topic)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        return FindLeader(topic.Id, partition.Partition, currentLeaderEpoch, out replica, anyReplica);
    }

    /// <inheritdoc cref="FindLeader(TopicPartition, int, out Replica?, bool)"/>
    public ErrorCode FindLeader(
        Guid topicId, int partition, int currentLeaderEpoch, out Replica? replica, bool anyReplica = false)
    {
        replica = Replicas.Directory.Find(topicId, partition);
        if (replica is not null)
        {
            return anyReplica ? replica.CheckReplica(currentLeaderEpoch) : replica.CheckLeader(currentLeaderEpoch);
        }

        if (Image.FindTopic(topicId)?.Find(partition) is null)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        // Known to the cluster, but not here: either another broker leads it, or its replica is still starting.
        return ErrorCode.NotLeaderOrFollower;
    }
}

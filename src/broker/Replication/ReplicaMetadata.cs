using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;
using Milena.Tier;

namespace Milena.Replication;

/// <summary>
/// What the committed metadata says about this broker and its replicas. Each call reads the current image.
/// </summary>
/// <remarks>Safe for several threads.</remarks>
public sealed class ReplicaMetadata(int brokerId, MetadataStore store, ConfigResolver configs)
{
    private readonly LogSettingsSource _settings = new(store, configs);

    public int BrokerId => brokerId;

    public MetadataImage Current => store.Current;

    /// <summary>The epoch in which this broker is registered, null while it is not.</summary>
    public long? BrokerEpoch => BrokerOf(brokerId)?.Epoch;

    /// <summary>The registration of a broker, null for one that is not registered.</summary>
    public BrokerRegistration? BrokerOf(int id) => store.Current.Brokers.GetValueOrDefault(id);

    /// <summary>The registration of a replica's partition, null where the partition does not exist.</summary>
    public PartitionRegistration? RegistrationOf(ReplicaId id) =>
        store.Current.FindTopic(id.TopicId)?.Find(id.Partition);

    /// <summary>False once the replica's topic is deleted, or a reassignment has taken the replica away.</summary>
    public bool IsAssigned(ReplicaId id) => RegistrationOf(id)?.Replicas.Contains(id.BrokerId) == true;

    /// <summary>The replica's partition by its topic's name, null where the partition does not exist.</summary>
    public TopicPartition? PartitionOf(ReplicaId id)
    {
        var topic = store.Current.FindTopic(id.TopicId);
        if (topic?.Find(id.Partition) is null)
        {
            return null;
        }

        return new TopicPartition(topic.Name, id.Partition);
    }

    /// <summary>The log settings of a topic, resolved from topic settings, broker settings and defaults.</summary>
    public LogSettings SettingsOf(string topic) => _settings.Of(topic);

    /// <summary>The topic's log settings, with what a mirror adds for one partition.</summary>
    public LogSettings SettingsOf(TopicPartition partition) => ForPartition(SettingsOf(partition.Topic), partition);

    /// <inheritdoc cref="SettingsOf(TopicPartition)"/>
    public LogSettings ForPartition(LogSettings settings, TopicPartition partition)
    {
        var image = store.Current;
        if (image.FindTopic(partition.Topic) is not { } topic)
        {
            return settings;
        }

        return MirrorRole.AdjustLogSettings(settings, image.Mirrors, topic.Id, partition.Partition);
    }

    /// <summary>The last truncation that a mirror of this cluster has ordered for a partition.</summary>
    internal PartitionTruncation? FindTruncation(ReplicaId id) =>
        store.Current.Mirrors.FindTruncation(id.TopicId, id.Partition)?.Truncation;

    /// <summary>Adds to a log's end the records that a failback has ordered to remove.</summary>
    internal LogTail DescribeTail(ReplicaId id, EpochEnd end)
    {
        var tail = new LogTail(end.EndOffset, end.Epoch);
        // The order to truncate stays in the metadata also if it was declined. A blank log keeps all that it can.
        if (tail.EndOffset == 0 || FindTruncation(id) is not { } truncation)
        {
            return tail;
        }

        return tail with { Cut = new(truncation.LeaderEpoch, truncation.Offset, truncation.SavedEndOffset) };
    }

    internal bool IsOrderedToTruncate(ReplicaId id) =>
        store.Current.Mirrors.FindTruncation(id.TopicId, id.Partition)?.LeaderId == id.BrokerId;

    public bool AllowsUncleanElection(string topic) =>
        bool.Parse(configs.TopicValue(store.Current, topic, "unclean.leader.election.enable")!);

    /// <param name="image">The same image from which the ISR is taken, because leaders compare the two.</param>
    public int? FindMinInSyncReplicas(MetadataImage image, string topic) => configs.FindMinInSyncReplicas(image, topic);

    /// <summary>The minimum ISR size of a partition in the current image; 1 if the partition is deleted.</summary>
    public int MinInSyncReplicasOf(TopicPartition partition)
    {
        var image = store.Current;
        return image.FindTopic(partition.Topic)?.Find(partition.Partition) is { } registration
            ? MinInSyncReplicas.Of(registration, FindMinInSyncReplicas(image, partition.Topic))
            : 1;
    }
}

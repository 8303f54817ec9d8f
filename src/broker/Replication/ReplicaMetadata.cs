using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>What the committed metadata says of this broker and its replicas, at the moment of each question.</summary>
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
    public PartitionRegistration? RegistrationOf(ReplicaId id) => store.Current.FindTopic(id.TopicId)?.Find(id.Partition);

    /// <summary>The replica's partition by its topic's name, null where the partition does not exist.</summary>
    public TopicPartition? PartitionOf(ReplicaId id) =>
        store.Current.FindTopic(id.TopicId) is { } topic && topic.Find(id.Partition) is not null ? new TopicPartition(topic.Name, id.Partition) : null;

    /// <summary>What a topic's settings, in all their layers, ask of its logs.</summary>
    public LogSettings SettingsOf(string topic) => _settings.Of(topic);

    /// <param name="image">The one that also says which replicas are in sync: leaders compare the two.</param>
    public int MinInSyncReplicasOf(MetadataImage image, string topic) => _settings.MinInSyncReplicas(image, topic);
}

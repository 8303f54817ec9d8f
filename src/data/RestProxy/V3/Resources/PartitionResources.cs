using Milena.Model;

namespace Milena.RestProxy.V3.Resources;

internal sealed record PartitionData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string TopicName,
    int PartitionId,
    Link? Leader,
    Link Replicas,
    Link Reassignment)
{
    public const string Name = "KafkaPartition";

    public static PartitionData Of(Place topic, string clusterId, string topicName, PartitionDescription partition)
    {
        var place = topic.AppendItem("partitions", "partition", partition.Partition);
        return new PartitionData(
            Name,
            place.Metadata,
            clusterId,
            topicName,
            partition.Partition,
            partition.Leader is { } leader ? place.AppendItem("replicas", "replica", leader).Link : null,
            place.AppendPath("replicas").Link,
            place.AppendPath("reassignment").Link);
    }
}

internal sealed record PartitionWithOffsetsData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string TopicName,
    int PartitionId,
    long? EarliestOffset,
    long? LatestOffset);

internal sealed record ReplicaData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string TopicName,
    int PartitionId,
    int BrokerId,
    bool IsLeader,
    bool IsInSync,
    Link Broker)
{
    public const string Name = "KafkaReplica";

    public static ReplicaData Of(
        Place cluster, string clusterId, string topicName, PartitionDescription partition, int broker) => new(
        Name,
        cluster.AppendItem("topics", "topic", topicName)
            .AppendItem("partitions", "partition", partition.Partition)
            .AppendItem("replicas", "replica", broker)
            .Metadata,
        clusterId,
        topicName,
        partition.Partition,
        broker,
        IsLeader: partition.Leader == broker,
        IsInSync: partition.InSyncReplicas.Contains(broker),
        cluster.AppendItem("brokers", "broker", broker).Link);
}

internal sealed record ReassignmentData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string TopicName,
    int PartitionId,
    IReadOnlyList<int> AddingReplicas,
    IReadOnlyList<int> RemovingReplicas,
    Link Replicas)
{
    public const string Name = "KafkaReassignment";

    public static ReassignmentData Of(
        Place cluster, string clusterId, TopicPartition partition, Reassignment reassignment)
    {
        var place = cluster.AppendItem("topics", "topic", partition.Topic)
            .AppendItem("partitions", "partition", partition.Partition);
        return new ReassignmentData(
            Name,
            place.AppendPath("reassignment").Metadata,
            clusterId,
            partition.Topic,
            partition.Partition,
            reassignment.Adding,
            reassignment.Removing,
            place.AppendPath("replicas").Link);
    }
}

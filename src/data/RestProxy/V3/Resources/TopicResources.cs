namespace Milena.RestProxy.V3.Resources;

internal sealed record TopicData(
    string Kind,
    Metadata Metadata,
    string ClusterId,
    string TopicName,
    bool IsInternal,
    int ReplicationFactor,
    int PartitionsCount,
    Link Partitions,
    Link Configs,
    Link PartitionReassignments,
    IReadOnlyList<string> AuthorizedOperations)
{
    public const string Name = "KafkaTopic";

    public static TopicData Of(Place cluster, string clusterId, TopicDescription topic)
    {
        var partitionCount = topic.Partitions.Count;
        var replicationFactor = partitionCount == 0 ? 0 : topic.Partitions[0].Replicas.Count;
        var operations = topic.AuthorizedOperations?.Order().Select(operation => Names.Of(operation)).ToList();
        return Of(cluster, clusterId, topic.Name, topic.IsInternal, replicationFactor, partitionCount, operations);
    }

    public static TopicData Of(
        Place cluster,
        string clusterId,
        string name,
        bool isInternal,
        int replicationFactor,
        int partitions,
        IReadOnlyList<string>? authorizedOperations = null)
    {
        var place = cluster.AppendItem("topics", "topic", name);
        return new TopicData(
            Name,
            place.Metadata,
            clusterId,
            name,
            isInternal,
            replicationFactor,
            partitions,
            place.AppendPath("partitions").Link,
            place.AppendPath("configs").Link,
            place.AppendPath("partitions/-/reassignment").Link,
            authorizedOperations ?? []);
    }
}

/// <param name="PartitionsCount">
/// Null for the brokers' default. The same applies to <paramref name="ReplicationFactor"/>.
/// </param>
/// <param name="ReplicasAssignments">
/// The broker ids of each partition. An alternative to the partition count and the replication factor.
/// </param>
internal sealed record CreateTopicRequest(
    string? TopicName,
    int? PartitionsCount,
    int? ReplicationFactor,
    IReadOnlyDictionary<int, IReadOnlyList<int>>? ReplicasAssignments,
    IReadOnlyList<NewTopicConfig>? Configs,
    bool? ValidateOnly);

internal sealed record NewTopicConfig(string? Name, string? Value);

internal sealed record UpdateTopicRequest(int? PartitionsCount);

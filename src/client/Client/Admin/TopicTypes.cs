namespace Milena.Client;

/// <summary>A topic to create.</summary>
/// <param name="Partitions">Null for the brokers' default (<c>num.partitions</c>).</param>
/// <param name="ReplicationFactor">Null for the brokers' default (<c>default.replication.factor</c>).</param>
public sealed record NewTopic(string Name, int? Partitions = null, int? ReplicationFactor = null)
{
    /// <summary>
    /// A manual replica assignment: the brokers of each partition, the preferred leader first. It replaces
    /// <see cref="Partitions"/> and <see cref="ReplicationFactor"/>. Null lets the cluster choose.
    /// </summary>
    public IReadOnlyList<IReadOnlyList<int>>? Replicas { get; init; }

    /// <summary>The topic's own settings by Kafka's names, such as <c>retention.ms</c>; null for none.</summary>
    public IReadOnlyDictionary<string, string>? Configs { get; init; }
}

/// <summary>
/// The properties of a created topic. If the client may not read the topic's settings, the partition count and the
/// replication factor are -1, and <paramref name="Configs"/> is null.
/// </summary>
/// <param name="Id">Empty if the broker is older than Kafka 2.8.</param>
public sealed record CreatedTopic(
    string Name, Guid Id, int Partitions, int ReplicationFactor, IReadOnlyDictionary<string, string?>? Configs);

/// <summary>A topic in the list of all topics.</summary>
/// <param name="IsInternal">Whether only the brokers write to it.</param>
public sealed record TopicListing(string Name, Guid Id, bool IsInternal);

/// <summary>A topic with its partitions.</summary>
/// <param name="AuthorizedOperations">What this client may do with the topic; null if that was not requested.</param>
public sealed record TopicDescription(
    string Name,
    Guid Id,
    bool IsInternal,
    IReadOnlyList<PartitionDescription> Partitions,
    IReadOnlySet<AclOperation>? AuthorizedOperations);

/// <summary>A partition with its leader and replicas, as broker ids.</summary>
/// <param name="Leader">Null while the partition has none.</param>
/// <param name="Replicas">The preferred leader first.</param>
/// <param name="OfflineReplicas">The replicas whose broker or disk is offline.</param>
/// <param name="EligibleLeaders">
/// Replicas outside the ISR that have all committed records (KIP-966); null if the broker does not report them.
/// </param>
public sealed record PartitionDescription(
    int Partition,
    int? Leader,
    int LeaderEpoch,
    IReadOnlyList<int> Replicas,
    IReadOnlyList<int> InSyncReplicas,
    IReadOnlyList<int> OfflineReplicas,
    IReadOnlyList<int>? EligibleLeaders);

/// <summary>Further partitions for a topic.</summary>
/// <param name="Total">The total number of partitions afterwards.</param>
public sealed record NewPartitions(string Topic, int Total)
{
    /// <summary>The brokers of each new partition, the preferred leader first; null lets the cluster choose.</summary>
    public IReadOnlyList<IReadOnlyList<int>>? Replicas { get; init; }
}

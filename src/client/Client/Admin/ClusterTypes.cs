namespace Milena.Client;

/// <summary>A cluster and its brokers.</summary>
/// <param name="Controller">A broker that accepts requests for the controller; null while there is none.</param>
/// <param name="AuthorizedOperations">What this client may do with the cluster; null if that was not requested.</param>
public sealed record ClusterDescription(
    string? Id,
    int? Controller,
    IReadOnlyList<BrokerDescription> Brokers,
    IReadOnlySet<AclOperation>? AuthorizedOperations);

/// <summary>A broker, and the address at which this client reaches it.</summary>
/// <param name="IsFenced">
/// Whether the broker is registered but leads no partition, because it does not respond to the controller.
/// </param>
public sealed record BrokerDescription(int Id, string Host, int Port, string? Rack, bool IsFenced);

/// <summary>A range of levels, both ends included.</summary>
public readonly record struct FeatureLevels(short Lowest, short Highest);

/// <summary>The levels of features that are supported, and those in force.</summary>
/// <param name="Supported">The levels that the responding broker supports.</param>
/// <param name="Finalized">The levels that the cluster has agreed on.</param>
/// <param name="Epoch">Increases with each change of the finalized levels; null if there are none yet.</param>
public sealed record FeatureDescription(
    IReadOnlyDictionary<string, FeatureLevels> Supported,
    IReadOnlyDictionary<string, FeatureLevels> Finalized,
    long? Epoch);

/// <summary>Whether a feature's level may go down, with Kafka's numeric values.</summary>
public enum FeatureChange : sbyte
{
    /// <summary>Refuses a lower level.</summary>
    UpgradeOnly = 1,

    /// <summary>Also allows downgrades that lose no metadata.</summary>
    SafeDowngrade = 2,

    /// <summary>Also allows downgrades that lose metadata.</summary>
    UnsafeDowngrade = 3,
}

/// <summary>The nodes that keep the cluster's metadata.</summary>
/// <param name="HighWatermark">The offset up to which a majority of the voters has replicated the log.</param>
/// <param name="Observers">Nodes that follow and do not vote.</param>
public sealed record QuorumDescription(
    int Leader,
    int LeaderEpoch,
    long HighWatermark,
    IReadOnlyList<QuorumReplica> Voters,
    IReadOnlyList<QuorumReplica> Observers);

/// <summary>A node that keeps the metadata log, and how far it has copied it.</summary>
/// <param name="DirectoryId">
/// The id of the node's log directory, which is lost together with its disk; empty before Kafka 3.9.
/// </param>
/// <param name="LogEndOffset">Null if the leader does not know it. The same holds for the two times.</param>
/// <param name="LastFetch">When the node last fetched from the leader.</param>
/// <param name="LastCaughtUp">When the node was last caught up with the leader.</param>
public sealed record QuorumReplica(
    int Id, Guid DirectoryId, long? LogEndOffset, DateTimeOffset? LastFetch, DateTimeOffset? LastCaughtUp);

/// <summary>Where a voter listens for the others.</summary>
public sealed record VoterEndpoint(string Listener, string Host, int Port);

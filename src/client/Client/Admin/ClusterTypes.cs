namespace Milena.Client;

/// <param name="Controller">A broker that takes what the controller decides; null while there is none.</param>
/// <param name="AuthorizedOperations">What this client may do with the cluster; null where that was not asked for.</param>
public sealed record ClusterDescription(string? Id, int? Controller, IReadOnlyList<BrokerDescription> Brokers, IReadOnlySet<AclOperation>? AuthorizedOperations);

/// <param name="IsFenced">Whether it is registered but leads nothing, since it does not answer the controller.</param>
public sealed record BrokerDescription(int Id, string Host, int Port, string? Rack, bool IsFenced);

/// <summary>A range of levels, both ends included.</summary>
public readonly record struct FeatureLevels(short Lowest, short Highest);

/// <param name="Supported">What the program of the broker that was asked knows.</param>
/// <param name="Finalized">What the cluster has agreed on.</param>
/// <param name="Epoch">Grows with each agreement; null where there is none yet.</param>
public sealed record FeatureDescription(IReadOnlyDictionary<string, FeatureLevels> Supported, IReadOnlyDictionary<string, FeatureLevels> Finalized, long? Epoch);

/// <summary>Whether a feature's level may go down, as Kafka numbers it.</summary>
public enum FeatureChange : sbyte
{
    UpgradeOnly = 1,

    /// <summary>Down too, where no metadata is lost by it.</summary>
    SafeDowngrade = 2,

    /// <summary>Down too, whatever is lost.</summary>
    UnsafeDowngrade = 3,
}

/// <summary>The nodes that keep the cluster's metadata.</summary>
/// <param name="HighWatermark">The end of what a majority of the voters holds.</param>
/// <param name="Observers">Nodes that follow and do not vote.</param>
public sealed record QuorumDescription(int Leader, int LeaderEpoch, long HighWatermark, IReadOnlyList<QuorumReplica> Voters, IReadOnlyList<QuorumReplica> Observers);

/// <param name="DirectoryId">Names its log directory, which a node without its disk does not have any more; empty before Kafka 3.9.</param>
/// <param name="LogEndOffset">Null where the leader does not know, as the times.</param>
/// <param name="LastFetch">When it last asked the leader for more.</param>
/// <param name="LastCaughtUp">When it last had all that the leader had.</param>
public sealed record QuorumReplica(int Id, Guid DirectoryId, long? LogEndOffset, DateTimeOffset? LastFetch, DateTimeOffset? LastCaughtUp);

/// <summary>Where a voter listens for the others.</summary>
public sealed record VoterEndpoint(string Listener, string Host, int Port);

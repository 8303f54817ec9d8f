using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Fetching;

/// <param name="Client">The client's request context. The client sees only what it may read.</param>
/// <param name="MinBytes">
/// A fetch that finds less waits for as long as the client lets it. Never above <paramref name="MaxBytes"/>, or every
/// fetch would wait.
/// </param>
/// <param name="MaxBytes">
/// The limit for all partitions together. The first batch is returned even if it is larger (KIP-74).
/// </param>
/// <param name="ReadCommitted">Only what is below the last stable offset.</param>
/// <param name="Follower">The fetching follower, which may read the whole log; null for a consumer.</param>
public readonly record struct FetchLimits(
    RequestContext Client, int MinBytes, int MaxBytes, bool ReadCommitted, FetchingFollower? Follower)
{
    private const short SnapshotIdVersion = 12;

    private readonly bool _anyReplica;

    /// <summary>Whether the response's version has the field <c>SnapshotId</c>.</summary>
    public bool CarriesSnapshotId => Client.ApiVersion >= SnapshotIdVersion;

    /// <summary>True if a follower may serve this fetch. Always false for a follower's own fetch.</summary>
    public bool AnyReplica
    {
        get => _anyReplica && Follower is null;
        init => _anyReplica = value;
    }

    /// <summary>Consumers need a permission for each topic; followers one for all of them.</summary>
    public bool MayRead(string topic)
    {
        if (Follower is null)
        {
            return Client.Allows(Operation.Read, Resource.Topic(topic));
        }

        return Client.Allows(Operation.ClusterAction, Resource.Cluster);
    }

    /// <summary>The changed partitions of a follower's session; null outside of such a session.</summary>
    public ReadyPartitions? Ready { get; init; }

    /// <summary>The rack of a consumer that wants to be redirected to a replica in that rack; otherwise null.</summary>
    public string? Rack { get; init; }

    /// <summary>The records of local logs are measured, not read.</summary>
    internal bool OnlyMeasures { get; init; }

    /// <summary>
    /// The consumer's quota has lowered <see cref="MaxBytes"/>. It then gets no partial batch, whose bytes would count
    /// toward the quota twice.
    /// </summary>
    internal bool IsLimitedByQuota { get; init; }

    /// <summary>The consumer has used up its quota, and gets no records.</summary>
    internal bool IsOverQuota => IsLimitedByQuota && MaxBytes == 0;
}

/// <summary>A broker that fetches as a follower.</summary>
/// <param name="BrokerEpoch">The follower's broker epoch; -1 before version 15, which followers do not use.</param>
public sealed record FetchingFollower(int BrokerId, long BrokerEpoch)
{
    private const short EpochVersion = 15;

    /// <returns>Null for a consumer. A debugging consumer counts as an ordinary one.</returns>
    public static FetchingFollower? Of(FetchRequest request, short version)
    {
        var id = version >= EpochVersion ? request.ReplicaState.ReplicaId : request.ReplicaId;
        if (id < 0)
        {
            return null;
        }

        var brokerEpoch = version >= EpochVersion ? request.ReplicaState.ReplicaEpoch : -1;
        return new FetchingFollower(id, brokerEpoch);
    }
}

using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Fetching;

/// <summary>The client, size limits and read options of one fetch.</summary>
/// <param name="Client">The client's request context. The client sees only what it may read.</param>
/// <param name="MinBytes">
/// The fetch waits until this many bytes are available, or until its maximum wait time ends. It must not exceed
/// <paramref name="MaxBytes"/>, or every fetch would wait.
/// </param>
/// <param name="MaxBytes">
/// The limit for all partitions together. The first batch is returned even if it is larger (KIP-74).
/// </param>
/// <param name="ReadCommitted">Whether to return only records below the last stable offset.</param>
/// <param name="Follower">The fetching follower, which may read the whole log; null for a consumer.</param>
public readonly record struct FetchLimits(
    RequestContext Client, int MinBytes, int MaxBytes, bool ReadCommitted, FetchingFollower? Follower)
{
    private readonly bool _anyReplica;

    /// <summary>True if a follower may serve this fetch. Always false for a follower's own fetch.</summary>
    public bool AnyReplica
    {
        get => _anyReplica && Follower is null;
        init => _anyReplica = value;
    }

    /// <summary>Authorizes the read. A consumer needs Read on the topic; a follower needs ClusterAction.</summary>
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

    /// <summary>Whether to compute only the size of the available local records, without reading them.</summary>
    internal bool OnlyMeasures { get; init; }

    /// <summary>
    /// Whether the consumer's quota has lowered <see cref="MaxBytes"/>. The response then has no partial batch, because
    /// that batch would be fetched again and charged twice.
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

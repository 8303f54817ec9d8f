namespace Milena.Replication;

/// <summary>Keeps a former leader from showing a key's old version after its successor has acknowledged a newer one.</summary>
internal interface ILeaderLease
{
    /// <summary>Whether the replica may give a response that no commit confirms.</summary>
    bool MayRespond(Replica replica, int epoch);

    /// <summary>Whether no replica that may lead next has records below an offset.</summary>
    bool IsDeletedEverywhere(Replica replica, long offset);
}

/// <remarks>
/// A leader responds only while it has applied all metadata that is older than <see cref="ControllerContact.Window"/>, and its successor waits that
/// long. It need not if the former leader is in the ISR: nothing is committed until that follows.
/// </remarks>
internal sealed class LeaderLease(ReplicaMetadata metadata, ControllerContact contact, TimeProvider time) : ILeaderLease
{
    public bool MayRespond(Replica replica, int epoch) =>
        contact.IsCurrent(appliedEnd: metadata.Current.Offset + 1) && metadata.RegistrationOf(replica.Id)?.LeaderEpoch == epoch;

    /// <summary>Whether the lease of the replica's predecessor is over.</summary>
    public bool MayAppend(Replica replica) =>
        replica.FormerLeader is not { } former || time.GetElapsedTime(former.ReplacedAt) >= contact.Window
        || metadata.RegistrationOf(replica.Id)?.Isr.Contains(former.BrokerId) == true;

    public bool IsDeletedEverywhere(Replica replica, long offset) =>
        metadata.RegistrationOf(replica.Id) is { Isr: var isr } && replica.LowWatermark(isr.Contains) >= offset;
}

/// <summary>The last other broker that a replica has known as its leader.</summary>
/// <param name="ReplacedAt">The timestamp at which the replica learned that it no longer leads.</param>
internal sealed record FormerLeader(int BrokerId, long ReplacedAt);

namespace Milena.Replication;

/// <summary>
/// Keeps a former leader from showing a key's old version after its successor has acknowledged a newer one.
/// </summary>
internal interface ILeaderLease
{
    /// <summary>Whether the replica may respond without a commit that would prove it is still the leader.</summary>
    bool MayRespond(Replica replica, int epoch);

    /// <summary>Whether no replica that may lead next has records below an offset.</summary>
    bool IsDeletedEverywhere(Replica replica, long offset);
}

/// <remarks>
/// A leader responds only while it has applied all metadata that is older than <see cref="ControllerContact.Window"/>,
/// and its successor waits that long before it appends.
/// </remarks>
internal sealed class LeaderLease(ReplicaMetadata metadata, ControllerContact contact, TimeProvider time) : ILeaderLease
{
    public bool MayRespond(Replica replica, int epoch) =>
        contact.IsCurrent(appliedEnd: metadata.Current.Offset + 1)
        && metadata.RegistrationOf(replica.Id)?.LeaderEpoch == epoch;

    /// <summary>Whether the lease of the replica's predecessor is over.</summary>
    public bool MayAppend(Replica replica)
    {
        if (replica.FormerLeader is not { } former || time.GetElapsedTime(former.ReplacedAt) >= contact.Window)
        {
            return true;
        }

        // No wait is needed if the former leader is in the ISR: nothing is committed until it follows the new leader.
        return metadata.RegistrationOf(replica.Id) is { } registration && registration.Isr.Contains(former.BrokerId);
    }

    public bool IsDeletedEverywhere(Replica replica, long offset) =>
        metadata.RegistrationOf(replica.Id) is { Isr: var isr } && replica.LowWatermark(isr.Contains) >= offset;
}

/// <summary>The last other broker that a replica has known as its leader.</summary>
/// <param name="ReplacedAt">
/// The timestamp at which the replica learned that this broker had lost the leadership.
/// </param>
internal sealed record FormerLeader(int BrokerId, long ReplacedAt);

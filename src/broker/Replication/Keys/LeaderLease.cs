using Milena.Metadata.Image;
using Milena.Settings;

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
/// and its successor waits that long before it appends. A quorum leader that was replaced without knowing it renews the
/// leases of the brokers that still reach it, so the successor's wait begins only once that leader must have resigned.
/// </remarks>
internal sealed class LeaderLease(
    ReplicaMetadata metadata, ControllerContact contact, FailureTimeouts timeouts, TimeProvider time) : ILeaderLease
{
    private const long Never = long.MinValue;

    private int _quorumEpoch = -1;
    private long _quorumElectedAt = Never;

    /// <summary>Notes elections in the quorum. Call it for each image, before the replicas get their roles.</summary>
    public void ObserveMetadata(MetadataImage image)
    {
        // No lease precedes the first leader of a new cluster. A broker that starts cannot tell how long ago the last
        // election was, so its first image counts as one.
        if (image.Epoch != _quorumEpoch && image.Brokers.Count > 0)
        {
            Volatile.Write(ref _quorumElectedAt, time.GetTimestamp());
        }

        _quorumEpoch = image.Epoch;
    }

    /// <summary>Notes that a broker has just lost the leadership. Earlier leases that still run are kept.</summary>
    public void AddFormerLeader(Replica replica, int brokerId)
    {
        var lease = GetRemainingRenewalTime(brokerId) + contact.Window;
        var former = new FormerLeader(brokerId, ReplacedAt: time.GetTimestamp(), lease);
        replica.FormerLeaders = replica.FormerLeaders.RemoveAll(HasLeaseExpired).Add(former);
    }

    public bool MayRespond(Replica replica, int epoch) =>
        contact.IsCurrent(appliedEnd: metadata.Current.Offset + 1)
        && metadata.RegistrationOf(replica.Id)?.LeaderEpoch == epoch;

    /// <summary>Whether the leases of the replica's predecessors are over.</summary>
    public bool MayAppend(Replica replica)
    {
        foreach (var former in replica.FormerLeaders)
        {
            // No wait is needed for a former leader in the ISR: nothing is committed until it follows the new leader.
            if (!HasLeaseExpired(former) && !IsInIsr(replica, former.BrokerId))
            {
                return false;
            }
        }

        return true;
    }

    public bool IsDeletedEverywhere(Replica replica, long offset) =>
        metadata.RegistrationOf(replica.Id) is { Isr: var isr } && replica.LowWatermark(isr.Contains) >= offset;

    private bool HasLeaseExpired(FormerLeader former) => time.GetElapsedTime(former.ReplacedAt) >= former.Lease;

    private bool IsInIsr(Replica replica, int brokerId) =>
        metadata.RegistrationOf(replica.Id) is { } registration && registration.Isr.Contains(brokerId);

    /// <summary>How much longer a replaced quorum leader may renew the broker's lease.</summary>
    private TimeSpan GetRemainingRenewalTime(int brokerId)
    {
        var electedAt = Volatile.Read(ref _quorumElectedAt);
        // A broker that shuts down has itself asked the controller to replace it, so it is not cut off.
        if (electedAt == Never || metadata.BrokerOf(brokerId) is { InControlledShutdown: true })
        {
            return TimeSpan.Zero;
        }

        var remaining = timeouts.CheckQuorum - time.GetElapsedTime(electedAt);
        return remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero;
    }
}

/// <summary>Another broker that a replica has known as its leader.</summary>
/// <param name="ReplacedAt">
/// The timestamp at which the replica learned that this broker had lost the leadership.
/// </param>
/// <param name="Lease">How long after that timestamp the broker may still respond as the leader.</param>
internal sealed record FormerLeader(int BrokerId, long ReplacedAt, TimeSpan Lease);

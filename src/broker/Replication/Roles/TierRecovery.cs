using Akka.Event;
using Milena.Metadata.Image;
using static Milena.Replication.ReplicaActor;

namespace Milena.Replication;

/// <summary>
/// Holds back a leader of a tiered topic whose disk was replaced. Its log must continue after the last record in the
/// store. If it reused earlier offsets, consumers would miss the new records, and the new objects would replace the old
/// ones.
/// </summary>
internal sealed class TierRecovery(
    ReplicaHost host, Replica replica, ReplicaRole role, ReplicaRetention retention, ILoggingAdapter logger)
{
    /// <summary>The role that this replica takes when the store has responded.</summary>
    private Assign? _deferredAssignment;
    private bool _hasStoreResponded;

    /// <remarks>
    /// If other replicas are in sync with this empty replica, the partition really is empty. Under the first leader
    /// there were no records to lose. A topic that was created again has it in partition epoch 0.
    /// </remarks>
    public bool IsNeeded(PartitionRegistration registration)
    {
        if (_hasStoreResponded || host.Tiers is null)
        {
            return false;
        }

        var mayHaveLostRecords = registration is { LeaderEpoch: > 0, PartitionEpoch: > 0, Isr.Length: 1 };
        return mayHaveLostRecords
            && replica.Log is { LogEndOffset: 0, Settings.RemoteStorageEnable: true }
            && replica.History is { Epochs.Latest: null };
    }

    public void Begin(Assign assign)
    {
        _deferredAssignment = assign;
        replica.WaitsForTieredStorage = true;
        // The role change makes TierMaintenance query the store.
        role.BecomePendingLeader(assign.Registration.LeaderEpoch);
    }

    public void Cancel()
    {
        _deferredAssignment = null;
        replica.WaitsForTieredStorage = false;
    }

    /// <returns>The assignment to take now; null if none waits. An offline replica ignores it.</returns>
    public Assign? OnStoreEnds(long endOffset)
    {
        if (_deferredAssignment is null)
        {
            return null;
        }

        _hasStoreResponded = true;
        if (endOffset <= 0)
        {
            return _deferredAssignment;
        }

        logger.Warning(
            "{0}: there are no records on this disk. The log continues at {1}, after those in tiered storage",
            replica.TopicPartition, endOffset);
        host.Repairs.OnTailLost(replica, endOffset, "its disk was empty, and tiered storage ends there");
        role.RunDiskOperation("the log cannot continue after tiered storage", () =>
        {
            replica.Log.TruncateFullyAndStartAt(endOffset);
            retention.ScheduleFileDeletion();
        });
        return _deferredAssignment;
    }
}

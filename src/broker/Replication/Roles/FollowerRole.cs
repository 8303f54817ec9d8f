using Milena.Metadata.Image;

namespace Milena.Replication;

/// <summary>
/// Decides when a follower fetches. It pauses for lack of disk space, for a repair, and for a flush before it joins the
/// ISR.
/// </summary>
internal sealed class FollowerRole(ReplicaHost host, Replica replica, ReplicaRole role)
{
    /// <summary>The leader epoch in which this follower last paused for lack of disk space.</summary>
    private int _pausedInEpoch = -1;

    /// <summary>True while a reassignment is adding this replica and it is not in sync yet.</summary>
    private bool _isBeingAdded;
    private bool _hasFlushedToJoin;

    /// <summary>
    /// The leader epoch whose leader is known to have the records up to <see cref="Storage.LogCompaction.CopiedEnd"/>.
    /// </summary>
    private int _compactionConfirmedInEpoch = -1;

    /// <summary>
    /// The log's end, or a probe if the log is an unfinished copy of a compacted log, and has a new leader. That leader
    /// may have lost the records that caused the copy's gaps, although both logs agree as far as the copy reaches.
    /// </summary>
    public FetchPosition Position
    {
        get
        {
            var end = replica.Log.LogEndOffset;
            var lastEpoch = replica.History.Epochs.Latest ?? -1;
            var compaction = replica.Log.Compaction.CopiedEnd;
            // A log with a later epoch has led since the copy, so its gaps are the partition's.
            var isUnfinishedCopy = end < compaction.EndOffset && lastEpoch <= compaction.Epoch;
            if (isUnfinishedCopy && _compactionConfirmedInEpoch != role.Epoch)
            {
                return FetchPosition.Probe(role.Epoch, compaction.Epoch);
            }

            var position = new FetchPosition(role.Epoch, end, lastEpoch);
            return replica.FindKeptPosition(position) ?? position;
        }
    }

    /// <summary>If true, the actor must run <see cref="FlushAndResumeAsync"/> before its next message.</summary>
    public bool IsPausedToFlush { get; private set; }

    public void ConfirmCopiedCompaction() => _compactionConfirmedInEpoch = role.Epoch;

    public void Follow(PartitionRegistration registration)
    {
        var isInSync = registration.Isr.Contains(replica.Id.BrokerId);
        replica.FollowsInIsr = isInSync;
        _isBeingAdded = registration.AddingReplicas.Contains(replica.Id.BrokerId) && !isInSync;
        if (!_isBeingAdded || role.Epoch != registration.LeaderEpoch)
        {
            _hasFlushedToJoin = false;
        }

        // Within an epoch only the ISR or the settings change, which does not affect following.
        if (!role.CanFollowInEpoch(registration.LeaderEpoch))
        {
            role.BecomeFollower(registration.Leader, registration.LeaderEpoch);
            if (role.FollowsLeader)
            {
                StartFetching(Position, isInSync);
            }
        }

        // The leader has added this replica to the ISR again, based on an earlier fetch.
        if (replica.WaitsForDiskSpace && isInSync)
        {
            LeaveIsr();
        }
    }

    /// <summary>
    /// Pauses a replica that a reassignment adds, once it has caught up, so that it is flushed before its next fetch.
    /// That fetch may bring it into the ISR and end the reassignment, which deletes the old, durable replicas. The
    /// fetcher's other partitions do not wait for the flush.
    /// </summary>
    public void PauseIfJoining(long leaderHighWatermark)
    {
        if (!_isBeingAdded || _hasFlushedToJoin || replica.Log.LogEndOffset < leaderHighWatermark)
        {
            return;
        }

        _hasFlushedToJoin = true;
        if (replica.Log.RecoveryPoint >= replica.Log.LogEndOffset)
        {
            return;
        }

        host.Fetchers.Unfollow(replica);
        IsPausedToFlush = true;
    }

    public async Task FlushAndResumeAsync()
    {
        IsPausedToFlush = false;
        await host.Logs.FlushAsync(replica.Log);
        if (replica.Log.Failure is null)
        {
            StartFetching(Position);
        }
    }

    /// <summary>
    /// Stops copying until the disk has space. The controller treats this replica as one that has fallen behind, so it
    /// can still lead if no better replica is left. A partition that gets no records stays in sync. The follower stops
    /// fetching altogether: with too few in-sync replicas the high watermark does not move, and a fetch at that offset
    /// would bring it back into the ISR.
    /// </summary>
    public void PauseForDiskSpace()
    {
        host.Fetchers.Unfollow(replica);
        replica.WaitsForDiskSpace = true;
        _pausedInEpoch = role.Epoch;
        LeaveIsr();
    }

    /// <summary>
    /// Fetches only to learn the leader's log start offset, while this follower waits for disk space. Deleting what the
    /// leader has deleted may free that space, and followers of tiered topics delete nothing else. The fetch has no
    /// last epoch, so it does not bring the follower back into the ISR; the fetched records are dropped. In a later
    /// leader epoch the follower is already fetching, to learn where its log diverges from the new leader's.
    /// </summary>
    public void FetchLogStartIfPaused()
    {
        if (replica.WaitsForDiskSpace && role.FollowsLeader && role.Epoch == _pausedInEpoch)
        {
            StartFetching(Position with { LastEpoch = -1 });
        }
    }

    public void ResumeWithDiskSpace()
    {
        if (replica.WaitsForDiskSpace && role.FollowsLeader)
        {
            StartFetching(Position);
        }

        replica.WaitsForDiskSpace = false;
        role.NotifyChanged();
    }

    public void PauseForRepair()
    {
        host.Fetchers.Unfollow(replica);
        LeaveIsr();
    }

    public void ResumeAfterRepair()
    {
        if (replica.WaitsForDiskSpace || !role.FollowsLeader)
        {
            return;
        }

        host.Assignments.WithdrawStepDown(replica.Id);
        StartFetching(Position);
    }

    private void StartFetching(FetchPosition position, bool isInSync = false) =>
        host.Fetchers.Follow(replica, replica.Leadership.Leader, position, isInSync);

    /// <summary>
    /// Asks the controller to remove this replica from the ISR, because producers wait for all in-sync replicas.
    /// </summary>
    private void LeaveIsr() => _ = host.Assignments.SubmitAsync(replica.Id, DirectoryIds.NoSpace);
}

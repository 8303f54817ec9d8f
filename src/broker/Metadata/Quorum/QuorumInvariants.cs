namespace Milena.Metadata.Quorum;

/// <summary>
/// The part of a <see cref="QuorumMachine"/>'s state that the invariants check, captured between two inputs.
/// </summary>
/// <param name="HasRequestsForLeader">Whether a fetch or a voter change waits for its response.</param>
/// <param name="EpochStartOffset">
/// The offset of this leader's first record; null if the replica keeps no leader state.
/// </param>
/// <param name="VotersOffset">The offset of the record that declares the current voters.</param>
internal readonly record struct QuorumState(
    ReplicaKey Self,
    QuorumRole Role,
    int Epoch,
    ReplicaKey? Vote,
    int? LeaderId,
    bool IsElectionStateDurable,
    bool HasParkedResponses,
    bool HasRequestsForLeader,
    bool HasLostRecords,
    long LogStartOffset,
    long SnapshotEndOffset,
    long HighWatermark,
    long FlushedOffset,
    long LogEndOffset,
    int LastLogEpoch,
    long? EpochStartOffset,
    int VoterCount,
    long VotersOffset);

/// <summary>
/// The safety rules of Raft that one replica can check alone. The simulation checks those that span replicas.
/// </summary>
internal static class QuorumInvariants
{
    /// <summary>Checks the states before and after one input, in constant time.</summary>
    public static void CheckStep(in QuorumState before, in QuorumState after, InvariantCheck check)
    {
        CheckOffsets(after, check);
        CheckRole(after, check);

        check(after.Epoch >= before.Epoch);
        check(after.HighWatermark >= before.HighWatermark);
        if (after.Epoch != before.Epoch)
        {
            return;
        }

        // Two votes in one epoch could elect two leaders.
        check(before.Vote is null || after.Vote == before.Vote);
        if (before.Role == QuorumRole.Leader && after.Role == QuorumRole.Leader)
        {
            CheckLeaderStep(before, after, check);
        }
    }

    private static void CheckOffsets(in QuorumState state, InvariantCheck check)
    {
        // Only committed records are deleted, and only uncommitted ones are truncated.
        check(state.LogStartOffset <= state.HighWatermark);
        check(state.HighWatermark <= state.LogEndOffset);

        // The flushed offset may be below the high watermark: other voters can form the majority.
        check(state.FlushedOffset <= state.LogEndOffset);
        check(state.LastLogEpoch <= state.Epoch);
    }

    private static void CheckRole(in QuorumState state, InvariantCheck check)
    {
        var isLeader = state.Role == QuorumRole.Leader;
        check(isLeader == state.EpochStartOffset.HasValue);
        check(isLeader == (state.LeaderId == state.Self.Id));
        check(state.Role != QuorumRole.Follower || state.LeaderId is not null);

        // Only a leader holds requests, and responses are held only until the election state is durable. Otherwise they
        // would never complete.
        check(isLeader || !state.HasRequestsForLeader);
        check(!state.IsElectionStateDurable || !state.HasParkedResponses);

        if (state.Role is QuorumRole.Candidate or QuorumRole.Leader)
        {
            check(state.Vote == state.Self);
            check(!state.HasLostRecords);
        }

        if (isLeader)
        {
            check(state.IsElectionStateDurable);
            check(state.LastLogEpoch == state.Epoch);
        }
    }

    private static void CheckLeaderStep(in QuorumState before, in QuorumState after, InvariantCheck check)
    {
        check(after.LogEndOffset >= before.LogEndOffset);

        // A leader commits only with a record of its own epoch (Raft, 5.4.2). What a snapshot holds was committed
        // before.
        if (after.HighWatermark > Math.Max(before.HighWatermark, after.SnapshotEndOffset))
        {
            check(after.HighWatermark > after.EpochStartOffset);
        }

        // Voters change one at a time, so that the old and the new majority overlap (KIP-853).
        if (after.VotersOffset != before.VotersOffset)
        {
            check(before.VotersOffset < after.HighWatermark);
            check(Math.Abs(after.VoterCount - before.VoterCount) <= 1);
        }
    }
}

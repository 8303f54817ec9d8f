using Milena.Metadata.Quorum;

namespace Milena.Broker.Tests.Quorum;

/// <summary>Each case takes the state of a real machine, and changes it as a bug would.</summary>
public sealed class QuorumInvariantTests
{
    private readonly QuorumState _newLeader = new MachineFixture().Lead().Machine.CaptureState();
    private readonly QuorumState _leader = new MachineFixture().LeadAndCommit().Machine.CaptureState();
    private readonly QuorumState _follower = new MachineFixture().Follow().Machine.CaptureState();

    [Fact]
    public void Correct_steps_violate_nothing()
    {
        Assert.Empty(FindViolations(_newLeader, _leader));
        Assert.Empty(FindViolations(_follower, _follower));
    }

    [Fact]
    public void Offsets_and_epochs_out_of_order_are_reported()
    {
        AssertBadState("LogStartOffset", _follower with { LogStartOffset = 1 });
        AssertBadState("HighWatermark <=", _follower with { HighWatermark = 1 });
        AssertBadState("FlushedOffset", _follower with { FlushedOffset = 1 });
        AssertBadState("LastLogEpoch <=", _follower with { LastLogEpoch = 9 });
    }

    [Fact]
    public void State_left_over_from_another_role_is_reported()
    {
        AssertBadState("EpochStartOffset", _follower with { EpochStartOffset = 0 });
        AssertBadState("Self.Id", _follower with { LeaderId = 1 });
        AssertBadState("LeaderId is not null", _follower with { LeaderId = null });
        AssertBadState("HasRequestsForLeader", _follower with { HasRequestsForLeader = true });
        AssertBadState("HasParkedResponses", _leader with { HasParkedResponses = true });
    }

    [Fact]
    public void A_replica_that_must_not_lead_is_reported()
    {
        AssertBadState("Vote", _leader with { Vote = MachineFixture.KeyOf(2) });
        AssertBadState("HasLostRecords", _leader with { HasLostRecords = true });
        AssertBadState("IsElectionStateDurable", _leader with { IsElectionStateDurable = false });
        AssertBadState("LastLogEpoch ==", _leader with { LastLogEpoch = 0 });
    }

    [Fact]
    public void A_step_backwards_is_reported()
    {
        AssertBadStep("after.Epoch", _follower with { Epoch = 9 }, _follower);
        AssertBadStep("before.HighWatermark", _leader, _newLeader);
        AssertBadStep("before.LogEndOffset", _leader with { LogEndOffset = 99 }, _leader);
    }

    [Fact]
    public void A_second_vote_is_reported_only_within_one_epoch()
    {
        var first = _follower with { Vote = MachineFixture.KeyOf(2) };
        var second = _follower with { Vote = MachineFixture.KeyOf(3) };
        AssertBadStep("Vote", first, second);
        Assert.Empty(FindViolations(first, second with { Epoch = first.Epoch + 1 }));
    }

    [Fact]
    public void A_commit_without_a_record_of_the_leaders_epoch_is_reported_unless_a_snapshot_holds_it()
    {
        var early = _leader with { EpochStartOffset = _leader.HighWatermark };
        AssertBadStep("EpochStartOffset", _newLeader, early);
        Assert.Empty(FindViolations(_newLeader, early with { SnapshotEndOffset = early.HighWatermark }));
    }

    [Fact]
    public void Two_voter_changes_at_once_are_reported()
    {
        AssertBadStep("VotersOffset", _newLeader, _newLeader with { VotersOffset = 9, VoterCount = 4 });
        AssertBadStep("VoterCount", _leader, _leader with { VotersOffset = 9, VoterCount = 5 });
    }

    private static void AssertBadState(string condition, QuorumState state) => AssertBadStep(condition, state, state);

    private static void AssertBadStep(string condition, QuorumState before, QuorumState after) =>
        Assert.Contains(condition, Assert.Single(FindViolations(before, after)), StringComparison.Ordinal);

    private static List<string> FindViolations(QuorumState before, QuorumState after)
    {
        var violations = new List<string>();
        QuorumInvariants.CheckStep(before, after, (holds, condition) =>
        {
            if (!holds)
            {
                violations.Add(condition);
            }
        });
        return violations;
    }
}

using Milena.Faults.Checking;

namespace Milena.Faults.Tests;

/// <summary>Tests which committed offsets the ledger allows a group's members to observe.</summary>
/// <remarks>The helpers take an offset, then the times of the request and of the response, in seconds.</remarks>
public sealed class CommitLedgerTests
{
    private readonly CommitLedger _ledger = new("the group");

    [Fact]
    public void What_was_acknowledged_last_is_what_is_committed()
    {
        See(null, 1, 2);
        Commit(10, 3, 4);
        See(10, 5, 6);
        Commit(20, 7, 8);
        See(20, 9, 10);
        See(20, 11, 12);
        Assert.Empty(_ledger.Violations);
        Assert.Equal([Seconds(4), Seconds(8)], _ledger.AcknowledgedAt());
    }

    [Theory]
    [InlineData(null, "nothing")]
    [InlineData(10L, "offset 10")]
    [InlineData(30L, "offset 30")]
    public void Anything_else_is_a_commit_lost(long? seen, string text)
    {
        Commit(10, 1, 2);
        Commit(20, 3, 4);
        See(seen, 5, 6);
        var violation = Assert.Single(_ledger.Violations);
        Assert.Equal((ViolationKind.CommitLost, 0, Seconds(6)), (violation.Kind, violation.Partition, violation.At));
        Assert.EndsWith($"committed offset 20, and gets {text}", violation.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_commit_without_a_response_may_be_there_or_not_and_come_late()
    {
        Commit(10, 1, 2);
        _ledger.Try(0, 20);
        See(10, 3, 4);
        See(20, 5, 6);
        Commit(30, 7, 8);
        See(30, 9, 10);
        See(20, 11, 12);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void One_that_is_tried_again_and_acknowledged_may_still_come_twice()
    {
        _ledger.Try(0, 20);
        Commit(20, 1, 2);
        Commit(30, 3, 4);
        See(20, 5, 6);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void What_showed_up_stays_until_something_else_does_that_was_tried()
    {
        _ledger.Try(0, 20);
        See(20, 1, 2);
        See(null, 3, 4);
        Assert.Single(_ledger.Violations);
    }

    [Theory]
    [InlineData(10L)]
    [InlineData(20L)]
    public void Who_looks_while_another_member_commits_may_see_either(long seen)
    {
        Commit(10, 1, 2);
        Commit(20, 4, 6);
        See(seen, 5, 7);
        See(seen, 3, 8);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void A_response_that_is_heard_late_does_not_undo_what_another_member_committed_since()
    {
        _ledger.Try(0, 10);
        See(10, 2, 3);
        Commit(20, 4, 5);
        _ledger.Acknowledge(0, 10, Seconds(1), Seconds(9));
        See(20, 10, 11);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void A_member_that_is_given_a_partition_and_begins_below_what_was_acknowledged_before_is_notified_of()
    {
        Commit(10, 1, 2);
        Commit(20, 3, 4);
        See(10, 4.5, 30);
        Assert.Single(_ledger.Violations);
    }

    [Fact]
    public void What_was_deleted_is_not_committed_any_more_until_something_else_is()
    {
        Commit(10, 1, 2);
        Commit(CommitLedger.Nothing, 3, 4);
        See(null, 5, 6);
        Commit(20, 7, 8);
        See(20, 9, 10);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void An_offset_that_is_there_after_its_deletion_is_notified_of()
    {
        Commit(10, 1, 2);
        Commit(CommitLedger.Nothing, 3, 4);
        See(10, 5, 6);
        Assert.EndsWith(
            "committed nothing, and gets offset 10", Assert.Single(_ledger.Violations).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_partition_has_its_own()
    {
        Commit(10, 1, 2);
        _ledger.Try(1, 20);
        _ledger.Acknowledge(1, 20, Seconds(1), Seconds(2));
        _ledger.See(1, 20, Seconds(3), Seconds(4));
        See(10, 3, 4);
        Assert.Empty(_ledger.Violations);
        _ledger.See(1, 10, Seconds(5), Seconds(6));
        Assert.Single(_ledger.Violations);
    }

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private void Commit(long offset, double sentAt, double acknowledgedAt)
    {
        _ledger.Try(0, offset);
        _ledger.Acknowledge(0, offset, Seconds(sentAt), Seconds(acknowledgedAt));
    }

    private void See(long? offset, double requestedAt, double respondedAt) => _ledger.See(0, offset, Seconds(requestedAt), Seconds(respondedAt));
}

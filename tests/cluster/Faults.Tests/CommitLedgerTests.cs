using Milena.Faults.Checking;

namespace Milena.Faults.Tests;

/// <summary>Tests which committed offsets the ledger allows a group's members to observe.</summary>
/// <remarks>The helpers take an offset, then the times of the request and of the response, in seconds.</remarks>
public sealed class CommitLedgerTests
{
    private readonly CommitLedger _ledger = new("the group");

    [Fact]
    public void Observing_the_last_acknowledged_offset_is_valid()
    {
        Observe(null, 1, 2);
        Commit(10, 3, 4);
        Observe(10, 5, 6);
        Commit(20, 7, 8);
        Observe(20, 9, 10);
        Observe(20, 11, 12);
        Assert.Empty(_ledger.Violations);
        Assert.Equal([Seconds(4), Seconds(8)], _ledger.AcknowledgedAt());
    }

    [Theory]
    [InlineData(null, "nothing")]
    [InlineData(10L, "offset 10")]
    [InlineData(30L, "offset 30")]
    public void Observing_any_other_offset_is_reported_as_a_lost_commit(long? seen, string text)
    {
        Commit(10, 1, 2);
        Commit(20, 3, 4);
        Observe(seen, 5, 6);
        var violation = Assert.Single(_ledger.Violations);
        Assert.Equal((ViolationKind.CommitLost, 0, Seconds(6)), (violation.Kind, violation.Partition, violation.At));
        Assert.EndsWith($"committed offset 20, and gets {text}", violation.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_unacknowledged_commit_may_take_effect_at_any_later_time()
    {
        Commit(10, 1, 2);
        _ledger.Try(0, 20);
        Observe(10, 3, 4);
        Observe(20, 5, 6);
        Commit(30, 7, 8);
        Observe(30, 9, 10);
        Observe(20, 11, 12);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void The_unacknowledged_first_attempt_of_a_retried_commit_may_still_take_effect()
    {
        _ledger.Try(0, 20);
        Commit(20, 1, 2);
        Commit(30, 3, 4);
        Observe(20, 5, 6);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void An_observed_offset_must_not_disappear()
    {
        _ledger.Try(0, 20);
        Observe(20, 1, 2);
        Observe(null, 3, 4);
        Assert.Single(_ledger.Violations);
    }

    [Theory]
    [InlineData(10L)]
    [InlineData(20L)]
    public void A_read_concurrent_with_a_commit_may_see_the_old_or_the_new_offset(long seen)
    {
        Commit(10, 1, 2);
        Commit(20, 4, 6);
        Observe(seen, 5, 7);
        Observe(seen, 3, 8);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void A_late_acknowledgement_does_not_override_a_newer_commit()
    {
        _ledger.Try(0, 10);
        Observe(10, 2, 3);
        Commit(20, 4, 5);
        _ledger.Acknowledge(0, 10, Seconds(1), Seconds(9));
        Observe(20, 10, 11);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void A_slow_read_that_starts_after_an_acknowledgement_must_not_see_an_older_offset()
    {
        Commit(10, 1, 2);
        Commit(20, 3, 4);
        Observe(10, 4.5, 30);
        Assert.Single(_ledger.Violations);
    }

    [Fact]
    public void No_offset_is_expected_between_a_deletion_and_the_next_commit()
    {
        Commit(10, 1, 2);
        Commit(CommitLedger.Nothing, 3, 4);
        Observe(null, 5, 6);
        Commit(20, 7, 8);
        Observe(20, 9, 10);
        Assert.Empty(_ledger.Violations);
    }

    [Fact]
    public void Observing_a_deleted_offset_is_a_violation()
    {
        Commit(10, 1, 2);
        Commit(CommitLedger.Nothing, 3, 4);
        Observe(10, 5, 6);
        Assert.EndsWith(
            "committed nothing, and gets offset 10", Assert.Single(_ledger.Violations).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Partitions_are_tracked_independently()
    {
        Commit(10, 1, 2);
        _ledger.Try(1, 20);
        _ledger.Acknowledge(1, 20, Seconds(1), Seconds(2));
        _ledger.See(1, 20, Seconds(3), Seconds(4));
        Observe(10, 3, 4);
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

    private void Observe(long? offset, double requestedAt, double respondedAt) =>
        _ledger.See(0, offset, Seconds(requestedAt), Seconds(respondedAt));
}

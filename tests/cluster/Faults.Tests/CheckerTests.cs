using Milena.Faults.Checking;

namespace Milena.Faults.Tests;

/// <summary>
/// Tests the history checker of the fault campaigns: a valid history passes, and each kind of violation is reported.
/// </summary>
public sealed class CheckerTests
{
    private const int Writer = 1;
    private const string Reader = "a reader";

    private readonly PartitionHistory _history = new(partition: 0);
    private readonly List<Placed> _log = [.. Enumerable.Range(0, 5).Select(RecordAt)];

    [Fact]
    public void A_consistent_history_has_no_violations()
    {
        Acknowledge(0, 1, 2, 3, 4);
        Read(0, 1, 2, 3, 4);
        Assert.Empty(Check());
    }

    [Fact]
    public void The_log_may_contain_unacknowledged_records()
    {
        Acknowledge(0, 1);
        Read(0, 1, 2);
        Assert.Empty(Check());
    }

    [Fact]
    public void A_reader_may_read_the_same_records_again()
    {
        Read(0, 1, 2, 3, 1, 2, 3, 4);
        Assert.Empty(Check());
    }

    [Fact]
    public void A_missing_record_that_was_acknowledged_and_read_is_reported_as_lost_once()
    {
        Acknowledge(0, 5);
        Read(5);
        Assert.Equal(ViolationKind.Lost, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void An_acknowledged_record_that_one_replica_lacks_is_lost()
    {
        Acknowledge(0, 1, 2, 3, 4);
        var violations = Checker.Check(
            _history, [Replica(1, _log), Replica(2, _log), Replica(3, _log[..4])], ordered: true);
        var lost = Assert.Single(violations, violation => violation.Kind == ViolationKind.Lost);
        Assert.Contains("node 3 holds nothing there", lost.Text, StringComparison.Ordinal);
        Assert.Equal(RecordAt(4).At, lost.At);
    }

    [Fact]
    public void A_missing_record_that_was_only_read_is_reported_as_lost()
    {
        Read(0, 1, 2, 3, 4, 5);
        Assert.Equal(ViolationKind.Lost, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void A_record_acknowledged_without_an_offset_is_searched_in_the_whole_log()
    {
        _history.Acknowledge(new(Placed.Unknown, RecordAt(3).Value, TimeSpan.Zero));
        Assert.Empty(Check());
        _history.Acknowledge(new(Placed.Unknown, RecordAt(9).Value, TimeSpan.Zero));
        Assert.Equal(ViolationKind.Lost, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void An_offset_acknowledged_for_two_records_is_reported_as_reused()
    {
        Acknowledge(0, 1, 2);
        _history.Acknowledge(RecordAt(1) with { Value = new(Writer: 2, 0) });
        Assert.Contains(Check(), violation => violation.Kind == ViolationKind.OffsetReused);
    }

    [Fact]
    public void An_offset_read_with_two_values_is_reported_as_reused()
    {
        Read(0, 1, 2);
        _history.Read(Reader, RecordAt(2) with { Value = new(Writer: 2, 0) });
        Assert.Contains(Check(), violation => violation.Kind == ViolationKind.OffsetReused);
    }

    [Fact]
    public void A_value_at_two_offsets_is_a_duplicate()
    {
        _log.Add(new(5, RecordAt(4).Value, TimeSpan.Zero));
        // One violation per replica.
        Assert.Equal(3, Check().Count);
        Assert.All(Check(), violation => Assert.Equal(ViolationKind.Duplicated, violation.Kind));
        Assert.Empty(Check(ordered: false));
    }

    [Fact]
    public void Swapped_values_of_one_writer_are_reported_as_reordered()
    {
        var earlierValue = _log[1].Value;
        _log[1] = _log[1] with { Value = _log[2].Value };
        _log[2] = _log[2] with { Value = earlierValue };
        Assert.Equal(3, Check().Count);
        Assert.All(Check(), violation => Assert.Equal(ViolationKind.Reordered, violation.Kind));
        Assert.Empty(Check(ordered: false));
    }

    [Fact]
    public void Values_of_two_writers_may_interleave()
    {
        _log.AddRange(
        [
            RecordAt(5) with { Value = new(Writer: 2, 0) },
            RecordAt(6) with { Value = new(Writer, 5) },
            RecordAt(7) with { Value = new(Writer: 2, 1) },
        ]);
        Assert.Empty(Check());
    }

    [Fact]
    public void A_record_skipped_by_a_reader_is_reported_as_missed()
    {
        Read(0, 1, 3, 4);
        var missed = Assert.Single(Check());
        Assert.Equal(ViolationKind.Missed, missed.Kind);
        Assert.Contains($"{Reader} never saw {RecordAt(2).Value} at offset 2", missed.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_out_of_range_error_at_a_reader_is_a_violation()
    {
        Read(0, 1);
        _history.Reject(Reader, TimeSpan.FromSeconds(3), "offset 2: out of range");
        Assert.Equal(ViolationKind.ThrownBack, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void Replicas_with_equal_records_but_different_digests_are_reported()
    {
        var violation = Assert.Single(
            Checker.Check(
                _history,
                [Replica(1, _log), Replica(2, _log) with { Digest = "other" }, Replica(3, _log)],
                ordered: true));
        Assert.Equal(ViolationKind.ReplicasDiffer, violation.Kind);
    }

    [Fact]
    public void Deleted_records_may_remain_on_some_replicas()
    {
        Acknowledge(0, 1, 2, 3, 4);
        _history.Delete(before: 2);
        Read(2, 3, 4);
        Assert.Empty(
            Checker.Check(
                _history, [Replica(1, _log), Replica(2, _log[2..]) with { Digest = "other" }], ordered: true));
    }

    [Fact]
    public void Reading_a_deleted_record_is_a_violation()
    {
        Acknowledge(0, 1, 2, 3, 4);
        _history.Delete(before: 2);
        Read(1, 2, 3, 4);
        var returned = Assert.Single(Check());
        Assert.Equal(ViolationKind.Returned, returned.Kind);
        Assert.Contains($"{RecordAt(1).Value} at offset 1", returned.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Records_after_the_deleted_ones_are_still_checked()
    {
        Acknowledge(0, 1, 2, 3, 4);
        _history.Delete(before: 2);
        Assert.Equal(
            ViolationKind.Lost, Assert.Single(Checker.Check(_history, [Replica(1, _log[..4])], ordered: true)).Kind);
    }

    [Fact]
    public void A_record_from_before_a_topic_was_recreated_is_reported_for_each_replica_and_reader()
    {
        var history = new PartitionHistory(partition: 0, firstWriter: Writer + 1);
        history.Read(Reader, RecordAt(0));
        var violations = Checker.Check(history, [Replica(1, _log[..1]), Replica(2, _log[..1])], ordered: true);
        Assert.Equal(3, violations.Count);
        Assert.All(violations, violation => Assert.Equal(ViolationKind.Returned, violation.Kind));
    }

    private static Placed RecordAt(int number) => new(number, new(Writer, number), TimeSpan.FromSeconds(number));

    private static ReplicaLog Replica(int node, IReadOnlyList<Placed> records) => new(node, records, "the same");

    private IReadOnlyList<Violation> Check(bool ordered = true) =>
        Checker.Check(_history, [Replica(1, _log), Replica(2, _log), Replica(3, _log)], ordered);

    private void Acknowledge(params int[] numbers) =>
        Array.ForEach(numbers, number => _history.Acknowledge(RecordAt(number)));

    private void Read(params int[] numbers) =>
        Array.ForEach(numbers, number => _history.Read(Reader, RecordAt(number)));
}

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
    public void What_was_acknowledged_read_and_kept_is_no_violation()
    {
        Acknowledge(0, 1, 2, 3, 4);
        Read(0, 1, 2, 3, 4);
        Assert.Empty(Check());
    }

    [Fact]
    public void A_record_may_be_there_that_nobody_was_notified_of()
    {
        Acknowledge(0, 1);
        Read(0, 1, 2);
        Assert.Empty(Check());
    }

    [Fact]
    public void A_reader_may_go_back_and_see_the_same_again()
    {
        Read(0, 1, 2, 3, 1, 2, 3, 4);
        Assert.Empty(Check());
    }

    [Fact]
    public void An_acknowledged_record_that_is_not_there_is_lost_once()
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
    public void A_record_that_somebody_read_and_that_is_not_there_is_lost()
    {
        Read(0, 1, 2, 3, 4, 5);
        Assert.Equal(ViolationKind.Lost, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void A_record_acknowledged_without_its_offset_is_looked_for_everywhere()
    {
        _history.Acknowledge(new(Placed.Unknown, RecordAt(3).Value, TimeSpan.Zero));
        Assert.Empty(Check());
        _history.Acknowledge(new(Placed.Unknown, RecordAt(9).Value, TimeSpan.Zero));
        Assert.Equal(ViolationKind.Lost, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void An_offset_acknowledged_for_two_records_was_reused()
    {
        Acknowledge(0, 1, 2);
        _history.Acknowledge(RecordAt(1) with { Value = new(Writer: 2, 0) });
        Assert.Contains(Check(), violation => violation.Kind == ViolationKind.OffsetReused);
    }

    [Fact]
    public void An_offset_that_a_reader_saw_change_was_reused()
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
    public void A_value_behind_a_later_one_of_its_writer_is_out_of_order()
    {
        var earlierValue = _log[1].Value;
        _log[1] = _log[1] with { Value = _log[2].Value };
        _log[2] = _log[2] with { Value = earlierValue };
        Assert.Equal(3, Check().Count);
        Assert.All(Check(), violation => Assert.Equal(ViolationKind.Reordered, violation.Kind));
        Assert.Empty(Check(ordered: false));
    }

    [Fact]
    public void Values_of_two_writers_may_mix()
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
    public void A_reader_that_passes_over_a_record_missed_it()
    {
        Read(0, 1, 3, 4);
        var missed = Assert.Single(Check());
        Assert.Equal(ViolationKind.Missed, missed.Kind);
        Assert.Contains($"{Reader} never saw {RecordAt(2).Value} at offset 2", missed.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_reader_notified_that_its_offset_does_not_exist_was_thrown_back()
    {
        Read(0, 1);
        _history.Reject(Reader, TimeSpan.FromSeconds(3), "offset 2: out of range");
        Assert.Equal(ViolationKind.ThrownBack, Assert.Single(Check()).Kind);
    }

    [Fact]
    public void Replicas_whose_bytes_differ_are_found_though_their_records_are_the_same()
    {
        var violation = Assert.Single(
            Checker.Check(
                _history,
                [Replica(1, _log), Replica(2, _log) with { Digest = "other" }, Replica(3, _log)],
                ordered: true));
        Assert.Equal(ViolationKind.ReplicasDiffer, violation.Kind);
    }

    [Fact]
    public void Deleted_records_may_lie_on_one_disk_and_be_gone_from_another()
    {
        Acknowledge(0, 1, 2, 3, 4);
        _history.Delete(before: 2);
        Read(2, 3, 4);
        Assert.Empty(
            Checker.Check(
                _history, [Replica(1, _log), Replica(2, _log[2..]) with { Digest = "other" }], ordered: true));
    }

    [Fact]
    public void A_deleted_record_that_is_read_has_returned()
    {
        Acknowledge(0, 1, 2, 3, 4);
        _history.Delete(before: 2);
        Read(1, 2, 3, 4);
        var returned = Assert.Single(Check());
        Assert.Equal(ViolationKind.Returned, returned.Kind);
        Assert.Contains($"{RecordAt(1).Value} at offset 1", returned.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Records_behind_the_deleted_ones_are_still_looked_for()
    {
        Acknowledge(0, 1, 2, 3, 4);
        _history.Delete(before: 2);
        Assert.Equal(
            ViolationKind.Lost, Assert.Single(Checker.Check(_history, [Replica(1, _log[..4])], ordered: true)).Kind);
    }

    [Fact]
    public void A_record_of_an_earlier_topic_of_the_name_has_returned_where_a_replica_holds_it_and_where_it_is_read()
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

using Milena.Faults.Checking;
using Milena.Faults.Keys;
using Milena.Model;
using static Milena.Faults.Checking.ViolationKind;
using static Milena.Faults.Keys.AppendOutcome;

namespace Milena.Faults.Tests;

/// <summary>
/// Histories of one key. Each begins with append 1, whose two records are acknowledged at the offsets 3 and 4 by second
/// 2.
/// </summary>
public sealed class KeyCheckerTests
{
    private static readonly KeyedRecord[] First = [new(3, 1, 0), new(4, 1, 1)];
    private static readonly KeyedRecord Second = new(7, 2, 0);

    [Fact]
    public void Concurrent_operations_may_see_the_old_or_the_new_version() => Assert.Empty(Check(
        [Second],
        Read(0, 1, version: -1),
        Append(3, 9, number: 2, expected: 4, Acknowledged, version: 7),
        Read(4, 8, version: 4, First),
        Read(5, 6, version: 7, [.. First, Second]),
        Append(3, 5, number: 3, expected: 4, Conflict, version: 7),
        Append(3, 5, number: 4, KeyVersion.None, Conflict, version: 4),
        new KeyRead(At(10), At(11), Version: 7, From: 4, To: 6, [First[1]])));

    [Fact]
    public void An_append_of_unknown_outcome_may_take_effect_late_or_never() => Assert.Empty(Check(
        [Second],
        Append(3, 4, number: 2, KeyVersion.Any, Unknown),
        Append(3, 4, number: 3, expected: 4, Unknown),
        Read(5, 6, version: 4, First),
        Read(7, 8, version: 7, [.. First, Second])));

    [Fact]
    public void Two_successes_on_one_version_are_found_also_if_the_log_has_only_one()
    {
        KeyOperation[] rivals =
        [
            Append(3, 5, 2, expected: 4, Acknowledged, version: 7),
            Append(3, 5, 3, expected: 4, Acknowledged, version: 8),
        ];
        Assert.Equal([WrongVersion, WrongVersion], Check([Second, new(8, 3, 0)], rivals));
        Assert.Equal([Lost, WrongVersion], Check([Second], rivals));
    }

    [Theory]
    [InlineData(3, Acknowledged, 7)]
    [InlineData(KeyVersion.None, Unknown, -1)]
    [InlineData(4, Rejected, -1)]
    [InlineData(4, Conflict, 7)]
    public void An_append_in_the_log_follows_its_expected_version_and_was_not_refused(
        long expected, AppendOutcome outcome, long version) =>
        Assert.Equal([WrongVersion], Check([Second], Append(3, 4, 2, expected, outcome, version)));

    [Theory]
    [InlineData(4)]
    [InlineData(KeyVersion.Any)]
    public void A_conflict_needs_another_version(long expected) =>
        Assert.Equal([WrongVersion], Check([], Append(3, 4, 2, expected, Conflict, version: 4)));

    [Fact]
    public void An_acknowledged_append_must_be_in_the_log_at_its_version()
    {
        Assert.Equal([Lost], Check([], Append(3, 4, 2, expected: 4, Acknowledged, version: 7)));
        Assert.Contains(Lost, Check([Second], Append(3, 4, 2, expected: 4, Acknowledged, version: 6)));
        Assert.Equal(
            [WrongVersion],
            Check([Second, new(8, 2, 1)], Append(3, 4, 2, expected: 4, Acknowledged, version: 7) with { Count = 2 }));
    }

    [Fact]
    public void An_append_is_in_the_log_once_and_whole_whatever_its_outcome()
    {
        var append = Append(3, 4, 2, KeyVersion.Any, Unknown);
        Assert.Equal([Duplicated], Check([Second, Second with { Offset = 8 }], append));
        Assert.Equal([Torn], Check([Second], append with { Count = 2 }));
        Assert.Equal([Torn], Check([Second, new(9, 2, 1)], append with { Count = 2 }));
    }

    [Fact]
    public void A_read_or_conflict_may_not_be_older_than_an_acknowledged_append()
    {
        var append = Append(3, 4, 2, expected: 4, Acknowledged, version: 7);
        Assert.Equal([NotLinearizable], Check([Second], append, Read(5, 6, version: 4, First)));
        Assert.Equal([NotLinearizable], Check([Second], append, Append(5, 6, 3, expected: 7, Conflict, version: 4)));
    }

    [Fact]
    public void An_append_of_unknown_outcome_that_was_seen_stays_visible() => Assert.Equal(
        [NotLinearizable],
        Check(
            [Second],
            Append(3, 4, 2, expected: 4, Unknown),
            Append(5, 6, 3, expected: 4, Conflict, version: 7),
            Read(7, 8, version: 4, First)));

    [Fact]
    public void An_append_cannot_be_seen_before_it_begins() =>
        Assert.Equal(
            [NotLinearizable],
            Check([Second], Read(3, 4, version: 7, [.. First, Second]), Append(5, 6, 2, expected: 4, Unknown)));

    [Fact]
    public void Appends_that_follow_each_other_keep_their_order() => Assert.Equal(
        [NotLinearizable],
        Check(
            [Second, new(8, 3, 0)],
            Append(3, 4, 3, KeyVersion.Any, Acknowledged, version: 8),
            Append(5, 6, 2, KeyVersion.Any, Unknown)));

    [Fact]
    public void A_read_shows_neither_a_part_of_an_append_nor_one_that_was_never_committed()
    {
        Assert.Equal([WrongRead], Check([], Read(1, 2, version: 3, First[0])));
        Assert.Equal(
            [WrongRead], Check([], Append(3, 4, 2, expected: 4, Unknown), Read(5, 6, version: 7, [.. First, Second])));
    }

    [Fact]
    public void A_read_has_exactly_the_records_of_its_range()
    {
        Assert.Equal([WrongRead], Check([], Read(3, 4, version: 4, First[1])));
        Assert.Equal(
            [WrongRead],
            Check([Second], Append(3, 9, 2, expected: 4, Unknown), Read(4, 5, version: 4, [.. First, Second])));
    }

    [Fact]
    public void The_log_has_only_what_clients_wrote() => Assert.Equal([WrongRead], Check([Second]));

    [Fact]
    public void The_final_read_equals_the_log()
    {
        var violation = Assert.Single(KeyChecker.Check("a", [FirstAppend], First, finalRead: [First[0]]));
        Assert.Equal(
            (WrongRead, "key a: the final read has [] where the log has [1.1 at 4]"), (violation.Kind, violation.Text));
    }

    private static KeyAppend FirstAppend =>
        Append(1, 2, number: 1, KeyVersion.None, Acknowledged, version: 4) with { Count = 2 };

    private static TimeSpan At(int seconds) => TimeSpan.FromSeconds(seconds);

    private static KeyAppend Append(
        int began, int ended, long number, long expected, AppendOutcome outcome, long version = -1) =>
        new(At(began), At(ended), number, Count: 1, expected, outcome, version);

    private static KeyRead Read(int began, int ended, long version, params KeyedRecord[] records) =>
        new(At(began), At(ended), version, From: 0, To: version, records);

    /// <param name="later">The log after the first append.</param>
    private static List<ViolationKind> Check(KeyedRecord[] later, params KeyOperation[] operations) =>
        [
            .. KeyChecker.Check("a", [FirstAppend, .. operations], [.. First, .. later], [.. First, .. later])
                .Select(violation => violation.Kind),
        ];
}

using Milena.Faults.Checking;

namespace Milena.Faults.Tests;

/// <summary>What a campaign remembers of each record.</summary>
public sealed class PlacedListTests
{
    [Fact]
    public void Entries_round_trip_in_order_with_millisecond_precision()
    {
        Placed[] placed = [.. Enumerable.Range(0, 10_000).Select(number => new Placed(
            number % 3 == 0 ? Placed.Unknown : (1L << 40) + number, new Value(number % 7, long.MaxValue - number),
            TimeSpan.FromMilliseconds(number)))];
        var list = new PlacedList();
        foreach (var entry in placed)
        {
            list.Add(entry with { At = entry.At + TimeSpan.FromMicroseconds(400) });
        }

        Assert.Equal(placed.Length, list.Count);
        Assert.Equal(placed, list);
    }
    [Fact]
    public void Runs_of_consecutive_records_are_enumerated_individually()
    {
        // Runs end at a gap in offsets or numbers, a change of writer or time, or an unknown offset.
        Placed[] placed = [.. Enumerable.Range(0, 10_000).Select(number => new Placed(
            number % 101 == 0 ? Placed.Unknown : number + (number / 83),
            new Value(number / 37 % 3, number + (number / 59)),
            TimeSpan.FromMilliseconds(number / 23)))];
        var list = new PlacedList();
        foreach (var entry in placed)
        {
            list.Add(entry);
        }

        Assert.Equal(placed.Length, list.Count);
        Assert.Equal(placed, list);
    }
}

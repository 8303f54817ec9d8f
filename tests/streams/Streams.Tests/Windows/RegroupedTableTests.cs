using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Windows;

/// <summary>A <c>GroupBy</c> must subtract exactly the value that the table has last emitted for the key.</summary>
public sealed class RegroupedTableTests
{
    private static readonly TimeSpan Size = TimeSpan.FromMilliseconds(4);

    public static TheoryData<string, string> Tables()
    {
        TheoryData<string, string> tables = [];
        foreach (var windows in new[] { "tumbling", "sliding", "session" })
        {
            tables.Add(windows, "none");
            tables.Add(windows, "time limit");
            tables.Add(windows, "close");
        }

        return tables;
    }

    [Theory]
    [MemberData(nameof(Tables))]
    public void The_total_is_the_sum_of_the_emitted_rows(string windows, string suppression)
    {
        var builder = new StreamsBuilder();
        var table = SuppressUpdates(CountRecords(builder, windows), suppression);
        table.ToStream((key, _) => $"{key.Key} {key.Window.Start.Ticks} {key.Window.End.Ticks}").To("rows");
        table.GroupBy((_, count) => ("all", count))
            .Aggregate(() => 0L, (_, count, sum) => sum + count, (_, count, sum) => sum - count)
            .ToStream()
            .To("total");
        var topology = builder.Build();
        for (var seed = 0; seed < 10; seed++)
        {
            var random = new Random(seed);
            using var driver = new TopologyTestDriver(topology, DateTimeOffset.UnixEpoch);
            for (var sent = 0; sent < 60; sent++)
            {
                var time = DateTimeOffset.FromUnixTimeMilliseconds(100 + sent + random.Next(6));
                driver.Send("in", $"key-{random.Next(3)}", "", time);
            }

            var rows = driver.ReadAll<string, long>("rows").GroupBy(row => row.Key, (_, updates) => updates.Last());
            var expected = rows.Where(row => row.HasValue).Sum(row => row.Value);
            Assert.Equal((seed, expected), (seed, driver.ReadAll<string, long>("total")[^1].Value));
        }
    }

    [Fact]
    public void Neither_the_initial_aggregate_nor_one_that_was_changed_in_place_is_subtracted()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in").GroupByKey().Aggregate(() => new List<string> { "bag" }, AddItem)
            .GroupBy((_, items) => ("all", items.Count))
            .Reduce((sum, count) => sum + count, (sum, count) => sum - count)
            .ToStream()
            .To("total");
        using var driver = new TopologyTestDriver(builder.Build());

        driver.Send("in", "ann", "tea");
        driver.Send("in", "bob", "tea");
        driver.Send("in", "ann", "milk");

        Assert.Equal([2, 4, 5], driver.ReadAll<string, int>("total").Select(total => total.Value));

        static List<string> AddItem(string key, string item, List<string> items)
        {
            items.Add(item);
            return items;
        }
    }

    private static KTable<Windowed<string>, long> CountRecords(StreamsBuilder builder, string windows)
    {
        var groups = builder.Stream<string, string>("in").GroupByKey();
        return windows switch
        {
            // The initial value is not 0, so that subtracting it would show.
            "tumbling" => groups.WindowedBy(TimeWindows.Tumbling(Size, Size)).Aggregate(() => 7L, (_, _, n) => n + 1),
            "sliding" => groups.WindowedBy(new SlidingWindows(Size, Size)).Count(),
            _ => groups.WindowedBy(new SessionWindows(Size / 4, Size)).Count(),
        };
    }

    private static KTable<Windowed<string>, long> SuppressUpdates(KTable<Windowed<string>, long> table, string until) =>
        until switch
        {
            "time limit" => table.Suppress(Suppressed.UntilTimeLimit(Size)),
            "close" => table.Suppress(Suppressed.UntilWindowCloses()),
            _ => table,
        };
}

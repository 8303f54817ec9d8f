using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Windows;

public sealed class SlidingAggregateTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1_000_000)]
    public void Sliding_windows_match_the_model_for_any_record_order(long originMs)
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var differenceMs = random.Next(8);
            var times = Enumerable.Range(0, 12).Select(_ => originMs + random.Next(30)).ToList();
            using var driver = CountByStart(
                new SlidingWindows(TimeSpan.FromMilliseconds(differenceMs), grace: TimeSpan.FromHours(1)));
            times.ForEach(time => driver.Send("in", "key", "", DateTimeOffset.FromUnixTimeMilliseconds(time)));

            // Each record ends one window, and another starts right after it. Empty windows do not exist.
            var expected = times.SelectMany(time => new[] { Math.Max(0, time - differenceMs), time + 1 }).Distinct()
                .Select(
                    start =>
                        (Start: start, Count: times.LongCount(time => time >= start && time <= start + differenceMs)))
                .Where(window => window.Count > 0);
            var actual = driver.ReadAll<long, long>("out")
                .GroupBy(record => record.Key, (start, updates) => (start, updates.Last().Value));
            Assert.Equal(
                $"{seed}: {string.Join(' ', expected.Order())}", $"{seed}: {string.Join(' ', actual.Order())}");
        }
    }

    [Fact]
    public void A_late_record_that_closed_windows_have_missed_still_starts_a_window()
    {
        using var driver = CountByStart(new SlidingWindows(TimeSpan.FromMilliseconds(4)));
        foreach (var (key, timeMs) in new[] { ("key", 16), ("key", 17), ("other", 21), ("key", 19), ("key", 21) })
        {
            driver.Send("in", key, "", DateTimeOffset.FromUnixTimeMilliseconds(timeMs));
        }

        Assert.Contains((20L, 1L), driver.ReadAll<long, long>("out").Select(record => (record.Key, record.Value)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Late_records_enter_no_window_that_begins_after_them(bool changesInPlace)
    {
        for (var seed = 0; seed < 150; seed++)
        {
            var random = new Random(seed);
            var windows = new SlidingWindows(
                TimeSpan.FromMilliseconds(random.Next(1, 9)), grace: TimeSpan.FromMilliseconds(random.Next(4)));
            var builder = new StreamsBuilder();
            builder.Stream<string, long>("in").GroupByKey().WindowedBy(windows)
                .Aggregate(() => new List<long>(), AddTime)
                .ToStream((key, _) => key.Window.Start.ToUnixTimeMilliseconds())
                .MapValues(times => times.Min())
                .To("out");
            using var driver = new TopologyTestDriver(builder.Build(), DateTimeOffset.UnixEpoch);
            for (var sent = 0; sent < 30; sent++)
            {
                long timeMs = 100 + sent + random.Next(12);
                driver.Send("in", $"key-{random.Next(2)}", timeMs, DateTimeOffset.FromUnixTimeMilliseconds(timeMs));
            }

            Assert.True(driver.ReadAll<long, long>("out").All(window => window.Value >= window.Key), $"seed {seed}");
        }

        List<long> AddTime(string key, long timeMs, List<long> times)
        {
            var result = changesInPlace ? times : [.. times];
            result.Add(timeMs);
            return result;
        }
    }

    private static TopologyTestDriver CountByStart(SlidingWindows windows)
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in").GroupByKey().WindowedBy(windows).Count()
            .ToStream((key, _) => key.Window.Start.ToUnixTimeMilliseconds()).To("out");
        return new TopologyTestDriver(builder.Build(), DateTimeOffset.UnixEpoch);
    }
}

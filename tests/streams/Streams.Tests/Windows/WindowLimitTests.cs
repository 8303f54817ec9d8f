using Milena.Client;
using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Windows;

public sealed class WindowLimitTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch + TimeSpan.FromDays(10_000);

    [Fact]
    public void Impossible_sizes_are_refused()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => TimeWindows.Tumbling(TimeSpan.Zero));
        Assert.Throws<ArgumentOutOfRangeException>(() => TimeWindows.Hopping(Second, Second * 2));
        Assert.Throws<ArgumentOutOfRangeException>(() => TimeWindows.Tumbling(Second, -Second));
        Assert.Throws<ArgumentOutOfRangeException>(() => new SlidingWindows(-Second));
        Assert.Throws<ArgumentOutOfRangeException>(() => new SessionWindows(TimeSpan.Zero));
        Assert.Throws<ArgumentOutOfRangeException>(() => new UnlimitedWindows(DateTimeOffset.UnixEpoch - Second));
    }

    [Fact]
    public void Emitting_on_close_requires_windows_that_close()
    {
        var group = Group(new StreamsBuilder());
        Assert.Throws<ArgumentException>(() => group.WindowedBy(new UnlimitedWindows(), EmitStrategy.OnWindowClose));
        Assert.Contains(
            "has no windows",
            Assert.Throws<StreamsException>(() => group.Count().Suppress(Suppressed.UntilWindowCloses())).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void UntilWindowCloses_rejects_EmitEarly() =>
        Assert.Throws<ArgumentException>(
            () => Suppressed.UntilWindowCloses(
                new BufferConfig { MaxRecords = 10, WhenFull = BufferFullStrategy.EmitEarly }));

    [Fact]
    public void A_retention_too_short_for_open_windows_is_rejected()
    {
        var group = Group(new StreamsBuilder());
        var brief = new Materialized<string, long> { Retention = Second };
        Assert.Throws<ArgumentException>(() => group.WindowedBy(TimeWindows.Tumbling(Second, Second)).Count(brief));
        Assert.Throws<ArgumentException>(() => group.WindowedBy(new SlidingWindows(Second)).Count(brief));
        Assert.Throws<ArgumentException>(() => group.WindowedBy(new SessionWindows(Second, Second)).Count(brief));
    }

    [Fact]
    public void A_full_buffer_that_may_not_emit_early_stops_the_task()
    {
        var builder = new StreamsBuilder();
        Group(builder)
            .WindowedBy(TimeWindows.Tumbling(Second))
            .Count()
            .Suppress(Suppressed.UntilWindowCloses(new BufferConfig { MaxRecords = 1 }))
            .ToStream().To("out");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        driver.Send("in", "a", "");
        Assert.Contains(
            "is full: 2 records of at most 1",
            Assert.Throws<StreamsException>(() => driver.Send("in", "b", "")).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("times")]
    [InlineData("sliding")]
    [InlineData("sessions")]
    public void Windows_that_close_in_a_long_pause_are_all_emitted(string kind)
    {
        var builder = new StreamsBuilder();
        var group = Group(builder);
        var counts = kind switch
        {
            "times" => group.WindowedBy(TimeWindows.Tumbling(Second), EmitStrategy.OnWindowClose).Count(),
            "sliding" => group.WindowedBy(new SlidingWindows(Second), EmitStrategy.OnWindowClose).Count(),
            _ => group.WindowedBy(new SessionWindows(Second), EmitStrategy.OnWindowClose).Count(),
        };
        counts.ToStream((window, _) => window.Key).To("out");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        foreach (var key in new[] { "a", "b", "c" })
        {
            driver.Send("in", key, "");
        }

        driver.Send("in", "later", "", Start + TimeSpan.FromDays(365));
        Assert.Equal(["a", "b", "c"], driver.ReadAll<string, long>("out").Select(record => record.Key));
    }

    [Fact]
    public void Records_of_one_moment_share_a_sliding_window_without_a_length()
    {
        var builder = new StreamsBuilder();
        Group(builder)
            .WindowedBy(new SlidingWindows(TimeSpan.Zero))
            .Count()
            .ToStream((window, _) => window.Key)
            .To("out");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        driver.Send("in", "a", "");
        driver.Send("in", "a", "");
        driver.Send("in", "a", "", Start + TimeSpan.FromMilliseconds(1));
        Assert.Equal([1, 2, 1], driver.ReadAll<string, long>("out").Select(record => record.Value));
    }

    [Fact]
    public void A_session_keeps_its_records_until_it_closes()
    {
        var builder = new StreamsBuilder();
        Group(builder).WindowedBy(new SessionWindows(Second)).Count().ToStream((window, _) => window.Key).To("out");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        driver.Send("in", "a", "");
        driver.Send("in", "b", "", Start + Second);
        driver.Send("in", "a", "");
        driver.Send("in", "b", "", Start + Second + TimeSpan.FromMilliseconds(1));
        driver.Send("in", "a", "");
        Assert.Equal(
            [1, 2],
            driver.ReadAll<string, long>("out").Where(record => record.Key == "a").Select(record => record.Value));
        Assert.Equal(1, driver.Dropped["its window is closed"]);
    }

    [Fact]
    public void Fetch_returns_sessions_that_overlap_the_time_range()
    {
        var builder = new StreamsBuilder();
        Group(builder).WindowedBy(new SessionWindows(Second, TimeSpan.FromDays(1))).Count("visits");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        foreach (var seconds in new[] { 0, 1, 10, 2 })
        {
            driver.Send("in", "a", "", Start + (seconds * Second));
        }

        var visits = driver.SessionStore<string, long>("visits");
        var first = new Window(Start, Start + (2 * Second));
        Assert.Equal(
            KeyValuePair.Create(first, 3L), Assert.Single(visits.Fetch("a", Start + Second, Start + (5 * Second))));
        Assert.Equal(2, visits.Fetch("a", Start, Start + (10 * Second)).Count());
        Assert.True(visits.TryGet("a", first, out var count) && count == 3);
        Assert.False(visits.TryGet("a", new Window(Start, Start + Second), out _));
    }

    [Fact]
    public void Windows_near_the_maximum_timestamp_do_not_overflow()
    {
        var builder = new StreamsBuilder();
        Group(builder).WindowedBy(new SlidingWindows(Second)).Count().ToStream()
            .To("out", new TimeWindowedSerde<string>(Serdes.For<string>(), Second));
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        driver.Send("in", "a", "", DateTimeOffset.MaxValue);
        driver.Send("in", "a", "", DateTimeOffset.MaxValue - (Second / 2));
        var windows = driver.ReadAll<Windowed<string>, long>(
            "out", new TimeWindowedSerde<string>(Serdes.For<string>(), Second))
            .Select(record => record.Key.Window).ToList();
        Assert.Equal(3, windows.Count);
        Assert.All(windows, window => Assert.True(window.Start <= window.End));
    }

    [Fact]
    public void Keys_that_are_too_short_for_their_windows_are_refused()
    {
        Assert.Throws<FormatException>(
            () => new TimeWindowedSerde<string>(Serdes.For<string>(), Second).Read(new byte[7]));
        Assert.Throws<FormatException>(() => new SessionWindowedSerde<string>(Serdes.For<string>()).Read(new byte[15]));
    }

    [Fact]
    public void Truncated_buffer_entries_are_rejected()
    {
        var entry = new BufferedChange(
            (new Model.TopicPartition("a", 3), 7), 1000, [KeyValuePair.Create("h", (byte[]?)[1])], [1, 2], [3], [4])
            .Write(2000);
        Assert.Equal([4], BufferedChange.Read(entry, out var leavesAt).New);
        Assert.Equal(2000, leavesAt);
        for (var length = 0; length < entry.Length; length++)
        {
            Assert.Throws<FormatException>(() => BufferedChange.Read(entry.AsSpan(0, length), out _));
        }
    }

    private static KGroupedStream<string, string> Group(StreamsBuilder builder) =>
        builder.Stream<string, string>("in").GroupByKey();
}

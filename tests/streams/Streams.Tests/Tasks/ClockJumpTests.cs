using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Tasks;

/// <summary>Tests jumps in the wall clock and in record timestamps.</summary>
public sealed class ClockJumpTests
{
    private static readonly DateTimeOffset Start = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    private sealed class EachMinute : Processor<string, string, string, string>
    {
        public override void Open() =>
            Context.Schedule(
                TimeSpan.FromMinutes(1),
                PunctuationTime.Clock,
                now => Context.Forward(new Record<string, string>("minute", "", now)));

        public override void Process(Record<string, string> record)
        {
        }
    }

    [Fact]
    public void Punctuation_keeps_its_interval_after_clock_jumps()
    {
        var topology = new Topology()
            .AddSource<string, string>("source", "in")
            .AddProcessor("clock", () => new EachMinute(), "source")
            .AddSink<string, string>("sink", "out", ["clock"]);
        using var driver = new TopologyTestDriver(topology, Start);
        foreach (var jump
            in new[]
            {
                TimeSpan.Zero,
                TimeSpan.FromDays(400),
                TimeSpan.FromDays(-800),
                TimeSpan.FromSeconds(-90),
                TimeSpan.FromDays(400),
            })
        {
            driver.Advance(jump);
            // Calls that were missed are not made up for.
            Assert.InRange(driver.ReadAll<string, string>("out").Count, 0, 1);
            driver.Advance(TimeSpan.FromMinutes(1));
            driver.Advance(TimeSpan.FromMinutes(1));
            Assert.Equal(2, driver.ReadAll<string, string>("out").Count);
        }
    }

    [Fact]
    public void Records_dropped_after_a_far_future_timestamp_are_reported()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("in")
            .GroupByKey()
            .WindowedBy(TimeWindows.Tumbling(TimeSpan.FromMinutes(1)))
            .Count("counts")
            .ToStream((window, _) => window.Key).To("out");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        driver.Send("in", "a", "x", Start);
        driver.Send("in", "a", "a device that is a year ahead", Start.AddYears(1));
        driver.Send("in", "a", "x", Start.AddSeconds(1));
        driver.Send("in", "a", "x", Start.AddMinutes(5));
        Assert.Equal([1L, 1L], driver.ReadAll<string, long>("out").Select(record => record.Value));
        Assert.Equal(2, driver.Dropped["its window is closed"]);
    }

    /// <summary>The way to keep such a record from closing the windows of all others.</summary>
    [Fact]
    public void A_timestamp_extractor_can_correct_a_far_future_timestamp()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(
                "in",
                timestamps: (record, partitionTime) =>
                    partitionTime >= DateTimeOffset.UnixEpoch && record.Timestamp > partitionTime.AddHours(1)
                        ? partitionTime
                        : record.Timestamp)
            .GroupByKey()
            .WindowedBy(TimeWindows.Tumbling(TimeSpan.FromMinutes(1)))
            .Count("counts")
            .ToStream((window, _) => window.Key)
            .To("out");
        using var driver = new TopologyTestDriver(builder.Build(), Start);
        driver.Send("in", "a", "x", Start);
        driver.Send("in", "a", "a device that is a year ahead", Start.AddYears(1));
        driver.Send("in", "a", "x", Start.AddSeconds(1));
        Assert.Equal([1L, 2L, 3L], driver.ReadAll<string, long>("out").Select(record => record.Value));
        Assert.Empty(driver.Dropped);
    }
}

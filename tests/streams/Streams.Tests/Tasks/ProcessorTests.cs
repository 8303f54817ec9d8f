using Milena.Streams.Testing;

namespace Milena.Streams.Tests.Tasks;

public sealed class ProcessorTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.FromUnixTimeSeconds(1000);

    [Fact]
    public void Wall_clock_punctuation_fires_until_disposed()
    {
        IDisposable schedule = null!;
        using var driver = CreateDriver(
            processor => schedule = processor.SchedulePunctuation(TimeSpan.FromSeconds(10), PunctuationTime.Clock));
        driver.Advance(TimeSpan.FromSeconds(9));
        Assert.Empty(ReadPunctuationTimes(driver));
        driver.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal([10], ReadPunctuationTimes(driver));
        // Missed calls are not made up for.
        driver.Advance(TimeSpan.FromSeconds(35));
        Assert.Equal([45], ReadPunctuationTimes(driver));
        driver.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal([50], ReadPunctuationTimes(driver));
        schedule.Dispose();
        driver.Advance(TimeSpan.FromSeconds(50));
        Assert.Empty(ReadPunctuationTimes(driver));
    }

    [Fact]
    public void Stream_time_punctuation_advances_only_with_records()
    {
        using var driver = CreateDriver(
            processor => processor.SchedulePunctuation(TimeSpan.FromSeconds(10), PunctuationTime.Stream));
        driver.Advance(TimeSpan.FromSeconds(100));
        Assert.Empty(ReadPunctuationTimes(driver));
        driver.Send("in", "a", "1", Start + TimeSpan.FromSeconds(3));
        driver.Send("in", "a", "1", Start + TimeSpan.FromSeconds(9));
        driver.Send("in", "a", "1", Start + TimeSpan.FromSeconds(10));
        Assert.Equal([3, 10], ReadPunctuationTimes(driver));
    }

    [Fact]
    public void A_schedule_may_begin_at_a_time_that_is_given()
    {
        using var driver = CreateDriver(
            processor => processor.SchedulePunctuation(
                TimeSpan.FromSeconds(60), PunctuationTime.Clock, Start - TimeSpan.FromSeconds(45)));
        driver.Advance(TimeSpan.FromSeconds(14));
        Assert.Empty(ReadPunctuationTimes(driver));
        driver.Advance(TimeSpan.FromSeconds(1));
        driver.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal([15, 75], ReadPunctuationTimes(driver));
    }

    [Fact]
    public void A_record_goes_to_the_child_that_is_named()
    {
        using var driver = new TopologyTestDriver(new Topology().AddSource<string, string>("source", "in")
            .AddProcessor("sort", () => new Sorter(), "source").AddSink<string, string>("red", "reds", ["sort"])
            .AddSink<string, string>("blue", "blues", ["sort"]));
        driver.Send("in", "a", "red");
        driver.Send("in", "b", "blue");
        Assert.Equal("a", Assert.Single(driver.ReadAll<string, string>("reds")).Key);
        Assert.Equal("b", Assert.Single(driver.ReadAll<string, string>("blues")).Key);
        Assert.Contains(
            "'green'",
            Assert.Throws<StreamsException>(() => driver.Send("in", "c", "green")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_processor_reads_what_a_store_held_at_a_time()
    {
        var store = new Materialized<string, string> { Name = "prices", History = TimeSpan.FromMinutes(1) };
        using var driver = new TopologyTestDriver(
            new Topology()
                .AddSource<string, string>("source", "in")
                .AddProcessor("look", () => new Historian(), "source")
                .AddStateStore(store)
                .ConnectProcessorAndStateStores("look", "prices")
                .AddSink<string, string>("sink", "out", ["look"]));
        driver.Send("in", "a", "1", Start);
        driver.Send("in", "a", "3", Start + TimeSpan.FromSeconds(20));
        driver.Send("in", "a", "2", Start + TimeSpan.FromSeconds(10));
        driver.Send("in", "a", "?", Start + TimeSpan.FromSeconds(5));
        driver.Send("in", "a", "?", Start + TimeSpan.FromSeconds(15));
        driver.Send("in", "a", "?", Start + TimeSpan.FromSeconds(25));
        driver.Send("in", "a", "?", Start - TimeSpan.FromSeconds(1));
        Assert.Equal(["1", "2", "3", "none"], driver.ReadAll<string, string>("out").Select(record => record.Value));
        Assert.True(driver.KeyValueStore<string, string>("prices").TryGet("a", out var latest));
        Assert.Equal("3", latest);
    }

    [Fact]
    public void Invalid_topology_nodes_are_rejected_when_added()
    {
        var topology = new Topology().AddSource<string, long>("source", "in");
        Assert.Contains(
            "'nothing'",
            Assert.Throws<StreamsException>(() => topology.AddProcessor("sort", () => new Sorter(), "nothing")).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "Int64",
            Assert.Throws<StreamsException>(() => topology.AddProcessor("sort", () => new Sorter(), "source")).Message,
            StringComparison.Ordinal);
        Assert.Throws<StreamsException>(() => topology.AddProcessor("sort", () => new Sorter()));
        Assert.Throws<StreamsException>(() => topology.AddSource<string, string>("source", "in"));
        Assert.Throws<StreamsException>(() => topology.ConnectProcessorAndStateStores("source", "nothing"));
        Assert.Throws<ArgumentException>(() => topology.AddStateStore(new Materialized<string, string>()));
    }

    [Fact]
    public void A_join_grace_period_requires_a_versioned_table()
    {
        var builder = new StreamsBuilder();
        var stream = builder.Stream<string, string>("a");
        var table = builder.Table<string, string>("b");
        Assert.Contains(
            "History",
            Assert.Throws<ArgumentException>(() => stream.Join(table, (x, y) => x + y, grace: TimeSpan.FromSeconds(1)))
                .Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_zero_length_window_joins_records_with_equal_timestamps()
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("a")
            .Join(builder.Stream<string, string>("b"), (x, y) => x + y, JoinWindows.Of(TimeSpan.Zero))
            .To("out");
        using var driver = new TopologyTestDriver(builder.Build());
        driver.Send("a", "k", "1", Start);
        driver.Send("b", "k", "2", Start);
        driver.Send("b", "k", "3", Start + TimeSpan.FromMilliseconds(1));
        Assert.Equal("12", Assert.Single(driver.ReadAll<string, string>("out")).Value);
    }

    private static TopologyTestDriver CreateDriver(Action<Clock> open) =>
        new(
            new Topology()
                .AddSource<string, string>("source", "in")
                .AddProcessor("clock", () => new Clock(open), "source")
                .AddSink<string, long>("sink", "out", ["clock"]),
            Start);

    /// <summary>When the actions were called, in seconds from the start.</summary>
    private static IEnumerable<long> ReadPunctuationTimes(TopologyTestDriver driver) =>
        driver.ReadAll<string, long>("out").Select(record => record.Value);

    private sealed class Clock(Action<Clock> open) : Processor<string, string, string, long>
    {
        public override void Open() => open(this);

        public override void Process(Record<string, string> record)
        {
        }

        public IDisposable SchedulePunctuation(TimeSpan interval, PunctuationTime by, DateTimeOffset? start = null) =>
            Context.Schedule(
                interval,
                by,
                now => Context.Forward(new Record<string, long>("", (long)(now - Start).TotalSeconds, now)),
                start);
    }

    private sealed class Sorter : Processor<string, string, string, string>
    {
        public override void Process(Record<string, string> record) => Context.Forward(record, record.Value);
    }

    /// <summary>Stores values, and answers a question mark with the value at that record's time.</summary>
    private sealed class Historian : Processor<string, string, string, string>
    {
        public override void Process(Record<string, string> record)
        {
            var prices = Context.VersionedKeyValueStore<string, string>("prices");
            if (record.Value != "?")
            {
                prices.Put(record.Key, record.Value, record.Timestamp);
                return;
            }

            Context.Forward(
                record.WithValue(prices.TryGet(record.Key, record.Timestamp, out var price) ? price : "none"));
        }
    }
}

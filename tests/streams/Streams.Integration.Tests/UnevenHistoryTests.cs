using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Streams.Testing;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// Replays historical records from four skewed partitions: a dense one, a sparse one that covers the same time range
/// and is read much faster, one that ends early, and an empty one. The results must equal those of processing the same
/// records in timestamp order.
/// </summary>
[Trait("Set", "Full")]
public sealed class UnevenHistoryTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private const int DenseStepCount = 9000;

    private static readonly DateTimeOffset Begin = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(10);
    private static readonly TimeWindows Hours = TimeWindows.Tumbling(TimeSpan.FromHours(1), TimeSpan.Zero);
    private static readonly string[] Colours = ["red", "green", "blue"];

    private static readonly Dictionary<string, Func<KStream<string, string>, KStream<string, string>>> Topologies = new()
    {
        ["hours"] = events => FormatCounts(ByColour(events).WindowedBy(Hours, EmitStrategy.OnWindowClose).Count()),
        ["suppressed"] = events =>
            FormatCounts(ByColour(events).WindowedBy(Hours).Count().Suppress(Suppressed.UntilWindowCloses())),
        ["sessions"] = events =>
            FormatCounts(ByColour(events)
                .WindowedBy(new SessionWindows(TimeSpan.FromMinutes(5), TimeSpan.Zero), EmitStrategy.OnWindowClose)
                .Count()),
        ["two repartitions"] = events =>
            FormatCounts(ByColour(events.Repartition(2)).WindowedBy(Hours, EmitStrategy.OnWindowClose).Count()),
        ["join"] = Joined,
        ["hours of a join"] = events => FormatCounts(Joined(events).GroupByKey()
            .WindowedBy(
                TimeWindows.Tumbling(TimeSpan.FromHours(1), TimeSpan.FromMinutes(1)), EmitStrategy.OnWindowClose)
            .Count()),
    };

    private readonly CancellationToken _deadline = Wait.Token();
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];

    private sealed record Event(int Partition, string Key, string Colour, DateTimeOffset Time);

    private sealed class WithTime : Processor<string, string, string, (string Colour, DateTimeOffset Time)>
    {
        public override void Process(Record<string, string> record) =>
            Context.Forward(record.WithValue((record.Value, record.Timestamp)));
    }

    private MilenaClient Client => milena.Broker.Client;

    [Theory]
    [InlineData("hours", false)]
    [InlineData("hours", true)]
    [InlineData("suppressed", false)]
    [InlineData("sessions", false)]
    [InlineData("two repartitions", true)]
    [InlineData("join", false)]
    [InlineData("hours of a join", false)]
    public async Task Replayed_results_match_live_processing(string topology, bool exactlyOnce)
    {
        await WriteAsync(CreateHistory(), inTransaction: exactlyOnce);
        await using var app = Build(topology).Start(Client, _id, new StreamsOptions { ExactlyOnce = exactlyOnce });
        await AssertResultsAsync(ComputeLiveResults(topology, CreateHistory()));
        Assert.Empty(app.Dropped);
    }

    [Fact]
    public async Task Windows_that_are_held_open_survive_a_restart()
    {
        await WriteAsync(CreateHistory());
        var halfway = Begin + (DenseStepCount / 2 * Step);
        var lastHour = Begin.AddHours(24);
        var builder = new StreamsBuilder();
        var isDensePartitionBlocked = true;
        var events = builder.Stream<string, string>(_id)
            .ProcessValues(() => new WithTime())
            .MapValuesAsync(async (key, value, closing) =>
            {
                await Task.Delay(
                    isDensePartitionBlocked && key == "many" && value.Time >= halfway ? Timeout.Infinite : 0, closing);
                return value.Colour;
            });
        FormatCounts(ByColour(events).WindowedBy(Hours, EmitStrategy.OnWindowClose).Count("hours")).To($"{_id}-out");
        var expected = ComputeLiveResults("hours", CreateHistory());
        await using (var first = builder.Start(Client, _id, new StreamsOptions { Time = new RunningClock(speed: 10) }))
        {
            // Only windows before the blocked partition's time close. Later windows of the fast partition stay open.
            await AssertResultsAsync(
                [
                    .. expected.Where(
                        result => DateTimeOffset.Parse(result.Split(' ')[2], CultureInfo.InvariantCulture) < halfway),
                ]);
            await first.WhenAsync(
                () => first.WindowStore<string, long>("hours").FetchAll(lastHour, lastHour).Count() >= Colours.Length);
        }

        isDensePartitionBlocked = false;
        await using var app = builder.Start(Client, _id);
        await AssertResultsAsync(expected);
    }

    [Fact]
    public async Task A_record_that_is_late_in_its_own_partition_is_left_out_as_it_was_live()
    {
        var history = CreateHistory();
        history.Insert(history.FindLastIndex(item => item.Key == "few"), new Event(1, "few", "red", Begin));
        await WriteAsync(history);
        await using var app = Build("hours").Start(Client, _id);
        await AssertResultsAsync(ComputeLiveResults("hours", history));
        Assert.Equal(1, app.Dropped["its window is closed"]);
    }

    [Fact]
    public async Task Records_that_an_earlier_version_has_repartitioned_are_counted()
    {
        await WriteAsync([]);
        await Client.Admin.CreateTopicAsync(
            $"{_id}-colours-repartition", 4, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        foreach (var item in CreateHistory().OrderByDescending(entry => entry.Partition))
        {
            await Client.Producer.PostAsync(
                $"{_id}-colours-repartition", Bytes(item.Colour), Bytes(item.Colour), timestamp: item.Time);
        }

        await Client.Producer.FlushAsync(_deadline);
        await using var app = Build("hours").Start(Client, _id);
        await AssertResultsAsync(ComputeLiveResults("hours", CreateHistory()));
    }

    private static KGroupedStream<string, string> ByColour(KStream<string, string> events) =>
        events.GroupBy((_, colour) => colour, name: "colours");

    private static KStream<string, string> Joined(KStream<string, string> events) =>
        events.Filter((key, _) => key == "few").SelectKey((_, colour) => colour).LeftJoin(
            events.Filter((key, _) => key == "many").SelectKey((_, colour) => colour), (_, other) => other ?? "alone",
            JoinWindows.Of(Step * 2, TimeSpan.Zero));

    private static KStream<string, string> FormatCounts(KTable<Windowed<string>, long> counts) =>
        counts.ToStream().Map((key, count) => (key.Key, $"{key.Window.Start:O} {key.Window.End:O} {count}"));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>
    /// In the order of time, with pauses that end sessions. The last events close all earlier windows.
    /// </summary>
    private static List<Event> CreateHistory() =>
    [
        .. Enumerable.Range(0, DenseStepCount)
            .Where(i => i % 500 < 450)
            .Select(i => new Event(0, "many", Colours[i % 3], Begin + (i * Step)))
            .Concat(
                Enumerable.Range(0, DenseStepCount / 95)
                    .Select(i => new Event(1, "few", Colours[i % 3], Begin + (((i * 95) + 0.5) * Step))))
            .Concat(Colours.Select(colour => new Event(2, "early", colour, Begin + (Step / 4))))
            .Concat(Colours.Select(colour => new Event(0, "many", colour, Begin + (2 * DenseStepCount * Step))))
            .OrderBy(item => item.Time),
    ];

    private Topology Build(string topology)
    {
        var builder = new StreamsBuilder();
        Topologies[topology](builder.Stream<string, string>(_id)).To($"{_id}-out");
        return builder.Build();
    }

    private List<string> ComputeLiveResults(string topology, List<Event> history)
    {
        using var driver = new TopologyTestDriver(Build(topology));
        history.ForEach(item => driver.Send(_id, item.Key, item.Colour, item.Time));
        return
        [
            .. driver.ReadAll<string, string>($"{_id}-out")
                .Select(record => $"{record.Key} {record.Value}")
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <param name="inTransaction">
    /// Has the partitions end with a marker, behind the last offset that the application commits.
    /// </param>
    private async Task WriteAsync(List<Event> history, bool inTransaction = false)
    {
        await Client.Admin.CreateTopicAsync(
            _id, 4, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        await Client.Admin.CreateTopicAsync(
            $"{_id}-out", 1, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        await using var producer = Client.CreateProducer(
            new ProducerOptions { TransactionalId = inTransaction ? $"history-{_id}" : null });
        var transaction = inTransaction ? await producer.BeginTransactionAsync(_deadline) : null;
        foreach (var item in history)
        {
            await producer.PostAsync(
                _id, Bytes(item.Key), Bytes(item.Colour), partition: item.Partition, timestamp: item.Time);
        }

        await (transaction?.CommitAsync(_deadline) ?? producer.FlushAsync(_deadline));
    }

    private async Task AssertResultsAsync(List<string> expected)
    {
        Assert.NotEmpty(expected);
        await using var consumer = Client.CreateConsumer<string, string>(
            [$"{_id}-out"], null, new ConsumerOptions { ReadCommitted = true });
        for (var missing = expected.ToList(); missing.Count > 0;)
        {
            var record = await consumer.NextAsync(_deadline);
            Assert.Contains($"{record.Key} {record.Value}", missing);
            Assert.Empty(record.Headers);
            missing.Remove($"{record.Key} {record.Value}");
        }
    }
}

using Milena.Model;

namespace Milena.Streams.Tests.Tasks;

/// <summary>
/// The times that a reader learns about other applications, against the records that these still write.
/// </summary>
public sealed class UpstreamTimesTests
{
    private const int Partitions = 3;

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 2000 : 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void No_record_is_written_below_a_reported_time_and_the_time_follows_the_writers(int seed)
    {
        var random = new Random(seed);
        var logs = new Dictionary<TopicPartition, List<long>>();
        List<long> LogOf(string topic, int partition) =>
            logs.GetValueOrDefault(new(topic, partition)) ?? (logs[new(topic, partition)] = []);
        var writers = new List<(string From, string To)>
        {
            ("root", "t1"),
            ("other", $"t{random.Next(1, 4)}"),
            ("t1", "t2"),
            ("t2", "t3"),
        };
        if (random.Next(2) == 0)
        {
            writers.Add(("t1", "t3"));
        }

        var keepsTimes = random.Next(3) > 0;
        var tasks = writers.SelectMany((writer, number) => Enumerable.Range(0, Partitions)
            .Select(
                partition => new WriterTask(
                    $"w{number}", new TopicPartition(writer.From, partition), writer.To, random.Next(1, 20)))).ToList();
        foreach (var task in tasks.Where(task => task.Input.Topic is "root" or "other"))
        {
            LogOf(task.Input.Topic, task.Input.Partition)
                .AddRange(Enumerable.Range(0, random.Next(60)).Select(_ => random.NextInt64(1000)).Order());
        }

        var upstream = new Upstream(new Dictionary<string, bool>(), topic => topic is "root" or "other" ? null :
            [
                .. writers.Index()
                    .Where(writer => writer.Item.To == topic)
                    .Select(writer => CreateCopyingWriter($"w{writer.Index}", writer.Item, keepsTimes)),
            ]);
        var times = new UpstreamTimes();
        var reportedMs = -1L;
        var latestMs = -1L;
        var count = logs.Values.Sum(log => log.Count);
        for (var step = 0; step < 20 * count; step++)
        {
            var task = tasks[random.Next(tasks.Count)];
            var input = LogOf(task.Input.Topic, task.Input.Partition);
            foreach (var timeMs in input.Skip(task.Done).Take(random.Next(task.Speed + 1)).ToList())
            {
                Assert.True(
                    task.Output != "t3" || timeMs >= reportedMs,
                    $"{timeMs} is written after {reportedMs} was reported.");
                LogOf(task.Output, random.Next(Partitions)).Add(timeMs);
                latestMs = task.Output == "t3" ? Math.Max(latestMs, timeMs) : latestMs;
                task.Done++;
            }

            if (random.Next(3) == 0)
            {
                task.Committed = task.Done;
            }

            if (random.Next(5) == 0)
            {
                reportedMs = Report();
            }
        }

        Assert.InRange(Report(), latestMs, long.MaxValue);

        long Report()
        {
            var graph = new UpstreamGraph(upstream, "reader");
            var read = graph.Add("t3", keepsTimes: true);
            return times.Advance(
                graph.Topics,
                input => tasks.Where(task => task.Group == input.ApplicationId).Select(PositionOf),
                latestMs)[read];
        }

        UpstreamPosition PositionOf(WriterTask task)
        {
            var input = LogOf(task.Input.Topic, task.Input.Partition);
            return new(
                task.Input,
                task.Committed,
                input.Count,
                task.Committed > 0 ? $"time={input.Take(task.Committed).Max()}" : "");
        }
    }

    [Theory]
    [InlineData(true, 400)]
    [InlineData(false, -1)]
    public void A_backlog_holds_windows_at_the_time_of_the_slowest_task_if_results_keep_their_times(
        bool keepsTimes, long expectedMs)
    {
        var upstream = new Upstream(
            new Dictionary<string, bool>(),
            topic => topic == "out" ? [CreateCopyingWriter("w", ("in", "out"), keepsTimes)] : null);
        var graph = new UpstreamGraph(upstream, "reader");
        var read = graph.Add("out", keepsTimes: true);
        UpstreamPosition[] positions =
            [new(new("in", 0), 5, 10, "time=400"), new(new("in", 1), 9, 10, "time=900"), new(new("in", 2), 0, 0, "")];

        Assert.Equal(expectedMs, new UpstreamTimes().Advance(graph.Topics, _ => positions, idleMs: 900)[read]);
    }

    [Fact]
    public void A_loop_of_writers_does_not_wait_for_itself()
    {
        var upstream = new Upstream(
            new Dictionary<string, bool>(),
            topic => [CreateCopyingWriter($"to-{topic}", (topic == "a" ? "b" : "a", topic), keepsTimes: true)]);
        var graph = new UpstreamGraph(upstream, "reader");
        var read = graph.Add("a", keepsTimes: true);

        Assert.Equal(
            900,
            new UpstreamTimes()
                .Advance(graph.Topics, input => [new(new(input.Topic.Name, 0), 5, 5, "")], idleMs: 900)[read]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_earliest_time_ahead_is_exact_to_a_block_of_records(int seed)
    {
        var random = new Random(seed);
        var all = Enumerable.Range(0, 50_000)
            .Select(offset => offset + random.NextInt64(random.Next(5000) == 0 ? -offset : 0, 100))
            .ToArray();
        var times = new EarliestTimes();
        var done = 0;
        var end = 0;
        while (end < all.Length)
        {
            for (var last = Math.Min(all.Length, end + random.Next(1, 2000)); end < last; end++)
            {
                times.Add(end, all[end]);
            }

            done = Math.Min(end - 1, done + random.Next(1500));
            times.RemoveBelow(done);
            Assert.InRange(times.EarliestMs, all[Math.Max(0, done - 1024)..end].Min(), all[done..end].Min());
        }
    }

    private static UpstreamWriter CreateCopyingWriter(
        string application, (string From, string To) topics, bool keepsTimes)
    {
        var builder = new StreamsBuilder();
        builder.Stream<string, string>(topics.From).To(topics.To);
        return new UpstreamWriter(application, builder.Build(), keepsTimes);
    }

    /// <param name="Speed">The most records of one step.</param>
    private sealed record WriterTask(string Group, TopicPartition Input, string Output, int Speed)
    {
        public int Done { get; set; }

        public int Committed { get; set; }
    }
}

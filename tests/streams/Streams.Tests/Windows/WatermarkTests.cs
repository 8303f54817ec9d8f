using Milena.Model;
using Milena.Streams.Tests.Tasks;

namespace Milena.Streams.Tests.Windows;

/// <summary>
/// A history is processed before the task hears how far its writers are. Then the watermark moves over it, at once or
/// in steps.
/// </summary>
public sealed class WatermarkTests
{
    private const int Seconds = 100;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeWindows Tens = TimeWindows.Tumbling(10 * Second, 5 * Second);

    private static readonly Dictionary<string, Func<KStream<string, string>, KStream<string, string>, KStream<string, string>>> Topologies = new()
    {
        ["records without a partner are counted"] = (all, few) => Text(
            all.LeftJoin(few, (_, other) => other ?? "alone", JoinWindows.Of(Second, TimeSpan.Zero))
                .GroupByKey().WindowedBy(Tens, EmitStrategy.OnWindowClose).Count()),
        ["records without a partner meet others"] = (all, few) =>
            all.LeftJoin(few, (value, other) => $"{value} {other}", JoinWindows.Of(Second, TimeSpan.Zero))
                .Join(few, (both, other) => $"{both} {other}", JoinWindows.Of(5 * Second, 5 * Second)),
        ["a buffer has room for the windows that are open live"] = (all, _) => Text(
            all.GroupByKey()
                .WindowedBy(Tens)
                .Count()
                .Suppress(Suppressed.UntilWindowCloses(new BufferConfig { MaxRecords = 3 }))),
    };

    public static TheoryData<string> Names => [.. Topologies.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void Results_after_a_watermark_jump_match_live_processing(string topology)
    {
        var live = Run(topology, watermarkSeconds: []);
        Assert.NotEmpty(live);
        Assert.Equal(live, Run(topology, watermarkSeconds: [Seconds]));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Results_after_random_watermark_steps_match_live_processing_seeds_1_to_20(string topology)
    {
        var live = Run(topology, watermarkSeconds: []);
        Assert.All(Enumerable.Range(1, 20), seed =>
        {
            var random = new Random(seed);
            var steps = Enumerable.Range(0, seed).Select(_ => random.Next(Seconds)).Order();
            Assert.Equal(live, Run(topology, [.. steps, Seconds]));
        });
    }

    private static KStream<string, string> Text(KTable<Windowed<string>, long> counts) =>
        counts.ToStream().Map((key, count) => (key.Key, $"{key.Window.StartMs} {count}"));

    /// <param name="watermarkSeconds">The times that the writers report; none for live processing.</param>
    private static List<string?> Run(string topology, int[] watermarkSeconds)
    {
        var builder = new StreamsBuilder();
        Topologies[topology](
            builder.Stream<string, string>("all").Repartition(1),
            builder.Stream<string, string>("few").Repartition(1)).To("out");
        var built = builder.Build();
        using var task = new TestTask(built, hasWatermarks: watermarkSeconds.Length > 0);
        foreach (var topic in built.InternalTopics.Keys)
        {
            task.Task.AddPartition(new TopicPartition($"test-{topic}", 0));
        }

        task.Task.Open();
        for (var second = 0; second <= Seconds; second++)
        {
            task.Add("all", "key", $"{second}", second * 1000);
            if (second % 20 == 0)
            {
                task.Add("few", "key", $"{second}", second * 1000);
            }

            task.Run();
        }

        foreach (var second in watermarkSeconds)
        {
            foreach (var watermark in task.Task.Context.Watermarks.All)
            {
                // The first writer has sent all records; the second is silent and slow.
                watermark.AddReport(new WriterTimes(0, [Seconds * 1000, second * 1000]));
            }

            task.Task.Punctuate();
        }

        return [.. task.Sent.Select(result => result.Value).Order(StringComparer.Ordinal)];
    }
}

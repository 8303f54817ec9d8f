using Milena.Model;
using Milena.Streams.Tests.Tasks;

namespace Milena.Streams.Tests.Windows;

/// <summary>
/// A history is processed before the task hears how far its writers are. Then the watermark moves over all of it at
/// once.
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
        var live = Run(topology, isHeld: false);
        Assert.NotEmpty(live);
        Assert.Equal(live, Run(topology, isHeld: true));
    }

    private static KStream<string, string> Text(KTable<Windowed<string>, long> counts) =>
        counts.ToStream().Map((key, count) => (key.Key, $"{key.Window.StartMs} {count}"));

    private static List<string?> Run(string topology, bool isHeld)
    {
        var builder = new StreamsBuilder();
        Topologies[topology](
            builder.Stream<string, string>("all").Repartition(1),
            builder.Stream<string, string>("few").Repartition(1)).To("out");
        var built = builder.Build();
        using var task = new TestTask(built, hasWatermarks: isHeld);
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

        foreach (var watermark in task.Task.Context.Watermarks.All)
        {
            watermark.AddReport(new WriterTimes(0, [Seconds * 1000]));
        }

        task.Task.Punctuate();
        return [.. task.Sent.Select(result => result.Value).Order(StringComparer.Ordinal)];
    }
}

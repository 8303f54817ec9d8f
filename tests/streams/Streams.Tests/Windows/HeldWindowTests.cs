using Milena.Model;
using Milena.Streams.Tests.Tasks;

namespace Milena.Streams.Tests.Windows;

/// <summary>
/// While another writer is far behind, all windows stay in their store. That must change nothing for the late records
/// of a writer.
/// </summary>
public sealed class HeldWindowTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static readonly Dictionary<string, Func<KGroupedStream<string, string>, KTable<Windowed<string>, long>>> Kinds = new()
    {
        ["hopping"] = groups => groups.WindowedBy(TimeWindows.Hopping(3 * Second, Second, Second)).Count(),
        ["sliding"] = groups => groups.WindowedBy(new SlidingWindows(2 * Second, Second)).Count(),
        ["sessions"] = groups => groups.WindowedBy(new SessionWindows(2 * Second, Second)).Count(),
    };

    public static TheoryData<string> Names => [.. Kinds.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_held_watermark_does_not_change_how_late_records_are_counted(string kind) =>
        Assert.Equal(Run(kind, isHeld: false), Run(kind, isHeld: true));

    private static List<(string Topic, string? Key, string? Value)> Run(string kind, bool isHeld)
    {
        var builder = new StreamsBuilder();
        Kinds[kind](builder.Stream<string, string>("in").GroupBy((_, value) => value, name: "groups"))
            .ToStream().Map((key, count) => (key.Key, $"{key.Window.StartMs} {key.Window.EndMs} {count}")).To("out");
        using var task = new TestTask(builder.Build(), hasWatermarks: isHeld);
        task.Task.AddPartition(new TopicPartition("test-groups-repartition", 0));
        task.Task.Open();
        var random = new Random(6);
        for (var i = 0; i < 2000; i++)
        {
            task.Add("in", "key", $"{random.Next(5)}", (i * 500) + random.Next(9000));
            task.Run();
        }

        Assert.Equal(isHeld ? -1 : long.MaxValue, task.Task.Context.Watermarks.LimitMs);
        return task.Sent;
    }
}

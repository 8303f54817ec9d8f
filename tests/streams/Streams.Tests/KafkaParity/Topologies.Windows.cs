using Milena.Client;

namespace Milena.Streams.Tests.KafkaParity;

/// <content>The topologies of <c>WindowTopologies.java</c>.</content>
internal static partial class Topologies
{
    private const EmitStrategy OnClose = EmitStrategy.OnWindowClose;

    private static readonly ISerde<Windowed<string>> Tumbling =
        new TimeWindowedSerde<string>(Serdes.For<string>(), TimeSpan.FromSeconds(5));
    private static readonly ISerde<Windowed<string>> Sessions = new SessionWindowedSerde<string>(Serdes.For<string>());

    private static KGroupedStream<string, string> Group(StreamsBuilder b, string topic) =>
        b.Stream<string, string>(topic).GroupByKey();

    private static void Write<T>(KTable<Windowed<string>, T> table) => table.ToStream().To("out");

    private static string Concatenate(string x, string y) => $"{x ?? "null"}{y ?? "null"}";

    private static TimeWindows Tumble(long size, int grace) =>
        TimeWindows.Tumbling(TimeSpan.FromMilliseconds(size), Ms(grace));

    private static TimeWindows Hop(int size, int advance, int grace) =>
        TimeWindows.Hopping(Ms(size), Ms(advance), Ms(grace));

    private static SlidingWindows Slide(int difference, int grace) => new(Ms(difference), Ms(grace));

    private static SessionWindows Gap(int gap, int grace) => new(Ms(gap), Ms(grace));

    private static Dictionary<string, Action<StreamsBuilder>> Windows() =>
        new[]
        {
            TimeWindowTopologies(),
            SessionTables(),
            WindowedTables(),
            EmitOnCloseTopologies(),
            Suppressing(),
            CoGroups(),
        }.SelectMany(
            some => some)
            .ToDictionary(pair => pair.Key, pair => pair.Value);

    private static Dictionary<string, Action<StreamsBuilder>> TimeWindowTopologies() => new()
    {
        ["tumbling-count"] = b => Write(Group(b, "a").WindowedBy(Tumble(5000, 0)).Count()),
        ["tumbling-grace"] = b => Write(Group(b, "a").WindowedBy(Tumble(5000, 3000)).Reduce(Concatenate)),
        ["tumbling-to-null"] = b =>
            Write(
                Group(b, "a")
                    .WindowedBy(Tumble(5000, 3000))
                    .Aggregate(() => "", (_, v, all) => Number(v) < 3 ? null! : all + v)),
        ["hopping-aggregate"] = b =>
            Group(b, "a")
                .WindowedBy(Hop(5000, 2000, 1000))
                .Aggregate(() => 0L, (_, v, sum) => sum + Number(v))
                .ToStream()
                .To("out", Tumbling),
        ["hopping-odd"] = b => Write(Group(b, "a").WindowedBy(Hop(7001, 1999, 500)).Reduce(Concatenate)),
        ["hopping-early"] = b => Write(Group(b, "a").WindowedBy(Hop(7000, 3000, 500)).Reduce(Concatenate)),
        ["hopping-last"] = b => Write(Group(b, "a").WindowedBy(Hop(7000, 3000, 500)).Reduce(Concatenate)),
        ["tumbling-long"] = b => Write(Group(b, "a").WindowedBy(Tumble(315_360_000_000_000, 86_400_000)).Count()),
        ["tumbling-regrouped"] = b => b.Stream<string, string>("a")
            .GroupBy((_, v) => v)
            .WindowedBy(Tumble(5000, 0))
            .Count()
            .ToStream((window, _) => window.Key).GroupByKey().Reduce(Math.Max).ToStream().To("out"),
        ["unlimited-count"] = b => Write(Group(b, "a").WindowedBy(new UnlimitedWindows()).Count()),
        ["unlimited-start"] = b =>
            Write(
                Group(b, "a")
                    .WindowedBy(new UnlimitedWindows(DateTimeOffset.FromUnixTimeSeconds(20)))
                    .Reduce(Concatenate)),
        ["sliding-count"] = b => Write(Group(b, "a").WindowedBy(Slide(5000, 0)).Count()),
        ["sliding-grace"] = b => Write(Group(b, "a").WindowedBy(Slide(5000, 20_000)).Reduce(Concatenate)),
        ["sliding-aggregate"] = b =>
            Write(Group(b, "a").WindowedBy(Slide(5000, 6000)).Aggregate(() => "", (_, v, all) => all + v)),
        ["sliding-dense"] = b =>
            Write(Group(b, "a").WindowedBy(Slide(10, 100)).Aggregate(() => "", (_, v, all) => all + v)),
        ["sliding-early"] = b => Write(Group(b, "a").WindowedBy(Slide(5000, 20_000)).Reduce(Concatenate)),
        ["sliding-last"] = b => Write(Group(b, "a").WindowedBy(Slide(5000, 2000)).Reduce(Concatenate)),
        ["sliding-named"] = b => Write(
            b.Stream<string, string>("a")
                .SelectKey((_, v) => v)
                .GroupByKey(name: "groups")
                .WindowedBy(Slide(5000, 0))
                .Count("counts", "counting")),
        ["sliding-with-options"] = b =>
            Write(Group(b, "a").WindowedBy(Slide(5000, 0)).Count(new Materialized<string, long>())),
    };

    private static Dictionary<string, Action<StreamsBuilder>> SessionTables() => new()
    {
        ["session-count"] = b => Write(Group(b, "a").WindowedBy(Gap(5000, 0)).Count()),
        ["session-reduce"] = b => Write(Group(b, "a").WindowedBy(Gap(4000, 8000)).Reduce(Concatenate)),
        ["session-aggregate"] = b =>
            Write(
                Group(b, "a")
                    .WindowedBy(Gap(4000, 8000))
                    .Aggregate(() => "", (_, v, all) => all + v, (_, x, y) => $"({x}|{y})")),
        ["session-to-null"] = b =>
            Write(
                Group(b, "a")
                    .WindowedBy(Gap(4000, 8000))
                    .Aggregate(() => "", (_, v, all) => Number(v) < 3 ? null! : all + v, (_, x, y) => x + y)),
        ["session-dense"] = b => Write(Group(b, "a").WindowedBy(Gap(2, 20)).Reduce(Concatenate)),
        ["session-early"] = b => Write(Group(b, "a").WindowedBy(Gap(200, 0)).Reduce(Concatenate)),
        ["session-last"] = b => Write(Group(b, "a").WindowedBy(Gap(2000, 1000)).Reduce(Concatenate)),
        ["session-named"] = b => Write(
            b.Stream<string, string>("a")
                .SelectKey((_, v) => v)
                .GroupByKey(name: "groups")
                .WindowedBy(Gap(5000, 0))
                .Count("counts", "counting")),
        ["session-with-options"] = b =>
            Write(Group(b, "a").WindowedBy(Gap(5000, 0)).Count(new Materialized<string, long>())),
        ["session-two-inputs"] = b =>
            Write(
                b.Stream<string, string>("a")
                    .Merge(b.Stream<string, string>("b"))
                    .GroupByKey()
                    .WindowedBy(Gap(2000, 3000))
                    .Reduce(Concatenate)),
    };

    private static Dictionary<string, Action<StreamsBuilder>> WindowedTables()
    {
        static void Sum(KTable<Windowed<string>, long> counts) =>
            counts.GroupBy((window, n) => (window.Key, n))
                .Reduce((x, y) => x + y, (x, y) => x - y)
                .ToStream()
                .To("out");
        return new Dictionary<string, Action<StreamsBuilder>>
        {
            ["tumbling-grouped"] = b => Sum(Group(b, "a").WindowedBy(Tumble(5000, 3000)).Count()),
            ["sliding-grouped"] = b => Sum(Group(b, "a").WindowedBy(Slide(5000, 3000)).Count()),
            ["session-grouped"] = b => Sum(Group(b, "a").WindowedBy(Gap(4000, 8000)).Count()),
            ["session-dense-grouped"] = b => Sum(Group(b, "a").WindowedBy(Gap(2, 20)).Count()),
            ["tumbling-grouped-by-window"] = b => Write(Group(b, "a").WindowedBy(Tumble(5000, 3000)).Count()
                .GroupBy((window, n) => (window with { Key = "all" }, n), Tumbling)
                .Reduce((x, y) => x + y, (x, y) => x - y)),
            ["tumbling-joined"] = b => Write(
                Group(b, "a").WindowedBy(Tumble(5000, 3000)).Count()
                    .Join(Group(b, "b").WindowedBy(Tumble(5000, 3000)).Reduce(Concatenate), (x, y) => $"{x}:{y}")),
            ["session-joined"] = b => Write(Group(b, "a").WindowedBy(Gap(30_000, 3000)).Reduce(Concatenate)
                .OuterJoin(
                    Group(b, "b").WindowedBy(Gap(30_000, 3000)).Reduce(Concatenate),
                    (x, y) => $"{x ?? "null"}:{y ?? "null"}")),
            ["tumbling-filtered"] = b => Write(
                Group(b, "a").WindowedBy(Tumble(5000, 3000)).Count().Filter((_, n) => n > 1)
                    .MapValues(n => n * 10, new Materialized<Windowed<string>, long>())),
            ["tumbling-kept"] = b =>
                Write(Group(b, "a").WindowedBy(Tumble(5000, 3000)).Count().MapValues(n => n * 10, "tens")),
        };
    }

    private static Dictionary<string, Action<StreamsBuilder>> EmitOnCloseTopologies() => new()
    {
        ["close-tumbling"] = b => Write(Group(b, "a").WindowedBy(Tumble(5000, 0), OnClose).Count()),
        ["close-grace"] = b => Write(Group(b, "a").WindowedBy(Tumble(2000, 3000), OnClose).Reduce(Concatenate)),
        ["close-hopping"] = b => Write(Group(b, "a").WindowedBy(Hop(5000, 1500, 1000), OnClose).Reduce(Concatenate)),
        ["close-early"] = b => Write(Group(b, "a").WindowedBy(Hop(2000, 700, 100), OnClose).Reduce(Concatenate)),
        ["close-sliding"] = b => Write(Group(b, "a").WindowedBy(Slide(3000, 2000), OnClose).Reduce(Concatenate)),
        ["close-sliding-early"] = b => Write(Group(b, "a").WindowedBy(Slide(1000, 500), OnClose).Reduce(Concatenate)),
        ["close-session"] = b => Write(Group(b, "a").WindowedBy(Gap(4000, 3000), OnClose).Count()),
        ["close-session-dense"] = b => Write(Group(b, "a").WindowedBy(Gap(2, 25), OnClose).Reduce(Concatenate)),
        ["close-grouped"] = b => Group(b, "a")
            .WindowedBy(Tumble(2000, 1000), OnClose)
            .Count()
            .GroupBy((window, n) => (window.Key, n))
            .Reduce((x, y) => x + y, (x, y) => x - y).ToStream().To("out"),
    };
}

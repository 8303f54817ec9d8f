namespace Milena.Streams.Tests.KafkaParity;

/// <content>Tables that hold changes back, and groups of several streams.</content>
internal static partial class Topologies
{
    private static Dictionary<string, Action<StreamsBuilder>> Suppressing()
    {
        var close = Suppressed.UntilWindowCloses();
        static Suppressed Limit(int milliseconds, BufferConfig? buffer = null) =>
            Suppressed.UntilTimeLimit(Ms(milliseconds), buffer);
        return new Dictionary<string, Action<StreamsBuilder>>
        {
            ["suppress-tumbling"] = b => Write(Group(b, "a").WindowedBy(Tumble(5000, 1000)).Count().Suppress(close)),
            ["suppress-hopping"] = b =>
                Write(Group(b, "a").WindowedBy(Hop(5000, 1500, 1000)).Reduce(Concatenate).Suppress(close)),
            ["suppress-sliding"] = b =>
                Write(Group(b, "a").WindowedBy(Slide(3000, 1000)).Reduce(Concatenate).Suppress(close)),
            ["suppress-session"] = b =>
                Write(Group(b, "a").WindowedBy(Gap(4000, 1000)).Reduce(Concatenate).Suppress(close)),
            ["suppress-filtered"] = b =>
                Write(Group(b, "a").WindowedBy(Tumble(5000, 1000)).Count().Filter((_, n) => n > 1).Suppress(close)),
            ["suppress-named"] = b =>
                Write(Group(b, "a").WindowedBy(Tumble(5000, 1000)).Count().Suppress(close, "last")),
            ["suppress-grouped-by-window"] = b => Write(Group(b, "a").WindowedBy(Tumble(5000, 1000)).Count()
                .GroupBy((window, n) => (window with { Key = "all" }, n), Tumbling)
                .Reduce((x, y) => x + y, (x, y) => x - y)
                .Suppress(close)),
            ["limit"] = b => b.Table<string, string>("a").Suppress(Limit(3000)).ToStream().To("out"),
            ["limit-zero"] = b => b.Table<string, string>("a").Suppress(Limit(0)).ToStream().To("out"),
            ["limit-records"] = b => b.Table<string, string>("a")
                .Suppress(Limit(60_000, new BufferConfig { MaxRecords = 2 }))
                .ToStream()
                .To("out"),
            ["limit-bytes"] = b => b.Table<string, string>("a")
                .Suppress(Limit(60_000, new BufferConfig { MaxBytes = 100 }))
                .ToStream()
                .To("out"),
            ["limit-named"] = b => Group(b, "a").Count().Suppress(Limit(2000), "slow").ToStream().To("out"),
            ["limit-not-logged"] = b =>
                Group(b, "a").Count().Suppress(Limit(2000, new BufferConfig { IsLogged = false })).ToStream().To("out"),
            ["limit-grouped"] = b => b.Table<string, string>("a").Suppress(Limit(3000))
                .GroupBy((_, v) => (Number(v) > 4 ? "large" : "small", Number(v)))
                .Reduce((x, y) => x + y, (x, y) => x - y)
                .ToStream()
                .To("out"),
            ["limit-joined"] = b =>
                b.Table<string, string>("a")
                    .Suppress(Limit(3000))
                    .Join(b.Table<string, string>("b"), (x, y) => $"{x}+{y}")
                    .ToStream()
                    .To("out"),
        };
    }

    private static Dictionary<string, Action<StreamsBuilder>> CoGroups()
    {
        static string Plain(string key, string value, string all) => all + value;
        static string Marked(string key, string value, string all) => $"{all}({value})";
        static CoGroupedKStream<string, string> Two(StreamsBuilder b) =>
            Group(b, "a").CoGroup<string>(Plain).CoGroup(Group(b, "b"), Marked);
        return new Dictionary<string, Action<StreamsBuilder>>
        {
            ["cogroup"] = b => Two(b).Aggregate(() => "").ToStream().To("out"),
            ["cogroup-one"] = b => Group(b, "a").CoGroup<string>(Plain).Aggregate(() => "").ToStream().To("out"),
            ["cogroup-three"] = b =>
                Two(b)
                    .CoGroup(Group(b, "c"), (_, v, all) => Number(v) < 3 ? null! : all + v)
                    .Aggregate(() => "", "alls", "all")
                    .ToStream()
                    .To("out"),
            ["cogroup-of-new-keys"] = b => b.Stream<string, string>("a")
                .GroupBy((_, v) => "k" + Number(v) % 4)
                .CoGroup<string>(Plain)
                .CoGroup(Group(b, "b"), Marked).Aggregate(() => "").ToStream().To("out"),
            ["cogroup-of-named-groups"] = b => b.Stream<string, string>("a")
                .GroupBy((_, v) => v, name: "one")
                .CoGroup<string>(Plain)
                .CoGroup(b.Stream<string, string>("b").GroupBy((_, v) => v, name: "two"), Marked)
                .Aggregate(() => "")
                .ToStream()
                .To("out"),
            ["cogroup-grouped"] = b =>
                Group(b, "a")
                    .CoGroup<long>((_, v, sum) => sum + Number(v))
                    .CoGroup(Group(b, "b"), (_, v, sum) => sum - Number(v))
                    .Aggregate(() => 0)
                .GroupBy((_, n) => (ParityOf(n), n)).Reduce((x, y) => x + y, (x, y) => x - y).ToStream().To("out"),
            ["cogroup-tumbling"] = b => Write(Two(b).WindowedBy(Tumble(5000, 2000)).Aggregate(() => "")),
            ["cogroup-sliding"] = b => Write(Two(b).WindowedBy(Slide(3000, 2000)).Aggregate(() => "", name: "all")),
            ["cogroup-session"] = b =>
                Write(Two(b).WindowedBy(Gap(3000, 5000)).Aggregate(() => "", (_, x, y) => $"{x}|{y}")),
            ["cogroup-suppressed"] = b => Write(
                Two(b).WindowedBy(Tumble(5000, 2000)).Aggregate(() => "").Suppress(Suppressed.UntilWindowCloses())),
        };
    }
}

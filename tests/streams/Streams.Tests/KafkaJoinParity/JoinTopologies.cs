using System.Globalization;

namespace Milena.Streams.Tests.KafkaJoinParity;

/// <summary>The topologies of <c>JoinTopologies.java</c>, by the same names.</summary>
internal static partial class JoinTopologies
{
    public static IReadOnlyDictionary<string, Func<Topology>> All { get; } = new[]
    {
        Streams(),
        ForeignKeys(),
        Versions(),
    }.SelectMany(some => some)
        .ToDictionary(pair => pair.Key, pair => (Func<Topology>)(() => Build(pair.Value)))
        .Concat(Processors()).ToDictionary(pair => pair.Key, pair => pair.Value);

    private static Topology Build(Action<StreamsBuilder> describe)
    {
        var builder = new StreamsBuilder();
        describe(builder);
        return builder.Build();
    }

    private static string JoinValues(string? x, string? y) => $"{x ?? "null"}+{y ?? "null"}";

    private static long Number(string value) => long.Parse(value, CultureInfo.InvariantCulture);

    private static TimeSpan Ms(int value) => TimeSpan.FromMilliseconds(value);

    private static JoinWindows Within(int difference, int grace) => JoinWindows.Of(Ms(difference), Ms(grace));

    private static KStream<string, string> Stream(StreamsBuilder builder, string topic) =>
        builder.Stream<string, string>(topic);

    private static KTable<string, string> Table(StreamsBuilder builder, string topic) =>
        builder.Table<string, string>(topic);

    private static KTable<string, string> Versioned(StreamsBuilder builder, string topic, int history) =>
        builder.Table<string, string>(
            topic, store: new Materialized<string, string> { Name = "history-" + topic, History = Ms(history) });

    private static KStream<string, string> Rekeyed(StreamsBuilder builder, string topic) =>
        Stream(builder, topic).SelectKey((_, v) => v is null or "7" ? null! : "n" + Number(v) % 3);

    private static Dictionary<string, Action<StreamsBuilder>> Streams()
    {
        var all = new Dictionary<string, Action<StreamsBuilder>>
        {
            ["stream-itself-join-of-new-keys"] = b =>
            {
                var a = Rekeyed(b, "a");
                a.Join(a, JoinValues, Within(1000, 500)).To("out");
            },
            ["two-joins-of-new-keys"] = b =>
            {
                var a = Rekeyed(b, "a");
                a.Join(Table(b, "b"), JoinValues).To("out");
                a.LeftJoin(Rekeyed(b, "c"), JoinValues, Within(1000, 500)).To("out-2");
            },
            ["three-streams"] = b =>
                Stream(b, "a")
                    .Join(Stream(b, "b"), JoinValues, Within(3000, 0))
                    .OuterJoin(Stream(b, "c"), JoinValues, Within(3000, 500))
                    .To("out"),
            ["stream-stream-join-counted"] = b =>
                Stream(b, "a")
                    .Join(Stream(b, "b"), JoinValues, Within(3000, 0))
                    .GroupByKey()
                    .Count()
                    .ToStream()
                    .To("out"),
            ["stream-stream-join-with-keys"] = b =>
                Stream(b, "a")
                    .LeftJoin(Stream(b, "b"), (k, x, y) => $"{k}:{JoinValues(x, y)}", Within(3000, 0))
                    .To("out"),
        };
        var kinds = new Dictionary<string, Func<KStream<string, string>, KStream<string, string>, JoinWindows, StreamJoined<string, string, string>?, string?, KStream<string, string>>>
        {
            ["join"] = (one, other, windows, store, name) => one.Join(other, JoinValues, windows, store, name),
            ["left-join"] = (one, other, windows, store, name) => one.LeftJoin(other, JoinValues, windows, store, name),
            ["outer-join"] = (one, other, windows, store, name) =>
                one.OuterJoin(other, JoinValues, windows, store, name),
        };
        foreach (var (kind, join) in kinds)
        {
            all.Add(
                $"stream-stream-{kind}",
                b => join(Stream(b, "a"), Stream(b, "b"), Within(2000, 1000), null, null).To("out"));
            all.Add(
                $"stream-stream-{kind}-without-grace",
                b => join(Stream(b, "a"), Stream(b, "b"), Within(900, 0), null, null).To("out"));
            all.Add(
                $"stream-stream-{kind}-at-one-time",
                b => join(Stream(b, "a"), Stream(b, "b"), Within(1000, 2000), null, null).To("out"));
            all.Add(
                $"stream-stream-{kind}-before-and-after",
                b => join(Stream(b, "a"), Stream(b, "b"), JoinWindows.Of(Ms(300), Ms(4000), Ms(500)), null, null)
                    .To("out"));
            all.Add(
                $"stream-stream-{kind}-only-after",
                b => join(Stream(b, "a"), Stream(b, "b"), JoinWindows.Of(Ms(-1000), Ms(4000), Ms(500)), null, null)
                    .To("out"));
            all.Add(
                $"stream-stream-{kind}-of-new-keys",
                b => join(Rekeyed(b, "a"), Rekeyed(b, "b"), Within(1000, 1000), null, null).To("out"));
            all.Add(
                $"stream-stream-{kind}-named",
                b => join(Rekeyed(b, "a"), Stream(b, "b"), Within(1000, 1000), "pairs", "pair").To("out"));
            all.Add($"stream-itself-{kind}", b =>
            {
                var a = Stream(b, "a");
                join(a, a, Within(1000, 500), null, null).To("out");
            });
        }

        return all;
    }

    /// <summary>Extracts a foreign key. The value 9 has none, and the key k4 never exists in the other table.</summary>
    private static string? GetForeignKey(string value) => value == "9" ? null : "k" + Number(value) % 5;

    private static string? GetForeignKey(string key, string value) => Number(value) > 5 ? key : GetForeignKey(value);

    private static Dictionary<string, Action<StreamsBuilder>> ForeignKeys() => new()
    {
        ["foreign-join"] = b =>
            Table(b, "a").Join(Table(b, "b"), v => GetForeignKey(v), JoinValues).ToStream().To("out"),
        ["foreign-left-join"] = b =>
            Table(b, "a").LeftJoin(Table(b, "b"), v => GetForeignKey(v), JoinValues).ToStream().To("out"),
        ["foreign-join-by-key-and-value"] = b =>
            Table(b, "a").Join(Table(b, "b"), (k, v) => GetForeignKey(k, v), JoinValues).ToStream().To("out"),
        ["foreign-left-join-by-key-and-value"] = b =>
            Table(b, "a").LeftJoin(Table(b, "b"), (k, v) => GetForeignKey(k, v), JoinValues).ToStream().To("out"),
        ["foreign-join-named"] = b =>
            Table(b, "a").Join(Table(b, "b"), v => GetForeignKey(v), JoinValues, name: "owners").ToStream().To("out"),
        ["foreign-join-kept"] = b =>
            Table(b, "a").Join(Table(b, "b"), v => GetForeignKey(v), JoinValues, "pairs").ToStream().To("out"),
        ["foreign-left-join-counted"] = b =>
            Table(b, "a")
                .LeftJoin(Table(b, "b"), v => GetForeignKey(v), JoinValues)
                .GroupBy((k, v) => (v, k))
                .Count()
                .ToStream()
                .To("out"),
        ["foreign-join-of-filtered"] = b =>
            Table(b, "a")
                .Filter((_, v) => Number(v) > 2)
                .Join(Table(b, "b").MapValues(v => v + "!"), v => GetForeignKey(v), JoinValues)
                .ToStream()
                .To("out"),
        ["foreign-join-with-itself"] = b =>
        {
            var a = Table(b, "a");
            a.Join(a, v => GetForeignKey(v), JoinValues).ToStream().To("out");
        },
        ["two-foreign-joins"] = b => Table(b, "a")
            .Join(Table(b, "b"), v => GetForeignKey(v), (x, y) => $"{(Number(x) + Number(y)) % 10}")
            .LeftJoin(Table(b, "c"), v => GetForeignKey(v), JoinValues).ToStream().To("out"),
    };

    private static Dictionary<string, Action<StreamsBuilder>> Versions() => new()
    {
        ["versioned-table"] = b => Versioned(b, "a", 4000).ToStream().To("out"),
        ["versioned-table-filter"] = b => Versioned(b, "a", 4000).Filter((_, v) => Number(v) > 4).ToStream().To("out"),
        ["versioned-table-map-values"] = b => Versioned(b, "a", 4000).MapValues(v => v + "!").ToStream().To("out"),
        ["versioned-table-count"] = b => Versioned(b, "a", 4000).GroupBy((k, v) => (v, k)).Count().ToStream().To("out"),
        ["versioned-table-filter-count"] = b =>
            Versioned(b, "a", 4000)
                .Filter((_, v) => Number(v) > 4)
                .GroupBy((k, v) => (v, k))
                .Count()
                .ToStream()
                .To("out"),
        ["versioned-reduce"] = b => Stream(b, "a").GroupByKey()
            .Reduce((x, y) => x + y, new Materialized<string, string> { Name = "sums", History = Ms(3000) })
            .ToStream()
            .To("out"),
        ["versioned-table-table-join"] = b =>
            Versioned(b, "a", 4000).Join(Table(b, "b"), JoinValues).ToStream().To("out"),
        ["versioned-table-table-left-join"] = b =>
            Versioned(b, "a", 4000).LeftJoin(Table(b, "b"), JoinValues).ToStream().To("out"),
        ["versioned-table-table-outer-join"] = b =>
            Versioned(b, "a", 4000).OuterJoin(Table(b, "b"), JoinValues).ToStream().To("out"),
        ["versioned-foreign-join"] = b =>
            Versioned(b, "a", 4000)
                .Join(Versioned(b, "b", 4000), v => GetForeignKey(v), JoinValues)
                .ToStream()
                .To("out"),
        ["stream-versioned-join"] = b => Stream(b, "a").Join(Versioned(b, "b", 6000), JoinValues).To("out"),
        ["stream-versioned-left-join"] = b => Stream(b, "a").LeftJoin(Versioned(b, "b", 3000), JoinValues).To("out"),
        ["stream-versioned-join-of-mapped"] = b =>
            Stream(b, "a").LeftJoin(Versioned(b, "b", 9000).MapValues(v => v + "!"), JoinValues).To("out"),
        ["stream-versioned-join-with-grace"] = b =>
            Stream(b, "a").Join(Versioned(b, "b", 6000), JoinValues, grace: Ms(2000)).To("out"),
        ["stream-versioned-left-join-with-grace"] = b =>
            Stream(b, "a").LeftJoin(Versioned(b, "b", 6000), JoinValues, "prices", Ms(2000)).To("out"),
        ["stream-versioned-join-with-grace-of-new-keys"] = b =>
            Stream(b, "a")
                .SelectKey((_, v) => v is null ? "k0" : "k" + Number(v) % 4)
                .Join(Versioned(b, "b", 6000), JoinValues, grace: Ms(2000))
                .To("out"),
    };
}

namespace Milena.Streams.Tests.KafkaParity;

/// <summary>The topologies of <c>RecordTopologies.java</c>, by the same names.</summary>
internal static partial class Topologies
{
    public static IReadOnlyDictionary<string, Action<StreamsBuilder>> All { get; } =
        new[] { Stateless(), Aggregates(), Tables(), TableJoins(), Windows() }.SelectMany(some => some)
            .ToDictionary(pair => pair.Key, pair => pair.Value);

    private static long Number(string value) => long.Parse(value, System.Globalization.CultureInfo.InvariantCulture);

    private static TimeSpan Ms(int value) => TimeSpan.FromMilliseconds(value);

    private static string ParityOf(long number) => number % 2 == 0 ? "even" : "odd";

    private static string SizeClassOf(string value) => Number(value) > 4 ? "large" : "small";

    private static Dictionary<string, Action<StreamsBuilder>> Stateless() => new()
    {
        ["filter"] = b => b.Stream<string, string>("a").Filter((_, v) => Number(v) > 4).To("out"),
        ["filter-not"] = b => b.Stream<string, string>("a").FilterNot((_, v) => Number(v) > 4).To("out"),
        ["map"] = b => b.Stream<string, string>("a").Map((k, v) => (v, k)).To("out"),
        ["map-values"] = b => b.Stream<string, string>("a").MapValues((k, v) => $"{k}={v ?? "null"}").To("out"),
        ["select-key"] = b => b.Stream<string, string>("a").SelectKey((k, v) => v ?? k).To("out"),
        ["flat-map"] = b => b.Stream<string, string>("a").FlatMap((k, v) => new[] { (v, k), (k, v) }).To("out"),
        ["flat-map-values"] = b =>
            b.Stream<string, string>("a").FlatMapValues(v => Number(v) % 2 == 0 ? new[] { v, v + v } : []).To("out"),
        ["merge"] = b => b.Stream<string, string>("a").Merge(b.Stream<string, string>("b")).To("out"),
        ["split"] = b =>
        {
            b.Stream<string, string>("a")
                .Split()
                .Branch((_, v) => Number(v) < 3, out var small)
                .Branch((_, v) => Number(v) < 6, out var middle)
                .Default(out var large);
            middle.To("out-2");
            large.To("out-0");
            small.To("out-1");
        },
        ["repartition"] = b => b.Stream<string, string>("a").Repartition().To("out"),
        ["topic-by-record"] = b => b.Stream<string, string>("a").To(record => $"out-{record.Value}"),
        ["two-sinks"] = b =>
        {
            var a = b.Stream<string, string>("a");
            a.To("out");
            a.MapValues(v => v + "!").To("out-2");
        },
    };

    private static Dictionary<string, Action<StreamsBuilder>> Aggregates() => new()
    {
        ["count"] = b => b.Stream<string, string>("a").GroupByKey().Count().ToStream().To("out"),
        ["count-of-new-keys"] = b => b.Stream<string, string>("a").GroupBy((_, v) => v).Count().ToStream().To("out"),
        ["count-named"] = b =>
            b.Stream<string, string>("a")
                .SelectKey((_, v) => v)
                .GroupByKey(name: "groups")
                .Count("counts", "counting")
                .ToStream("changes")
                .To("out"),
        ["count-with-options"] = b =>
            b.Stream<string, string>("a").GroupByKey().Count(new Materialized<string, long>()).ToStream().To("out"),
        ["reduce"] = b => b.Stream<string, string>("a").GroupByKey().Reduce((x, y) => x + y).ToStream().To("out"),
        ["aggregate"] = b => b.Stream<string, string>("a")
            .GroupByKey()
            .Aggregate(() => 100L, (_, v, sum) => sum + Number(v))
            .ToStream()
            .To("out"),
        ["aggregate-to-null"] = b =>
            b.Stream<string, string>("a")
                .GroupByKey()
                .Aggregate(() => "", (_, v, all) => Number(v) == 0 ? null! : all + v)
                .ToStream()
                .To("out"),
        ["sum-of-counts"] = b => b.Stream<string, string>("a").GroupByKey().Count().GroupBy((_, n) => (ParityOf(n), n))
            .Aggregate(() => 0L, (_, n, sum) => sum + n, (_, n, sum) => sum - n).ToStream().To("out"),
        ["two-aggregates-of-new-keys"] = b =>
        {
            var group = b.Stream<string, string>("a").GroupBy((_, v) => v);
            group.Count().ToStream().To("out");
            group.Reduce((x, y) => x + y).ToStream().To("out-2");
        },
    };

    private static Dictionary<string, Action<StreamsBuilder>> Tables() => new()
    {
        ["table"] = b => b.Table<string, string>("a").ToStream().To("out"),
        ["table-stored"] = b => b.Table<string, string>("a", store: "all").ToStream().To("out"),
        ["table-filter"] = b => b.Table<string, string>("a").Filter((_, v) => Number(v) > 4).ToStream().To("out"),
        ["table-filter-stored"] = b =>
            b.Table<string, string>("a", store: "all").Filter((_, v) => Number(v) > 4).ToStream().To("out"),
        ["table-filter-kept"] = b =>
            b.Table<string, string>("a").Filter((_, v) => Number(v) > 4, "large").ToStream().To("out"),
        ["table-filter-not"] = b =>
            b.Table<string, string>("a").FilterNot((_, v) => Number(v) > 4).ToStream().To("out"),
        ["table-map-values"] = b => b.Table<string, string>("a").MapValues((k, v) => k + v).ToStream().To("out"),
        ["table-map-values-kept"] = b =>
            b.Table<string, string>("a").MapValues(v => Number(v) == 3 ? null! : v + v, "twice").ToStream().To("out"),
        ["table-group-count"] = b =>
            b.Table<string, string>("a").GroupBy((k, v) => (v, k)).Count().ToStream().To("out"),
        ["table-group-reduce"] = b => b.Table<string, string>("a").GroupBy((_, v) => (SizeClassOf(v), Number(v)))
            .Reduce((x, y) => x + y, (x, y) => x - y).ToStream().To("out"),
        ["table-group-of-filtered"] = b => b.Table<string, string>("a")
            .Filter((_, v) => Number(v) > 2)
            .MapValues(v => v + "0")
            .GroupBy((k, v) => (v, k)).Count().ToStream().To("out"),
        ["to-table"] = b => b.Stream<string, string>("a").ToTable().ToStream().To("out"),
        ["to-table-of-new-keys"] = b =>
            b.Stream<string, string>("a")
                .SelectKey((_, v) => v)
                .ToTable(new Materialized<string, string>())
                .ToStream()
                .To("out"),
    };

    private static Dictionary<string, Action<StreamsBuilder>> TableJoins()
    {
        static string Both(string? x, string? y) => $"{x ?? "null"}+{y ?? "null"}";
        static string GlobalKeyOf(string? value) => value is null ? null! : "k" + Number(value) % 4;
        var all = new Dictionary<string, Action<StreamsBuilder>>
        {
            ["table-table-join-kept"] = b =>
                b.Table<string, string>("a")
                    .Join(b.Table<string, string>("b"), (x, y) => x + y, store: "both")
                    .ToStream()
                    .To("out"),
            ["three-tables"] = b => b.Table<string, string>("a").Join(b.Table<string, string>("b"), (x, y) => x + y)
                .LeftJoin(b.Table<string, string>("c"), (x, y) => x + (y ?? "null")).ToStream().To("out"),
            ["stream-table-join"] = b =>
                b.Stream<string, string>("a").Join(b.Table<string, string>("b"), Both).To("out"),
            ["stream-table-left-join"] = b =>
                b.Stream<string, string>("a").LeftJoin(b.Table<string, string>("b"), Both).To("out"),
            ["stream-table-join-of-new-keys"] = b =>
                b.Stream<string, string>("a")
                    .SelectKey((_, v) => "k" + Number(v) % 4)
                    .Join(b.Table<string, string>("b"), Both)
                    .To("out"),
            ["stream-global-join"] = b => b.Stream<string, string>("a")
                .Join(b.GlobalTable<string, string>("b"), (_, v) => GlobalKeyOf(v), Both).To("out"),
            ["stream-global-left-join"] = b => b.Stream<string, string>("a")
                .LeftJoin(b.GlobalTable<string, string>("b"), (_, v) => GlobalKeyOf(v), Both).To("out"),
        };
        var kinds = new Dictionary<string, Func<KTable<string, string>, KTable<string, string>, KTable<string, string>>>
        {
            ["join"] = (one, other) => one.Join(other, Both),
            ["left-join"] = (one, other) => one.LeftJoin(other, Both),
            ["outer-join"] = (one, other) => one.OuterJoin(other, Both),
        };
        foreach (var (kind, join) in kinds)
        {
            all.Add(
                $"table-table-{kind}",
                b => join(b.Table<string, string>("a"), b.Table<string, string>("b")).ToStream().To("out"));
            all.Add(
                $"table-table-{kind}-grouped",
                b => join(b.Table<string, string>("a"), b.Table<string, string>("b"))
                    .GroupBy((k, v) => (v, k))
                    .Count()
                    .ToStream()
                    .To("out"));
        }

        return all;
    }
}

using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Sql.Execution;
using Milena.Sql.Server;
using Milena.Sql.Server.Recovery;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Tests windows and joins without a grace period whose input is written by upstream queries that replay historical
/// records. No record may be dropped as late. The expected results are computed in memory.
/// </summary>
[Trait("Set", "Full")]
public sealed class ChainedWindowTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const long MinuteMs = 60_000;
    private const int Minutes = 8;
    private const string Window = "WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 0 SECONDS)";

    private static readonly string[] Colours = ["BLUE", "GREEN", "RED", "WHITE"];
    private static readonly long BeginMs = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds() / MinuteMs
        * MinuteMs;

    private static readonly SqlOptions Options = SqlInTest.Defaults with
    {
        Settings = new Dictionary<string, string>(SqlInTest.Defaults.Settings)
        {
            ["ksql.streams.commit.interval.ms"] = "200",
            ["ksql.streams.auto.offset.reset"] = "earliest",
        },
    };

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("PROFILE") == "nightly" ? 10 : 1)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Historical_records_are_not_late_in_downstream_queries(int seed)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"chain{seed}_", Options);
        var random = new Random(seed);
        var parts = await CreateStreamAsync(sql, $"parts{seed}", random, 6000, 300, 20);
        var others = await CreateStreamAsync(sql, $"others{seed}", random, 0, 30, 1500);
        await sql.RunAsync($"""
            SET 'processing.guarantee'='{(seed % 2 == 0 ? "exactly_once_v2" : "at_least_once")}';
            CREATE STREAM moved{seed} AS SELECT colour, id, ms FROM parts{seed} PARTITION BY colour;
            CREATE TABLE direct{seed} AS SELECT colour, COUNT(*) AS n FROM moved{seed} {Window} GROUP BY colour;

            CREATE STREAM by_id{seed} AS SELECT id, colour, ms FROM moved{seed} PARTITION BY id;
            CREATE STREAM copied{seed} AS SELECT * FROM by_id{seed};
            CREATE TABLE regrouped{seed} AS SELECT colour, COUNT(*) AS n FROM copied{seed} {Window} GROUP BY colour;

            CREATE STREAM stamped{seed} WITH (TIMESTAMP='ms') AS SELECT colour, ms + {MinuteMs} AS ms FROM parts{seed} PARTITION BY colour;
            CREATE TABLE shifted{seed} AS SELECT colour, COUNT(*) AS n FROM stamped{seed} {Window} GROUP BY colour;

            CREATE STREAM merged{seed} (id INT, colour STRING, ms BIGINT) WITH (KAFKA_TOPIC='merged{seed}', VALUE_FORMAT='JSON', PARTITIONS=2);
            INSERT INTO merged{seed} SELECT * FROM parts{seed};
            INSERT INTO merged{seed} SELECT * FROM others{seed};
            CREATE TABLE all{seed} AS SELECT colour, COUNT(*) AS n FROM merged{seed} {Window} GROUP BY colour;

            CREATE STREAM twins{seed} AS SELECT id, ms FROM parts{seed} PARTITION BY id;
            CREATE STREAM pairs{seed} AS SELECT a.id AS id, a.colour AS colour
              FROM by_id{seed} a JOIN twins{seed} b WITHIN 1 SECOND GRACE PERIOD 0 SECONDS ON a.id = b.id;
            """);

        await WhenCountedAsync(sql, $"direct{seed}", parts);
        await WhenCountedAsync(sql, $"regrouped{seed}", parts);
        await WhenCountedAsync(
            sql, $"shifted{seed}", parts.Select(part => part with { TimeMs = part.TimeMs + MinuteMs }));
        await WhenCountedAsync(sql, $"all{seed}", parts.Concat(others));
        await sql.WhenRowsAsync($"SELECT COUNT(*) AS n FROM pairs{seed};", $"[{parts.Count}]");

        // A push query has one task, so the latest record closes all earlier windows.
        var closed = ComputeExpectedRows(parts.Where(part => part.TimeMs < BeginMs + ((Minutes - 1) * MinuteMs)));
        var pushed = await sql.QueryAsync(
            $"SELECT colour, WINDOWSTART, COUNT(*) FROM copied{seed} {Window} GROUP BY colour EMIT FINAL LIMIT {closed.Length};");
        Assert.Equal(closed, pushed.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Historical_records_are_not_late_in_downstream_views()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "viewed_", Options);
        var parts = await CreateStreamAsync(sql, "viewed", new Random(1), 6000, 300, 20);
        static string Counts(string source) => "WITH (grace_period = '0 seconds') AS "
            + $"SELECT colour, window_start, count(*) AS n FROM tumble({source}, rowtime, '1 minute') GROUP BY 1, 2";
        await sql.RunAsync($"""
            CREATE STREAM viewed_moved AS SELECT colour, id FROM viewed PARTITION BY colour;
            CREATE MATERIALIZED VIEW behind_stream {Counts("viewed_moved")};
            CREATE MATERIALIZED VIEW viewed_copy AS SELECT colour FROM viewed;
            CREATE MATERIALIZED VIEW behind_view {Counts("viewed_copy")};
            """);
        var expected = $"[{parts.Count},{ComputeExpectedRows(parts).Length}]";
        await sql.WhenRowsAsync("SELECT SUM(n), COUNT(*) FROM behind_stream;", expected);
        await sql.WhenRowsAsync("SELECT SUM(n), COUNT(*) FROM behind_view;", expected);
    }

    [Fact]
    public async Task Windows_close_when_upstream_queries_are_idle_paused_or_terminated()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "released_", Options);
        var random = new Random(1);
        await CreateStreamAsync(sql, "quiet", random, 0);
        await CreateStreamAsync(sql, "unread", random, 0, 0);
        await sql.RunAsync($"""
            CREATE STREAM joint (id INT, colour STRING, ms BIGINT) WITH (KAFKA_TOPIC='joint', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE closed AS SELECT colour, COUNT(*) AS n FROM joint {Window} GROUP BY colour EMIT FINAL;
            INSERT INTO joint WITH (QUERY_ID='idle') SELECT * FROM quiet;
            INSERT INTO joint WITH (QUERY_ID='paused') SELECT * FROM unread;
            INSERT INTO joint WITH (QUERY_ID='ended') SELECT * FROM unread;
            PAUSE paused;
            TERMINATE ended;
            """);
        await sql.RunAsync($"INSERT INTO unread (rowtime, colour) VALUES ({BeginMs}, NULL);");
        var parts = await CreateStreamAsync(sql, "busy", random, 3000, 10, 0);
        await sql.RunAsync("INSERT INTO joint SELECT * FROM busy;");

        var lastMs = parts.Max(part => part.TimeMs) / MinuteMs * MinuteMs;
        await WhenCountedAsync(sql, "closed", parts.Where(part => part.TimeMs < lastMs));
    }

    [Fact]
    public async Task Queries_in_a_loop_do_not_wait_for_each_other()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "looped_", Options);
        foreach (var name in new[] { "ping", "pong", "side" })
        {
            await sql.RunAsync(
                $"CREATE STREAM {name} (id INT KEY, n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=2);");
        }

        const string Join = "a JOIN side b WITHIN 1 SECOND GRACE PERIOD 0 SECONDS ON a.id = b.id";
        await sql.RunAsync($"""
            INSERT INTO pong SELECT a.id AS id, a.n AS n FROM ping {Join};
            INSERT INTO ping SELECT a.id AS id, a.n AS n FROM pong {Join};
            CREATE STREAM behind AS SELECT a.id AS id, a.n AS n FROM pong {Join};
            """);
        var writers = new TopicWriters(sql.Client, Options);
        var plans = (await sql.NodeAsync()).Engine.Queries.ToList();
        plans.ForEach(writers.Add);
        var upstreamTopicCounts = new List<int>();
        foreach (var plan in plans)
        {
            upstreamTopicCounts.Add((await writers.UpstreamOfAsync(plan, CancellationToken.None)).Topics.Count);
        }

        Assert.Equal([0, 0, 1], upstreamTopicCounts);
        writers.Release(plans[1].Id);
        Assert.Single((await writers.UpstreamOfAsync(plans[0], CancellationToken.None)).Topics);
    }

    [Fact]
    public async Task No_window_waits_for_a_query_that_a_paused_plan_has_replaced()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "replaced_", Options);
        var catalog = new SharedCatalog(() => new Catalog(), commandTopic: null);
        await using var host =
            new ClusterHost(sql.Client, sql.Schemas, Options, "nowhere", null, catalog, NullLoggerFactory.Instance);
        var engine = new Engine(host, new Dictionary<string, string>());
        const string Copy = "STREAM copied AS SELECT n FROM original";
        foreach (var statement in engine.Parse(
            $"CREATE STREAM original (n INT) WITH (KAFKA_TOPIC='original', VALUE_FORMAT='JSON', PARTITIONS=2); CREATE {Copy};"))
        {
            engine.Execute(statement);
        }

        var upstream = await host.Writers.UpstreamOfAsync(engine.Queries[0], CancellationToken.None);
        Assert.Single(upstream.WritersOf("COPIED")!);
        var replacement =
            (AddQuery)engine.Prepare(engine.Parse($"CREATE OR REPLACE {Copy} WHERE n > 0;")[0], engine.Settings)!;
        engine.Apply(replacement with { IsPaused = true }, 2, "");
        Assert.Empty(upstream.WritersOf("COPIED")!);
    }

    /// <summary>
    /// The downstream query lags so far behind that it scans the timestamps of records not yet processed.
    /// </summary>
    [Fact]
    public async Task Records_written_by_a_terminated_query_are_not_late()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "former_", Options);
        var parts = await CreateStreamAsync(sql, "former", new Random(1), 60_000, 10, 1000);
        await sql.RunAsync("""
            CREATE STREAM kept (colour STRING KEY, id INT) WITH (KAFKA_TOPIC='kept', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO kept WITH (QUERY_ID='former') SELECT colour, id FROM former PARTITION BY colour;
            """);
        await sql.WhenCommittedAsync();
        await sql.RunAsync(
            $"TERMINATE former; CREATE TABLE later AS SELECT colour, COUNT(*) AS n FROM kept {Window} GROUP BY colour EMIT FINAL;");

        var lastMs = parts.Max(part => part.TimeMs) / MinuteMs * MinuteMs;
        await WhenCountedAsync(sql, "later", parts.Where(part => part.TimeMs < lastMs));
    }

    private static Task WhenCountedAsync(SqlInTest sql, string table, IEnumerable<Part> parts) =>
        sql.WhenRowsAsync(
            $"SELECT colour, WINDOWSTART, n FROM {table} ORDER BY colour, WINDOWSTART;", ComputeExpectedRows(parts));

    private static string[] ComputeExpectedRows(IEnumerable<Part> parts) =>
    [
        .. parts.CountBy(part => (part.Colour, StartMs: part.TimeMs / MinuteMs * MinuteMs))
            .OrderBy(window => window.Key)
            .Select(window => $"""["{window.Key.Colour}",{window.Key.StartMs},{window.Value}]"""),
    ];

    /// <summary>
    /// Creates a stream whose partitions are each sorted by time and cover the same time range. Tasks that read a
    /// small partition therefore advance in event time faster than the others.
    /// </summary>
    /// <param name="counts">The number of records in each partition.</param>
    private static async Task<List<Part>> CreateStreamAsync(
        SqlInTest sql, string name, Random random, params int[] counts)
    {
        await sql.RunAsync(
            $"CREATE STREAM {name} (id INT, colour STRING, ms BIGINT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={counts.Length});");
        random.Shuffle(counts);
        var parts = new List<Part>();
        foreach (var (partition, count) in counts.Index())
        {
            foreach (var timeMs in Enumerable.Range(0, count)
                .Select(_ => BeginMs + random.NextInt64(Minutes * MinuteMs))
                .Order())
            {
                parts.Add(new Part(Colours[random.Next(Colours.Length)], timeMs));
                var value = Encoding.UTF8.GetBytes(
                    $$"""{"id":{{parts.Count}},"colour":"{{parts[^1].Colour}}","ms":{{timeMs}}}""");
                await sql.Client.Producer.PostAsync(
                    name,
                    null,
                    value,
                    partition: partition,
                    timestamp: DateTimeOffset.FromUnixTimeMilliseconds(timeMs));
            }
        }

        await sql.Client.Producer.FlushAsync();
        return parts;
    }

    private sealed record Part(string Colour, long TimeMs);
}

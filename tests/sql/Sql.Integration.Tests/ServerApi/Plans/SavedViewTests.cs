using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Testing;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Plans;

/// <summary>
/// Tests the view plans that each Milena version has saved, including the names of their stores and internal topics.
/// </summary>
/// <remarks>
/// Never edit a plan file; see <see cref="SavedPlanTests"/>. Set <c>MILENA_NEW_VIEW_PLANS</c> to generate a new one.
/// </remarks>
public sealed class SavedViewTests
{
    private const string NewestPlanFile = "3.jsonl";

    private static readonly string Folder = Checkout.PathOf("tests/sql/Sql.Integration.Tests/ServerApi/Plans/Views");
    private static readonly JsonSerializerOptions Readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static readonly string[] Statements =
    [
        "CREATE STREAM sales (city STRING, amount INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', PARTITIONS=2)",
        "CREATE MATERIALIZED VIEW means WITH (grace_period = '1 day 2 s', time_zone = 'Asia/Tokyo') AS "
            + "SELECT city::varchar, avg(amount) AS mean, max(rowtime)::time AS last FROM sales GROUP BY 1",
        "CREATE MATERIALIZED VIEW largest AS SELECT amount FROM sales ORDER BY amount DESC LIMIT 1",
        "CREATE TABLE cities AS SELECT COUNT(*) AS n, amount FROM (SELECT DISTINCT city, amount FROM sales) GROUP BY amount",
        "CREATE TABLE shops (city STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='shops', FORMAT='JSON', PARTITIONS=2)",
        "CREATE MATERIALIZED VIEW staff AS SELECT sum(n) AS n FROM shops",
        "CREATE MATERIALIZED VIEW daily WITH (grace_period = '1 s', idle_timeout = '7 s', parallel = true) AS "
            + "SELECT window_start, count(*) AS n FROM tumble(sales, rowtime, '1 day') GROUP BY 1",
        "CREATE MATERIALIZED VIEW spread WITH (parallel = true) AS SELECT sum(n) AS n FROM shops",
    ];

    public static TheoryData<string> Files => [.. Directory.GetFiles(Folder).Select(path => Path.GetFileName(path)!)];

    [Theory]
    [MemberData(nameof(Files))]
    public void Views_of_every_version_run_with_their_state(string file)
    {
        using var host = new TestHost();
        var engine = host.CreateEngine();
        foreach (var (number, line) in File.ReadLines(Path.Combine(Folder, file))
            .Select(line => JsonNode.Parse(line)!)
            .Index())
        {
            var (_, statement, change) = CommandRecord.Read(
                CreateCommandRecord((string)line["statement"]!, line["plan"]!), engine);
            var query = engine.Apply(change!, number, statement.Text);
            Assert.Null(query?.Problem);
            Assert.Equal(file == "1.jsonl" && query is not null, query?.Outdated is not null);
            if (query is { Outdated: null })
            {
                Assert.Equal((string?)line["state"], ListInternalTopics(query, host));
            }
        }

        host.Write("sales", null, """{"city":"Oslo","amount":1}"""u8.ToArray(), 1000);
        host.Write("sales", null, """{"city":"Oslo","amount":2}"""u8.ToArray(), 2000);
        // 32,402,000 ms is 09:00:02, the second record's time of day in Tokyo.
        Assert.Equal(["Oslo", 1.5, 32_402_000], RowsOf("means"));
        Assert.Equal([2], RowsOf("largest"));
        Assert.Equal([1, 1L, 2, 1L], RowsOf("cities"));
        Assert.Equal(Statements[1], engine.Find("MEANS").Text);
        Assert.Equal(new TimeSpan(1, 0, 0, 2), engine.Queries[0].View!.Grace);

        List<object?> RowsOf(string name) =>
            [.. engine.RunPullQuery($"SELECT * FROM {name};", host).Rows.ToBlockingEnumerable().SelectMany(row => row)];
    }

    [Fact]
    public void New_plans_are_as_in_the_newest_file()
    {
        using var host = new TestHost();
        var engine = host.CreateEngine();
        var written = new List<string>();
        foreach (var (number, text) in Statements.Index())
        {
            var change = engine.Prepare(engine.Parse(text)[0], engine.Settings)!;
            var line = new JsonObject
            {
                ["statement"] = change is AddQuery view ? Command.PlaceholderFor(view.Sink) : text + ";",
                ["plan"] = JsonNode.Parse(SavedPlan.Write(change)),
                ["state"] = ListInternalTopics(engine.Apply(change, number, text), host),
            };
            written.Add(line.ToJsonString(Readable));
        }

        if (Environment.GetEnvironmentVariable("MILENA_NEW_VIEW_PLANS") is { Length: > 0 } path)
        {
            File.WriteAllLines(path, written);
        }

        Assert.Equal(File.ReadLines(Path.Combine(Folder, NewestPlanFile)), written);
    }

    [Fact]
    public void A_node_stops_at_a_newer_view_plan_instead_of_skipping_it()
    {
        using var host = new TestHost();
        var line = JsonNode.Parse(File.ReadLines(Path.Combine(Folder, NewestPlanFile)).Last())!;
        // A node skips a statement that it cannot parse.
        Assert.Single(Parser.Parse((string)line["statement"]!, host.CreateEngine().Catalog.Types));
        line["plan"]!["view"]!["version"] = SavedView.Version + 1;
        Assert.Throws<LaterVersionException>(
            () => CommandRecord.Read(
                CreateCommandRecord((string)line["statement"]!, line["plan"]!), host.CreateEngine()));
    }

    /// <summary>The query's changelogs and repartition topics, without its id.</summary>
    private static string? ListInternalTopics(Plan? query, TestHost host) => query is null ? null : string.Join(
        ' ',
        host.Topics.Select(topic => topic.Key.Split($"{query.Id}-").ElementAtOrDefault(1))
            .OfType<string>()
            .Order(StringComparer.Ordinal));

    private static ConsumedRecord<string, byte[]> CreateCommandRecord(string statement, JsonNode plan) => new(
        "commands",
        0,
        0,
        DateTimeOffset.UnixEpoch,
        "",
        Encoding.UTF8.GetBytes(new JsonObject { ["statement"] = statement }.ToJsonString()),
        [new(SavedPlan.Header, Encoding.UTF8.GetBytes(plan.ToJsonString()))]);
}

using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Testing;
using Milena.Streams.Testing;

namespace Milena.Sql.Integration.Tests.ServerApi.Plans;

/// <summary>
/// Tests the statement plans that each Milena version has saved. Users have these plans in their command topics, so all
/// later versions must run them.
/// </summary>
/// <remarks>
/// Never edit a plan file. When the plan format changes, add a file with the next number. To generate it, set
/// <c>MILENA_NEW_PLANS</c> to its path and run these tests, which plan the statements of the newest file again.
/// </remarks>
public sealed class SavedPlanTests
{
    private const string NewestPlanFile = "5.jsonl";

    private static readonly Guid OrdersTopic = new("0e2fd1f5-3c0f-4e0a-9d57-1a4a3ad3c8f1");

    private static readonly JsonSerializerOptions Readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static TheoryData<string> Files =>
        [
            .. Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "ServerApi", "Plans"), "*.jsonl")
                .Select(path => Path.GetFileName(path)!),
        ];

    [Theory]
    [MemberData(nameof(Files))]
    public void Plans_of_every_version_run(string file)
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        var number = 0;
        foreach (var line in ReadPlanLines(file))
        {
            var statement = Assert.Single(engine.Parse((string)line["statement"]!));
            engine.Apply(
                SavedPlan.Read(Encoding.UTF8.GetBytes(line["plan"]!.ToJsonString()), statement, engine),
                number++,
                statement.Text);
        }

        Assert.Equal(
            [
                "BIG: `ID` INTEGER KEY, `AMOUNT` DECIMAL(6, 2), `PLACE` STRUCT<`CITY` STRING, `ZIP` INTEGER>",
                "BY_CITY: `CITY` STRING KEY, `N` BIGINT",
                "COPY: `ID` INTEGER KEY, `AMOUNT` DECIMAL(6, 2), `PLACE` STRUCT<`CITY` STRING, `ZIP` INTEGER>",
                "ORDERS: `ID` INTEGER KEY, `AMOUNT` DECIMAL(6, 2), `PLACE` STRUCT<`CITY` STRING, `ZIP` INTEGER>, `NOTE` STRING",
                "PLACES: `CITY` STRING KEY, `COUNTRY` STRING",
            ],
            engine.Sources.Select(source => $"{source.Name}: {source.Schema}").Order(StringComparer.Ordinal));
        Assert.Equal(["CSAS_BIG_4", "CTAS_BY_CITY_5", "INSERTQUERY_7"], engine.Queries.Select(query => query.Id));

        host.Write(
            "orders",
            [0, 0, 0, 7],
            Encoding.UTF8.GetBytes("""{"AMOUNT":12.50,"PLACE":{"CITY":"Bonn","ZIP":53111}}"""),
            1000);
        Assert.Equal(
            [
                """BIG {"AMOUNT":12.50,"PLACE":{"CITY":"Bonn","ZIP":53111}}""",
                """BY_CITY {"N":1}""",
                """copies {"AMOUNT":12.50,"PLACE":{"CITY":"Bonn","ZIP":53111}}""",
            ],
            host.Records.Skip(1)
                .Select(record => $"{record.Topic} {Encoding.UTF8.GetString(record.Value!)}")
                .Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Queries_that_were_saved_with_the_same_id_and_number_all_run()
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        var lines = ReadPlanLines(NewestPlanFile).Take(8).Index().ToList();
        foreach (var (number, line) in lines.Append(lines[^1]))
        {
            var statement = Assert.Single(engine.Parse((string)line["statement"]!));
            engine.Apply(
                SavedPlan.Read(Encoding.UTF8.GetBytes(line["plan"]!.ToJsonString()), statement, engine),
                number,
                statement.Text);
        }

        Assert.Equal(["INSERTQUERY_7", "INSERTQUERY_7_2"], engine.Queries.Select(query => query.Id).TakeLast(2));
    }

    [Fact]
    public void New_plans_are_as_in_the_newest_file()
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        var number = 0;
        var saved = ReadPlanLines(NewestPlanFile).ToList();
        var written = new List<string>();
        foreach (var line in saved)
        {
            var statement = Assert.Single(engine.Parse((string)line["statement"]!));
            var change = engine.Prepare(statement, engine.Settings)!;
            if (change is AddQuery query)
            {
                var starts = new Dictionary<string, TopicStart> { ["orders"] = new([0], OrdersTopic) };
                change = query with { Id = query.IdAt(number), Begins = starts };
            }

            written.Add(
                new JsonObject
                {
                    ["statement"] = statement.Text + ";",
                    ["plan"] = JsonNode.Parse(SavedPlan.Write(change)),
                }.ToJsonString(Readable));
            engine.Apply(change, number++, statement.Text);
        }

        if (Environment.GetEnvironmentVariable("MILENA_NEW_PLANS") is { Length: > 0 } path)
        {
            File.WriteAllLines(path, written);
        }

        Assert.Equal(saved.Select(line => line.ToJsonString(Readable)), written);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replaced_join_keeps_the_repartitioning_of_its_original_plan(bool isNew)
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse(
                "CREATE STREAM orders (id INT KEY, n INT) WITH (KAFKA_TOPIC='orders', KEY_FORMAT='JSON', VALUE_FORMAT='JSON');").Single());
        engine.Execute(
            engine.Parse(
                "CREATE TABLE people (id INT PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='JSON', PARTITIONS=1);")
                .Single());
        var statement = engine.Parse(
            "CREATE OR REPLACE STREAM named AS SELECT orders.id AS id, name FROM orders JOIN people ON orders.id = people.id;").Single();
        var saved = JsonNode.Parse(SavedPlan.Write(engine.Prepare(statement, engine.Settings)!))!.AsObject();
        if (!isNew)
        {
            // Plans of the first version do not have this field.
            Assert.True(saved.Remove("movesStreams"));
        }

        ApplySaved(engine, saved, statement);
        engine.Execute(statement);
        Assert.Equal(
            isNew, !engine.Queries.Single().Topology.Describe().Contains("SourceKeyed", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true, "single-task-query")]
    [InlineData(false, "query")]
    public void A_replaced_query_keeps_its_tasks_despite_the_setting(bool isSingleTask, string kind)
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse("CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');").Single());
        var statement =
            engine.Parse("CREATE OR REPLACE TABLE t AS SELECT n, COUNT(*) FROM orders GROUP BY n;").Single();
        foreach (var (number, setting) in new[] { isSingleTask, !isSingleTask }.Index())
        {
            var saved = SavedPlan.Write(
                engine.Prepare(statement, engine.Settings.With(SqlSettings.SingleTask, $"{setting}"))!);
            var change = SavedPlan.Read(saved, statement, engine);
            engine.Apply(change, number + 1, statement.Text);

            Assert.Equal(kind, (string?)JsonNode.Parse(saved)!["change"]);
            Assert.Equal(isSingleTask, engine.Queries.Single().Topology.InternalTopics.Count == 0);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_new_plan_leaves_unread_columns_out_of_its_repartition_topic(bool isNew)
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse("CREATE STREAM orders (n INT, note STRING) WITH (KAFKA_TOPIC='orders', FORMAT='JSON');")
                .Single());
        var statement = engine.Parse("CREATE TABLE t AS SELECT n, COUNT(*) FROM orders GROUP BY n;").Single();
        var saved = JsonNode.Parse(SavedPlan.Write(engine.Prepare(statement, engine.Settings)!))!.AsObject();
        saved["prunesColumns"] = isNew;
        ApplySaved(engine, saved, statement);
        using var driver = new TopologyTestDriver(engine.Queries.Single().Topology);

        driver.Send<byte[], byte[]>("orders", null, """{"N":1,"NOTE":"unread"}"""u8.ToArray());

        var topic = driver.InternalTopics.Single(name => name.EndsWith("-repartition", StringComparison.Ordinal));
        var row = Assert.Single(driver.ReadAll<byte[], byte[]>(topic)).Value;
        Assert.Equal(isNew, row.AsSpan().IndexOf("unread"u8) < 0);
    }

    [Fact]
    public void A_query_that_an_earlier_version_skipped_for_a_missing_function_leaves_its_name_free()
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse("CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');").Single());
        var later = engine.Parse("CREATE STREAM doubled AS SELECT n * 2 AS n FROM orders;").Single();
        var saved = JsonNode.Parse(SavedPlan.Write(engine.Prepare(later, engine.Settings)!))!.AsObject();
        Assert.True(saved.Remove("bindsAll"));
        var skipped = engine.Parse("CREATE STREAM doubled AS SELECT TWICE(n) AS n FROM orders;").Single();
        Assert.Throws<SqlException>(() => ApplySaved(engine, saved, skipped));
        engine.Execute(later);
    }

    [Theory]
    [InlineData("-2147483648", "INTEGER", "-2147483648")]
    [InlineData("0.12345678901234567890123456789012", "DECIMAL(33, 32)", "0.12345678901234567890123456789012")]
    [InlineData("n / 3.00000000000000000000", "DECIMAL(52, 22)", "33333333.3333333333333333333333")]
    public void A_new_query_computes_exactly(string value, string type, string result)
    {
        var (query, record) = Run(value, value, isEarlier: false);
        Assert.Equal(($"`N` INTEGER KEY, `V` {type}", $"{{\"V\":{result}}}"), (query.Sink.Schema, record));
        Assert.Null(query.Outdated);
    }

    [Theory]
    [InlineData("-2147483648", "-(2147483648)", "BIGINT", "-2147483648")]
    [InlineData(
        "0.12345678901234567890123456789012",
        "0.1234567890123456789012345679",
        "DECIMAL(29, 28)",
        "0.1234567890123456789012345679")]
    [InlineData("n * 1.5", "n * 1.5", "DECIMAL(13, 1)", "150000000.0")]
    public void A_query_of_an_earlier_version_keeps_its_numeric_types(
        string value, string readEarlierAs, string type, string result)
    {
        var (query, record) = Run(value, readEarlierAs, isEarlier: true);
        Assert.Equal(($"`N` INTEGER KEY, `V` {type}", $"{{\"V\":{result}}}"), (query.Sink.Schema, record));
        Assert.Null(query.Outdated);
    }

    [Fact]
    public void A_table_whose_decimals_were_rounded_is_outdated_until_it_is_rebuilt_or_accepted()
    {
        const string Quotient = "1 + n / 3.00000000000000000000";
        var (query, record) = Run(Quotient, Quotient, isEarlier: true);

        Assert.NotNull(query.Outdated);
        Assert.Equal("""{"V":33333334.3333333333333333333333}""", record);
        Assert.NotNull(ApplyStep(RecoveryStep.Rebuild).Outdated);
        Assert.Null(ApplyStep(RecoveryStep.Upgrade).Outdated);
        Assert.Null(ApplyStep(RecoveryStep.KeepState).Outdated);

        Plan ApplyStep(RecoveryStep step) =>
            new RecoverQuery(query.Id, query.Group, step) { NewGroup = "new" }.ApplyTo(query);
    }

    [Fact]
    public void A_replaced_table_keeps_its_rounded_state_and_so_stays_outdated()
    {
        const string Query = "TABLE t AS SELECT n, SUM(a * a) AS v FROM orders";
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse("CREATE STREAM orders (n INT, a DECIMAL(18, 9)) WITH (KAFKA_TOPIC='orders', FORMAT='JSON');")
                .Single());
        var statement = engine.Parse($"CREATE {Query} WHERE n > 0 GROUP BY n;").Single();
        var plan = JsonNode.Parse(SavedPlan.Write(engine.Prepare(statement, engine.Settings)!))!.AsObject();
        plan.Remove("exactNumbers");
        ApplySaved(engine, plan, statement);

        engine.Execute(engine.Parse($"CREATE OR REPLACE {Query} WHERE n > 1 GROUP BY n;").Single());

        Assert.NotNull(Assert.Single(engine.Queries).Outdated);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("CAST(a AS STRING)")]
    public void A_query_of_an_earlier_version_keeps_the_bytes_of_its_keys(string group)
    {
        var last = RunEarlierPlan($"SELECT {group} AS k, COUNT(*) AS v FROM orders GROUP BY {group}", "123456789012.5");
        Assert.Equal("123456789012.50000000000000000", Encoding.UTF8.GetString(last.Key!).Trim('"'));
    }

    /// <summary>Runs a query on long decimals with a plan of an earlier version, and returns its last result.</summary>
    private static (byte[]? Key, byte[]? Value) RunEarlierPlan(string query, params string[] amounts)
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse("CREATE STREAM orders (n INT, a DECIMAL(38, 18)) WITH (KAFKA_TOPIC='orders', FORMAT='JSON');")
                .Single());
        var statement = engine.Parse($"CREATE TABLE t AS {query};").Single();
        var plan = JsonNode.Parse(SavedPlan.Write(engine.Prepare(statement, engine.Settings)!))!.AsObject();
        Assert.True(plan.Remove("exactNumbers"));
        ApplySaved(engine, plan, statement);
        foreach (var amount in amounts)
        {
            host.Write("orders", null, Encoding.UTF8.GetBytes($$"""{"N":1,"A":{{amount}}}"""), 1000);
        }

        return (host.Records[^1].Key, host.Records[^1].Value);
    }

    /// <summary>
    /// Runs an aggregate of <paramref name="value"/> with the plan saved for <paramref name="planned"/>. This simulates
    /// an earlier version that parsed the same literal differently.
    /// </summary>
    private static (Plan Query, string Record) Run(string value, string planned, bool isEarlier)
    {
        using var host = CreateHostWithTopics();
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(
            engine.Parse("CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');").Single());
        Statement Query(string expression) =>
            engine.Parse($"CREATE TABLE t AS SELECT n, MAX({expression}) AS v FROM orders GROUP BY n;").Single();
        var plan = JsonNode.Parse(SavedPlan.Write(engine.Prepare(Query(planned), engine.Settings)!))!.AsObject();
        if (isEarlier)
        {
            Assert.True(plan.Remove("exactNumbers"));
        }

        var change = (AddQuery)SavedPlan.Read(Encoding.UTF8.GetBytes(plan.ToJsonString()), Query(value), engine);
        var query = engine.Apply(change, 1, Query(value).Text)!;
        host.Write("orders", null, """{"N":100000000}"""u8.ToArray(), 1000);
        // The types that the query calculates with decide how its state is stored.
        var planner = new Planner(name => engine.Catalog.Sources[name], engine.Settings.Functions);
        Assert.Equal(change.Sink.Values, planner.Plan(change.Query, null).Values);
        return (query, Encoding.UTF8.GetString(host.Records[^1].Value!));
    }

    private static void ApplySaved(Engine engine, JsonObject plan, Statement statement) =>
        engine.Apply(SavedPlan.Read(Encoding.UTF8.GetBytes(plan.ToJsonString()), statement, engine), 1, statement.Text);

    private static TestHost CreateHostWithTopics()
    {
        var host = new TestHost();
        host.CreateTopic("orders", 1);
        return host;
    }

    private static IEnumerable<JsonNode> ReadPlanLines(string file) =>
        File.ReadLines(Path.Combine(AppContext.BaseDirectory, "ServerApi", "Plans", file))
            .Select(line => JsonNode.Parse(line)!);
}

using System.Text.Json.Nodes;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Commands;
using Milena.Sql.Testing;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Tests conflicts between statements. One node plans a statement and all nodes apply it in log order, so another
/// statement can take effect between planning and applying.
/// </summary>
public sealed class ConcurrentStatementTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Orders = "CREATE STREAM orders (id INT KEY, item STRING, place STRING) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);";

    [Fact]
    public async Task Exactly_one_of_two_concurrent_CREATE_statements_for_the_same_name_succeeds()
    {
        await using var one = await SqlInTest.StartAsync(broker, "same-name_");
        await using var other = await SqlInTest.StartAsync(broker, "same-name_");
        for (var round = 0; round < 10; round++)
        {
            var statement = $"CREATE STREAM s{round} (id INT KEY) WITH (KAFKA_TOPIC='same-name', VALUE_FORMAT='JSON', PARTITIONS=1);";
            var responses = await Task.WhenAll(
                new[] { one, other }.Select(sql => sql.PostAsync("/ksql", new JsonObject { ["ksql"] = statement })));
            Assert.Equal([200, 400], responses.Select(response => response.Status).Order());
        }
    }

    [Fact]
    public void A_concurrent_ALTER_cannot_drop_a_newly_added_column()
    {
        using var host = new TestHost();
        var engine = CreateEngine(host, Orders);
        var changes = new[]
        {
            "ALTER STREAM orders ADD COLUMN price INT;", "ALTER STREAM orders ADD COLUMN weight INT;"
        }.Select(text => Prepare(engine, text)).ToList();
        Apply(engine, changes[0]);
        Assert.Contains(
            "PRICE", Assert.Throws<SqlException>(() => Apply(engine, changes[1])).Message, StringComparison.Ordinal);
        Assert.Equal("`ID` INTEGER KEY, `ITEM` STRING, `PLACE` STRING, `PRICE` INTEGER", engine.Find("ORDERS").Schema);
    }

    [Fact]
    public void A_concurrent_replacement_cannot_reuse_the_state_of_a_different_aggregate()
    {
        using var host = new TestHost();
        var engine = CreateEngine(host, Orders);
        var changes = new[] { "COUNT(*)", "SUM(id)" }.Select(
            value =>
                Prepare(
                    engine,
                    $"CREATE OR REPLACE TABLE totals AS SELECT item, CAST({value} AS BIGINT) AS total FROM orders GROUP BY item;"))
                    .ToList();
        Apply(engine, changes[0]);
        Assert.Contains(
            "aggregate functions",
            Assert.Throws<SqlException>(() => Apply(engine, changes[1])).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_plan_is_rejected_if_its_source_was_recreated_with_reordered_columns()
    {
        using var host = new TestHost();
        var engine = CreateEngine(host, Orders);
        var copy = Prepare(engine, "CREATE STREAM copy AS SELECT * FROM orders;");
        engine.Execute(engine.Parse("DROP STREAM orders;")[0]);
        engine.Execute(
            engine.Parse(
                Orders.Replace("item STRING, place STRING", "place STRING, item STRING", StringComparison.Ordinal))[0]);
        Assert.Contains(
            "ORDERS was changed by another statement",
            Assert.Throws<SqlException>(() => Apply(engine, copy)).Message,
            StringComparison.Ordinal);
        Assert.Empty(engine.Queries);
    }

    private static Engine CreateEngine(TestHost host, string statement)
    {
        var engine = new Engine(host, new Dictionary<string, string>());
        engine.Execute(engine.Parse(statement)[0]);
        return engine;
    }

    private static (Statement Statement, byte[] Plan) Prepare(Engine engine, string text)
    {
        var statement = engine.Parse(text)[0];
        return (statement, SavedPlan.Write(engine.Prepare(statement, engine.Settings)!));
    }

    private static void Apply(Engine engine, (Statement Statement, byte[] Plan) saved) =>
        engine.Apply(SavedPlan.Read(saved.Plan, saved.Statement, engine), 7, saved.Statement.Text);
}

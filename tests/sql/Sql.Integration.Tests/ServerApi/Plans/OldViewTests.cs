using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server;
using Milena.Sql.Server.Commands;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Plans;

/// <summary>Starts servers on the plans that release 0.4.0 has written, with its groups, topics and rows.</summary>
[Trait("Set", "Full")]
public sealed class OldViewTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Id = "CTAS_LARGEST_1";

    private static readonly Dictionary<string, string> Compacted = new() { ["cleanup.policy"] = "compact" };

    private readonly string _service = $"{Guid.NewGuid():N}_";

    private AdminClient Admin => broker.Client.Admin;

    private SqlOptions Options => SqlInTest.Defaults with { ServiceId = _service };

    private string Input => $"{_service}sales";

    private string Output => $"{_service}LARGEST";

    private string OldGroup => $"_confluent-ksql-{_service}query_{Id}";

    private string OldTopic => $"{OldGroup}-KRELATION-0-repartition";

    [Fact]
    public async Task Two_servers_finish_the_rebuild_that_a_third_has_begun_after_the_last_old_server()
    {
        await WriteOldViewAsync();
        await using var writer = broker.Client.CreateProducer(
            new ProducerOptions { TransactionalId = _service, TransactionTimeout = TimeSpan.FromMinutes(10) });
        await using var open = await writer.BeginTransactionAsync();
        await using (var first = await StartBesideOldServerAsync())
        {
            // The clearing waits for this transaction, so the server ends in the middle of the rebuild.
            await first.WhenAsync(() => FindViewAsync(first), view => view is { Outdated: null, Rebuild: not null });
        }

        await open.CommitAsync();
        await using var second = await SqlInTest.StartAsync(broker, _service);
        await using var third = await SqlInTest.StartAsync(broker, _service);

        await second.RunAsync("REFRESH MATERIALIZED VIEW above;");
        Assert.Equal(["[10]"], await third.QueryAsync("SELECT * FROM largest;"));
        Assert.Equal(["[1,10]"], await second.QueryAsync("SELECT * FROM above;"));
        await second.WhenAsync(() => Admin.ListTopicsAsync(), topics => topics.All(topic => topic.Name != OldTopic));

        async Task<SqlInTest> StartBesideOldServerAsync()
        {
            await using var member = broker.Client.CreateConsumer<byte[], byte[]>([Input], OldGroup);
            await member.NextBatchAsync(Wait.Token());
            var sql = await SqlInTest.StartAsync(broker, _service);
            await sql.WhenAsync(
                async () => (await sql.RunAsync("SHOW QUERIES;")).ToJsonString(),
                shown => shown.Contains("not upgraded", StringComparison.Ordinal));
            await sql.RunAsync($"""
                CREATE MATERIALIZED VIEW above WITH (kafka_topic = '{_service}above') AS
                SELECT count(*) AS n, sum(amount) AS total FROM largest;
                """);
            await sql.WhenCommittedAsync(Options.GroupOf((await sql.NodeAsync()).Engine.FindView("ABOVE")), Output);
            await writer.SendAsync(Output, "last-0"u8.ToArray(), """{"AMOUNT":98}"""u8.ToArray());
            return sql;
        }
    }

    [Fact]
    public async Task A_view_whose_input_has_expired_keeps_its_rows_until_a_user_rebuilds_it()
    {
        await WriteOldViewAsync();
        await Admin.DeleteRecordsAsync(new TopicPartition(Input, 0), 1);
        await using var sql = await SqlInTest.StartAsync(broker, _service);
        var node = await sql.NodeAsync();

        var failures = await sql.WhenAsync(() => Task.FromResult(node.Failures), found => found.Count > 0);
        Assert.Contains("no longer has all records", failures[Id].ErrorMessage, StringComparison.Ordinal);
        Assert.Contains($"Run RESUME `{Id}` REBUILD;", failures[Id].ErrorMessage, StringComparison.Ordinal);
        Assert.Equal(["[99]"], await sql.QueryAsync("SELECT * FROM largest;"));
        await sql.AssertRejectedAsync($"RESUME {Id} KEEP STATE;", 40001);

        await sql.RunAsync($"RESUME {Id} REBUILD; REFRESH MATERIALIZED VIEW largest;");
        Assert.Equal(["[9]"], await sql.QueryAsync("SELECT * FROM largest;"));
    }

    [Theory]
    [InlineData("SELECT amount FROM sales WHERE amount > 1", false)]
    [InlineData("SELECT amount FROM sales WHERE substring(amount::text, 1, 2) <> ''", false)]
    [InlineData("SELECT amount FROM sales WHERE substring(amount::text, '1|10') = '10'", true)]
    [InlineData("SELECT amount FROM sales WHERE to_jsonb(amount) = '2.0'", true)]
    public void Only_a_filter_whose_meaning_may_have_changed_is_outdated(string query, bool isOutdated)
    {
        using var host = new Testing.TestHost();
        var engine = host.CreateEngine();
        var lines = ReadOldPlans();
        var stream = engine.Parse((string)lines[0]["statement"]!)[0];
        engine.Execute(stream);
        var plan = lines[1]["plan"]!;
        plan["sink"]!["isTable"] = false;
        plan["view"]!["query"] = query;
        var saved = Encoding.UTF8.GetBytes(plan.ToJsonString());

        // A mirror's copy must not look like a new view.
        var change = SavedPlan.Read(SavedPlan.CopyPaused(saved, Id, owner: null), stream, engine);

        var view = engine.Apply(change, 1, "")!;
        Assert.Null(view.Problem);
        Assert.Equal(isOutdated, view.Outdated is not null);
    }

    private static async Task<Plan> FindViewAsync(SqlInTest sql) => (await sql.NodeAsync()).Engine.FindView("LARGEST");

    /// <summary>Reads the plans of the stream and of the view LARGEST, with this test's topics.</summary>
    private List<JsonNode> ReadOldPlans()
    {
        var lines = File.ReadAllLines(Checkout.PathOf("tests/sql/Sql.Integration.Tests/ServerApi/Plans/Views/1.jsonl"));
        string[] texts = [lines[0], lines[2]];
        var renamed = texts.Select(text => text
            .Replace("\"sales\"", $"\"{Input}\"", StringComparison.Ordinal)
            .Replace("\"topic\":\"LARGEST\"", $"\"topic\":\"{Output}\"", StringComparison.Ordinal));
        return [.. renamed.Select(text => JsonNode.Parse(text)!)];
    }

    /// <summary>The view's stored row is one that no input explains.</summary>
    private async Task WriteOldViewAsync()
    {
        await Admin.CreateTopicAsync(Input, 2);
        await Admin.CreateTopicAsync(Output, 2, null, Compacted);
        await Admin.CreateTopicAsync(OldTopic, 2);
        await Admin.CreateTopicAsync(Options.CommandTopic, 1);
        await broker.Client.SendAsync(Input, "a", """{"amount":10}""", partition: 0);
        await broker.Client.SendAsync(Input, "b", """{"amount":9}""", partition: 1);
        await broker.Client.SendAsync(Output, "stale-0", """{"AMOUNT":99}""");
        await Admin.AlterGroupOffsetsAsync(
            OldGroup, new Dictionary<TopicPartition, CommittedOffset> { [new(Input, 0)] = new(1, "") });
        var lines = ReadOldPlans();
        lines[1]["plan"]!["begins"] = new JsonObject { [Input] = new JsonArray(0, 0) };
        foreach (var line in lines)
        {
            var command = new JsonObject { ["statement"] = (string)line["statement"]! };
            var plan = Encoding.UTF8.GetBytes(line["plan"]!.ToJsonString());
            await broker.Client.SendAsync(
                Options.CommandTopic, "create", command.ToJsonString(), headers: [new(SavedPlan.Header, plan)]);
        }
    }
}

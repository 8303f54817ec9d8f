using System.Text;
using Milena.Client;
using Milena.Http;
using Milena.Security;
using Milena.Sql.Integration.Tests.ServerApi;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Tests the statements and readers of captured topics, whose records the tests write themselves.</summary>
public sealed class CapturedStatementTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string Id = """{"type":"int32","field":"id"}""";
    private const string Micros = """{"began":1772359200000000}""";

    private long _timeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [Fact]
    public async Task A_delete_without_a_tombstone_removes_its_row_from_every_reader_and_partition()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "readers_");
        var psql = new SqlConnection(sql.ListenForPostgres());
        await broker.Client.Admin.CreateTopicAsync("readers", 2);
        foreach (var id in new[] { 1, 2, 3 })
        {
            await SendAsync("readers", CreateKey(id), CreateChange("c", id));
        }

        Assert.Empty((await psql.RunAsync("CREATE TABLE t WITH (KAFKA_TOPIC='readers', FORMAT='CDC')")).Warnings);
        await psql.RunAsync("CREATE MATERIALIZED VIEW counted AS SELECT count(*), sum(n) FROM t");
        await psql.RunAsync("CREATE TABLE copied AS SELECT id, n FROM t");
        await SendAsync("readers", CreateKey(1), CreateChange("d", 1));
        await SendAsync("readers", CreateKey(2), CreateChange("d", 2), partition: 1);
        await sql.WhenCommittedAsync();

        await AssertRowsAsync(psql, "SELECT * FROM t", "3\t30");
        await AssertRowsAsync(psql, "SELECT count(*) FROM t", "1");
        await AssertRowsAsync(psql, "SELECT id FROM t WHERE id IN (1, 2, 3)", "3");
        await AssertRowsAsync(psql, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t", "1");
        await AssertRowsAsync(psql, "SELECT * FROM counted", "1\t30");
        await AssertRowsAsync(psql, "SELECT * FROM copied", "3\t30");
        Assert.Equal(["[3]"], await sql.QueryAsync("SELECT id FROM t;"));
    }

    [Fact]
    public async Task A_captured_table_takes_no_writes_and_leaves_its_topic_when_it_is_dropped()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "writes_");
        var psql = new SqlConnection(sql.ListenForPostgres());
        await broker.Client.Admin.CreateTopicAsync("writes", 1);
        await SendAsync("writes", CreateKey(1), CreateChange("c", 1));
        await psql.RunAsync("CREATE TABLE first WITH (KAFKA_TOPIC='writes', FORMAT='CDC')");
        await psql.RunAsync("ALTER TABLE first RENAME TO t");

        foreach (var write in new[]
        {
            "INSERT INTO t VALUES (2, 2)", "INSERT INTO t SELECT 2, 2",
            "INSERT INTO t VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = 2",
            "UPDATE t SET n = 2", "DELETE FROM t", "TRUNCATE t", "COPY t FROM STDIN",
        })
        {
            Assert.Contains("captured table", (await psql.TryRunAsync(write)).Error, StringComparison.Ordinal);
        }

        await sql.AssertRejectedAsync("INSERT INTO t VALUES (2, 2);", 40001);
        var altered = await psql.TryRunAsync("ALTER TABLE t ADD COLUMN more text");
        Assert.Contains("CREATE OR REPLACE TABLE", altered.Error, StringComparison.Ordinal);
        await AssertRowsAsync(psql, "SELECT * FROM t", "1\t10");
        await psql.RunAsync("DROP TABLE t CASCADE");
        await AssertRowsAsync(psql, "SELECT count(*) FROM topics.writes", "1");
    }

    [Fact]
    public async Task The_tombstone_of_a_key_in_an_earlier_form_does_not_delete_its_new_row()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "forms_");
        var psql = new SqlConnection(sql.ListenForPostgres());
        await broker.Client.Admin.CreateTopicAsync("forms", 1);
        var keyWithSchema = $$"""{"schema":{"type":"struct","fields":[{{Id}}]},"payload":{{CreateKey(1)}}}""";
        await SendAsync("forms", keyWithSchema, CreateChange("r", 1));
        await SendAsync("forms", CreateKey(1), CreateChange("r", 1));
        await SendAsync("forms", keyWithSchema, value: null);

        await psql.RunAsync("CREATE TABLE t WITH (KAFKA_TOPIC='forms', FORMAT='CDC')");
        await psql.RunAsync("CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM t");
        await psql.RunAsync("REFRESH MATERIALIZED VIEW total");

        await AssertRowsAsync(psql, "SELECT sum(n) FROM t", "10");
        Assert.Equal(["10"], (await psql.RunAsync("SELECT * FROM total")).Rows);
    }

    [Fact]
    public async Task A_user_needs_Read_to_sample_a_topic_and_AlterConfigs_to_compact_it()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "rights_");
        var node = await sql.NodeAsync();
        await broker.Client.Admin.CreateTopicAsync("rights", 1);
        await SendAsync("rights", CreateKey(1), CreateChange("c", 1));

        await Assert.ThrowsAsync<RejectedException>(() => CreateTableAsync(denied: Operation.Read));
        var warning = await CreateTableAsync(denied: Operation.AlterConfigs);
        Assert.Contains("cleanup.policy=compact", Assert.Single(warning!.Split('\n')), StringComparison.Ordinal);
        Assert.Equal("delete", await FetchPolicyAsync());

        Assert.Null(await CreateTableAsync(denied: Operation.Delete));
        Assert.Equal("compact", await FetchPolicyAsync());

        async Task<string?> CreateTableAsync(Operation denied)
        {
            var create = node.Engine.Parse($"CREATE TABLE no_{denied} WITH (KAFKA_TOPIC='rights', FORMAT='CDC')")[0];
            var user = new UserPermissions(new HttpCaller(Principal.User("bob"), "127.0.0.1", new AllExcept(denied)));
            return (await node.SubmitAsync(create, new Dictionary<string, string>(), user, default)).Warning;
        }

        async Task<string?> FetchPolicyAsync() =>
            (await sql.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic("rights")))["cleanup.policy"].Value;
    }

    [Fact]
    public async Task A_stream_over_an_ordinary_topic_gets_no_encodings()
    {
        const string Topic = "ordinary";
        await using var sql = await SqlInTest.StartAsync(broker, "ordinary_");
        await broker.Client.Admin.CreateTopicAsync(Topic, 1);
        await SendAsync(Topic, CreateKey(1), Micros);

        var created = await new SqlConnection(sql.ListenForPostgres())
            .RunAsync($"CREATE STREAM s (began TIMESTAMP) WITH (KAFKA_TOPIC='{Topic}', VALUE_FORMAT='JSON')");

        Assert.Null((await sql.NodeAsync()).Engine.Find("S").ValueSchema.Encodings);
        Assert.Empty(created.Warnings);
    }

    [Fact]
    public async Task A_replacement_keeps_the_encodings_when_the_records_are_gone()
    {
        const string Topic = "shop.public.replaced";
        const string With = $"WITH (KAFKA_TOPIC='{Topic}', VALUE_FORMAT='JSON')";
        await using var sql = await SqlInTest.StartAsync(broker, "replaced_");
        var psql = new SqlConnection(sql.ListenForPostgres());
        await broker.Client.Admin.CreateTopicAsync(Topic, 1);
        await SendAsync(Topic, CreateKey(1), Micros);
        await psql.RunAsync($"CREATE STREAM s (began TIMESTAMP) {With}");
        await broker.Client.Admin.DeleteRecordsAsync(new Model.TopicPartition(Topic, 0), before: null);

        await psql.RunAsync($"CREATE OR REPLACE STREAM s (began TIMESTAMP, more INT) {With}");

        await SendAsync(Topic, CreateKey(1), Micros);
        await AssertRowsAsync(psql, "SELECT began FROM s", "2026-03-01 10:00:00");
    }

    private static async Task AssertRowsAsync(SqlConnection psql, string query, string row)
    {
        var result = await psql.RunAsync(query);
        Assert.Equal([row], result.Rows);
        Assert.Empty(result.Warnings);
    }

    private static string CreateKey(int id) => $$"""{"id":{{id}}}""";

    private static string CreateChange(string operation, int id)
    {
        var after = $$"""{"type":"struct","fields":[{{Id}},{"type":"int32","field":"n"}],"field":"after"}""";
        var fields = $$"""[{{after}},{"type":"string","field":"op"}]""";
        var schema = $$"""{"type":"struct","parameters":{"table.sync":"true"},"fields":{{fields}}}""";
        var row = operation == "d" ? "null" : $$"""{"id":{{id}},"n":{{10 * id}}}""";
        return $$$"""{"schema":{{{schema}}},"payload":{"after":{{{row}}},"op":"{{{operation}}}"}}""";
    }

    private async Task SendAsync(string topic, string key, string? value, int partition = 0) =>
        await broker.Client.SendAsync(
            topic,
            Encoding.UTF8.GetBytes(key),
            value is null ? null : Encoding.UTF8.GetBytes(value),
            partition: partition,
            timestamp: DateTimeOffset.FromUnixTimeMilliseconds(++_timeMs));

    private sealed class AllExcept(Operation denied) : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            operation != denied;

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
            operation != denied;
    }
}

using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Running;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Verifies that terminating a query or dropping a topic also deletes its dependent resources.</summary>
[Trait("Set", "Full")]
public sealed class QueryCleanupTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Terminating_a_query_deletes_its_group_and_internal_topics()
    {
        const string Service = "ended_";
        await using var sql = await StartAsync(Service);
        await sql.RunAsync(
            CreateCountingScript(Service)
                + $"CREATE STREAM red WITH (KAFKA_TOPIC='{Service}red') AS SELECT * FROM parts WHERE colour = 'RED';");
        await sql.RunAsync("INSERT INTO parts VALUES ('RED');");
        await sql.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
        await sql.WhenRowsAsync("SELECT * FROM red;", """["RED"]""");
        Assert.Equal(2, (await ListQueryGroupsAsync(sql, Service)).Count);
        var topics = await ListInternalTopicsAsync(sql, Service);
        Assert.Contains(topics, topic => topic.EndsWith("-repartition", StringComparison.Ordinal));
        Assert.Contains(topics, topic => topic.EndsWith("-changelog", StringComparison.Ordinal));

        await sql.RunAsync("TERMINATE ALL;");
        await WhenGoneAsync(
            sql,
            async () => [.. await ListQueryGroupsAsync(sql, Service), .. await ListInternalTopicsAsync(sql, Service)]);
        // The results stay.
        await sql.WhenRowsAsync("SELECT * FROM counts ORDER BY colour;", """["RED",1]""");
    }

    [Fact]
    public async Task Only_a_topic_that_sql_has_not_deleted_is_logged_as_missing()
    {
        const string Service = "logged_";
        using var logs = new CapturedLogs();
        await using var sql = await SqlInTest.StartAsync(
            broker, Service, transport: new WatchedTransport(), clientOptions: new ClientOptions { Logs = logs });
        const string Lost = $"{Service}lost";
        await sql.RunAsync(
            CreateCountingScript(Service)
                + $"CREATE STREAM lost (n INT) WITH (KAFKA_TOPIC='{Lost}', VALUE_FORMAT='JSON', PARTITIONS=1);"
                + "INSERT INTO lost VALUES (1); INSERT INTO parts VALUES ('RED');");
        await sql.WhenCommittedAsync();

        await sql.RunAsync("DROP TABLE counts DELETE TOPIC;");
        await WhenGoneAsync(sql, () => ListInternalTopicsAsync(sql, Service));
        await broker.Client.Admin.DeleteTopicAsync(Lost);
        await sql.WhenAsync(() => sql.Client.Admin.ListTopicsAsync(), all => all.All(topic => topic.Name != Lost));

        // A statement on a topic that the node knows refreshes its metadata.
        var known = (await sql.NodeAsync()).Engine.Find("PARTS").Topic;
        await sql.RunAsync($"CREATE STREAM again (n INT) WITH (KAFKA_TOPIC='{known}', VALUE_FORMAT='JSON');");

        var missing = logs.Messages.Where(message => message.Contains("no longer known", StringComparison.Ordinal));
        Assert.Contains(Lost, Assert.Single(missing), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cleanup_interrupted_by_a_crash_completes_at_the_next_start()
    {
        const string Service = "killed_";
        List<string> internalTopics;
        await using (var sql = await StartAsync(Service))
        {
            await sql.RunAsync(
                CreateCountingScript(Service)
                    + $"CREATE STREAM doomed (n INT) WITH (KAFKA_TOPIC='{Service}doomed', VALUE_FORMAT='AVRO', PARTITIONS=1);");
            await sql.RunAsync("INSERT INTO parts VALUES ('RED');");
            await sql.WhenRowsAsync("SELECT * FROM counts;", """["RED",1]""");
            internalTopics = await ListInternalTopicsAsync(sql, Service);
            await sql.RunAsync("TERMINATE ALL;");
            await WhenGoneAsync(sql, () => ListInternalTopicsAsync(sql, Service));

            // A node writes its statement before it deletes the topic, so the topic stays if the node dies in between.
            var topic = await sql.Client.Admin.DescribeTopicAsync($"{Service}doomed");
            var plan = SavedPlan.Write(
                new RemoveSource("DOOMED", IsTable: false, DeletesTopic: true, (topic.Name, topic.Id)));
            var command = Command.Of(
                "DROP STREAM doomed DELETE TOPIC;", new Dictionary<string, string>(), new Dictionary<string, string>());
            await sql.Client.SendAsync(
                $"_confluent-ksql-{Service}_command_topic",
                "stream/DOOMED/drop",
                JsonSerializer.SerializeToUtf8Bytes(command, CommandJson.Default.Command),
                [new(SavedPlan.Header, plan)],
                partition: 0);
            await WhenGoneAsync(
                sql,
                async () =>
                [
                    .. (await sql.RunAsync("SHOW STREAMS;"))[0]!["streams"]!.AsArray()
                        .Select(stream => (string)stream!["name"]!)
                        .Where(name => name == "DOOMED")
                ]);
            Assert.Equal(topic.Id, (await sql.Client.Admin.DescribeTopicAsync(topic.Name)).Id);
            Assert.NotNull(await sql.Schemas.GetVersionAsync($"{topic.Name}-value"));
        }

        // Recreate the internal topics, as if the node had crashed before deleting them.
        await using var client = broker.CreateClient();
        foreach (var topic in internalTopics)
        {
            await client.Admin.CreateTopicAsync(topic, 1);
        }

        await using var next = await StartAsync(Service);
        await WhenGoneAsync(
            next,
            async () =>
            [
                .. (await next.Client.Admin.ListTopicsAsync()).Select(topic => topic.Name)
                    .Where(name => name == $"{Service}doomed" || internalTopics.Contains(name))
            ]);
        await Assert.ThrowsAsync<RegistryException>(
            async () => await next.Schemas.GetVersionAsync($"{Service}doomed-value"));
        await next.WhenRowsAsync("SELECT * FROM counts ORDER BY colour;", """["RED",1]""");
    }

    [Fact]
    public async Task Deleting_a_topic_deletes_its_schemas()
    {
        await using var sql = await StartAsync("schemas_");
        await sql.RunAsync(
            "CREATE STREAM a (k INT KEY, n INT) WITH (KAFKA_TOPIC='with_schemas', FORMAT='AVRO', PARTITIONS=1);");
        await sql.RunAsync("DROP STREAM a DELETE TOPIC;");
        foreach (var part in new[] { "key", "value" })
        {
            await Assert.ThrowsAsync<RegistryException>(
                async () => await sql.Schemas.GetVersionAsync($"with_schemas-{part}"));
        }
    }

    [Fact]
    public async Task A_query_that_creates_a_cycle_gets_a_warning()
    {
        await using var sql = await StartAsync("loops_");
        await sql.RunAsync("""
            CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='loops_a', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM b WITH (KAFKA_TOPIC='loops_b') AS SELECT * FROM a;
            CREATE STREAM c WITH (KAFKA_TOPIC='loops_c') AS SELECT * FROM a;
            """);
        Assert.Contains(
            "A -> B -> A",
            await WarningAsync("INSERT INTO a SELECT n + 1 AS n FROM b WHERE n < 3;"),
            StringComparison.Ordinal);
        Assert.Equal("", await WarningAsync("INSERT INTO c SELECT * FROM b;"));

        async Task<string> WarningAsync(string statement) =>
            string.Concat(
                (await sql.RunAsync(statement))[0]!["warnings"]!.AsArray()
                    .Select(warning => (string?)warning!["message"]));
    }

    [Fact]
    public async Task Cleanup_does_not_delete_a_recreated_topic()
    {
        await using var sql = await StartAsync("meanwhile_");
        await using var cleanup = new QueryCleanup(sql.Client, sql.Schemas, NullLogger.Instance);
        var dropped = await sql.Client.Admin.CreateTopicAsync("meanwhile", 1);
        await sql.Client.Admin.DeleteTopicAsync("meanwhile");
        var recreated = await sql.Client.Admin.CreateTopicAsync("meanwhile", 1);
        await cleanup.DeleteTopicAsync("meanwhile", dropped.Id);
        Assert.Equal(recreated.Id, (await sql.Client.Admin.DescribeTopicAsync("meanwhile")).Id);
        await cleanup.DeleteTopicAsync("meanwhile", recreated.Id);
        await WhenGoneAsync(
            sql,
            async () =>
            [
                .. (await sql.Client.Admin.ListTopicsAsync())
                    .Select(topic => topic.Name)
                    .Where(name => name == "meanwhile"),
            ]);
    }

    private static string CreateCountingScript(string service) => $"""
        SET 'auto.offset.reset' = 'earliest';
        CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='{service}parts', VALUE_FORMAT='JSON', PARTITIONS=1);
        CREATE TABLE counts WITH (KAFKA_TOPIC='{service}counts') AS SELECT colour, COUNT(*) AS n FROM parts GROUP BY colour;
        """;

    private static async Task<List<string>> ListQueryGroupsAsync(SqlInTest sql, string service) =>
        [
            .. (await sql.Client.Admin.ListGroupsAsync()).Select(group => group.Id)
                .Where(id => id.StartsWith($"_confluent-ksql-{service}query_", StringComparison.Ordinal))
        ];

    private static async Task<List<string>> ListInternalTopicsAsync(SqlInTest sql, string service) =>
        [
            .. (await sql.Client.Admin.ListTopicsAsync()).Select(topic => topic.Name)
                .Where(name => name.StartsWith($"_confluent-ksql-{service}query_", StringComparison.Ordinal))
        ];

    private static Task<List<string>> WhenGoneAsync(SqlInTest sql, Func<Task<List<string>>> find) =>
        sql.WhenAsync(find, left => left.Count == 0);

    private Task<SqlInTest> StartAsync(string service) => SqlInTest.StartAsync(broker, service);
}

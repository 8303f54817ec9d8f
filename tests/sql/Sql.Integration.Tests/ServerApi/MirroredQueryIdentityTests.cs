using Milena.Client;
using Milena.Model;
using Milena.Sql.Server;
using Milena.Sql.Server.Mirroring;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Verifies that a mirrored query never reuses the source query's consumer group. The source and the target share one
/// broker, and the test commits the group offsets that a mirror would copy.
/// </summary>
public sealed class MirroredQueryIdentityTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("single", "RESUME CTAS_TOTALS_1;")]
    [InlineData("all", "RESUME ALL;")]
    public async Task A_mirrored_query_rebuilds_its_state_in_a_unique_group_and_keeps_that_group_after_a_restart(
        string name, string resume)
    {
        var service = $"{name}_";
        var sourceService = $"{name}-source_";
        await CreateOrdersAsync(name, $"{service}query_CTAS_TOTALS_1", $"{service}query_CTAS_TOTALS_1_anew");
        await broker.Client.Admin.CreateTopicAsync($"{name}-totals", partitions: 1);
        await broker.Client.Admin.CreateTopicAsync($"_confluent-ksql-{sourceService}_command_topic", partitions: 1);
        foreach (var statement in Statements(name))
        {
            await broker.Client.SendAsync(
                $"_confluent-ksql-{sourceService}_command_topic", "key", $$"""{"statement":"{{statement}}"}""");
        }

        await using (var sql = await SqlInTest.StartAsync(broker, service))
        {
            await sql.RunAsync("SHOW STREAMS;");
            var mirror = new StatementMirror(
                broker.Client, broker.Client, sql.Schemas, new SqlOptions { ServiceId = service }, sourceService,
                (_, _, _, _) => throw new InvalidOperationException("No topic is mirrored, so no query gets offsets."));
            await mirror.CopyAsync(new Dictionary<string, MirroredSqlTopic>(), default);
            await sql.WhenAsync(
                () => sql.RunAsync("SHOW QUERIES;"), shown => shown[0]!["queries"]!.AsArray().Count == 1);
            var error = await sql.AssertRejectedAsync(
                Statements(name)[1].Replace("CREATE", "CREATE OR REPLACE", StringComparison.Ordinal), 40001);
            Assert.Contains("RESUME or TERMINATE it", (string?)error["message"], StringComparison.Ordinal);

            await sql.RunAsync($"{resume} INSERT INTO orders VALUES (1);");
            await sql.WhenRowsAsync("SELECT * FROM totals;", "[1,4]");
            await sql.WhenCommittedAsync();
            await sql.RunAsync("PAUSE ALL;");
        }

        await using var restarted = await SqlInTest.StartAsync(broker, service);
        await restarted.RunAsync($"{resume} INSERT INTO orders VALUES (1);");
        await restarted.WhenRowsAsync("SELECT * FROM totals;", "[1,5]");
        var topics = await broker.Client.Admin.ListTopicsAsync();
        Assert.Single(
            topics, topic => topic.Name.StartsWith($"_confluent-ksql-{service}query_", StringComparison.Ordinal)
                && topic.Name.EndsWith("-repartition", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_query_that_is_created_again_after_a_failover_does_not_get_the_group_of_the_source()
    {
        await CreateOrdersAsync("again", "again_query_CTAS_TOTALS_1");
        await using var sql =
            await SqlInTest.StartAsync(broker, "again_", SqlInTest.Defaults with { IdentitySlot = () => 42 });
        var created =
            await sql.RunAsync(string.Concat(Statements("again")), new() { ["auto.offset.reset"] = "earliest" });
        Assert.Equal("CTAS_TOTALS_1_M42", (string?)created[1]!["commandStatus"]!["queryId"]);
        await sql.WhenRowsAsync("SELECT * FROM totals;", "[1,3]");
    }

    private static string[] Statements(string name) =>
    [
        $"CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON');",
        $"CREATE TABLE totals WITH (KAFKA_TOPIC='{name}-totals') AS SELECT n, COUNT(*) AS total FROM orders GROUP BY n;",
    ];

    /// <summary>Writes three records, and commits the end offset for each of the groups.</summary>
    private async Task CreateOrdersAsync(string topic, params string[] groups)
    {
        await broker.Client.Admin.CreateTopicAsync(topic, partitions: 1);
        for (var count = 0; count < 3; count++)
        {
            await broker.Client.SendAsync<string, string>(topic, null, """{"N":1}""");
        }

        foreach (var group in groups)
        {
            var offsets = new Dictionary<TopicPartition, long> { [new(topic, 0)] = 3 };
            (await broker.Client.Admin.AlterGroupOffsetsAsync($"_confluent-ksql-{group}", offsets)).ThrowIfFailed();
        }
    }
}

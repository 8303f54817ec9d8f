using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

[Trait("Set", "Full")]
public sealed class MultiNodeQueryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Each_node_reports_all_nodes_that_run_a_query()
    {
        await using var one = await SqlInTest.StartAsync(broker, "several_");
        await one.RunAsync("""
            CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='several_parts', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE STREAM red WITH (KAFKA_TOPIC='several_red') AS SELECT * FROM parts WHERE colour = 'RED';
            """);
        await using (var other = await SqlInTest.StartAsync(broker, "several_"))
        {
            foreach (var sql in new[] { one, other })
            {
                await WhenStatusCountAsync(sql, "RUNNING", 2, one, other);
            }

            // Each node has a partition once the group has rebalanced.
            var nodes = await WhenBothHavePartitionsAsync(one);
            var partitions = nodes.SelectMany(node => node.Value!["activeStandbyPerQuery"]!.AsObject())
                .Select(query => query.Value!["activePartitions"]![0]!.ToJsonString()).Order(StringComparer.Ordinal);
            Assert.Equal(
                new[] { one, other }.Select(sql => sql.Address.Authority).Order(StringComparer.Ordinal),
                nodes.Select(node => node.Key).Order(StringComparer.Ordinal));
            Assert.Equal(
                ["""{"topic":"several_parts","partition":0}""", """{"topic":"several_parts","partition":1}"""],
                partitions);
            await one.RunAsync("PAUSE ALL;");
            // The other node pauses later. Both then have left the query's group, but still report each other's status.
            await WhenStatusCountAsync(other, "PAUSED", 2, one);
            await WhenStatusCountAsync(one, "PAUSED", 2, other);
            await one.RunAsync("RESUME ALL;");
        }

        await WhenStatusCountAsync(one, "RUNNING", 1);
    }

    [Fact]
    public async Task Each_node_reports_the_tasks_and_record_counts_of_the_whole_cluster()
    {
        await using var one = await SqlInTest.StartAsync(broker, "counting_");
        await using var other = await SqlInTest.StartAsync(broker, "counting_");
        var created = await one.RunAsync("""
            CREATE STREAM parts (colour STRING) WITH (KAFKA_TOPIC='counting_parts', VALUE_FORMAT='DELIMITED', PARTITIONS=2);
            SET 'commit.interval.ms' = '50';
            CREATE STREAM red WITH (KAFKA_TOPIC='counting_red') AS SELECT * FROM parts WHERE colour = 'RED';
            """);
        await WhenBothHavePartitionsAsync(one);
        foreach (var (value, partition) in new[] { ("RED", 0), ("BLUE", 1), ("too,many", 1), ("RED", 1) })
        {
            await one.Client.SendAsync<string, string>("counting_parts", null, value, partition: partition);
        }

        const string Tasks = """[{"taskId":"0_0","topicOffsets":[{"topicPartitionEntity":{"topic":"counting_parts","partition":0},"endOffset":1,"""
            + """ "committedOffset":1}],"timeCurrentIdlingStarted":null},{"taskId":"0_1","topicOffsets":[{"topicPartitionEntity":"""
            + """{"topic":"counting_parts","partition":1},"endOffset":3,"committedOffset":3}],"timeCurrentIdlingStarted":null}]""";
        var query = (string?)created[^1]!["commandStatus"]!["queryId"];
        await other.WhenAsync(
            async () => (await other.RunAsync($"EXPLAIN {query};"))[0]!["queryDescription"]!["tasksMetadata"],
            tasks => JsonNode.DeepEquals(tasks, JsonNode.Parse(Tasks)));
        // Poll, because a thread may update its record counts after the commit, without any notification.
        JsonNode parts = null!, red = null!;
        await Wait.UntilAsync(
            async () =>
            {
                var responses = await one.RunAsync("DESCRIBE parts EXTENDED; DESCRIBE red EXTENDED;");
                parts = responses[0]!["sourceDescription"]!;
                red = responses[1]!["sourceDescription"]!;
                return Counts(parts, "consumer-total-messages") is [1, 3] && Counts(red, "total-messages") is [1, 1];
            },
            expected: "both nodes tell their counts");
        Assert.Contains(
            "consumer-total-bytes: 18 consumer-total-messages: 4 last-message: 2",
            (string?)parts["statistics"],
            StringComparison.Ordinal);
        Assert.StartsWith("consumer-failed-messages: 1 ", (string?)parts["errorStats"], StringComparison.Ordinal);
        Assert.Empty(red["clusterErrorStats"]!.AsArray());

        static double[] Counts(JsonNode source, string name) =>
            [
                .. source["clusterStatistics"]!.AsArray()
                    .Where(node => (string?)node!["name"] == name)
                    .Select(node => (double)node!["value"]!)
                    .Order(),
            ];
    }

    [Fact]
    public async Task Each_node_reports_query_errors_of_other_nodes()
    {
        var options = SqlInTest.Defaults with { MinRetryBackoff = Wait.Timeout };
        await using var one = await SqlInTest.StartAsync(broker, "telling_", options);
        await using var other = await SqlInTest.StartAsync(broker, "telling_", options);
        await one.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='telling_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            SET 'ksql.fail.on.deserialization.error' = 'true';
            CREATE STREAM copies WITH (KAFKA_TOPIC='telling_copies') AS SELECT * FROM numbers;
            """);
        await WhenStatusCountAsync(one, "RUNNING", 2, other);
        await one.Client.SendAsync("telling_numbers", "key", "no JSON");
        // The other node takes over the partition, and fails too.
        await WhenStatusCountAsync(one, "ERROR", 2, other);
        var query = (string?)(await one.RunAsync("SHOW QUERIES;"))[0]!["queries"]![0]!["id"];
        var errors = (await one.RunAsync($"EXPLAIN {query};"))[0]!["queryDescription"]!["queryErrors"]!.AsArray()
            .Select(error => (string?)error!["errorMessage"]).ToList();
        Assert.Contains(
            errors,
            error =>
                error!.StartsWith($"{other.Address.Authority}: ", StringComparison.Ordinal)
                    && error.Contains("offset 0", StringComparison.Ordinal));
        Assert.Equal(2, errors.Count);
    }

    [Fact]
    public async Task Cluster_status_includes_the_state_store_lag_reported_by_other_nodes()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "lagging_");
        await using var other = await SqlInTest.StartAsync(broker, "lagging_");
        await sql.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='lagging_numbers', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE TABLE sums WITH (KAFKA_TOPIC='lagging_sums') AS SELECT n, COUNT(*) AS c FROM numbers GROUP BY n;
            """);
        await WhenStatusCountAsync(sql, "RUNNING", 2, other);
        await WhenBothHavePartitionsAsync(sql);
        JsonObject ReportOf(string host) => new()
        {
            ["ksqlHost"] = host,
            ["hostStoreLags"] = JsonNode.Parse(
                """{"stateStoreLags":{"Q#S":{"lagByPartition":{"0":{"currentOffsetPosition":2,"endOffsetPosition":5,"offsetLag":3}}}},"updateTimeMs":1}"""),
        };
        Assert.True((bool)(await sql.PostAsync("/lag", ReportOf("elsewhere:1"))).Json["isOk"]!);
        Assert.True(
            (bool)(await sql.PostAsync(
                "/heartbeat",
                new JsonObject { ["hostInfo"] = other.Address.Authority, ["timestamp"] = 1 })).Json["isOk"]!);
        Assert.Equal(400, (await sql.PostAsync("/heartbeat", new JsonObject())).Status);
        Assert.Equal(400, (await sql.PostAsync("/lag", new JsonObject { ["ksqlHost"] = "a:1" })).Status);
        // Retries, because the other node's own report or a rebalance may come between the two requests.
        var nodes = await Wait.UntilAsync(
            async () =>
            {
                Assert.True((bool)(await sql.PostAsync("/lag", ReportOf(other.Address.Authority))).Json["isOk"]!);
                return await GetNodesAsync(sql);
            },
            found => LagOf(found) is not null && found.All(node => IsAlive(node.Value)));
        Assert.Equal(2, nodes.Count);
        Assert.Equal(3, LagOf(nodes));

        bool IsAlive(JsonNode? node) => (bool)node!["hostAlive"]!;
        int? LagOf(JsonObject all) =>
            (int?)all[other.Address.Authority]?["hostStoreLags"]?["stateStoreLags"]?["Q#S"]?["lagByPartition"]?["0"]?["offsetLag"];
    }

    private static async Task<JsonObject> GetNodesAsync(SqlInTest sql) =>
        (await sql.GetAsync("/clusterStatus")).Json["clusterStatus"]!.AsObject();

    private static Task<JsonObject> WhenBothHavePartitionsAsync(SqlInTest sql) =>
        sql.WhenAsync(
            () => GetNodesAsync(sql),
            nodes => nodes.Count(node => node.Value!["activeStandbyPerQuery"]!.AsObject().Count == 1) == 2);

    private static Task<JsonNode> WhenStatusCountAsync(
        SqlInTest sql, string status, int count, params SqlInTest[] others) => sql.WhenAsync(
        async () => (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!,
        queries => queries.AsArray().Any(query => (int?)query!["statusCount"]![status] == count),
        others);
}

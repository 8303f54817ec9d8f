using System.Text.Json.Nodes;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Pull queries against a running server.</summary>
public sealed class PullQueryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Streams_and_tables_of_a_cluster_are_grouped_joined_and_sorted()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "ending_");
        await sql.RunAsync("""
            CREATE STREAM widgets (id INT KEY, colour STRING, weight_g INT, line STRING) WITH (KAFKA_TOPIC='widgets-e', VALUE_FORMAT='JSON', PARTITIONS=3);
            CREATE TABLE totals AS SELECT line, SUM(weight_g) AS total FROM widgets GROUP BY line;
            INSERT INTO widgets VALUES (1, 'RED', 100, 'A');
            INSERT INTO widgets VALUES (2, 'BLUE', 130, 'A');
            INSERT INTO widgets VALUES (3, 'RED', 150, 'B');
            INSERT INTO widgets VALUES (4, 'GREEN', 90, 'B');
            """);
        await sql.WhenRowsAsync("SELECT * FROM totals ORDER BY total;", """["A",230]""", """["B",240]""");
        Assert.Equal(["[2]", "[2]"], await sql.QueryAsync("SELECT COUNT(*) FROM WIDGETS GROUP BY LINE;"));
        Assert.Equal(
            ["""["RED",2]""", """["BLUE",1]"""],
            await sql.QueryAsync(
                "SELECT colour, COUNT(*) AS n FROM widgets GROUP BY colour HAVING MAX(weight_g) > 100 ORDER BY n DESC;"));
        Assert.Equal(
            ["""[3,240]""", """[2,230]"""],
            await sql.QueryAsync(
                "SELECT w.id, t.total FROM widgets w JOIN totals t ON w.line = t.line WHERE w.weight_g > (SELECT AVG(weight_g) FROM widgets) ORDER BY w.id DESC;"));

        var response = await sql.PostAsync(
            "/query",
            new JsonObject
            {
                ["ksql"] = "SELECT id FROM widgets ORDER BY id;",
                ["streamsProperties"] = new JsonObject { ["ksql.query.pull.max.rows.held"] = "3" }
            });
        Assert.Contains("more than 3 of them in memory", response.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Both_query_endpoints_accept_both_sets_of_request_field_names()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "names_");
        await sql.RunAsync(
            "CREATE STREAM names (id INT KEY, n INT) WITH (KAFKA_TOPIC='names', VALUE_FORMAT='JSON', PARTITIONS=1); INSERT INTO names VALUES (1, 5);");
        foreach (var path in new[] { "/query", "/query-stream" })
        {
            foreach (var (text, settings) in new[] { ("ksql", "streamsProperties"), ("sql", "properties") })
            {
                var response = await sql.PostAsync(
                    path,
                    new JsonObject
                    {
                        [text] = "SELECT id, n FROM names EMIT CHANGES LIMIT 1;",
                        [settings] = new JsonObject { ["auto.offset.reset"] = "earliest" }
                    });
                Assert.Contains("[1,5]", response.Text, StringComparison.Ordinal);
            }

            Assert.Contains(
                "has no statement",
                (await sql.PostAsync(path, new JsonObject { ["query"] = "SELECT id FROM names;" })).Text,
                StringComparison.Ordinal);
        }
    }
}

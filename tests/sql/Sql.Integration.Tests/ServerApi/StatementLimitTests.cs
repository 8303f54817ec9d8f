using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

[Trait("Set", "Full")]
public sealed class StatementLimitTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string DescribeStatements =
        "SHOW STREAMS EXTENDED; DESCRIBE deep; SHOW QUERIES EXTENDED; SHOW TYPES;";

    [Theory]
    [InlineData("ARRAY<", 57)]
    [InlineData("STRUCT<a ", 19)]
    public async Task The_deepest_type_fits_into_all_results_and_a_deeper_one_is_refused(string level, int max)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"deep{max}_");
        await sql.RunAsync($"""
            CREATE TYPE deepest AS {CreateNestedType(level, max)};
            CREATE STREAM deep (a deepest) WITH (KAFKA_TOPIC='deep{max}', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM copies WITH (KAFKA_TOPIC='deep{max}_copies') AS SELECT * FROM deep;
            """);
        // The responses parse within the default JSON depth limit of 64, and still contain the innermost type.
        Assert.All(
            await sql.RunAsync(DescribeStatements),
            response => Assert.Contains("INTEGER\"", response!.ToJsonString(), StringComparison.Ordinal));
        foreach (var statement in new[]
        {
            "CREATE STREAM deeper (a ARRAY<deepest>) WITH (KAFKA_TOPIC='deeper', VALUE_FORMAT='JSON', PARTITIONS=1);",
            "CREATE STREAM deeper WITH (KAFKA_TOPIC='deeper') AS SELECT ARRAY[a] AS a FROM deep;",
            "ALTER STREAM deep ADD COLUMN b MAP<STRING, deepest>;",
            "CREATE TYPE deeper AS ARRAY<deepest>;",
        })
        {
            Assert.Contains(
                "may have 57",
                (string?)(await sql.AssertRejectedAsync(statement, 40001))["message"],
                StringComparison.Ordinal);
        }

        Assert.DoesNotContain(await sql.Client.Admin.ListTopicsAsync(), topic => topic.Name == "deeper");
    }

    [Theory]
    [InlineData("ARRAY<", 58)]
    [InlineData("STRUCT<a ", 90)]
    public async Task A_stored_type_beyond_the_depth_limit_does_not_break_responses(string level, int count)
    {
        var statement = $"CREATE STREAM deep (a {CreateNestedType(level, count)}) WITH (KAFKA_TOPIC='earlier{count}', VALUE_FORMAT='JSON', PARTITIONS=1);";
        var command = new JsonObject { ["statement"] = statement };
        await broker.Client.SendAsync($"_confluent-ksql-earlier{count}__command_topic", "key", command.ToJsonString());
        await using var sql = await SqlInTest.StartAsync(broker, $"earlier{count}_");
        Assert.Equal("DEEP", (string?)(await sql.RunAsync(DescribeStatements))[0]!["sourceDescriptions"]![0]!["name"]);
    }

    [Fact]
    public async Task The_rows_of_a_request_go_in_batches_and_are_written_before_the_next_statement()
    {
        const int Rows = 1000;
        var requests = 0;
        var transport = new WatchedTransport
        {
            Asking = (key, _) => Interlocked.Add(ref requests, key == ApiKey.Produce ? 1 : 0),
        };
        await using var sql = await SqlInTest.StartAsync(broker, "batch_", transport: transport);
        await sql.RunAsync($"""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='batch_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            {string.Concat(Enumerable.Range(0, Rows).Select(n => $"INSERT INTO numbers VALUES ({n});"))}
            CREATE STREAM later WITH (KAFKA_TOPIC='batch_later') AS SELECT * FROM numbers;
            """);
        Assert.InRange(requests, 1, Rows / 2);
        await sql.AssertRejectedAsync(
            $"INSERT INTO numbers VALUES ({Rows}); INSERT INTO numbers VALUES ('x'); INSERT INTO numbers VALUES (-1);",
            40001);
        Assert.Equal(
            Enumerable.Range(0, Rows + 1).Select(n => $"[{n}]"), await sql.QueryAsync("SELECT * FROM numbers;"));
        await sql.WhenRowsAsync("SELECT * FROM later;", $"[{Rows}]");
    }

    [Fact]
    public async Task An_oversized_statement_or_row_is_rejected_with_the_name_of_the_limit()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "large_");
        await sql.Client.Admin.CreateTopicAsync(
            "large_texts", 1, null, new Dictionary<string, string> { ["max.message.bytes"] = "2000" });
        await sql.RunAsync("CREATE STREAM texts (t STRING) WITH (KAFKA_TOPIC='large_texts', VALUE_FORMAT='JSON');");
        var large = new string('x', 1 << 20);
        foreach (var (statement, limit) in new[]
        {
            ($"CREATE STREAM large_some AS SELECT * FROM texts WHERE t = '{large}';", "max.request.size"),
            ($"INSERT INTO texts VALUES ('{large}');", "max.request.size"),
            ($"INSERT INTO texts VALUES ('{large[..3000]}');", "max.message.bytes"),
        })
        {
            var error = await sql.AssertRejectedAsync($"INSERT INTO texts VALUES ('small'); {statement}", 41300);
            Assert.Contains(limit, (string?)error["message"], StringComparison.Ordinal);
        }

        Assert.DoesNotContain(await sql.Client.Admin.ListTopicsAsync(), topic => topic.Name == "LARGE_SOME");
    }

    private static string CreateNestedType(string level, int count) =>
        $"{string.Concat(Enumerable.Repeat(level, count))}INT{string.Concat(Enumerable.Repeat(" >", count))}";
}

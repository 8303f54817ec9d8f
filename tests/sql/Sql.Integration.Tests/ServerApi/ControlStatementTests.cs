using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Sql.Server;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Tests SHOW, DESCRIBE, PRINT and query control statements over HTTP against a real broker.</summary>
public sealed class ControlStatementTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Streams_are_described_with_the_progress_of_their_queries()
    {
        await using var sql =
            await SqlInTest.StartAsync(broker, nameof(Streams_are_described_with_the_progress_of_their_queries));
        await sql.RunAsync("""
            SET 'auto.offset.reset' = 'earliest';
            DEFINE topicName = 'parts-1';
            CREATE STREAM parts (id INT KEY, colour STRING) WITH (KAFKA_TOPIC='${topicName}', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE STREAM red WITH (KAFKA_TOPIC='parts-red-1') AS SELECT * FROM parts WHERE colour = 'RED';
            INSERT INTO parts VALUES (1, 'RED');
            """);
        await sql.WhenRowsAsync("SELECT id FROM red;", "[1]");

        var responses = await sql.RunAsync("SHOW STREAMS; DESCRIBE red EXTENDED; SHOW QUERIES; SHOW TOPICS EXTENDED;");
        Assert.Equal(
            ["streams", "sourceDescription", "queries", "kafka_topics_extended"],
            responses.Select(response => (string?)response!["@type"]));
        Assert.Equal(["PARTS", "RED"], responses[0]!["streams"]!.AsArray().Select(stream => (string?)stream!["name"]));
        Assert.Equal(2, (int?)responses[1]!["sourceDescription"]!["partitions"]);
        var query = responses[2]!["queries"]![0]!;
        Assert.Equal(1, (int?)query["statusCount"]!["RUNNING"]);
        var group = responses[1]!["sourceDescription"]!["queryOffsetSummaries"]![0]!;
        Assert.EndsWith($"query_{query["id"]}", (string?)group["groupId"], StringComparison.Ordinal);
        Assert.Contains(
            responses[3]!["topics"]!.AsArray(),
            topic => (string?)topic!["name"] == "parts-1" && (int?)topic["consumerGroupCount"] == 1);
    }

    [Fact]
    public async Task A_setting_without_effect_is_a_warning_that_shifts_no_response()
    {
        await using var sql =
            await SqlInTest.StartAsync(broker, nameof(A_setting_without_effect_is_a_warning_that_shifts_no_response));
        const string Warning = "Unknown setting 'ksql.streams.auto.ofset.reset'. The nearest known one is 'ksql.streams.auto.offset.reset'.";
        const string Set = "SET 'ksql.streams.auto.ofset.reset' = 'earliest';";

        Assert.Empty(await sql.RunAsync("SET 'KSQL.streams.auto.offset.reset' = 'earliest';"));
        Assert.Equal(Warning, (string?)Assert.Single(await sql.RunAsync(Set))!["message"]);
        var created = Assert.Single(
            await sql.RunAsync(
                $"{Set} CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='set', VALUE_FORMAT='JSON', PARTITIONS=1);"));
        Assert.Equal(Warning, (string?)Assert.Single(created!["warnings"]!.AsArray())!["message"]);
        using var client = new SqlClient($"{sql.Address}");
        Assert.Equal(Warning, await client.CheckPropertyAsync("ksql.streams.auto.ofset.reset", Wait.Token()));
        var altered = Assert.Single(await sql.RunAsync("ALTER SYSTEM 'ksql.service.id' = 'other';"));
        Assert.Equal(
            "The setting 'ksql.service.id' has no effect here.",
            (string?)Assert.Single(altered!["warnings"]!.AsArray())!["message"]);
    }

    [Fact]
    public async Task A_query_rests_and_goes_on_where_it_was()
    {
        await using var sql = await SqlInTest.StartAsync(broker, nameof(A_query_rests_and_goes_on_where_it_was));
        await sql.RunAsync("""
            CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='rest-1', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM b WITH (KAFKA_TOPIC='rest-2') AS SELECT * FROM a;
            INSERT INTO a VALUES (1);
            """);
        await sql.WhenRowsAsync("SELECT * FROM b;", "[1]");
        await sql.RunAsync("PAUSE ALL; INSERT INTO a VALUES (2);");
        var paused = (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]![0]!;
        Assert.Equal(1, (int?)paused["statusCount"]!["PAUSED"]);
        await sql.RunAsync(
            $"RESUME {paused["id"]}; ALTER STREAM a ADD COLUMN colour STRING; INSERT INTO a VALUES (3, 'RED');");
        await sql.WhenRowsAsync("SELECT * FROM b;", "[1]", "[2]", "[3]");
        await sql.WhenRowsAsync("SELECT * FROM a WHERE colour = 'RED';", """[3,"RED"]""");
    }

    [Theory]
    [InlineData("pause", "PAUSE ALL;")]
    [InlineData("terminate", "TERMINATE ALL;")]
    [InlineData("drop", "DROP STREAM b;")]
    [InlineData(
        "replace", "CREATE OR REPLACE STREAM b WITH (KAFKA_TOPIC='stopped-replace-2') AS SELECT * FROM a WHERE n > 2;")]
    public async Task A_query_has_stopped_when_the_statement_that_stops_it_responds(string name, string statement)
    {
        await using var sql = await SqlInTest.StartAsync(broker, $"stopped-{name}_");
        await sql.RunAsync($"""
            CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='stopped-{name}-1', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM b WITH (KAFKA_TOPIC='stopped-{name}-2') AS SELECT * FROM a;
            INSERT INTO a VALUES (1);
            """);
        await sql.WhenRowsAsync("SELECT * FROM b;", "[1]");

        await sql.RunAsync($"{statement} INSERT INTO a VALUES (2);");

        var end = Assert.Single(await sql.Client.Admin.ListOffsetsAsync($"stopped-{name}-2", OffsetSpec.Latest));
        Assert.Equal(1, end.Value.Offset);
    }

    [Fact]
    public async Task Connector_statements_use_the_configured_request_timeout()
    {
        await using var worker =
            await MockHttpServer.StartAsync(context => Task.Delay(Timeout.Infinite, context.RequestAborted));
        Task<SqlInTest> StartAsync(long timeoutMs)
        {
            var options = SqlOptions.Of(
                new Dictionary<string, string> { ["ksql.connect.request.timeout.ms"] = $"{timeoutMs}" });
            return SqlInTest.StartAsync(
                broker, "connectors_", options with { ConnectUrl = worker.Address, ResponseTimeout = Wait.Timeout });
        }

        await using var sql = await StartAsync(100);
        Assert.EndsWith(
            "longer than 0.1 seconds",
            (string?)(await sql.AssertRejectedAsync("SHOW CONNECTORS;", 50300))["message"],
            StringComparison.Ordinal);

        await using var unlimited = await StartAsync(long.MaxValue);
        await unlimited.RunAsync("SHOW STREAMS;");
    }

    [Fact]
    public async Task A_topic_is_printed()
    {
        await using var sql = await SqlInTest.StartAsync(broker, nameof(A_topic_is_printed));
        await sql.RunAsync(
            "CREATE STREAM a (k STRING KEY, n INT) WITH (KAFKA_TOPIC='Printed', VALUE_FORMAT='JSON', PARTITIONS=1); INSERT INTO a VALUES ('tea', 1); INSERT INTO a VALUES ('milk', 2);");
        var printed =
            await sql.PostAsync("/query", new JsonObject { ["ksql"] = "PRINT Printed FROM BEGINNING LIMIT 2;" });
        Assert.Equal("text/plain", printed.MediaType);
        var lines = printed.Text.TrimEnd().Split('\n');
        Assert.Equal("Value format: JSON or KAFKA_STRING", lines[1]);
        Assert.EndsWith("""key: milk, value: {"N":2}, partition: 0""", lines[3], StringComparison.Ordinal);

        var last = await sql.PostAsync(
            "/query-stream",
            new JsonObject
            {
                ["sql"] = "PRINT '${topic}' FROM BEGINNING INTERVAL 2 LIMIT 1;",
                ["sessionVariables"] = new JsonObject { ["topic"] = "Printed" }
            });
        Assert.Contains("key: tea, ", last.Text, StringComparison.Ordinal);

        var unknown = await sql.PostAsync("/query", new JsonObject { ["ksql"] = "PRINT printed;" });
        Assert.Equal(400, unknown.Status);
        Assert.EndsWith("Did you mean:\n\tprint Printed;", (string?)unknown.Json["message"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_slip_in_the_last_statement_leaves_the_others_undone()
    {
        await using var sql =
            await SqlInTest.StartAsync(broker, nameof(A_slip_in_the_last_statement_leaves_the_others_undone));
        var error = await sql.AssertRejectedAsync(
            "CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='slip', VALUE_FORMAT='JSON', PARTITIONS=1); SHOW FRIENDS;",
            40001);
        Assert.Equal("SHOW FRIENDS;", (string?)error["statementText"]);
        Assert.Empty((await sql.RunAsync("SHOW STREAMS;"))[0]!["streams"]!.AsArray());
    }
}

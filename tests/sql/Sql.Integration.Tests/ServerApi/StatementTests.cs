using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Server;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Statements that come over HTTP, and the queries that they begin.</summary>
[Trait("Set", "Full")]
public sealed class StatementTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_query_fills_its_stream_and_goes_on_after_a_restart()
    {
        await using (var sql = await StartAsync("restart"))
        {
            var entities = await sql.RunAsync(
                DeclareWidgets("restart")
                    + "CREATE STREAM widgets_red WITH (KAFKA_TOPIC='red') AS SELECT * FROM widgets WHERE colour='RED';");
            Assert.Equal(["Stream created", "Created query with ID CSAS_WIDGETS_RED_1"], entities.Select(MessageOf));
            await sql.RunAsync(
                "INSERT INTO widgets VALUES (1, 'RED', 100); INSERT INTO widgets VALUES (2, 'BLUE', 130); INSERT INTO widgets VALUES (3, 'RED', 140);");
            await sql.WhenRowsAsync("SELECT id, weight_g FROM widgets_red WHERE weight_g > 100;", "[3,140]");
        }

        await using (var sql = await StartAsync("restart"))
        {
            await sql.RunAsync("INSERT INTO widgets VALUES (4, 'RED', 150);");
            await sql.WhenRowsAsync("SELECT id FROM widgets_red WHERE weight_g > 140;", "[4]");
        }
    }

    [Fact]
    public async Task An_invalid_statement_is_reported_and_earlier_statements_remain_applied()
    {
        await using var sql = await StartAsync("wrong");
        var error =
            await sql.AssertRejectedAsync(
                DeclareWidgets("wrong") + "CREATE STREAM red AS SELECT * FROM widgetz;", 40001);
        Assert.Equal(
            ("statement_error", "CREATE STREAM red AS SELECT * FROM widgetz;"),
            ((string?)error["@type"], (string?)error["statementText"]));
        Assert.Contains("WIDGETZ does not exist", (string?)error["message"], StringComparison.Ordinal);
        Assert.Equal("Stream created", MessageOf(Assert.Single(error["entities"]!.AsArray())));
    }

    [Fact]
    public async Task No_statement_runs_if_a_later_statement_has_a_syntax_error()
    {
        await using var sql = await StartAsync("unread");
        await sql.AssertRejectedAsync(DeclareWidgets("unread") + "CREATE STREAM;", 40001);
        Assert.Empty((await sql.RunAsync("SHOW STREAMS;"))[0]!["streams"]!.AsArray());
    }

    [Fact]
    public async Task A_megabyte_of_parentheses_is_rejected_with_a_short_message()
    {
        await using var sql = await StartAsync("large");
        await sql.RunAsync(DeclareWidgets("large"));
        var error = await sql.AssertRejectedAsync(
            $"CREATE STREAM s AS SELECT * FROM widgets WHERE {new string('(', 1 << 20)}id = 1;", 40001);
        Assert.InRange(((string)error["message"]!).Length, 1, 1000);
    }

    [Fact]
    public async Task Servers_of_one_service_share_statements_and_work()
    {
        await using var one = await StartAsync("shared");
        await using var other = await StartAsync("shared");
        var created = await one.RunAsync(
            DeclareWidgets("shared")
                + "CREATE TABLE counts AS SELECT colour, COUNT(*) AS n FROM widgets GROUP BY colour;");
        var after = (long)created[1]!["commandSequenceNumber"]!;
        var response = await other.PostAsync(
            "/ksql", new JsonObject { ["ksql"] = "SHOW TABLES;", ["commandSequenceNumber"] = after });
        Assert.Equal("COUNTS", (string?)response.Json[0]!["tables"]![0]!["name"]);
        Assert.Contains(
            "already exists",
            (string?)(await other.AssertRejectedAsync(DeclareWidgets("shared"), 40001))["message"],
            StringComparison.Ordinal);

        await one.RunAsync(
            "INSERT INTO widgets VALUES (1, 'RED', 1); INSERT INTO widgets VALUES (2, 'RED', 1); INSERT INTO widgets VALUES (3, 'BLUE', 1);");
        await one.WhenRowsAsync("SELECT n FROM counts WHERE colour = 'RED';", "[2]");
        await other.WhenRowsAsync("SELECT n FROM counts WHERE colour = 'BLUE';", "[1]");
    }

    [Fact]
    public async Task An_existing_ksqlDB_command_topic_is_replayed()
    {
        // Write commands in ksqlDB's format: setting values need not be strings, and the plan is ksqlDB's own.
        await broker.Client.Admin.CreateTopicAsync("taken-over", partitions: 1);
        foreach (var (key, statement) in new[]
        {
            ("\"stream/`ORDERS`/create\"",
                "CREATE STREAM ORDERS (ID INTEGER KEY, ITEM STRING) WITH (KAFKA_TOPIC='taken-over', KEY_FORMAT='KAFKA', VALUE_FORMAT='JSON');"),
            ("\"stream/`TEA`/create\"",
                "CREATE STREAM TEA WITH (KAFKA_TOPIC='tea', PARTITIONS=1, REPLICAS=1) AS SELECT *\\nFROM ORDERS ORDERS\\nWHERE (ORDERS.ITEM = 'tea')\\nEMIT CHANGES;"),
            ("\"stream/`WEIGHTS`/create\"",
                "CREATE STREAM WEIGHTS (ID INTEGER KEY, G INTEGER) WITH (KAFKA_TOPIC='taken-over', KEY_FORMAT='KAFKA', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=7);"),
            ("\"stream/`LATER`/create\"", "This is no SQL."),
        })
        {
            var value = $$"""{"statement":"{{statement}}","streamsProperties":{"auto.offset.reset":"earliest","ksql.test":true},"originalProperties":{"ksql.service.id":"old_"},"plan":{"@type":"ksqlPlanV1","statementText":"…"},"version":15}""";
            await broker.Client.SendAsync("_confluent-ksql-old__command_topic", key, value);
        }

        await broker.Client.SendAsync("taken-over", 7, """{"ITEM":"tea"}""");
        await using var sql = await SqlInTest.StartAsync(broker, "old_");
        await sql.WhenRowsAsync("SELECT * FROM tea;", """[7,"tea"]""");
        Assert.Equal("SUCCESS", (string?)(await sql.GetAsync("/status/stream/WEIGHTS/create")).Json["status"]);
        Assert.Equal("ERROR", (string?)(await sql.GetAsync("/status/stream/LATER/create")).Json["status"]);
    }

    [Fact]
    public async Task Replay_does_not_recreate_topics_that_ksqlDB_deleted()
    {
        foreach (var statement
            in new[]
            {
                "CREATE STREAM PAST (ID INTEGER KEY) WITH (KAFKA_TOPIC='past', VALUE_FORMAT='JSON', PARTITIONS=1);",
                "CREATE STREAM COPY AS SELECT * FROM PAST;",
                "DROP STREAM COPY DELETE TOPIC;",
                "DROP STREAM PAST DELETE TOPIC;"
            })
        {
            await broker.Client.SendAsync(
                "_confluent-ksql-past__command_topic",
                "key",
                new JsonObject { ["statement"] = statement }.ToJsonString());
        }

        await using var sql = await SqlInTest.StartAsync(broker, "past_");
        Assert.Empty((await sql.RunAsync("SHOW STREAMS;"))[0]!["streams"]!.AsArray());
        Assert.Empty(
            (await sql.Client.Admin.ListTopicsAsync()).Select(topic => topic.Name).Intersect(["past", "COPY"]));
    }

    [Fact]
    public async Task Counts_are_exact_over_pauses_restarts_and_replacements()
    {
        var id = 0;
        async Task InsertAsync(SqlInTest sql) =>
            await sql.RunAsync(
                string.Concat(Enumerable.Range(0, 10).Select(_ => $"INSERT INTO widgets VALUES ({id++}, 'RED', 5);")));
        await using (var sql = await StartAsync("counted"))
        {
            await sql.RunAsync(
                DeclareWidgets("counted")
                    + "CREATE TABLE counted AS SELECT colour, COUNT(*) AS n FROM widgets GROUP BY colour;");
            await InsertAsync(sql);
            await sql.RunAsync("PAUSE CTAS_COUNTED_1;");
            await InsertAsync(sql);
        }

        await using (var sql = await StartAsync("counted"))
        {
            await InsertAsync(sql);
            await sql.RunAsync("RESUME CTAS_COUNTED_1;");
            await InsertAsync(sql);
            await sql.RunAsync(
                "CREATE OR REPLACE TABLE counted AS SELECT colour, COUNT(*) AS n FROM widgets WHERE id >= 0 GROUP BY colour;");
            await InsertAsync(sql);
            await sql.WhenRowsAsync("SELECT n FROM counted;", "[50]");
        }

        await using (var sql = await StartAsync("counted"))
        {
            await InsertAsync(sql);
            await sql.WhenRowsAsync("SELECT n FROM counted;", "[60]");
        }
    }

    [Fact]
    public async Task The_server_starts_when_the_command_topic_ends_with_offsets_without_records()
    {
        // ksqlDB's transaction markers occupy offsets that have no statement. A deleted record simulates one.
        const string topic = "_confluent-ksql-marked__command_topic";
        await broker.Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await broker.Client.SendAsync(topic, "one", "{}");
        await broker.Client.Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), null);
        await using var sql = await SqlInTest.StartAsync(broker, "marked_");
        await sql.RunAsync(DeclareWidgets("marked"));
    }

    [Fact]
    public async Task Deleting_the_source_topic_of_one_query_does_not_stop_others()
    {
        await using var sql = await StartAsync(
            "gone",
            SqlInTest.Defaults with
            {
                MinRetryBackoff = TimeSpan.FromMilliseconds(100),
                MaxRetryBackoff = TimeSpan.FromSeconds(1),
            });
        await sql.RunAsync(
            DeclareWidgets("gone") + DeclareWidgets("stays", "others")
                + "CREATE STREAM copies AS SELECT * FROM widgets; CREATE STREAM heavy AS SELECT * FROM others WHERE weight_g > 1;");
        await sql.RunAsync("INSERT INTO widgets VALUES (1, 'RED', 1);");
        await sql.WhenRowsAsync("SELECT id FROM copies;", "[1]");
        await broker.Client.Admin.DeleteTopicAsync("widgets-gone");
        await sql.RunAsync("INSERT INTO others VALUES (2, 'RED', 2);");
        await sql.WhenRowsAsync("SELECT id FROM heavy;", "[2]");
        Assert.Equal(2, (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray().Count);
    }

    [Fact]
    public async Task Broken_records_are_left_out()
    {
        await using var sql = await StartAsync("broken");
        await sql.RunAsync(DeclareWidgets("broken") + "CREATE STREAM whole AS SELECT * FROM widgets;");
        await sql.Client.SendAsync("widgets-broken", 1, "{ this is no JSON");
        await sql.RunAsync("INSERT INTO widgets VALUES (2, 'RED', 5);");
        await sql.WhenRowsAsync("SELECT id FROM whole;", "[2]");
    }

    [Fact]
    public async Task A_resumed_query_processes_the_records_written_during_the_pause()
    {
        await using var sql = await StartAsync("paused");
        await sql.RunAsync(
            DeclareWidgets("paused")
                + "CREATE STREAM seen AS SELECT * FROM widgets; INSERT INTO widgets VALUES (1, 'RED', 5);");
        await sql.WhenRowsAsync("SELECT id FROM seen;", "[1]");
        await sql.RunAsync("PAUSE CSAS_SEEN_1; INSERT INTO widgets VALUES (2, 'RED', 5);");
        Assert.Equal(
            "PAUSED",
            (string?)(await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]![0]!["statusCount"]!.AsObject().Single().Key);
        await sql.RunAsync("RESUME CSAS_SEEN_1;");
        await sql.WhenRowsAsync("SELECT id FROM seen;", "[1]", "[2]");
    }

    [Fact]
    public async Task DROP_deletes_the_topic_only_with_DELETE_TOPIC()
    {
        await using var sql = await StartAsync("dropped");
        await sql.RunAsync(
            DeclareWidgets("dropped")
                + "CREATE STREAM seen WITH (KAFKA_TOPIC='seen-dropped') AS SELECT * FROM widgets;");
        Assert.Contains(
            "seen",
            (string?)(await sql.AssertRejectedAsync("DROP STREAM widgets;", 40001))["message"],
            StringComparison.OrdinalIgnoreCase);
        await sql.RunAsync("DROP STREAM seen DELETE TOPIC; DROP STREAM widgets;");
        var topics = (await sql.Client.Admin.ListTopicsAsync()).Select(topic => topic.Name).ToList();
        Assert.DoesNotContain("seen-dropped", topics);
        Assert.Contains("widgets-dropped", topics);
    }

    [Fact]
    public async Task Health_and_statuses_are_reported()
    {
        await using var sql = await StartAsync("told");
        await sql.RunAsync(DeclareWidgets("told"));
        Assert.True((bool?)(await sql.GetAsync("/healthcheck")).Json["isHealthy"]);
        Assert.Equal(
            "SUCCESS", (string?)(await sql.GetAsync("/status")).Json["commandStatuses"]!["stream/`WIDGETS`/create"]);
        Assert.Equal("SUCCESS", (string?)(await sql.GetAsync("/status/stream/WIDGETS/create")).Json["status"]);
        Assert.Equal(
            (404, 40400),
            ((await sql.GetAsync("/status/stream/NONE/create")).Status,
                (int?)(await sql.GetAsync("/status/stream/NONE/create")).Json["error_code"]));
        Assert.Equal("true", (await sql.GetAsync("/is_valid_property/auto.offset.reset")).Text);
        Assert.Equal(400, (await sql.GetAsync("/is_valid_property/no.such.thing")).Status);
    }

    private Task<SqlInTest> StartAsync(string name, SqlOptions? options = null) =>
        SqlInTest.StartAsync(broker, $"statements-{name}_", options);

    private static string DeclareWidgets(string topic, string name = "widgets") =>
        $"CREATE STREAM {name} (id INT KEY, colour STRING, weight_g INT) WITH (KAFKA_TOPIC='widgets-{topic}', VALUE_FORMAT='JSON', PARTITIONS=1);";

    private static string? MessageOf(JsonNode? entity) => (string?)entity!["commandStatus"]!["message"];
}

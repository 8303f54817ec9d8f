using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Sql.Server;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Tests the processing log, in which queries report records that they cannot process.</summary>
/// <remarks>Message type 0 is a deserialization error, 1 is a processing error, and 4 is a query failure.</remarks>
[Trait("Set", "Full")]
public sealed class ProcessingLogTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_log_stream_reports_dropped_records_with_their_cause(bool hasRows)
    {
        var service = hasRows ? "rows_" : "bare_";
        var settings = new Dictionary<string, string>
        {
            ["ksql.logging.processing.topic.auto.create"] = "true",
            ["ksql.logging.processing.stream.auto.create"] = "true",
            ["ksql.logging.processing.rows.include"] = $"{hasRows}",
        };
        await using var sql =
            await SqlInTest.StartAsync(broker, service, SqlInTest.Defaults with { Settings = settings });
        await sql.RunAsync($"""
            CREATE STREAM parts (id INT KEY, colour STRING, n INT) WITH (KAFKA_TOPIC='{service}parts', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE sums WITH (KAFKA_TOPIC='{service}sums') AS SELECT colour, SUM(6 / n) AS total FROM parts
                WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 1 SECOND) GROUP BY colour;
            """);
        await sql.Client.SendAsync($"{service}parts", "no int", "{}");
        await sql.Client.SendAsync($"{service}parts", 1, "no json");
        await sql.RunAsync("INSERT INTO parts VALUES (2, NULL, 1); INSERT INTO parts VALUES (3, 'RED', 0);");
        await sql.WhenRowsAsync(
            "SELECT message->deserializationError->target, message->deserializationError->`topic`, message->deserializationError->recordB64, "
                + "message->deserializationError->errorMessage FROM ksql_processing_log WHERE message->type = 0;",
            Unreadable("key", "bm8gaW50", 0),
            Unreadable("value", "bm8ganNvbg==", 1));
        await sql.WhenRowsAsync(
            "SELECT logger LIKE 'processing.CTAS_SUMS%', message->recordProcessingError->errorMessage, "
                + "ARRAY_LENGTH(message->recordProcessingError->cause), message->recordProcessingError->record IS NOT NULL "
                + "FROM ksql_processing_log WHERE message->type = 1;",
            new JsonArray(true, "A row is left out: an expression of GROUP BY is null.", 0, hasRows).ToJsonString(),
            new JsonArray(true, "An expression cannot be computed, and counts as null.", 1, hasRows).ToJsonString());

        var late = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();
        await sql.RunAsync($"INSERT INTO parts (ROWTIME, id, colour, n) VALUES ({late}, 4, 'RED', 1);");
        await sql.WhenRowsAsync(
            "SELECT level FROM ksql_processing_log WHERE message->recordProcessingError->errorMessage LIKE '%is left out: its window is closed.';",
            """["ERROR"]""");

        string Unreadable(string target, string bytes, int offset) => new JsonArray(
            target,
            $"{service}parts",
            hasRows ? bytes : null,
            $"The {target} of the record of {service}parts-0 at offset {offset} cannot be read.")
            .ToJsonString();
    }

    [Fact]
    public async Task Push_queries_and_failures_are_logged_to_a_named_topic()
    {
        await broker.Client.Admin.CreateTopicAsync("named_log", 1);
        var settings = new Dictionary<string, string> { ["ksql.logging.processing.topic.name"] = "named_log" };
        await using var sql =
            await SqlInTest.StartAsync(broker, "named_", SqlInTest.Defaults with { Settings = settings });
        await sql.RunAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='named_numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO numbers VALUES (1);
            INSERT INTO numbers VALUES (0);
            """);
        await sql.PostAsync("/query", new JsonObject
        {
            ["ksql"] = "SELECT 1 / n FROM numbers EMIT CHANGES LIMIT 2;",
            ["streamsProperties"] = new JsonObject { ["auto.offset.reset"] = "earliest" },
        });
        await sql.RunAsync("""
            SET 'ksql.fail.on.deserialization.error' = 'true';
            CREATE STREAM copies WITH (KAFKA_TOPIC='named_copies') AS SELECT * FROM numbers;
            """);
        await sql.Client.SendAsync("named_numbers", "key", "no json");
        var deadline = Wait.Token();
        await using var reader = sql.Client.CreateConsumer<string, string>(["named_log"], group: null);
        foreach (var (logger, type) in new[] { ("processing.transient_NUMBERS", 1), ("processing.CSAS_COPIES", 4) })
        {
            var entry = JsonNode.Parse((await reader.NextAsync(deadline)).Value!)!;
            Assert.StartsWith(logger, (string?)entry["logger"], StringComparison.Ordinal);
            Assert.Equal(type, (int?)entry["message"]!["type"]);
        }
    }

    [Theory]
    [InlineData("topic.auto.create", "yes")]
    [InlineData("topic.partitions", "0")]
    [InlineData("topic.name", "a'b")]
    public void An_invalid_setting_is_rejected_with_its_name(string name, string value)
    {
        var error = Assert.Throws<FormatException>(
            () => SqlOptions.Of(new Dictionary<string, string> { [$"ksql.logging.processing.{name}"] = value }));
        Assert.Contains(name, error.Message, StringComparison.Ordinal);
    }
}

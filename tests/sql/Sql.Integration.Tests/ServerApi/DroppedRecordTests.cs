using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Model;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>Queries count the records that they leave out because of an error, and say why.</summary>
[Trait("Set", "Full")]
public sealed class DroppedRecordTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    // Dropped has the form "<total> at <last offset> in <field>: <cause>". Null means that no record is dropped.
    private static readonly (string Statement, string? Dropped)[] Queries =
    [
        ("STREAM {0} AS SELECT * FROM parcels WHERE grams > 2", null),
        ("STREAM {0} AS SELECT id, 6 / grams FROM parcels", null),
        ("STREAM {0} AS SELECT * FROM parcels WHERE CAST(code AS INT) IS NOT NULL", null),
        ("STREAM {0} AS SELECT * FROM parcels p JOIN codes c ON p.code = c.code", null),
        ("STREAM {0} AS SELECT * FROM parcels WHERE grams >= 0 AND CAST(code AS INT) > 0",
            "1 at 1 in CODE: an expression cannot be computed"),
        ("STREAM {0} AS SELECT * FROM parcels WHERE 6 / grams > 0",
            "1 at 1 in GRAMS: an expression cannot be computed"),
        ("STREAM {0} AS SELECT id, EXPLODE(GENERATE_SERIES(1, 6 / grams)) FROM parcels",
            "1 at 1 in GRAMS: an expression cannot be computed"),
        ("STREAM {0} AS SELECT * FROM timed", "2 at 5 in SENT: it has no time from 1970 on"),
        ("STREAM {0} WITH (TIMESTAMP='sent') AS SELECT * FROM parcels",
            "1 at 1 in SENT: its result has no time from 1970 on"),
        ("STREAM {0} AS SELECT * FROM parcels p LEFT JOIN codes c ON p.code = c.code",
            "1 at 3 in CODE: the key of the join is null"),
        ("STREAM {0} AS SELECT * FROM parcels p JOIN codes c ON p.id = c.code",
            "1 at 2 in ID: the key of the join is null"),
        ("TABLE {0} AS SELECT code, COUNT(*) FROM parcels GROUP BY code",
            "1 at 3 in CODE: an expression of GROUP BY is null"),
        ("TABLE {0} AS SELECT id, COUNT(*) FROM parcels WINDOW HOPPING (SIZE 4 MINUTES, ADVANCE BY 1 MINUTE, GRACE PERIOD 1 SECOND) GROUP BY id",
            "2 at 4 in : its window is closed"),
        ("TABLE {0} AS SELECT * FROM latest", "1 at 2 in : a table needs keys"),
        ("TABLE {0} AS SELECT code, COUNT(*) FROM latest GROUP BY code",
            "2 at 3 in CODE: an expression of GROUP BY is null"),
        // The bad row is updated later. Retracting its old value evaluates the failing expression again.
        ("TABLE {0} AS SELECT grams, COUNT(*) FROM latest WHERE CAST(code AS INT) > 0 GROUP BY grams",
            "2 at 2 in : a table needs keys"),
        ("TABLE {0} AS SELECT * FROM latest l JOIN codes c ON CAST(6 / l.grams AS STRING) = c.code",
            "2 at 2 in : a table needs keys"),
    ];

    [Fact]
    public async Task The_query_status_counts_each_kind_of_dropped_record_but_not_filtered_records()
    {
        var logs = new CapturedLogs();
        await using var sql = await SqlInTest.StartAsync(broker, "kinds_", logs: logs);
        await CreateParcelsAsync(sql, "kinds");
        var statements = Queries.Select(
            (query, index) => $"CREATE {string.Format(null, query.Statement, $"kind{index}")};");
        var settings = new JsonObject { ["auto.offset.reset"] = "earliest", ["commit.interval.ms"] = "100" };
        var created = await sql.RunAsync(string.Join('\n', statements), settings);
        await sql.WhenCommittedAsync();

        var listed = (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray()
            .ToDictionary(query => (string)query!["id"]!);
        var ids = created.Select(result => (string)result!["commandStatus"]!["queryId"]!).ToList();
        Assert.Equal(
            Queries.Select(query => query.Dropped), ids.Select(id => Summarize(listed[id]!["droppedRecords"])));
        await logs.WhenLoggedAsync(
            $"The query {ids[4]} drops records, 1 so far on this node. The last: topic kinds, partition 0, offset 1, field CODE");
    }

    [Fact]
    public async Task Unread_deleted_records_count_as_dropped_only_if_the_query_had_a_committed_offset()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "expired_");
        await sql.RunAsync("""
            CREATE STREAM parcels (grams INT) WITH (KAFKA_TOPIC='expired', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM copies (grams INT) WITH (KAFKA_TOPIC='expired_copies', VALUE_FORMAT='JSON', PARTITIONS=1);
            """);
        await Task.WhenAll(Enumerable.Range(0, 25).Select(async _ => await sql.Client.SendAsync("expired", "a", "{}")));
        var partition = new TopicPartition("expired", 0);
        var offsets = new Dictionary<TopicPartition, long> { [partition] = 5 };
        (await sql.Client.Admin.AlterGroupOffsetsAsync("_confluent-ksql-expired_query_LATE", offsets)).ThrowIfFailed();
        await sql.Client.Admin.DeleteRecordsAsync(partition, 22);

        await sql.RunAsync(
            "INSERT INTO copies WITH (QUERY_ID='LATE') SELECT * FROM parcels; INSERT INTO copies WITH (QUERY_ID='FRESH') SELECT * FROM parcels;",
            new JsonObject { ["auto.offset.reset"] = "earliest", ["commit.interval.ms"] = "50" });
        await sql.WhenCommittedAsync();

        var queries = (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray();
        var dropped = queries.ToDictionary(
            query => (string)query!["id"]!, query => Summarize(query!["droppedRecords"]));
        Assert.Equal(
            "17 at 5 in : it was deleted before it was read, and reading went on at offset 22", dropped["LATE"]);
        Assert.Null(dropped["FRESH"]);
    }

    [Fact]
    public async Task The_counts_of_all_nodes_are_summed()
    {
        await using var first = await SqlInTest.StartAsync(broker, "summed_");
        await using var second = await SqlInTest.StartAsync(broker, "summed_");
        var created = await first.RunAsync("""
            CREATE STREAM parcels (weight_g INT) WITH (KAFKA_TOPIC='summed', VALUE_FORMAT='JSON', PARTITIONS=2);
            SET 'commit.interval.ms' = '50';
            CREATE STREAM summed_copies AS SELECT * FROM parcels;
            """);
        await first.WhenAsync(
            async () => (await first.GetAsync("/clusterStatus")).Json["clusterStatus"]!.AsObject(),
            nodes => nodes.Count(node => node.Value!["activeStandbyPerQuery"]!.AsObject().Count == 1) == 2);
        foreach (var (value, partition) in new[]
        {
            ("\"130 g\"", 0),
            ("1", 0),
            ("2", 1),
            ("\"130 g\"", 1),
            ("\"130 g\"", 1),
        })
        {
            await first.Client.SendAsync<string, string>(
                "summed", null, $$"""{"weight_g":{{value}}}""", partition: partition);
        }

        await first.WhenCommittedAsync();

        foreach (var sql in new[] { first, second })
        {
            var explained = await sql.RunAsync($"EXPLAIN {created[^1]!["commandStatus"]!["queryId"]};");
            var dropped = explained[0]!["queryDescription"]!["droppedRecords"]!;
            Assert.Equal((3, 3, 5), ((int)dropped["total"]!, (int)dropped["recent"]!, (int)dropped["recentRead"]!));
            Assert.Equal("WEIGHT_G", (string?)dropped["last"]!["field"]);
            Assert.DoesNotContain("130 g", dropped.ToJsonString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Pull_and_push_queries_warn_of_an_unreadable_record()
    {
        (string Topic, string Format, string Columns, string KeyType, string Value, string Cause)[] cases =
        [
            ("json", "JSON", "n INT", "INT", """{"n":"130 g"}""", "field N: its value cannot be read as INTEGER"),
            ("nested", "JSON", "n STRUCT<h INT>", "INT", """{"n":{"h":[]}}""",
                "field N->H: its value cannot be read as INTEGER"),
            ("wide", "JSON", "n DECIMAL(2, 1)", "INT", """{"n":130}""",
                "field N: its value cannot be read as DECIMAL(2, 1)"),
            ("broken", "JSON", "n INT", "INT", "{", "offset 0: its value cannot be read as JSON"),
            ("line", "DELIMITED", "m STRING, n INT", "INT", "a,130 g", "field N: its value cannot be read as INTEGER"),
            ("bytes", "KAFKA", "n BIGINT", "INT", "130", "field N: its value cannot be read as BIGINT"),
            ("frameless", "AVRO", "n INT", "INT", "130", "offset 0: its value cannot be read as AVRO"),
            ("keyed", "JSON", "n INT", "BIGINT", "{}", "field ID: its key cannot be read as BIGINT"),
        ];
        await using var sql = await SqlInTest.StartAsync(broker, "unreadable_");
        using var client = new SqlClient(sql.Address.AbsoluteUri);
        foreach (var (topic, format, columns, keyType, value, cause) in cases)
        {
            await sql.RunAsync(
                $"CREATE STREAM s_{topic} (id {keyType} KEY, {columns}) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='{format}', PARTITIONS=1);");
            await sql.Client.SendAsync(topic, 1, value);

            var select = $"SELECT * FROM s_{topic};";
            await using var pull = await client.OpenQueryAsync(select);
            Assert.Empty(await pull.ToListAsync());
            Assert.StartsWith(
                $"1 record was dropped: topic {topic}, partition 0, offset 0", pull.Warning, StringComparison.Ordinal);
            Assert.Contains(cause, pull.Warning, StringComparison.Ordinal);
        }

        await AssertPushWarnsAsync(sql, client, cases[0].Cause);
    }

    [Fact]
    public async Task A_pull_query_warns_of_each_kind_of_drop()
    {
        (string Select, string? Cause)[] cases =
        [
            ("SELECT * FROM parcels WHERE grams > 2", null),
            ("SELECT * FROM parcels WHERE CAST(code AS INT) > 0", "field CODE: an expression cannot be computed"),
            ("SELECT * FROM parcels WHERE CAST(id AS INT) > 0 AND id = 'c'",
                "field ID: an expression cannot be computed"),
            ("SELECT EXPLODE(GENERATE_SERIES(1, 6 / grams)) FROM parcels",
                "field GRAMS: an expression cannot be computed"),
            ("SELECT * FROM parcels p JOIN timed t ON 6 / p.grams = t.grams WHERE t.id = 'a'",
                "an expression cannot be computed"),
            ("SELECT COUNT(*) FROM timed", "offset 1, field SENT: it has no time"),
            ("SELECT COUNT(*) FROM latest", "offset 2: a table needs keys"),
        ];
        await using var sql = await SqlInTest.StartAsync(broker, "pulled_");
        await CreateParcelsAsync(sql, "pulled");
        foreach (var (select, cause) in cases)
        {
            var last = (await sql.PostAsync("/query", new JsonObject { ["ksql"] = $"{select};" })).Json.AsArray()[^1]!;

            Assert.True((cause is null) == (last["finalMessage"] is null), $"{select}: {last}");
            Assert.Contains(cause ?? "", (string?)last["finalMessage"] ?? "", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Dropped_records_are_reported_in_an_HTTP_header_and_a_PostgreSQL_notice()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "others_");
        await CreateParcelsAsync(sql, "others");

        using var response =
            await sql.Http.PostAsJsonAsync("/query-stream", new { sql = "SELECT COUNT(*) FROM timed;" });
        Assert.Equal(["1"], response.Headers.GetValues("Milena-Dropped-Records"));
        Assert.Equal(
            ["[4]"],
            (await response.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..]);

        await using var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={sql.ListenForPostgres()};Username=alice;Timeout=180;Command Timeout=180;GSS Encryption Mode=Disable");
        List<string> notices = [];
        connection.Notice += (_, notice) => notices.Add($"{notice.Notice.Severity}: {notice.Notice.MessageText}");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand("SELECT count(*) FROM timed", connection);
        Assert.Equal(4L, await command.ExecuteScalarAsync());
        Assert.Equal(
            [
                "WARNING: 1 record was dropped: topic others, partition 0, offset 1, field SENT: it has no time from 1970 on.",
            ],
            notices);
    }

    /// <summary>Asserts that a push query warns and reports its drop count before it has returned any row.</summary>
    private static async Task AssertPushWarnsAsync(SqlInTest sql, SqlClient client, string cause)
    {
        await using var push = await client.With("auto.offset.reset", "earliest")
            .OpenQueryAsync("SELECT * FROM s_json EMIT CHANGES LIMIT 1;");
        var warned = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        push.Warned += warning => warned.TrySetResult(warning);
        var rows = push.ToListAsync().AsTask();

        Assert.Contains(cause, await warned.Task.InTime(), StringComparison.Ordinal);
        Assert.Equal(1, (int?)(await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]![0]!["droppedRecords"]!["total"]);
        await sql.RunAsync("INSERT INTO s_json VALUES (2, 2);");
        Assert.Single(await rows.InTime());
    }

    private static string? Summarize(JsonNode? dropped) =>
        dropped?["last"] is { } last
            ? $"{dropped["total"]} at {last["offset"]} in {last["field"]}: {last["cause"]}"
            : null;

    private static async Task CreateParcelsAsync(SqlInTest sql, string topic)
    {
        const string Values = "grams INT, code STRING, sent BIGINT";
        await sql.RunAsync($"""
            CREATE STREAM parcels (id STRING KEY, {Values}) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM timed (id STRING KEY, {Values}) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', TIMESTAMP='sent');
            CREATE TABLE latest (id STRING PRIMARY KEY, {Values}) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON');
            CREATE TABLE codes (code STRING PRIMARY KEY, name STRING) WITH (KAFKA_TOPIC='{topic}_codes', VALUE_FORMAT='JSON', PARTITIONS=1);
            """);
        var now = DateTimeOffset.UtcNow;
        var sent = now.ToUnixTimeMilliseconds();
        (string? Key, string? Value, DateTimeOffset Time)[] records =
        [
            ("a", $$"""{"grams":1,"code":"1","sent":{{sent}}}""", now),
            ("b", """{"grams":0,"code":"x","sent":-5}""", now),
            (null, $$"""{"grams":2,"code":"2","sent":{{sent}}}""", now),
            ("c", $$"""{"grams":3,"sent":{{sent}}}""", now),
            ("b", $$"""{"grams":4,"code":"4","sent":{{sent}}}""", now.AddHours(-1)),
            ("a", null, now),
        ];
        foreach (var (key, value, time) in records)
        {
            await sql.Client.SendAsync<string, string>(topic, key, value, timestamp: time);
        }
    }
}

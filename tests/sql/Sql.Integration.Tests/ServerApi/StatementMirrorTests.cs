using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Server;
using Milena.Sql.Server.Mirroring;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Tests mirroring of SQL statements. The source is a ksqlDB command topic on the same broker, so source and target
/// have the same records at the same offsets.
/// </summary>
public sealed class StatementMirrorTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private MilenaClient Client => broker.Client;

    [Fact]
    public async Task After_cutover_a_stateless_query_resumes_at_the_source_offsets_and_an_aggregation_stays_paused()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "moved_");
        var mirror = await OpenMirrorAsync(sql, "moved_", "old_");
        foreach (var topic in new[] { "things", "BIG", "COUNTS" })
        {
            await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        }

        await WriteCommandAsync("old_", "type/SIZE/create", "CREATE TYPE size AS INT;");
        await WriteCommandAsync(
            "old_",
            "stream/`THINGS`/create",
            "CREATE STREAM things (n size) WITH (KAFKA_TOPIC='things', VALUE_FORMAT='JSON');");
        await WriteCommandAsync(
            "old_",
            "stream/`GONE`/create",
            "CREATE STREAM gone WITH (PARTITIONS=1) AS SELECT * FROM things;",
            "CSAS_GONE_1");
        await WriteCommandAsync("old_", "stream/GONE/drop", "DROP STREAM gone;");
        await WriteCommandAsync(
            "old_", "stream/`BIG`/create", "CREATE STREAM big AS SELECT * FROM things WHERE n > 1;", "CSAS_BIG_17");
        await WriteCommandAsync(
            "old_",
            "table/`COUNTS`/create",
            "CREATE TABLE counts AS SELECT n, COUNT(*) FROM things GROUP BY n;",
            "CTAS_COUNTS_19");
        await WriteCommandAsync(
            "old_", "stream/`ODD`/create", "CREATE STREAM odd AS SELECT of_a_jar(n) FROM things;", "CSAS_ODD_21");
        for (var n = 1; n <= 4; n++)
        {
            await Client.SendAsync<string, string>("things", null, $$"""{"N":{{n}}}""");
        }

        var sourceOffsets = new Dictionary<TopicPartition, long> { [new("things", 0)] = 2 };
        (await Client.Admin.AlterGroupOffsetsAsync("_confluent-ksql-old_query_CSAS_BIG_17", sourceOffsets))
            .ThrowIfFailed();

        // Before the cutover, the copied queries are paused. ODD needs user action, because its function is missing.
        var notes = await mirror.CopyAsync(Topics(switched: false, "things", "BIG", "COUNTS"), default);
        Assert.Equal(
            [("ODD", true), ("CSAS_BIG_17", false), ("CTAS_COUNTS_19", false)],
            notes.Select(note => (note.Subject, note.NeedsUser)));
        await WhenQueriesAsync(sql, "CSAS_BIG_17 PAUSED", "CTAS_COUNTS_19 PAUSED");
        Assert.Empty(await sql.QueryAsync("SELECT * FROM big;"));
        Assert.DoesNotContain("GONE", (await Client.Admin.ListTopicsAsync()).Select(topic => topic.Name));

        // The cutover uses a new mirror instance, as if another node had taken over.
        mirror = new StatementMirror(
            Client, Client, sql.Schemas, new SqlOptions { ServiceId = "moved_" }, "old_", CommitAsync);
        notes = await mirror.CopyAsync(Topics(switched: true, "things", "BIG", "COUNTS"), default);
        Assert.Equal([("ODD", true), ("CTAS_COUNTS_19", true)], notes.Select(note => (note.Subject, note.NeedsUser)));
        await sql.WhenRowsAsync("SELECT * FROM big;", "[3]", "[4]");

        // Decommissioning the source after the cutover must not affect the target's queries.
        await WriteCommandAsync("old_", "terminate/ALL/execute", "TERMINATE ALL;");
        await WriteCommandAsync("old_", "stream/BIG/drop", "DROP STREAM big DELETE TOPIC;");
        Assert.Contains(
            await mirror.CopyAsync(Topics(switched: true, "things", "BIG", "COUNTS"), default),
            note => note.Subject == "BIG");
        await sql.RunAsync("RESUME CTAS_COUNTS_19; INSERT INTO things VALUES (5);");
        await sql.WhenRowsAsync("SELECT * FROM big;", "[3]", "[4]", "[5]");
        await sql.WhenRowsAsync("SELECT * FROM counts WHERE n = 1;", "[1,1]");
    }

    [Fact]
    public async Task A_mirrored_view_is_readable_and_continues_with_its_copied_state()
    {
        await using var source = await SqlInTest.StartAsync(broker, "viewed_");
        await source.RunAsync("""
            CREATE STREAM s (n INT) WITH (KAFKA_TOPIC='viewed', VALUE_FORMAT='JSON', PARTITIONS=1);
            INSERT INTO s VALUES (4);
            CREATE MATERIALIZED VIEW mean AS SELECT avg(n) FROM s;
            REFRESH MATERIALIZED VIEW mean;
            PAUSE ALL;
            """);
        await using var sql = await SqlInTest.StartAsync(broker, "viewing_");
        var node = await sql.NodeAsync();
        var mirror = new StatementMirror(Client, Client, sql.Schemas, node.Options, "viewed_", CommitAsync);

        var note = Assert.Single(await mirror.CopyAsync(Topics(switched: true, "viewed", "MEAN"), default));
        Assert.Contains("state, which is not copied", note.Text, StringComparison.Ordinal);
        await WhenQueriesAsync(sql, $"{note.Subject} PAUSED");
        Assert.Equal(["[4.0]"], await sql.QueryAsync("SELECT * FROM mean;"));

        // The second copy stands for a cutover that is tried again.
        await mirror.CopyStatesAsync(["MEAN"], Topics(switched: false, "viewed", "MEAN"), default);
        await mirror.CopyStatesAsync(["MEAN"], Topics(switched: false, "viewed", "MEAN"), default);
        await Client.Admin.DeleteRecordsAsync(new("viewed", 0), before: 1);
        Assert.Empty(await mirror.CopyAsync(Topics(switched: true, "viewed", "MEAN"), default));
        await sql.RunAsync("INSERT INTO s VALUES (8);");
        await sql.WhenRowsAsync("SELECT * FROM mean;", "[6.0]");
    }

    [Fact]
    public async Task Local_streams_are_preserved_and_a_statement_copied_twice_is_applied_once()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "own_");
        var mirror = await OpenMirrorAsync(sql, "own_", "other_");
        await sql.RunAsync("CREATE STREAM a (mine INT) WITH (KAFKA_TOPIC='mine', VALUE_FORMAT='JSON', PARTITIONS=1);");
        foreach (var name in new[] { "A", "B", "C" })
        {
            await WriteCommandAsync(
                "other_",
                $"stream/`{name}`/create",
                $"CREATE STREAM {name} (n INT) WITH (KAFKA_TOPIC='t{name}', VALUE_FORMAT='JSON');");
        }

        await WriteCommandAsync("other_", "stream/`C`/create", "INSERT INTO c SELECT * FROM a;", "INSERTQUERY_1");
        await WriteCommandAsync("other_", "terminate/INSERTQUERY_1/execute", "TERMINATE INSERTQUERY_1;");
        await WriteCommandAsync("other_", "stream/A/drop", "DROP STREAM a;");
        await WriteCommandAsync("other_", "stream/`C`/create", "INSERT INTO c SELECT * FROM b;", "INSERTQUERY_3");
        var notes = await mirror.CopyAsync(Topics(switched: false), default);
        Assert.Equal(["A", "query INSERTQUERY_1", "INSERTQUERY_3"], notes.Select(note => note.Subject));

        // Duplicate the last copied command.
        const string LocalCommandTopic = "_confluent-ksql-own__command_topic";
        await using var consumer = Client.CreateConsumer<string, byte[]>();
        var end = (await Client.Admin.ListOffsetsAsync(LocalCommandTopic, OffsetSpec.Latest))[0].Offset!.Value;
        consumer.Assign(new Dictionary<TopicPartition, long> { [new(LocalCommandTopic, 0)] = end - 1 });
        var last = (await consumer.NextBatchAsync())[0];
        await Client.SendAsync(LocalCommandTopic, last.Key, last.Value, last.Headers);
        await sql.RunAsync("INSERT INTO a (mine) VALUES (1); CREATE TYPE later AS INT;");
        await WhenQueriesAsync(sql, "INSERTQUERY_3 PAUSED");
    }

    [Fact]
    public async Task A_query_that_is_resumed_before_the_cutover_of_its_output_is_reported()
    {
        await using var sql = await SqlInTest.StartAsync(broker, "early_");
        var mirror = await OpenMirrorAsync(sql, "early_", "first_");
        string[] topics = ["parts", "COPY"];
        await Client.Admin.EnsureTopicsAsync(topics.Select(topic => new NewTopic(topic, 1)));
        await WriteCommandAsync(
            "first_",
            "stream/`PARTS`/create",
            "CREATE STREAM parts (n INT) WITH (KAFKA_TOPIC='parts', VALUE_FORMAT='JSON');");
        await WriteCommandAsync(
            "first_", "stream/`COPY`/create", "CREATE STREAM `COPY` AS SELECT * FROM parts;", "CSAS_COPY_1");
        await mirror.CopyAsync(Topics(switched: false, topics), default);
        await WhenQueriesAsync(sql, "CSAS_COPY_1 PAUSED");

        await sql.RunAsync("RESUME CSAS_COPY_1;");

        var note = Assert.Single(await mirror.CopyAsync(Topics(switched: false, topics), default));
        Assert.Equal(("CSAS_COPY_1", true), (note.Subject, note.NeedsUser));
        Assert.Contains("its offsets are no longer copied", note.Text, StringComparison.Ordinal);
        await sql.RunAsync("PAUSE CSAS_COPY_1;");
        Assert.False(Assert.Single(await mirror.CopyAsync(Topics(switched: false, topics), default)).NeedsUser);
        Assert.Empty(await mirror.CopyAsync(Topics(switched: true, topics), default));
    }

    private static Dictionary<string, MirroredSqlTopic> Topics(bool switched, params string[] names) =>
        names.ToDictionary(name => name, _ => new MirroredSqlTopic(switched));

    private static Task<string> WhenQueriesAsync(SqlInTest sql, params string[] queries) => sql.WhenAsync(
        async () => string.Join(", ", (await sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray()
            .Select(query => $"{query!["id"]} {query["statusCount"]!.AsObject().First().Key}").Order()),
        found => found == string.Join(", ", queries));

    private async Task<StatementMirror> OpenMirrorAsync(SqlInTest sql, string service, string source)
    {
        await sql.RunAsync("SHOW STREAMS;");
        await Client.Admin.CreateTopicAsync($"_confluent-ksql-{source}_command_topic", partitions: 1);
        return new StatementMirror(
            Client, Client, sql.Schemas, new SqlOptions { ServiceId = service }, source, CommitAsync);
    }

    private async Task<(bool IsSet, string? Pending)> CommitAsync(
        string group, IReadOnlyDictionary<TopicPartition, long> offsets, string output, CancellationToken cancellation)
    {
        (await Client.Admin.AlterGroupOffsetsAsync(group, offsets, cancellation)).ThrowIfFailed();
        return (true, null);
    }

    private async Task WriteCommandAsync(string service, string key, string statement, string? queryId = null) =>
        await Client.SendAsync(
            $"_confluent-ksql-{service}_command_topic",
            $"\"{key}\"",
            new JsonObject
            {
                ["statement"] = statement,
                ["plan"] = new JsonObject
                {
                    ["queryPlan"] = queryId is null ? null : new JsonObject { ["queryId"] = queryId },
                },
            }.ToJsonString());
}

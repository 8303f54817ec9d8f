using System.Text;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Tests UPDATE and DELETE on records that other producers have written.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class TableChangeTests(WritesInTest servers)
{
    private const string Columns = "id STRING PRIMARY KEY, n INT";

    public static Dictionary<string, string> EagerCompaction => new()
    {
        ["cleanup.policy"] = "compact",
        ["segment.ms"] = "1",
        ["delete.retention.ms"] = "0",
        ["min.cleanable.dirty.ratio"] = "0",
    };

    [Fact]
    public async Task An_update_keeps_the_fields_digits_key_and_headers_that_it_does_not_set()
    {
        await servers.CreateAsync(
            "kept",
            "id INT PRIMARY KEY, n INT, price DECIMAL(5, 1), place STRUCT<x INT>, note STRING",
            properties: "FORMAT='JSON', PARTITIONS=3");
        const string Rest = """ "price":1.2345,"place":{"x":1,"y":2},"other":[1e400,"\u00e4"]""";
        await servers.Client.SendAsync("kept", " 1", $$"""{"n":1,{{Rest}}}""", [new("origin", [7])], partition: 2);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync(
            "[1|3|1.2]",
            "UPDATE kept SET n = n + 1, price = price; UPDATE kept SET n = n + 1, note = 'é' RETURNING id, n, price");

        var record = (await servers.ReadAsync("kept"))[^1];
        Assert.Equal($$"""{"n":3,{{Rest.Trim()}},"NOTE":"é"}""", Encoding.UTF8.GetString(record.Value!));
        Assert.Equal((" 1", 2), (Encoding.UTF8.GetString(record.Key!), record.Partition));
        Assert.Equal("origin", Assert.Single(record.Headers).Key);
    }

    [Fact]
    public async Task A_key_in_another_encoding_is_the_same_key_for_conflicts_snapshots_and_deletions()
    {
        await servers.CreateAsync("spaced", "id INT PRIMARY KEY, n INT", properties: "FORMAT='JSON', PARTITIONS=3");
        await servers.SendAsync("spaced", " 1", """{"n":1}""", partition: 0);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        const string Increment = "INSERT INTO spaced VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET n = spaced.n + 1";
        await session.AssertAsync("[1|3]", $"{Increment}; {Increment}; SELECT * FROM spaced WHERE id = 1");

        await session.AssertAsync("[1]", "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
        await servers.SendAsync("spaced", "1 ", """{"n":9}""", partition: 0);
        await session.AssertAsync("[1|3]", "TABLE spaced");
        await session.AssertAsync("1", Increment);
        await session.AssertAsync("40001", "COMMIT");

        await servers.SendAsync("spaced", "  1", """{"n":7}""", partition: 1);
        await session.AssertAsync("1", "DELETE FROM spaced");
        var tombstones = (await servers.ReadAsync("spaced")).Where(record => record.Value is null)
            .OrderBy(record => record.Partition);
        Assert.Equal(["1 ", "  1"], tombstones.Select(record => Encoding.UTF8.GetString(record.Key!)));
    }

    [Fact]
    public async Task An_update_is_refused_where_another_format_would_lose_something()
    {
        const string Avro = "VALUE_FORMAT='AVRO', PARTITIONS=1";
        await servers.CreateAsync("avro", "id STRING PRIMARY KEY, n INT, more INT", properties: Avro);
        await servers.First.RunAsync($"CREATE TABLE part ({Columns}) WITH (KAFKA_TOPIC='avro', {Avro});");
        await servers.CreateAsync("bare", Columns, properties: "VALUE_FORMAT='KAFKA', PARTITIONS=1");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("4", "INSERT INTO avro VALUES ('a', 1, 5); UPDATE avro SET n = 2;"
            + "INSERT INTO bare VALUES ('a', 1); UPDATE bare SET n = 2");
        await session.AssertAsync("0A000", "UPDATE part SET n = 3");
        await session.AssertAsync("23502", "UPDATE bare SET n = NULL");
        await session.AssertAsync("[a|2|5|2]", "SELECT avro.*, bare.n FROM avro, bare");
    }

    [Fact]
    public async Task A_deletion_outlasts_compaction_wherever_the_key_has_rows()
    {
        await servers.Client.Admin.CreateTopicAsync("placed", partitions: 3, configs: EagerCompaction);
        await servers.CreateAsync("placed", Columns);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await using var librdkafka =
            servers.Client.CreateProducer(new ProducerOptions { Partitioner = Partitioners.ConsistentRandom });
        await Task.WhenAll(Enumerable.Range(1, 12).Select(id =>
            librdkafka.SendAsync("placed", Encoding.UTF8.GetBytes($"k{id}"), """{"n":1}"""u8.ToArray()).AsTask()));
        await session.AssertAsync("12", "UPDATE placed SET n = n + 1");
        Assert.All(
            await servers.ReadAsync("placed"),
            record => Assert.Equal(Partitioners.Consistent("placed", record.Key, true, 3), record.Partition));

        await session.AssertAsync("12", "INSERT INTO placed SELECT 'k' || g, 3 FROM generate_series(1, 12) g");
        await Task.WhenAll(
            Enumerable.Range(0, 3).Select(partition => servers.SendAsync("placed", "k1", """{"n":4}""", partition)));
        await session.AssertAsync("12", "DELETE FROM placed");
        await servers.WhenPurgedAsync("placed", partitions: 3, (key, _) => key != "~");
        await using var other = await TestSession.OpenAsync(servers.SecondPort);
        await other.AssertAsync("[]", "TABLE placed");
    }

    [Fact]
    public async Task A_table_with_a_key_index_takes_changes_and_truncate_also_removes_unreadable_records()
    {
        var configs = new Dictionary<string, string>
        {
            ["milena.key.index"] = "true",
            ["milena.key.partitioner"] = "crc32",
        };
        await servers.Client.Admin.CreateTopicAsync("indexed", partitions: 3, configs: configs);
        await servers.CreateAsync("indexed", Columns);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await servers.SendAsync("indexed", "junk", "not JSON");
        await session.AssertAsync("9", "INSERT INTO indexed SELECT g, g FROM generate_series(1, 9) g");
        await session.AssertAsync("[x|1]", "UPDATE indexed SET id = 'x' WHERE id = '1' RETURNING *");
        await session.AssertAsync("9", "DELETE FROM indexed");
        Assert.Single(session.Warnings);
        await session.AssertAsync("[]", "TRUNCATE indexed; TABLE indexed");
        Assert.Single(session.Warnings);
    }

    [Fact]
    public async Task A_plain_insert_of_an_existing_key_fails_only_where_the_table_says_so()
    {
        await servers.CreateAsync("replacing", Columns);
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("2", "INSERT INTO replacing VALUES ('a', 1), ('a', 2)");
        await session.AssertAsync(
            "1", "CREATE TABLE strict (id text PRIMARY KEY, n int); INSERT INTO strict TABLE replacing");
        await session.AssertAsync("23505", "INSERT INTO strict VALUES ('b', 1), ('a', 3)");
        await session.AssertAsync("23505", "INSERT INTO strict VALUES ('b', 1), ('b', 2)");
        await session.AssertAsync("[a|2]", "TABLE strict");
        await session.AssertAsync("2", "DELETE FROM strict; INSERT INTO strict VALUES ('a', 4)");
        await session.AssertAsync("[a|4]", "TABLE strict");
    }

    [Fact]
    public async Task A_star_fills_a_table_without_a_key_and_literals_beside_it_get_the_types_of_their_columns()
    {
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.AssertAsync("1", """
            CREATE TABLE pairs (a int, b int); CREATE TABLE padded (a int, b int, c int, d int, e int, f date);
            INSERT INTO pairs VALUES (1, 2)
            """);
        await session.AssertAsync("1", "INSERT INTO padded TABLE pairs");
        await session.AssertAsync("1", "INSERT INTO padded SELECT *, NULL AS c FROM pairs ORDER BY c");
        await session.AssertAsync(
            "1", "INSERT INTO padded SELECT n.*, '3', *, '2027-01-02' FROM pairs n WHERE a = $1", 1);
        await session.AssertAsync("42601", "INSERT INTO pairs SELECT *, NULL FROM pairs");
        await session.AssertAsync("[1|2|3|1|2|2027-01-02]", "SELECT * FROM padded WHERE c IS NOT NULL");
        await session.AssertAsync("1", "INSERT INTO padded SELECT *, '4' AS tag FROM pairs GROUP BY a, b, tag");
        await session.AssertAsync("[4]", "SELECT count(*) FROM padded");
    }

    [Fact]
    public async Task Statements_that_cannot_change_rows_say_why()
    {
        await servers.CreateAsync("events", "id STRING KEY, n INT", "STREAM");
        await servers.CreateAsync("fixed", Columns, "SOURCE TABLE");
        await servers.CreateAsync("plain", Columns);
        var engine = (await servers.First.NodeAsync()).Engine;
        var fixedTable = engine.Find("FIXED");
        var captured = fixedTable with
        {
            Name = "CAPTURED",
            KeyFormat = RowFormat.Captured,
            Exact = new ExactColumns(fixedTable.Keys, fixedTable.Values, PostgresViews.Instance),
        };
        engine.Apply(new AddSource(captured, OrReplace: false), number: 0, text: "");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        (string State, string Sql)[] cases =
        [
            ("42809", "UPDATE events SET n = 1"),
            ("42809", "INSERT INTO events VALUES ('a') ON CONFLICT DO NOTHING"),
            ("42809", "TRUNCATE plain, events"),
            ("42809", "DELETE FROM fixed"),
            ("0A000", "DELETE FROM topics.plain"),
            ("0A000", "DELETE FROM pg_class"),
            ("0A000", "WITH gone AS (DELETE FROM plain RETURNING *) SELECT * FROM gone"),
            ("0", "WITH plain AS (SELECT 1) DELETE FROM plain"),
            ("42809", "INSERT INTO captured VALUES ('a')"),
            ("42809", "TRUNCATE captured"),
            ("0A000", "UPDATE plain SET n = generate_series(1, 2)"),
            ("42P10", "INSERT INTO plain VALUES ('a') ON CONFLICT (n) DO NOTHING"),
            ("42703", "INSERT INTO plain VALUES ('a') ON CONFLICT (id) DO UPDATE SET n = nothing"),
            ("42803", "UPDATE plain SET n = max(n)"),
            ("42804", "UPDATE plain SET n = now()"),
            ("23502", "INSERT INTO plain (n) VALUES (1)"),
            ("[1]", "WITH one AS (SELECT 1 AS update) SELECT update FROM one"),
            ("25006", "BEGIN READ ONLY; DELETE FROM plain"),
        ];
        foreach (var (state, sql) in cases)
        {
            await session.AssertAsync(state, sql);
        }
    }

    [SkippableFact]
    public async Task Cursors_keep_the_rows_that_they_began_with_and_parameters_get_the_types_of_columns()
    {
        await servers.CreateAsync("fetched", Columns);
        Assert.Equal(
            "a|1\na|2\nERROR:  34000\nb|5",
            await PostgresInTest.PsqlAsync(servers.FirstPort, """
                \set QUIET on
                \t on
                PREPARE put AS INSERT INTO fetched VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET n = $3;
                PREPARE move AS UPDATE fetched SET id = $1, n = $2 WHERE n = $3 RETURNING *;
                BEGIN; EXECUTE put('a', 1, 0); DECLARE early CURSOR FOR TABLE fetched;
                SAVEPOINT p; EXECUTE put('a', 0, 2); DECLARE late CURSOR FOR TABLE fetched;
                FETCH ALL early; TABLE fetched; ROLLBACK TO p; FETCH late; ROLLBACK TO p;
                EXECUTE move('b', 5, 1); COMMIT;
                """));
    }
}

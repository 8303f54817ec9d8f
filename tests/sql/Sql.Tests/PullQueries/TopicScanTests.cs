using System.Runtime.CompilerServices;
using System.Text;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;
using Milena.Sql.Testing;
using QueryResult = Milena.Sql.PullQueries.PullQueryResult;

namespace Milena.Sql.Tests.PullQueries;

/// <summary>Tests which records pull queries read, and how many rows they hold in memory.</summary>
public sealed class TopicScanTests
{
    private const string Stream =
        "CREATE STREAM s (id STRING KEY, v INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);";

    [Theory]
    [InlineData("id = 'a'", "a")]
    [InlineData("'a' = t.id AND n > 0", "a")]
    [InlineData("id IN ('b', 'a', 'b')", "b a")]
    [InlineData("n = 1 AND (id = 'c' OR id IN ('a', 'b'))", "c a b")]
    [InlineData("id = CONCAT('a', 'b')", "ab")]
    [InlineData("id > 'a'", null)]
    [InlineData("id = 'a' OR n = 1", null)]
    [InlineData("NOT id = 'a'", null)]
    [InlineData("n = 1", null)]
    public async Task A_table_query_reads_only_the_keys_named_in_WHERE(string where, string? keys)
    {
        var topics = new Topics(0);
        await QueryRowsAsync(
            $"SELECT * FROM t WHERE {where};",
            topics,
            "CREATE TABLE t AS SELECT id, COUNT(*) AS n FROM s GROUP BY id;");
        Assert.Equal(keys?.Split(' ') ?? [null!], topics.Keys);
    }

    [Theory]
    [InlineData("id = 7 AND line = 2", "{\"ID\":7,\"LINE\":2}")]
    [InlineData("id = 7", null)]
    public async Task A_composite_key_lookup_requires_all_key_columns(string where, string? key)
    {
        var topics = new Topics(0);
        await QueryRowsAsync(
            $"SELECT * FROM t WHERE {where};",
            topics,
            "CREATE STREAM two (id INT, line INT) WITH (KAFKA_TOPIC='two', FORMAT='JSON', PARTITIONS=1);",
            "CREATE TABLE t AS SELECT id, line, COUNT(*) AS n FROM two GROUP BY id, line;");
        Assert.Equal([key], topics.Keys);
    }

    [Fact]
    public async Task Each_side_of_a_join_reads_the_keys_that_are_named_for_it()
    {
        var topics = new Topics(0);
        await QueryRowsAsync(
            "SELECT * FROM t a JOIN t b ON a.n = b.n WHERE a.id = 'x' AND b.id = 'y';",
            topics,
            "CREATE TABLE t AS SELECT id, COUNT(*) AS n FROM s GROUP BY id;");
        Assert.Equal(["x", "y"], topics.Keys.Order());
    }

    [Fact]
    public async Task Nothing_more_is_read_once_LIMIT_is_reached()
    {
        var topics = new Topics(int.MaxValue);
        Assert.Equal(3, (await QueryRowsAsync("SELECT * FROM s WHERE v % 2 = 0 LIMIT 3;", topics)).Count);
        Assert.Equal(5, topics.Read);
    }

    [Theory]
    [InlineData("SELECT id FROM s ORDER BY v")]
    [InlineData("SELECT DISTINCT id FROM s")]
    [InlineData("SELECT id FROM s UNION SELECT id FROM s")]
    [InlineData("SELECT id FROM s WHERE v < 3 INTERSECT SELECT id FROM s")]
    [InlineData("SELECT COUNT(*) FROM s GROUP BY id")]
    [InlineData("SELECT COUNT(DISTINCT id) FROM s")]
    [InlineData("SELECT COUNT(*) FROM s WINDOW SESSION (1 SECOND) GROUP BY id")]
    [InlineData("SELECT COUNT(*) FROM s WINDOW HOPPING (SIZE 9 DAYS, ADVANCE BY 1 MILLISECOND)")]
    [InlineData("SELECT a.id FROM s a JOIN s b ON a.id = b.id")]
    [InlineData("SELECT id FROM s WHERE id IN (SELECT id FROM s)")]
    [InlineData("SELECT id FROM s a WHERE EXISTS (SELECT 1 FROM s b WHERE a.id = b.id)")]
    [InlineData("WITH x AS (SELECT * FROM s) SELECT a.id FROM x a CROSS JOIN x b")]
    public async Task A_query_that_keeps_too_many_rows_ends_and_names_the_setting(string query)
    {
        var error = await Assert.ThrowsAsync<SqlException>(
            () => QueryRowsAsync(query + ";", new Topics(int.MaxValue), "SET 'ksql.query.pull.max.rows.held' = '50';"));
        Assert.Contains("more than 50 of them in memory", error.Message, StringComparison.Ordinal);
        Assert.Contains("'ksql.query.pull.max.rows.held'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ORDER_BY_with_LIMIT_does_not_hold_all_rows()
    {
        var rows = await QueryRowsAsync(
            "SELECT v FROM s ORDER BY v DESC LIMIT 2 OFFSET 1;",
            new Topics(10_000),
            "SET 'ksql.query.pull.max.rows.held' = '1100';");
        Assert.Equal([9998, 9997], rows.Select(row => row[0]));
    }

    [Fact]
    public async Task Cancellation_stops_a_scan()
    {
        using var cancellation = new CancellationTokenSource();
        var rows = StartQuery("SELECT COUNT(*) FROM s;", new Topics(int.MaxValue, read =>
        {
            if (read == 100)
            {
                cancellation.Cancel();
            }
        })).Rows;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await rows.ToListAsync(cancellation.Token));
    }

    [Fact]
    public async Task The_columns_are_known_before_anything_is_read()
    {
        var topics = new Topics(1);
        var result = StartQuery("SELECT id, v / 2.0 AS half FROM s WHERE v IN (SELECT v FROM s);", topics);
        Assert.Equal("`ID` STRING, `HALF` DECIMAL(17, 6)", result.Schema);
        Assert.Equal(0, topics.Read);
        Assert.Single(await result.Rows.ToListAsync());
    }

    private static PullQueryResult StartQuery(string query, ITopicReader topics, params string[] statements)
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        foreach (var statement in statements.Prepend(Stream).SelectMany(engine.Parse))
        {
            engine.Execute(statement);
        }

        return engine.RunPullQuery(query, topics);
    }

    private static async Task<List<object?[]>> QueryRowsAsync(
        string query, ITopicReader topics, params string[] statements) =>
        await StartQuery(query, topics, statements).Rows.ToListAsync();

    /// <summary>Has records with the keys and values 0, 1, 2 …, and remembers what was read.</summary>
    private sealed class Topics(int count, Action<int>? onRead = null) : ITopicReader
    {
        public List<string?> Keys { get; } = [];

        /// <summary>The number of records read so far.</summary>
        public int Read { get; private set; }

        public async IAsyncEnumerable<StoredRecord> ReadAsync(
            Source source, byte[]? key, [EnumeratorCancellation] CancellationToken cancellation)
        {
            Keys.Add(key is null ? null : Encoding.UTF8.GetString(key));
            for (var i = 0; i < count; i++)
            {
                cancellation.ThrowIfCancellationRequested();
                Read++;
                onRead?.Invoke(Read);
                yield return new StoredRecord(
                    Encoding.UTF8.GetBytes($"{i}"), Encoding.UTF8.GetBytes($"{{\"V\": {i}}}"), i);
            }

            await Task.CompletedTask;
        }
    }
}

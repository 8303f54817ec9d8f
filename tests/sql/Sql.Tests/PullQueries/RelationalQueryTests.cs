using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Testing;
using Milena.Support;

namespace Milena.Sql.Tests.PullQueries;

/// <summary>
/// Compares joins, groups, windows and subqueries in the PostgreSQL dialect with the PostgreSQL results recorded in
/// <c>relations.txt</c>.
/// </summary>
public sealed partial class RelationalQueryTests
{
    private const string Streams = """
        CREATE STREAM orders (
            id INT, customer INT, city STRING, amount DECIMAL(6, 2), quantity INT, weight DOUBLE, `at` TIMESTAMP, tags ARRAY<STRING>)
          WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
        CREATE STREAM customers (customer INT, name STRING) WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON', PARTITIONS=1);
        """;

    private const string Tables = """
        CREATE TABLE orders (id int, customer int, city text, amount numeric(6, 2), quantity int, weight float8, at timestamp, tags text[]);
        CREATE TABLE customers (customer int, name text);
        """;

    private static readonly ILookup<string, string> Records = """
        orders {"id":1,"customer":1,"city":"Oslo","amount":10.00,"quantity":1,"weight":1.5,"at":1704067200000,"tags":["a","b"]}
        orders {"id":2,"customer":2,"city":"Rome","amount":20.50,"quantity":2,"weight":2,"at":1704110400000,"tags":[]}
        orders {"id":3,"customer":1,"city":"Oslo","amount":null,"quantity":3,"weight":0.25,"at":1704153600000,"tags":["a"]}
        orders {"id":4,"customer":null,"city":null,"amount":7.25,"quantity":1,"weight":null,"at":null,"tags":null}
        orders {"id":5,"customer":2,"city":"Bern","amount":30.00,"quantity":null,"weight":4,"at":1704412800000,"tags":["c",null]}
        orders {"id":6,"customer":9,"city":"Rome","amount":20.50,"quantity":7,"weight":2,"at":1704412800000,"tags":["b"]}
        orders {"id":7,"customer":2,"city":"Oslo","amount":99.99,"quantity":2,"weight":8.75,"at":1704499200500,"tags":["a","c"]}
        customers {"customer":1,"name":"Ann"}
        customers {"customer":2,"name":"Bob"}
        customers {"customer":3,"name":"Cy"}
        """.Split('\n', StringSplitOptions.TrimEntries).Select(line => line.Split(' ', 2)).ToLookup(parts => parts[0], parts => parts[1]);

    private static IEnumerable<(string Query, string[] Rows)> Cases =>
        Case()
            .Matches(
                File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "PullQueries", "relations.txt"))
                    .ReplaceLineEndings("\n"))
            .Select(match => (match.Groups[1].Value, match.Groups[2].Captures.Select(row => row.Value).ToArray()));

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Results_match_PostgreSQL_with_any_number_of_parallel_readers(int readers)
    {
        var engine = CreateEngine();
        var differences = new List<string>();
        foreach (var (query, rows) in Cases)
        {
            differences.AddRange(FindDifferences(query, rows, await QueryAsync(engine, query, new Topics(readers))));
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.True(Cases.Count() > 100);
    }

    [SkippableFact]
    public void The_recorded_results_are_those_of_PostgreSQL()
    {
        Skip.IfNot(
            TestProfile.IsNightly && PostgreSqlServer.IsInstalled, "It runs nightly, where PostgreSQL is installed.");
        using var server = new PostgreSqlServer();
        var script = new StringBuilder($"SET timezone = 'UTC'; {Tables}\n");
        foreach (var (table, json) in Records.SelectMany(table => table.Select(json => (table.Key, json))))
        {
            var row = Time()
                .Replace(
                    json,
                    ms => $"\"{DateTime.UnixEpoch.AddMilliseconds(long.Parse(ms.Value, CultureInfo.InvariantCulture)):O}\"");
            script.AppendLine(
                CultureInfo.InvariantCulture,
                $"INSERT INTO {table} SELECT * FROM json_populate_record(NULL::{table}, '{row}');");
        }

        script.AppendJoin(
            "", Cases.Select(entry => $"\\echo @@\n{entry.Query};\n\\if :ERROR\n\\echo ERROR :SQLSTATE\n\\endif\n"));
        string[] arguments =
        [
            "-XAtq", "-h", "127.0.0.1", "-p", $"{server.Port}", "-U", "postgres", "-P", "null=NULL", "-v",
            "VERBOSITY=sqlstate",
        ];
        using var psql = Process.Start(
            new ProcessStartInfo("psql", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        psql.StandardInput.Write(script);
        psql.StandardInput.Close();
        var results = psql.StandardOutput.ReadToEnd().Split("@@\n")[1..];
        Assert.Equal(Cases.Count(), results.Length);
        Assert.Empty(
            Cases.Zip(results)
                .SelectMany(
                    entry => FindDifferences(entry.First.Query, entry.First.Rows, entry.Second.Split('\n')[..^1])));
    }

    [Theory]
    [InlineData("SELECT g FROM big ORDER BY g")]
    [InlineData("SELECT DISTINCT g FROM big")]
    [InlineData("SELECT DISTINCT ON (g) g FROM big")]
    [InlineData("SELECT count(*) FROM big GROUP BY g")]
    [InlineData("SELECT count(DISTINCT g) FROM big")]
    [InlineData("SELECT string_agg(g::text, ',') FROM big")]
    [InlineData("SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY g) FROM big")]
    [InlineData("SELECT rank() OVER (ORDER BY g) FROM big")]
    [InlineData("SELECT array_agg(g) OVER (ORDER BY g) FROM generate_series(1, 150) g")]
    [InlineData("SELECT 1 FROM orders JOIN big ON g = id")]
    [InlineData("SELECT 1 FROM big a, big b")]
    [InlineData("SELECT ARRAY(SELECT g FROM big)")]
    [InlineData("SELECT 0 EXCEPT ALL SELECT g FROM big")]
    [InlineData(", t(n) AS (SELECT 1 UNION SELECT n + 1 FROM t) SELECT max(n) FROM t")]
    public async Task A_query_over_its_memory_limit_fails_and_releases_its_memory(string query)
    {
        var topics = new Topics(2) { Count = long.MaxValue };
        var error = await Assert.ThrowsAsync<SqlException>(async () => await StartQuery(
            CreateEngine(),
            $"WITH RECURSIVE big AS (SELECT generate_series(1, 9000000000) AS g) {query}",
            topics,
            "100000").Rows.CountAsync());
        Assert.Equal("53200", error.State);
        Assert.Contains("more than 100000 bytes of memory", error.Message, StringComparison.Ordinal);
        Assert.Contains("'ksql.query.pull.max.bytes.held'", error.Message, StringComparison.Ordinal);
        Assert.Equal(0, topics.Memory.ReservedBytes);
    }

    [Fact]
    public async Task The_node_memory_budget_applies_regardless_of_per_query_limits()
    {
        const string query = "SELECT g FROM generate_series(1, 600) g ORDER BY g";
        var engine = CreateEngine();
        var topics = new Topics(1) { Memory = new ServiceMemory(100_000) };
        await using (var first = StartQuery(engine, query, topics, "1000000").Rows.GetAsyncEnumerator())
        {
            Assert.True(await first.MoveNextAsync());
            var error = await Assert.ThrowsAsync<SqlException>(
                async () => await StartQuery(engine, query, topics, "1000000").Rows.CountAsync());
            Assert.Contains($"{ServiceMemory.Setting} (100000)", error.Message, StringComparison.Ordinal);
        }

        Assert.Equal(600, await StartQuery(engine, query, topics, "1000000").Rows.CountAsync());
    }

    [Theory]
    [InlineData("9999.994", "9999.99")]
    [InlineData("9999.995", null)]
    [InlineData("999.995", "1000.00")]
    [InlineData("-0.005", "-0.01")]
    [InlineData("10000", null)]
    [InlineData("1e4", null)]
    [InlineData("0.00499999999999999999999999999999", "0.00")]
    public async Task A_record_with_an_overflowing_decimal_is_dropped_even_if_the_column_is_unused(
        string number, string? amount)
    {
        var engine = CreateEngine();
        var topics = new Topics(1) { Orders = [$"{{\"amount\": {number}}}"] };
        Assert.Equal(amount is null ? [] : [amount], await QueryAsync(engine, "SELECT amount FROM orders", topics));
        Assert.Equal([amount is null ? "0" : "1"], await QueryAsync(engine, "SELECT count(*) FROM orders", topics));
    }

    [Theory]
    [InlineData("SELECT SUM(amount) FROM orders;")]
    [InlineData("SELECT city, SUM(amount) FROM orders GROUP BY city;")]
    public async Task In_the_dialect_of_ksqlDB_a_sum_that_exceeds_its_decimal_type_is_an_error_of_the_statement(
        string query)
    {
        var topics = new Topics(1)
        {
            Orders = ["""{"city":"Oslo","amount":9999.99}""", """{"city":"Oslo","amount":0.01}"""],
        };
        var error = await Assert.ThrowsAsync<SqlException>(
            async () => await CreateEngine().RunPullQuery(query, topics).Rows.CountAsync());
        Assert.Contains("CAST them to", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_join_buffers_its_smaller_side_regardless_of_source_order()
    {
        var topics = new Topics(2) { Orders = Enumerable.Repeat(Records["orders"], 300).SelectMany(orders => orders) };
        foreach (var from in new[] { "orders o, customers c", "customers c, orders o" })
        {
            var rows = await StartQuery(
                CreateEngine(),
                $"SELECT count(*) FROM {from} WHERE o.customer = c.customer",
                topics,
                "5000").Rows.ToListAsync();
            Assert.Equal(1500L, Assert.Single(rows)[0]);
        }
    }

    // Matches a query line, followed by its expected rows, each indented by two spaces.
    [GeneratedRegex(@"^([^#\s].*)\n(?:  (.*)\n)*", RegexOptions.Multiline)]
    private static partial Regex Case();

    // Matches a top-level ORDER BY: only balanced parentheses follow it.
    [GeneratedRegex(@"ORDER BY(?:[^()]|\([^()]*\)|\((?:[^()]|\([^()]*\))*\))*$")]
    private static partial Regex Ordered();

    // Matches a Unix timestamp in milliseconds.
    [GeneratedRegex(@"\d{13}")]
    private static partial Regex Time();

    private static IEnumerable<string> FindDifferences(string query, string[] wanted, string[] rows)
    {
        IEnumerable<string> actual = Ordered().IsMatch(query) ? rows : rows.Order(StringComparer.Ordinal);
        if (wanted.SequenceEqual(actual))
        {
            return [];
        }

        return [$"{query}\n  wanted: {string.Join("; ", wanted)}\n  actual: {string.Join("; ", rows)}"];
    }

    private static Engine CreateEngine()
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        foreach (var statement in engine.Parse(Streams))
        {
            engine.Execute(statement);
        }

        return engine;
    }

    private static Milena.Sql.PullQueries.PullQueryResult StartQuery(
        Engine engine, string query, Topics topics, string? maxBytes = null) =>
        engine.Ask(
            PgParser.ParseSelect(query),
            topics,
            new PgDialect(PlainSession.Of(engine.Catalog)),
            engine.Settings.With(Run.MaxBytesSetting, maxBytes));

    private static async Task<string[]> QueryAsync(Engine engine, string query, Topics topics)
    {
        try
        {
            var result = StartQuery(engine, query, topics);
            var context = PlainSession.Of(engine.Catalog);
            return await result.Rows
                .Select(row => string.Join(
                    '|',
                    row.Zip(
                        result.Columns,
                        (value, column) => value is null ? "NULL" : PgText.Format(value, column.Type, context))))
                .ToArrayAsync();
        }
        catch (SqlException e)
        {
            return [$"ERROR {e.State ?? e.Message}"];
        }
    }

    /// <summary>
    /// Has one partition for each topic, and divides it among several readers where the query allows that.
    /// </summary>
    private sealed class Topics(int readers) : ITopicReader
    {
        public ServiceMemory Memory { get; init; } = new(long.MaxValue);

        public IEnumerable<string> Orders { get; init; } = Records["orders"];

        /// <summary>Overrides the reported record count. Null reports the actual count.</summary>
        public long? Count { get; init; }

        public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
            GetRecords(source).ToAsyncEnumerable();

        public Task<long> CountAsync(Source source, RecordRange range, CancellationToken cancellation) =>
            Task.FromResult(Count ?? GetRecords(source).Length);

        public Task<IReadOnlyList<IAsyncEnumerable<StoredRecord>>> SplitAsync(
            Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation) =>
            Task.FromResult<IReadOnlyList<IAsyncEnumerable<StoredRecord>>>(
                [
                    .. OffsetSpan.Divide([new OffsetSpan(0, 0, GetRecords(source).Length)], readers, keepsPartitions)
                        .Select(
                            part => GetRecords(source)[(int)part[0].FromOffset..(int)part[0].EndOffset].ToAsyncEnumerable())
                ]);

        private StoredRecord[] GetRecords(Source source) =>
            [
                .. (source.Topic == "orders" ? Orders : Records[source.Topic])
                    .Select(json => new StoredRecord(null, Encoding.UTF8.GetBytes(json), 0)),
            ];
    }
}

using System.Collections;
using System.Globalization;
using System.Text;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Limits;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Testing;
using Milena.Sql.Tests.PullQueries;
using Milena.Support;

namespace Milena.Sql.Tests.Columns;

/// <summary>
/// Compares vectorized execution on column batches (the vector path) with row-by-row execution (the row path). Both
/// must produce the same rows, errors and dropped records, with or without the column cache.
/// </summary>
public sealed class VectorPathTests
{
    private const string Items =
        "CREATE STREAM items (n BIGINT, price DECIMAL(12,2), mode STRING) WITH (KAFKA_TOPIC='items', VALUE_FORMAT='JSON', PARTITIONS=1);";

    private static int Rounds => TestProfile.IsNightly ? 150 : 30;

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 3, nightly: 30)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Random_queries_match_the_row_path(int seed)
    {
        var random = new Random(seed);
        var hasIntKeys = seed % 2 == 0;
        var partitions = random.GetItems([1, 3, 12], 1)[0];
        var records = new RandomRecords(random, oddity: (seed % 3) switch { 0 => 0, 1 => 0.01, _ => 0.1 });
        using var logs = new MemoryLogs { ChunkLength = random.GetItems([7, 64, 256], 1)[0] };
        logs.Fill("l", records.Generate(400, partitions, hasIntKeys), partitions, random);
        logs.Fill("r", records.Generate(60, 1, hasIntKeys), 1, random);
        var engine = CreateEngineForRandomRecords(hasIntKeys);
        var succeeded = 0;
        for (var round = 0; round < Rounds; round++)
        {
            // Use parallel readers only for the PostgreSQL dialect. Most ksqlDB aggregates process rows in arrival
            // order, so their last digits would vary between runs.
            var isPostgres = round % 3 > 0;
            logs.Readers = isPostgres && round % 4 == 0 ? 3 : 1;
            var query = new RandomScans(random, isPostgres, hasIntKeys).Next(mayEndEarly: logs.Readers == 1);
            if (random.Next(4) == 0)
            {
                logs.Cache.Clear();
            }

            succeeded += await CompareAsync(engine, query, isPostgres, logs) ? 1 : 0;
        }

        Assert.InRange(succeeded, Rounds / 4, Rounds);
    }

    /// <summary>Also selects subsets of the columns, so that the other columns are validated but not decoded.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Odd_records_are_decoded_and_dropped_as_on_the_row_path(int seed)
    {
        var random = new Random(seed);
        using var logs = new MemoryLogs { ChunkLength = 512 };
        logs.Fill("l", new RandomRecords(random, oddity: 0.2).Generate(800, 2, hasIntKeys: seed % 2 == 0), 2, random);
        var engine = CreateEngineForRandomRecords(hasIntKeys: seed % 2 == 0);
        foreach (var columns in new[]
        {
            "rowoffset",
            "*",
            random.GetItems(["i, d", "b, s", "e, f", "w, ok", "k, tm"], 1)[0],
        })
        {
            logs.Cache.Clear();
            Assert.True(await CompareAsync(engine, $"SELECT {columns} FROM l", isPostgres: true, logs));
        }
    }

    [SkippableTheory]
    [InlineData("SELECT count(*) FROM items")]
    [InlineData(
        "SELECT mode, sum(price * (1 - price)), avg(n), max(price) FROM items WHERE n % 7 < 5 AND mode LIKE 'M%' GROUP BY mode")]
    [InlineData(
        "SELECT x.mode, count(*) FILTER (WHERE y.mode IN ('M1', 'M2')) FROM items x, few y WHERE x.n = y.n GROUP BY 1")]
    public async Task Common_queries_do_not_allocate_an_object_per_row(string query)
    {
        Skip.IfNot(Checkout.Configuration == "Release", "A Debug build allocates where a Release build does not.");
        const int count = 40_000;
        using var logs = new MemoryLogs();
        logs.Fill("items", GenerateItems(count));
        logs.Fill("few", GenerateItems(100));
        var engine = CreateEngine(Items + Items.Replace("items", "few", StringComparison.Ordinal));
        Assert.True(await CompareAsync(engine, query, isPostgres: true, logs));
        logs.Cache.Clear();

        // With one reader, the query runs entirely on this thread. The row path allocates over 100 bytes per row.
        var before = GC.GetAllocatedBytesForCurrentThread();
        await QueryAsync(engine, query, isPostgres: true, logs);
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / count, 0, 50);
    }

    [Fact]
    public async Task Only_the_columns_and_offsets_that_the_cache_lacks_are_fetched()
    {
        using var logs = new MemoryLogs { ChunkLength = 100 };
        logs.Fill("items", GenerateItems(1050));
        var engine = CreateEngine(Items);
        foreach (var (results, batches) in new[]
        {
            ("max(n)", 11),
            ("count(*)", 1),
            ("max(price)", 11),
            ("max(n), min(price)", 1),
        })
        {
            await QueryAsync(engine, $"SELECT {results} FROM items", isPostgres: true, logs);
            Assert.Equal((results, batches), (results, logs.TakeFetched()));
        }
    }

    [Fact]
    public async Task A_new_leader_epoch_or_stream_definition_invalidates_the_cache()
    {
        using var logs = new MemoryLogs { ChunkLength = 100 };
        logs.Fill("items", GenerateItems(300));
        var engine = CreateEngine(Items);
        Assert.True(await CompareAsync(engine, "SELECT sum(n), sum(price) FROM items", isPostgres: true, logs));
        var bytes = logs.Cache.Bytes;

        logs.Fill("items", GenerateItems(600).Skip(300));
        logs.LeaderEpoch++;
        Assert.True(await CompareAsync(engine, "SELECT sum(n), sum(price) FROM items", isPostgres: true, logs));
        engine = CreateEngine(Items.Replace("(12,2)", "(12,1)", StringComparison.Ordinal));
        Assert.True(await CompareAsync(engine, "SELECT sum(n), sum(price) FROM items", isPostgres: true, logs));
        Assert.InRange(logs.Cache.Bytes, 1, bytes);
    }

    [Fact]
    public async Task A_scan_larger_than_the_cache_keeps_its_first_chunks_cached()
    {
        using var logs = new MemoryLogs(cacheBytes: 4000) { ChunkLength = 100 };
        logs.Fill("items", GenerateItems(2000));
        logs.Fill("other", GenerateItems(2000));
        var engine = CreateEngine(Items + Items.Replace("items", "other", StringComparison.Ordinal));
        foreach (var stream in new[] { "items", "other" })
        {
            await QueryAsync(engine, $"SELECT sum(n) FROM {stream}", isPostgres: true, logs);
            Assert.Equal(20, logs.TakeFetched());
            await QueryAsync(engine, $"SELECT sum(n) FROM {stream}", isPostgres: true, logs);
            Assert.InRange(logs.TakeFetched(), 10, 17);
            Assert.InRange(logs.Memory.ReservedBytes, 3000, 4000);
        }

        logs.Cache.DropIdle(TimeSpan.Zero);
        Assert.Equal(0, logs.Memory.ReservedBytes);
    }

    [Fact]
    public async Task The_cache_gives_its_memory_to_a_statement_that_needs_it()
    {
        using var logs = new MemoryLogs(memoryBytes: 64 << 20);
        logs.Fill("items", GenerateItems(50_000));
        await QueryAsync(CreateEngine(Items), "SELECT sum(n) FROM items", isPostgres: true, logs);
        Assert.InRange(logs.Memory.ReservedBytes, 50_000, 200_000);

        using var account = new MemoryAccount(logs.Memory, "The statement");
        account.Add(logs.Memory.MaxBytes - 10_000);
        Assert.Equal(0, logs.Cache.Bytes);
    }

    [Fact]
    public async Task Large_values_are_read_in_pieces_within_a_small_budget()
    {
        using var logs = new MemoryLogs(memoryBytes: 32 << 20);
        logs.Fill(
            "items", Enumerable.Range(0, 400).Select(n => RecordOf($"{{\"mode\":\"{n}{new string('x', 100_000)}\"}}")));
        Assert.True(
            await CompareAsync(
                CreateEngine(Items), "SELECT count(*) FROM items WHERE mode LIKE '1%'", isPostgres: true, logs));
        Assert.NotEqual(0, logs.TakeFetched());
    }

    private static StoredRecord RecordOf(string json) => new(null, Encoding.UTF8.GetBytes(json), 0);

    private static IEnumerable<StoredRecord> GenerateItems(int count) =>
        Enumerable.Range(0, count).Select(n => RecordOf($"{{\"n\":{n},\"price\":{n % 100}.25,\"mode\":\"M{n % 3}\"}}"));

    private static Engine CreateEngineForRandomRecords(bool hasIntKeys)
    {
        var key = hasIntKeys ? "k INT" : "k STRING";
        var rest = $"KEY, {RandomRecords.Columns}) WITH (VALUE_FORMAT='JSON', PARTITIONS=1, KAFKA_TOPIC=";
        return CreateEngine(
            $"CREATE STREAM l ({key} {rest}'l'); CREATE STREAM timed ({key} {rest}'l', TIMESTAMP='b'); CREATE STREAM r ({key} {rest}'r');"
                + $"CREATE TABLE t ({key} PRIMARY {rest}'r');");
    }

    private static Engine CreateEngine(string statements)
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        foreach (var statement in engine.Parse(statements))
        {
            engine.Execute(statement);
        }

        return engine;
    }

    /// <returns>Whether the query succeeds.</returns>
    private static async Task<bool> CompareAsync(Engine engine, string query, bool isPostgres, MemoryLogs logs)
    {
        logs.UsesVectors = false;
        var expected = await QueryAsync(engine, query, isPostgres, logs);
        logs.UsesVectors = true;
        foreach (var run in new[] { "first", "repeated" })
        {
            var actual = await QueryAsync(engine, query, isPostgres, logs);
            var same = expected.Zip(actual).TakeWhile(pair => pair.First == pair.Second).Count();
            Assert.True(
                expected.SequenceEqual(actual),
                $"{query}\n{run} run, {logs.Readers} readers, line {same}\n"
                    + $"rows:    {expected.ElementAtOrDefault(same)}\nvectors: {actual.ElementAtOrDefault(same)}");
            Assert.Equal(logs.Cache.Bytes, logs.Memory.ReservedBytes);
        }

        return !expected[^1].StartsWith("error", StringComparison.Ordinal);
    }

    /// <returns>
    /// The rows, the dropped records and any error, as lines. With parallel readers, order-dependent details are
    /// omitted.
    /// </returns>
    private static async Task<List<string>> QueryAsync(Engine engine, string query, bool isPostgres, MemoryLogs logs)
    {
        var lines = new List<string>();
        try
        {
            var result = isPostgres
                ? engine.Ask(PgParser.ParseSelect(query), logs, new PgDialect(PlainSession.Of(engine.Catalog)))
                : engine.RunPullQuery(query + ";", logs);
            await foreach (var row in result.Rows)
            {
                lines.Add(FormatValue(row));
            }

            // The counter's type is internal to another project.
            object counter = result.Dropped;
            var dropped = (DropReport)counter.GetType().GetMethod("Report")!.Invoke(counter, null)!;
            return logs.Readers > 1
                ? [.. lines.Order(StringComparer.Ordinal), $"dropped {dropped.Total}"]
                : [.. lines, $"dropped {dropped.Total}: {dropped.Last?.Cause} at {dropped.Last?.Offset}"];
        }
        catch (Exception e) when (e is SqlException or ArithmeticException)
        {
            return logs.Readers > 1 ? ["error"] : [.. lines, $"error: {e.Message}"];
        }
    }

    private static string FormatValue(object? value) => value switch
    {
        null => "null",
        IList items => $"[{string.Join(", ", items.Cast<object?>().Select(FormatValue))}]",
        string { Length: > 100 } text => $"{text[..100]}… {text.Length}",
        _ => $"{value.GetType().Name} {Convert.ToString(value, CultureInfo.InvariantCulture)}",
    };
}

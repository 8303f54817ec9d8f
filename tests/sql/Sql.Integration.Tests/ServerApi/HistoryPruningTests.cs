using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;
using Milena.Sql.Testing;
using Milena.Sql.Tests.PullQueries;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Verifies that queries read only the partitions, offsets, time ranges, keys and columns that they need, and that this
/// pruning does not change any result.
/// </summary>
public sealed class HistoryPruningTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int Partitions = 3;
    private const int Records = 600;

    /// <summary>2024-01-01, 0:00 UTC. Records are about a second apart.</summary>
    private const long BeginMs = 1_704_067_200_000;

    private static readonly string[] ComparisonOperators = ["=", "<", "<=", ">", ">=", "<>"];

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 1, nightly: 20)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Pruning_and_several_readers_change_no_result(int seed)
    {
        var random = new Random(seed);
        var topic = $"pruned-{seed}";
        var times = await FillAsync(topic, random);
        var engine = CreateEngine(topic);
        var other = CreateEngine(topic);
        await using var reader = new PullQueryReader(broker.Client)
        {
            MaxReaders = 4,
            RecordsPerReader = 20,
            BlockLength = 8,
        };
        await using var single = new PullQueryReader(broker.Client) { MaxReaders = 1 };
        var pruned = new Counted(reader);
        var unpruned = new Replayed(single);
        var queriesWithRows = 0;
        for (var round = 0; round < 80; round++)
        {
            var source = random.GetItems(["s", "s", "s", "timed", "t"], 1)[0];
            var where = string.Join(
                " AND ", Enumerable.Range(0, random.Next(1, 3)).Select(_ => GenerateCondition(random, times)));
            var query = random.GetItems(
                [
                    $"SELECT rowpartition, rowoffset, v FROM {{0}} WHERE {where}",
                    $"SELECT id, count(*), sum(v), max(rowtime), count(DISTINCT note) FROM {{0}} WHERE {where} GROUP BY id",
                    $"SELECT rowpartition, array_agg(rowoffset) FROM {{0}} WHERE {where} GROUP BY 1",
                    $"SELECT rowpartition, latest_by_offset(v) FROM {{0}} WHERE {where} GROUP BY 1",
                    $"SELECT id, note FROM {{0}} WHERE {where} ORDER BY v DESC, rowpartition, rowoffset LIMIT 7",
                ],
                1)[0];

            // The subquery disables pruning: conditions are not pushed down into it, and * needs every column.
            var everything = $"(SELECT *, rowtime, rowpartition, rowoffset FROM {source}) x";
            var expected =
                await QueryAsync(engine, query.Replace("{0}", everything, StringComparison.Ordinal), unpruned);
            var actual = await QueryAsync(other, query.Replace("{0}", source, StringComparison.Ordinal), pruned);
            Assert.True(
                expected.SequenceEqual(actual),
                $"Seed {seed}, {source}: {query}\n{string.Join("; ", expected)}\n{string.Join("; ", actual)}");

            // The counting wrapper returns single records. Repeat without it to test the path that reads record
            // batches, with an engine that collects its own block statistics.
            actual = await QueryAsync(engine, query.Replace("{0}", source, StringComparison.Ordinal), reader);
            Assert.True(expected.SequenceEqual(actual), $"Seed {seed}, batches of {source}: {query}");
            queriesWithRows += expected.Count > 0 ? 1 : 0;
        }

        Assert.InRange(queriesWithRows, 25, 80);
        Assert.Equal(4, pruned.MaxParts);
    }

    [Fact]
    public async Task Only_the_partitions_offsets_and_times_that_WHERE_allows_are_fetched()
    {
        const string topic = "fetched";
        await broker.Client.Admin.CreateTopicAsync(
            topic, Partitions, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        await using (var producer = broker.Client.CreateProducer(new ProducerOptions()))
        {
            await Task.WhenAll(
                Enumerable.Range(0, 300)
                    .Select(
                        i => SendAsync(producer, topic, "k", $"{{\"v\":{i}}}", i % Partitions, BeginMs + (i * 1000))));
        }

        var engine = CreateEngine(topic);
        await using var reader = new PullQueryReader(broker.Client);
        foreach (var (where, count) in new[]
        {
            ("rowtime >= now() - interval '30 seconds'", 30),
            ("rowtime > '2025-01-01'", 0),
            ("rowpartition IN (0, 2)", 200),
            ("rowoffset BETWEEN 10 AND 19 AND rowpartition = 1", 10),
            ("rowpartition = 7", 0),
            ("95.5 < rowoffset", 12),
        })
        {
            var counted = new Counted(reader);
            Assert.Equal([$"{count}"], await QueryAsync(engine, $"SELECT count(*) FROM s WHERE {where}", counted));
            Assert.Equal((where, count), (where, counted.Read));
        }

        var ksqlReader = new Counted(reader);
        Assert.Equal(
            5,
            await engine.RunPullQuery("SELECT v FROM s WHERE ROWTIME >= '2024-01-01T00:04:55';", ksqlReader)
                .Rows.CountAsync());
        Assert.Equal(5, ksqlReader.Read);
    }

    [Fact]
    public async Task Block_statistics_from_earlier_queries_skip_blocks_until_the_topic_is_recreated()
    {
        const string topic = "summarized";
        var client = broker.Client;
        var engine = CreateEngine(topic);
        await using var reader = new PullQueryReader(client) { BlockLength = 10 };
        await WriteAsync(number => number);

        // Rows excluded by key are not decoded, so the first query collects no statistics for v.
        Assert.Equal(("25", 100), await CountAsync("id = 'k0' AND v >= 50"));
        Assert.Equal(("5", 100), await CountAsync("v BETWEEN 41 AND 45"));

        // The first and last blocks never have complete statistics, so they are always read.
        Assert.Equal(("1", 30), await CountAsync("v = 77"));
        Assert.Equal(("25", 60), await CountAsync("id = 'k1' AND v >= 50"));

        if (TestProfile.IsNightly)
        {
            await client.Admin.DeleteTopicAsync(topic);
            await WriteAsync(_ => 77);
            Assert.Equal(("100", 100), await CountAsync("v = 77"));
        }

        async Task WriteAsync(Func<int, int> valueOf)
        {
            await client.Admin.CreateTopicAsync(
                topic, 1, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
            await using var producer = client.CreateProducer(new ProducerOptions());
            await Task.WhenAll(
                Enumerable.Range(0, 100)
                    .Select(i => SendAsync(producer, topic, $"k{i % 2}", $"{{\"v\":{valueOf(i)}}}", 0, BeginMs)));
        }

        async Task<(string, int)> CountAsync(string where)
        {
            var counted = new Counted(reader);
            return (Assert.Single(await QueryAsync(engine, $"SELECT count(*) FROM s WHERE {where}", counted)),
                counted.Read);
        }
    }

    [Fact]
    public async Task The_idle_copy_of_a_table_is_released_without_another_query()
    {
        await FillAsync("idle", new Random(1));
        await using var reader = new PullQueryReader(broker.Client)
        {
            Memory = new ServiceMemory(64 << 20),
            IdleTimeout = TimeSpan.Zero,
        };
        await QueryAsync(CreateEngine("idle"), "SELECT count(*) FROM t", reader);
        Assert.NotEqual(0, reader.Memory.ReservedBytes);
        await reader.SweepAsync(CancellationToken.None);
        Assert.Equal(0, reader.Memory.ReservedBytes);
    }

    [Fact]
    public async Task A_table_that_does_not_fit_into_memory_is_refused_and_its_copy_is_dropped()
    {
        await FillAsync("too-large", new Random(1));
        await using var reader = new PullQueryReader(broker.Client) { Memory = new ServiceMemory(500) };
        var error = await Assert.ThrowsAsync<SqlException>(
            () => QueryAsync(CreateEngine("too-large"), "SELECT count(*) FROM t", reader));
        Assert.Equal(("53200", 0), (error.State, reader.Memory.ReservedBytes));
        Assert.Contains("too-large", error.Message, StringComparison.Ordinal);
    }

    private static Engine CreateEngine(string topic)
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        var columnsAndOptions = $"v INT, note STRING, made BIGINT, seen TIMESTAMP) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON', PARTITIONS={Partitions}";
        foreach (var statement in engine.Parse(
            $"CREATE STREAM s (id STRING KEY, {columnsAndOptions}); CREATE STREAM timed (id STRING KEY, {columnsAndOptions}, TIMESTAMP='made');"
                + $"CREATE TABLE t (id STRING PRIMARY KEY, {columnsAndOptions});"))
        {
            engine.Execute(statement);
        }

        return engine;
    }

    private static string GenerateCondition(Random random, List<long> times)
    {
        string Sign() => ComparisonOperators[random.Next(ComparisonOperators.Length)];
        string Key() => $"'k{random.Next(14)}'";
        long Ms() => times[random.Next(times.Count)] + random.Next(-1, 2);
        string Time() =>
            $"'{DateTime.UnixEpoch.AddMilliseconds(Ms()).AddMicroseconds(random.Next(2) * 500):yyyy-MM-dd HH:mm:ss.ffffff}'";
        string Offset() => (random.Next(-10, 2 * Records / Partitions) / 2m).ToString(CultureInfo.InvariantCulture);
        return random.Next(22) switch
        {
            0 or 1 => $"rowtime {Sign()} {Time()}",
            2 => $"timestamp {Time()} {Sign()} rowtime",
            3 => $"rowtime {(random.Next(4) == 0 ? "NOT " : "")}BETWEEN {Time()} AND {Time()}",
            4 => $"rowtime > now() - interval '{random.Next(300)} seconds'",
            5 => $"rowoffset {Sign()} {Offset()}",
            6 => $"{Offset()} {Sign()} rowoffset",
            7 => $"rowpartition {Sign()} {random.Next(Partitions + 1)}",
            8 => $"rowpartition IN ({random.Next(Partitions)}, {(random.Next(2) == 0 ? "NULL" : "2")})",
            9 => $"id {Sign()} {Key()}",
            10 => random.Next(2) == 0 ? $"id IN ({Key()}, {Key()})" : $"id = ANY (ARRAY[{Key()}, {Key()}])",
            11 => random.GetItems(
                [
                    "id IS NULL",
                    "rowtime > NULL",
                    "rowoffset % 3 = rowpartition",
                    "rowoffset::text > '5'",
                    "note LIKE '%1'",
                ],
                1)[0],
            12 => $"v {Sign()} {random.Next(100)}",
            13 => $"NOT ({GenerateCondition(random, times)})",
            14 or 15 or 16 => $"made {Sign()} {Ms()}",
            17 => $"made BETWEEN {Ms()} AND {Ms()} + v",
            18 or 19 => $"{Time()}::timestamptz {Sign()} seen",
            _ => $"({GenerateCondition(random, times)} OR {GenerateCondition(random, times)})",
        };
    }

    private static async Task<List<string>> QueryAsync(Engine engine, string query, ITopicReader topics)
    {
        var context = PlainSession.Of(engine.Catalog, now: DateTimeOffset.FromUnixTimeMilliseconds(BeginMs + 300_000));
        var rows = await engine.Ask(PgParser.ParseSelect(query), topics, new PgDialect(context)).Rows
            .Select(
                row => string.Join(
                    ' ', row.Select(value => value is List<object?> items ? string.Join(',', items) : value)))
            .ToListAsync();
        return query.Contains("ORDER BY", StringComparison.Ordinal) ? rows : [.. rows.Order(StringComparer.Ordinal)];
    }

    private static Task SendAsync(
        Producer producer, string topic, string? key, string? value, int partition, long timeMs)
    {
        var keyBytes = key is null ? null : Encoding.UTF8.GetBytes(key);
        var valueBytes = value is null ? null : Encoding.UTF8.GetBytes(value);
        var timestamp = DateTimeOffset.FromUnixTimeMilliseconds(timeMs);
        return producer.SendAsync(topic, keyBytes, valueBytes, partition: partition, timestamp: timestamp).AsTask();
    }

    /// <summary>
    /// Writes out-of-order records, unreadable records, tombstones and aborted transactions, then deletes the first
    /// records of partition 0.
    /// </summary>
    /// <returns>The timestamps.</returns>
    private async Task<List<long>> FillAsync(string topic, Random random)
    {
        var client = broker.Client;
        await client.Admin.CreateTopicAsync(
            topic,
            Partitions,
            configs: new Dictionary<string, string> { ["retention.ms"] = "-1", ["index.interval.bytes"] = "100" });
        await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = topic });
        var times = new List<long>();
        var sent = new List<Task>();
        for (var batch = 0; batch < 6; batch++)
        {
            await using var transaction = await producer.BeginTransactionAsync();
            for (var i = 0; i < Records / 6; i++)
            {
                var jitterMs = random.Next(10) == 0 ? random.Next(-300_000, 300_000) : random.Next(3000);
                times.Add(BeginMs + (times.Count * 1000) + jitterMs);
                var made = random.Next(20) == 0 ? BeginMs + random.Next(Records * 1000) : times[^1];
                var seen = batch == 1 ? "null" : $"{BeginMs + (Records * 1000) - (times.Count * 1000)}";
                var value = random.Next(25) switch
                {
                    0 => null,
                    1 => "{\"v\": 1, \"note\": ",
                    2 => "{\"v\": 1, \"made\": \"never\"}",
                    3 => $"{{\"NOTE\": \"n\\u0031\", \"note\": \"other\", \"V\": null, \"made\": {made}}}",
                    _ => $"{{\"v\": {random.Next(100)}, \"note\": \"n{random.Next(20)}\", \"made\": {made}, \"seen\": {seen}}}",
                };

                // Each key stays in one partition, so that the table is well defined. The partition is deliberately
                // not derived from the key's hash.
                var key = random.Next(13);
                sent.Add(SendAsync(producer, topic, key == 12 ? null : $"k{key}", value, key % Partitions, times[^1]));
            }

            await Task.WhenAll(sent);
            await (batch is 2 or 5 ? transaction.AbortAsync() : transaction.CommitAsync());
        }

        // Transaction markers may be written after the commit or abort returns.
        await using var committed = client.CreateConsumer<byte[], byte[]>(
            options: new ConsumerOptions { ReadCommitted = true });
        await using var all = client.CreateConsumer<byte[], byte[]>();
        List<TopicPartition> partitions =
            [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(topic, partition))];
        await Wait.WhenAsync(
            broker.NextChange,
            async () => (await committed.EndOffsetsAsync(partitions)).Values.Sum()
                == (await all.EndOffsetsAsync(partitions)).Values.Sum(),
            expected: "all transactions have ended");
        await client.Admin.DeleteRecordsAsync(partitions[0], 17);
        return times;
    }

    /// <summary>Reads each source whole and once, and then responds from memory.</summary>
    private sealed class Replayed(ITopicReader topics) : ITopicReader
    {
        private readonly Dictionary<string, List<StoredRecord>> _read = [];

        public async IAsyncEnumerable<StoredRecord> ReadAsync(
            Source source, byte[]? key, [EnumeratorCancellation] CancellationToken cancellation)
        {
            _read[source.Name] = _read.GetValueOrDefault(source.Name)
                ?? await topics.ReadAsync(source, null, cancellation).ToListAsync(cancellation);
            foreach (var record in _read[source.Name])
            {
                yield return record;
            }
        }
    }

    /// <summary>Counts the records that a query reads, and the parallel parts that the read is split into.</summary>
    private sealed class Counted(ITopicReader topics) : ITopicReader
    {
        private int _read;

        public int Read => _read;

        public int MaxParts { get; private set; }

        public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
            topics.ReadAsync(source, key, cancellation);

        public async Task<IReadOnlyList<IAsyncEnumerable<StoredRecord>>> SplitAsync(
            Source source, RecordRange range, bool keepsPartitions, CancellationToken cancellation)
        {
            var parts = await topics.SplitAsync(source, range, keepsPartitions, cancellation);
            MaxParts = Math.Max(MaxParts, parts.Count);
            return [.. parts.Select(part => part.Where(_ => Interlocked.Increment(ref _read) > 0))];
        }
    }
}

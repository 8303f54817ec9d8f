using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Sql.Columns;
using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Running;
using Milena.Sql.Testing;
using Milena.Sql.Tests.PullQueries;
using Milena.Support;
using Milena.Wire;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A query has the same result through a key index as by a scan.</summary>
[Trait("Set", "Full")]
public sealed class KeyLookupTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int Partitions = 3;

    private static readonly Dictionary<string, string> IndexedTopicConfigs = new()
    {
        [KeyIndexes.Setting] = "true",
        ["retention.ms"] = "-1",
    };

    /// <summary>
    /// The key types under test. Where the format allows it, the keys include unreadable keys and different encodings
    /// of the same value.
    /// </summary>
    private static readonly Dictionary<string, KeyKind> Kinds = new()
    {
        ["string"] = new(
            "STRING", "KAFKA", UsesIndex: true, [.. Texts("a", "A", "a ", "", "é", "1", "\uFFFD"), [0xff], [0xfe]],
            [
                "'a'", "'A'", "'a '", "''", "'é'", "'1'", "1", "'\uFFFD'", "'none'", "NULL", "lower('A')",
                "CAST('a ' AS char(2))",
            ]),
        ["int"] = new(
            "INT", "KAFKA", UsesIndex: true, [Int(0), Int(1), Int(2), Int(-1), Int(int.MaxValue), Long(1), []],
            ["0", "1", "2", "-1", "2147483647", "4294967297", "1.0", "1.5", "'1'", "1 + 1", "'4294967297'", "NULL"]),
        ["bigint"] = new(
            "BIGINT",
            "KAFKA",
            UsesIndex: true,
            [Long(0), Long(1), Long(-1), Long(1L << 53), Long((1L << 53) + 1), Int(1)],
            [
                "0", "1", "-1", "7", "9007199254740992", "9007199254740993",
                "CAST(9007199254740992 AS double precision)", "9.007199254740992e15",
            ]),
        ["bytes"] = new(
            "BYTES",
            "KAFKA",
            UsesIndex: true,
            [[], [0], [0xff], [0xfe]],
            ["''", @"'\x00'", @"'\xff'", "TO_BYTES('fe', 'hex')"]),
        ["double"] = new(
            "DOUBLE",
            "KAFKA",
            UsesIndex: false,
            [Long(0), Long(long.MinValue), Long(0x3ff0L << 48)],
            ["0", "0.0", "1", "1.0"]),
        ["json"] = new(
            "STRING", "JSON", UsesIndex: false, Texts("\"a\"", " \"a\" ", "\"\\u0061\"", "\"b\""), ["'a'", "'b'"]),
        ["delimited"] = new("INT", "DELIMITED", UsesIndex: false, Texts("1", "01", "\"1\"", "2"), ["1", "2"]),
    };

    public static TheoryData<string, int> Cases
    {
        get
        {
            var cases = new TheoryData<string, int>();
            foreach (var seed in TestProfile.Seeds(usual: 1, nightly: 10))
            {
                Kinds.Keys.ToList().ForEach(kind => cases.Add(kind, seed));
            }

            return cases;
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Index_lookups_return_the_same_results_as_scans(string name, int seed)
    {
        var kind = Kinds[name];
        var random = new Random(seed);
        var topic = $"lookup-{name}-{seed}";
        var engine = CreateEngine(topic, kind);
        await broker.Client.Admin.CreateTopicAsync(topic, Partitions, configs: IndexedTopicConfigs);
        await using var reader = new PullQueryReader(broker.Client) { BlockLength = 8 };
        await using var transactional = broker.Client.CreateProducer(new ProducerOptions { TransactionalId = topic });
        await using var plain = broker.Client.CreateProducer(new ProducerOptions());
        var written = 0;
        for (var batch = 0; batch < 4; batch++)
        {
            await using var transaction = await transactional.BeginTransactionAsync();
            await Task.WhenAll(WriteAsync(transactional, 20), WriteAsync(plain, 10));
            await (batch % 2 == 1 ? transaction.AbortAsync() : transaction.CommitAsync());
        }

        await WhenStableAsync(topic);
        await broker.Client.Admin.DeleteRecordsAsync(
            new TopicPartition(topic, Murmur2Hash.PartitionOf(kind.Keys[0], Partitions)), 3);
        await using (var open = await transactional.BeginTransactionAsync())
        {
            // The non-transactional records follow the open transaction, so a scan does not show them yet.
            await WriteAsync(transactional, 2);
            await WriteAsync(plain, 20);
            await CompareAsync(kind.UsesIndex, rounds: kind.UsesIndex ? 80 : 10);
            await open.CommitAsync();
        }

        await WhenStableAsync(topic);
        await CompareAsync(kind.UsesIndex, rounds: kind.UsesIndex ? 40 : 5);

        // Without the index, a key may be in any partition.
        await broker.Client.Admin.AlterConfigsAsync(
            ConfigResource.Topic(topic), [ConfigChange.Set(KeyIndexes.Setting, "false")]);
        await WhenIndexIsOffAsync(topic);
        await Task.WhenAll(kind.Keys.Select(key => plain.SendAsync(topic, key, NextValue(0), partition: 0).AsTask()));
        await CompareAsync(usesIndex: false, rounds: 5, sources: ["s"]);

        byte[] NextValue(int partition) => Encoding.UTF8.GetBytes($$"""{"p": {{partition}}, "v": {{written++}}}""");

        Task WriteAsync(Producer producer, int count) => Task.WhenAll(random.GetItems(kind.Keys, count).Select(key =>
        {
            var value = random.Next(10) switch
            {
                0 => null,
                1 => "{"u8.ToArray(),
                _ => NextValue(Murmur2Hash.PartitionOf(key, Partitions)),
            };
            return producer.SendAsync(topic, key, value).AsTask();
        }));

        async Task CompareAsync(bool usesIndex, int rounds, string[]? sources = null)
        {
            await using var scanning = new PullQueryReader(broker.Client);
            var fullScan = new Scanned(scanning);
            var observed = new Observed(reader);
            var withRows = 0;
            for (var round = 0; round < rounds; round++)
            {
                var isPostgres = random.Next(2) == 0;
                var source = random.GetItems(sources ?? ["s", "t"], 1)[0];
                var where = GenerateCondition(random, kind)
                    + random.GetItems(["", "", " AND v % 2 = 0", $" AND v > {random.Next(written)}"], 1)[0];

                // The subquery forces a full scan, because conditions are not pushed down into it.
                var order = source == "t" ? " ORDER BY v" : "";
                var expected = await QueryAsync(
                    engine, $"SELECT p, v FROM (SELECT * FROM {source}) x WHERE {where}{order}", isPostgres, fullScan);
                var query = $"SELECT p, v FROM {source} WHERE {where}{order}";
                var actual = await QueryAsync(engine, query, isPostgres, observed);
                Assert.True(
                    expected == actual, $"{(isPostgres ? "PostgreSQL" : "ksqlDB")}: {query}\n{expected}\n{actual}");
                withRows += expected is "" or "error" ? 0 : 1;
            }

            var minLookups = usesIndex ? rounds / 8 : 0;
            var maxLookups = usesIndex ? rounds : 0;
            Assert.InRange(observed.Lookups, minLookups, maxLookups);
            Assert.InRange(withRows, rounds / 8, rounds);
        }
    }

    [Fact]
    public async Task Keys_with_many_pages_keep_the_order_of_their_partition()
    {
        const string topic = "lookup-pages";
        await broker.Client.Admin.CreateTopicAsync(topic, 1, configs: IndexedTopicConfigs);
        await Task.WhenAll(
            Enumerable.Range(0, 3000)
                .Select(i => broker.Client.SendAsync(topic, $"k{i % 3}", $$"""{"p":0,"v":{{i}}}""").AsTask()));
        await using var reader = new PullQueryReader(broker.Client) { Memory = new ServiceMemory(64 << 20) };
        var observed = new Observed(reader);
        var found = await QueryAsync(
            CreateEngine(topic, Kinds["string"]),
            "SELECT p, v FROM s WHERE id IN ('k2', 'k0') AND rowoffset BETWEEN 5 AND 2900",
            isPostgres: true,
            observed);
        Assert.Equal(string.Join("; ", Enumerable.Range(5, 2896).Where(i => i % 3 != 1).Select(i => $"0 {i}")), found);
        Assert.Equal((1, 0), (observed.Lookups, reader.Memory.ReservedBytes));
    }

    [Fact]
    public async Task A_broker_without_ReadKey_is_probed_once_and_then_scanned()
    {
        const string topic = "lookup-kafka";
        await broker.Client.Admin.CreateTopicAsync(topic, 1, configs: IndexedTopicConfigs);
        await broker.Client.SendAsync(topic, "a", """{"p":0,"v":7}""");
        var transport = new WithoutKeyReads();
        await using var client = MilenaClient.Connect(transport, broker.BootstrapServers);
        await using var reader = new PullQueryReader(client);
        foreach (var source in new[] { "s", "t" })
        {
            Assert.Equal(
                "0 7",
                await QueryAsync(
                    CreateEngine(topic, Kinds["string"]), $"SELECT p, v FROM {source} WHERE id = 'a'", true, reader));
        }

        Assert.Equal(1, transport.Refused);
    }

    private static byte[][] Texts(params string[] texts) => Array.ConvertAll(texts, Encoding.UTF8.GetBytes);

    private static byte[] Int(int number) => Long(number)[sizeof(int)..];

    private static byte[] Long(long number)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return bytes;
    }

    private static string GenerateCondition(Random random, KeyKind kind)
    {
        var values = random.GetItems(kind.Literals, 3);
        return random.Next(7) switch
        {
            0 => $"{values[0]} = id",
            1 => $"id IN ({string.Join(", ", values)})",
            2 => $"(id = {values[0]} OR id = {values[1]})",
            3 => $"id = ANY (ARRAY[{values[0]}, {values[1]}])",
            _ => $"id = {values[0]}",
        };
    }

    private static Engine CreateEngine(string topic, KeyKind kind)
    {
        using var host = new TestHost();
        var engine = new Engine(host, new Dictionary<string, string>());
        var rest = $"KEY, p INT, v INT) WITH (KAFKA_TOPIC='{topic}', KEY_FORMAT='{kind.Format}', VALUE_FORMAT='JSON', PARTITIONS={Partitions});";
        foreach (var statement in engine.Parse(
            $"CREATE STREAM s (id {kind.Type} {rest} CREATE SOURCE TABLE t (id {kind.Type} PRIMARY {rest}"))
        {
            engine.Execute(statement);
        }

        return engine;
    }

    /// <returns>
    /// The rows sorted by partition, in their original order within a partition. Returns "error" for a rejected query,
    /// because some literals are valid in only one dialect.
    /// </returns>
    private static async Task<string> QueryAsync(Engine engine, string query, bool isPostgres, ITopicReader topics)
    {
        try
        {
            var result = isPostgres
                ? engine.Ask(PgParser.ParseSelect(query), topics, new PgDialect(PlainSession.Of(engine.Catalog)))
                : engine.RunPullQuery($"{query};", topics);
            return string.Join(
                "; ", (await result.Rows.ToListAsync()).OrderBy(row => row[0]).Select(row => string.Join(' ', row)));
        }
        catch (SqlException)
        {
            return "error";
        }
    }

    /// <summary>Waits for the transaction markers, which may be written after the commit or abort returns.</summary>
    private Task WhenStableAsync(string topic)
    {
        return Wait.WhenAsync(
            broker.NextChange,
            async () => await SumEndOffsetsAsync(readCommitted: true) == await SumEndOffsetsAsync(readCommitted: false),
            expected: "no transaction is open");

        async Task<long?> SumEndOffsetsAsync(bool readCommitted) =>
            (await broker.Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, readCommitted))
                .Values.Sum(end => end.Offset);
    }

    /// <summary>
    /// Polls every partition, because each applies the setting independently and without notification.
    /// </summary>
    private async Task WhenIndexIsOffAsync(string topic)
    {
        await using var probe = new PullQueryReader(broker.Client);
        foreach (var key in Enumerable.Range(0, 100)
            .Select(Int)
            .DistinctBy(key => Murmur2Hash.PartitionOf(key, Partitions)))
        {
            await Wait.UntilAsync(async () => !await probe.HasKeyIndexAsync(topic, key, CancellationToken.None));
        }
    }

    private sealed record KeyKind(string Type, string Format, bool UsesIndex, byte[][] Keys, string[] Literals);

    /// <summary>Scans each source once, and has no index.</summary>
    private sealed class Scanned(ITopicReader topics) : ITopicReader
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

    /// <summary>Counts the reads that the key index serves.</summary>
    private sealed class Observed(PullQueryReader topics) : ITopicReader
    {
        public int Lookups { get; private set; }

        public ILogReader Logs => topics;

        public IAsyncEnumerable<StoredRecord> ReadAsync(Source source, byte[]? key, CancellationToken cancellation) =>
            topics.ReadAsync(source, key, cancellation);

        public async Task<IAsyncEnumerable<StoredRecord>?> LookUpAsync(
            Source source, IReadOnlyList<byte[]> keys, RecordRange range, CancellationToken cancellation)
        {
            var records = await topics.LookUpAsync(source, keys, range, cancellation);
            Lookups += records is null ? 0 : 1;
            return records;
        }
    }

    private sealed class WithoutKeyReads : ITransport
    {
        private readonly TcpTransport _inner = new();

        public int Refused { get; private set; }

        public bool RespondsInOrder => true;

        public async Task<IBrokerConnection> ConnectAsync(
            string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
            new Connection(this, await _inner.ConnectAsync(host, port, clientId, timeout, cancellation));

        public ValueTask DisposeAsync() => _inner.DisposeAsync();

        private sealed class Connection(WithoutKeyReads transport, IBrokerConnection inner) : IBrokerConnection
        {
            public bool IsClosed => inner.IsClosed;

            public short VersionOf(ApiKey key) => inner.VersionOf(key);

            public Task<Answer<T>> AskAsync<T>(
                ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
                where T : IResponseMessage
            {
                if (key != ApiKey.ReadKey)
                {
                    return inner.AskAsync<T>(key, request, timeout, cancellation);
                }

                transport.Refused++;
                throw new NotSupportedException();
            }

            public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
                inner.TellAsync(key, request, cancellation);

            public ValueTask DisposeAsync() => inner.DisposeAsync();
        }
    }
}

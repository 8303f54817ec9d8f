using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;
using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Elasticsearch;
using Milena.Connectors.Http;
using Milena.Connectors.Jdbc;
using Milena.Connectors.Tests.Elasticsearch;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.S3;
using Milena.Support;

namespace Milena.Connectors.Tests.Failover;

/// <summary>
/// Tests sinks that store offsets in their target system. At each forced cutover, the sink has already written records
/// that the mirror never received, and new records reuse their offsets (a fork).
/// </summary>
[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class SinkFailoverTests(TestStores stores, OpenSearchServer openSearch)
    : IClassFixture<OpenSearchServer>, IAsyncLifetime
{
    private const int FlushSize = 5;

    private static readonly Dictionary<string, Func<SinkFailoverTests, Task<Target>>> Targets = new()
    {
        ["JDBC, stored offsets"] = test => test.CreateDatabaseTargetAsync(("milena.exactly.once", "true")),
        ["JDBC, offsets as keys"] = test =>
            test.CreateDatabaseTargetAsync(("pk.mode", "kafka"), ("insert.mode", "upsert")),
        ["objects by count"] = test => test.CreateObjectStoreTargetAsync(isByClock: false),
        ["objects by clock"] = test => test.CreateObjectStoreTargetAsync(isByClock: true),
        ["Iceberg"] = test => test.CreateIcebergTargetAsync(),
        ["Elasticsearch, ids"] = test => test.CreateSearchTargetAsync(hasKeys: false),
        ["Elasticsearch, versions"] = test => test.CreateSearchTargetAsync(hasKeys: true),
        ["ClickHouse, tokens"] = test => test.CreateClickHouseTargetAsync(),
        ["HTTP, idempotency keys"] = test => test.CreateHttpTargetAsync(request => request.Headers["Idempotency-Key"]),
        ["HTTP, offsets in addresses"] = test => test.CreateHttpTargetAsync(request => request.Path),
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-failover-").FullName;
    private readonly List<IAsyncDisposable> _servers = [];

    /// <summary>The delivery guarantee of a sink.</summary>
    private enum Promise
    {
        ExactlyOnce,
        AtLeastOnce,
        NewestOfEachKey,
    }

    public static IEnumerable<object[]> Cases =>
        Targets.Keys.SelectMany(sink => TestProfile.Seeds(1, 12).Select(seed => new object[] { sink, seed }));

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public async Task No_record_is_skipped_overwritten_or_duplicated_across_failovers_and_a_recreated_topic(
        string sink, int seed)
    {
        var random = new Random(seed);
        var target = await Targets[sink](this);
        var log = new ForkedLog(target.Connector, target.Settings);
        var start = 0;
        log.Append(4 * FlushSize);
        await log.RunTaskAsync(committed: 0);

        for (var failover = 0; failover < 2; failover++)
        {
            // On odd seeds, the mirror's log ends within a flushed batch; on even seeds, at any offset. The mirrored
            // consumer offset is at or before that end.
            var committed = start + (FlushSize * random.Next(2));
            start = committed + (seed % 2 == 0 ? random.Next(2 * FlushSize) : FlushSize + random.Next(1, FlushSize));
            log.Fork(start);
            if (random.Next(2) == 0)
            {
                await log.RunTaskAsync(committed);
            }

            log.Append(FlushSize);
            await log.RunTaskAsync(committed);
            log.Append(3 * FlushSize);
            await log.RunTaskAsync(committed);
            if (target.Promise == Promise.AtLeastOnce)
            {
                // Time-rotated objects are not closed at a fork, so only a task that starts there completes the last
                // one.
                await log.RunTaskAsync(start);
            }
        }

        // The worker presents a recreated topic as a fork at offset 0.
        log.Fork(0);
        log.Append(2 * FlushSize);
        await log.RunTaskAsync(committed: 0);

        var all = Enumerable.Range(0, log.Written);
        var found = (await target.ReadIdsAsync()).Order();
        var expected = target.Promise == Promise.NewestOfEachKey ? all.TakeLast(ForkedLog.KeyCount) : all;
        var actual = target.Promise == Promise.AtLeastOnce ? found.Distinct() : found;
        Assert.Equal(expected, actual);
    }

    [SkippableFact]
    public async Task A_document_with_the_version_of_an_unknown_fork_fails_the_task()
    {
        Skip.IfNot(TestProfile.IsNightly, "Only a real server names the versions.");
        var target = await CreateSearchTargetAsync(hasKeys: true);
        var log = new ForkedLog(target.Connector, target.Settings);
        log.Fork(0);
        log.Append(ForkedLog.KeyCount);
        await log.RunTaskAsync(committed: 0);
        log.ForgetForks();
        log.Append(1);

        var error = await Assert.ThrowsAsync<ConnectException>(() => log.RunTaskAsync(committed: ForkedLog.KeyCount));

        Assert.Contains("has the version 180000000000000000", error.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_table_with_the_offset_of_an_unknown_fork_fails_the_task()
    {
        var target = await CreateIcebergTargetAsync();
        var log = new ForkedLog(target.Connector, target.Settings);
        log.Fork(0);
        log.Append(FlushSize);
        await log.RunTaskAsync(committed: 0);
        log.ForgetForks();
        log.Append(1);

        var error = await Assert.ThrowsAsync<ConnectException>(() => log.RunTaskAsync(committed: FlushSize));

        Assert.Contains("has reached the offset 180000000000000005", error.Message, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData("JDBC, stored offsets")]
    [InlineData("Iceberg")]
    public async Task A_table_with_the_offset_of_a_newer_fork_fails_the_task(string sink)
    {
        var target = await Targets[sink](this);
        var log = new ForkedLog(target.Connector, target.Settings) { IgnoresSeeks = true };
        log.Fork(0);
        log.Fork(0);
        log.Append(FlushSize);
        await log.RunTaskAsync(committed: 0);
        log.ForgetLastFork();
        log.Append(1);

        var error = await Assert.ThrowsAsync<ConnectException>(() => log.RunTaskAsync(committed: FlushSize));

        Assert.Contains("the offset 180000000100000005", error.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task The_object_source_reads_on_after_the_topic_of_its_objects_was_recreated()
    {
        var store = await CreateStoreAsync();
        var log = new ForkedLog(store.Sink, SettingsOf(store, ("format.class", "JsonFormat")));
        var source = new S3.TestSource(store);
        log.Append(2 * FlushSize);
        await log.RunTaskAsync(committed: 0);
        var ids = (await source.ReadIdsAsync()).ToList();

        log.Fork(0);
        log.Append(FlushSize);
        await log.RunTaskAsync(committed: 0);
        ids.AddRange(await source.ReadIdsAsync(max: 2));
        ids.AddRange(await source.ReadIdsAsync());

        Assert.Equal(Enumerable.Range(0, log.Written), ids.Select(id => (int)id));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
        Directory.Delete(_folder, recursive: true);
    }

    private static int ParseId(string json) => (int)JsonNode.Parse(json)!["id"]!;

    private static (string, string)[] SettingsOf(TestStore store, params (string, string)[] more) =>
        [.. store.Settings.Select(setting => (setting.Key, setting.Value!)), ("flush.size", $"{FlushSize}"), .. more];

    private Task<Target> CreateDatabaseTargetAsync(params (string, string)[] settings)
    {
        var file = Path.Combine(_folder, "shop.db");
        File.WriteAllBytes(file, []);
        return Task.FromResult(
            new Target(
                new JdbcSinkConnector(),
                [("connection.url", $"jdbc:sqlite:{file}"), ("auto.create", "true"), .. settings],
                ReadAsync));

        async Task<IEnumerable<int>> ReadAsync()
        {
            await using var connection = new SqliteConnection($"Data Source={file};Pooling=false");
            await connection.OpenAsync();
            await using var command = new SqliteCommand("SELECT json_group_array(id) FROM orders", connection);
            return JsonNode.Parse((string)(await command.ExecuteScalarAsync())!)!.AsArray().GetValues<int>();
        }
    }

    private Task<TestStore> CreateStoreAsync() =>
        stores.CreateAsync(TestProfile.IsNightly ? TestStores.Amazon : TestStores.Google);

    private async Task<Target> CreateObjectStoreTargetAsync(bool isByClock)
    {
        var store = await CreateStoreAsync();
        var settings = SettingsOf(
            store, ("format.class", "JsonFormat"), ("rotate.interval.ms", isByClock ? "86400000" : "-1"));
        return new Target(store.Sink, settings, ReadAsync, isByClock ? Promise.AtLeastOnce : Promise.ExactlyOnce);

        async Task<IEnumerable<int>> ReadAsync()
        {
            using var bucket = store.Open("");
            var listing = await bucket.ListAsync("", () => { }, default);
            var objects = await Task.WhenAll(listing.Select(listed => bucket.FindAsync(listed.Name, default)));
            return objects.SelectMany(found => Encoding.UTF8.GetString(found!.Bytes).Split('\n')[..^1]).Select(ParseId);
        }
    }

    private async Task<Target> CreateIcebergTargetAsync()
    {
        var store = await CreateStoreAsync();
        return new Target(
            store.Sink,
            SettingsOf(store, ("format.class", "ParquetFormat"), ("milena.iceberg.enabled", "true")),
            async () =>
            {
                using var bucket = store.Open("");
                return (await new IcebergReader(bucket).IdsAsync()).Select(id => (int)id);
            });
    }

    private async Task<Target> CreateSearchTargetAsync(bool hasKeys)
    {
        var engine = await (TestProfile.IsNightly ? openSearch.CreateEngine() : new MockSearchEngine()).StartAsync();
        _servers.Add(engine);
        return new Target(
            new ElasticsearchSinkConnector(),
            [
                ("connection.url", $"{engine.Address}"), ("key.ignore", $"{!hasKeys}"), ("read.timeout.ms", "600000"),
                ("connection.timeout.ms", "600000"),
            ],
            () => Task.FromResult(engine.IdsOf("orders").Select(id => ParseId(engine.SourceOf("orders", id)!))),
            hasKeys ? Promise.NewestOfEachKey : Promise.ExactlyOnce);
    }

    /// <remarks>Debian's ClickHouse version has no deduplication tokens, so a mock simulates a newer server.</remarks>
    private async Task<Target> CreateClickHouseTargetAsync()
    {
        var ids = new ConcurrentDictionary<string, int>();
        var service = await TestService.StartAsync(request =>
        {
            if (request.Body.StartsWith("SELECT", StringComparison.Ordinal))
            {
                return new TestResponse("""{"data":[["insert_deduplication_token","String"],["id","Int64"]]}""");
            }

            ids.TryAdd(request.Query("insert_deduplication_token")!, ParseId(request.Body.Split('\n')[1]));
            return new TestResponse("");
        });
        _servers.Add(service);
        return new Target(
            new ClickHouseSinkConnector(),
            [
                ("hostname", "127.0.0.1"),
                ("port", $"{service.Address.Port}"),
                ("ssl", "false"),
                ("timeoutSeconds", "600"),
            ],
            () => Task.FromResult<IEnumerable<int>>(ids.Values));
    }

    /// <param name="keyOf">Extracts the key by which the service deduplicates requests.</param>
    private async Task<Target> CreateHttpTargetAsync(Func<TestRequest, string> keyOf)
    {
        var service = await TestService.StartAsync(_ => new TestResponse(""));
        _servers.Add(service);
        return new Target(
            new HttpSinkConnector(),
            [("http.url", $"{service.Address}${{partition}}/${{offset}}"), ("http.timeout", "600")],
            () => Task.FromResult(service.Requests.DistinctBy(keyOf).Select(request => ParseId(request.Body))));
    }

    /// <param name="ReadIdsAsync">Reads the record ids stored in the target, including duplicates.</param>
    private sealed record Target(
        SinkConnector Connector,
        (string, string)[] Settings,
        Func<Task<IEnumerable<int>>> ReadIdsAsync,
        Promise Promise = Promise.ExactlyOnce);
}

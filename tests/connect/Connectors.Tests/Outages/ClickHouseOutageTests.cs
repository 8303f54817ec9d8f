using System.Globalization;
using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Tests.ClickHouse;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.Mqtt;

namespace Milena.Connectors.Tests.Outages;

[Trait("Set", "Full")]
public sealed class ClickHouseOutageTests(ClickHouseProcess server) : IClassFixture<ClickHouseProcess>
{
    private const string Engine = "ENGINE = MergeTree() ORDER BY tuple()";

    [SkippableTheory]
    [MemberData(nameof(ServiceOutageTests.Cases), MemberType = typeof(ServiceOutageTests))]
    public async Task No_valid_record_is_lost_or_duplicated(Outage outage, int seed)
    {
        using var link = new FaultyLink(server.Port);

        await OutageScenario.RunAsync(await CreateTargetAsync(link.Port, link), outage, seed);
    }

    [SkippableFact]
    public async Task A_batch_that_fails_in_a_materialized_view_is_not_resent_until_the_view_changes()
    {
        var target = await CreateTargetAsync(server.Port);
        var database = target.Database;
        await server.RunAsync(
            $"CREATE MATERIALIZED VIEW {database}.view {Engine} AS SELECT intDiv(1, id - 5) AS n FROM {database}.orders");
        await server.RunAsync($"CREATE TABLE {database}.others (id Int32) {Engine}");
        await server.RunAsync($"CREATE MATERIALIZED VIEW {database}.vie {Engine} AS SELECT id FROM {database}.others");
        await using var sink = await RunningSink.StartAsync(target.Connector, [.. target.Settings]);
        SinkRecord[] records = [.. Enumerable.Range(0, 64).Select(id => target.Record(id, isBad: false))];

        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(records));
        await server.RunAsync($"DROP TABLE {database}.vie");
        await server.RunAsync(
            $"CREATE MATERIALIZED VIEW {database}.view2 {Engine} AS SELECT id FROM {database}.others");
        var error = await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(records));

        Assert.Contains($"{database}.view", error.Message, StringComparison.Ordinal);
        Assert.Equal(Enumerable.Range(0, 64), (await target.ReadIdsAsync(63)).Order());
        await server.RunAsync($"DROP TABLE {database}.view");
        await server.RunAsync($"CREATE MATERIALIZED VIEW {database}.view {Engine} AS SELECT id FROM {database}.orders");
        await sink.PutAsync(records);
        Assert.Equal("64", await server.RunAsync($"SELECT count() FROM {database}.view"));
        Assert.Empty(sink.Rejected);
    }

    [SkippableFact]
    public async Task A_server_with_small_blocks_gets_each_row_once()
    {
        var target = await CreateTargetAsync(server.Port);
        await using var sink = await RunningSink.StartAsync(
            target.Connector,
            [.. target.Settings, ("clickhouseSettings", "max_insert_block_size=4,min_insert_block_size_rows=1")]);

        await sink.PutAsync([.. Enumerable.Range(0, 16).Select(id => target.Record(id, isBad: id == 14))]);

        Assert.Equal(Enumerable.Range(0, 16).Except([14]), (await target.ReadIdsAsync(15)).Order());
    }

    /// <remarks>
    /// Uses a mock, because Debian's ClickHouse is too old to have the partition limit or deduplication tokens.
    /// </remarks>
    [Fact]
    public async Task A_batch_with_too_many_partitions_is_split_and_a_retry_reuses_its_deduplication_token()
    {
        var written = new Dictionary<string, string[]>();
        await using var service = await TestService.StartAsync(request =>
        {
            if (request.Body.StartsWith("SELECT", StringComparison.Ordinal))
            {
                return new TestResponse("""{"data":[["insert_deduplication_token","String"],["id","Int64"]]}""");
            }

            var rows = request.Body.Split('\n')[1..^1];
            if (rows.Length > 100)
            {
                return new TestResponse(
                    "Code: 252. DB::Exception: Too many partitions for single INSERT block (more than 100).", 500);
            }

            var isNew = written.TryAdd(request.Query("insert_deduplication_token")!, rows);
            return isNew && written.Count == 2 ? new TestResponse("", 504) : new TestResponse("");
        });
        var target = new Target(server, "default", service.Address.Port, null);
        await using var sink = await TestSink.StartAsync(target.Connector, [.. target.Settings]);

        Assert.Equal(
            2,
            await sink.PutWithRetriesAsync(
                [.. Enumerable.Range(0, 300).Select(id => target.Record(id, isBad: false))]));

        Assert.Equal(
            Enumerable.Range(0, 300).Select(id => $$"""{"id":{{id}}}"""), written.Values.SelectMany(rows => rows));
    }

    private async Task<Target> CreateTargetAsync(int port, FaultyLink? link = null)
    {
        server.Start();
        var database = $"shop{Guid.NewGuid():N}";
        await server.RunAsync($"CREATE DATABASE {database}");
        await server.RunAsync($"CREATE TABLE {database}.orders (id Int32, number Enum8('1' = 1)) {Engine}");
        return new Target(server, database, port, link);
    }

    private sealed class Target(ClickHouseProcess server, string database, int port, FaultyLink? link) : SinkTarget
    {
        public string Database => database;

        public override SinkConnector Connector => new ClickHouseSinkConnector();

        public override IEnumerable<(string Name, string Value)> Settings =>
            [
                ("hostname", "127.0.0.1"),
                ("port", $"{port}"),
                ("ssl", "false"),
                ("database", database),
                ("timeoutSeconds", "600"),
            ];

        public override async Task<ActiveOutage> BeginAsync(Outage outage) => outage switch
        {
            Outage.ReadOnly => new ActiveOutage(() => Task.CompletedTask, [("clickhouseSettings", "readonly=2")]),
            Outage.Full =>
                await ReplaceTableAsync($"{Engine} SETTINGS parts_to_delay_insert = 0, parts_to_throw_insert = 0"),
            Outage.Slow => link!.Begin(outage, [("timeoutSeconds", "1")]),
            Outage.Gone => link!.Begin(outage),
            _ => await ReplaceTableAsync($"ENGINE = Merge({database}, '^hidden$')"),
        };

        public override async Task<IEnumerable<int>> ReadIdsAsync(int last) =>
            (await server.RunAsync($"SELECT id FROM {database}.orders"))
                .Split('\n')
                .Select(id => int.Parse(id, CultureInfo.InvariantCulture));

        private async Task<ActiveOutage> ReplaceTableAsync(string engine)
        {
            await server.RunAsync($"RENAME TABLE {database}.orders TO {database}.hidden");
            await server.RunAsync($"CREATE TABLE {database}.orders (id Int32, number Enum8('1' = 1)) {engine}");
            return new ActiveOutage(async () =>
            {
                await server.RunAsync($"DROP TABLE {database}.orders");
                await server.RunAsync($"RENAME TABLE {database}.hidden TO {database}.orders");
            });
        }
    }
}

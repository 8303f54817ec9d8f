using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.Mqtt;

namespace Milena.Connectors.Tests.ClickHouse;

public sealed class ClickHouseExactlyOnceTests : IAsyncLifetime
{
    private const int RecordsPerPartition = 60;

    private readonly DeduplicatingServer _server = new();
    private TestService _service = null!;
    private Random? _faults;

    public async Task InitializeAsync() => _service = await TestService.StartAsync(RespondWithFaults);

    public async Task DisposeAsync() => await _service.DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Each_record_is_written_once_despite_crashes_lost_responses_and_bad_records(int seed)
    {
        var random = new Random(seed);
        _faults = new Random(random.Next());
        SinkRecord[][] logs = [CreateLog(0, random), CreateLog(1, random)];
        int[] committed = [0, 0];

        while (committed.Min() < RecordsPerPartition)
        {
            await RunUntilCrashAsync(logs, committed, random);
        }

        var goodIds = logs.SelectMany(log => log).Select(GetId).Where(id => id >= 0);
        Assert.Equal(goodIds, _server.Ids.Order());
    }

    [Fact]
    public async Task A_replaced_task_that_still_runs_writes_nothing_twice()
    {
        var log = CreateRecords(6);
        await using var replaced = await StartAsync();
        await using var successor = await StartAsync();
        await replaced.PutAsync(log[..2]);
        await successor.PutAsync(log[..4]);

        await Assert.ThrowsAsync<RetriableException>(() => replaced.PutAsync(log[2..5]));
        await replaced.PutAsync(log[2..5]);

        Assert.Equal([0, 1, 2, 3, 4], _server.Ids);
    }

    [Fact]
    public async Task Only_one_of_two_first_inserts_is_journaled_also_after_the_offsets_are_deleted()
    {
        var settings = new Dictionary<string, string?>
        {
            ["hostname"] = "127.0.0.1",
            ["port"] = $"{_service.Address.Port}",
            ["ssl"] = "false",
        };
        await using var connector = new ClickHouseSinkConnector();
        using var client = new ClickHouseServer(connector.Config.Parse(settings));
        var table = new ProgressTable(client, "home");
        var route = new Route(new SinkPartition("orders", 0), "orders");

        for (var deletions = 0; deletions < 3; deletions++)
        {
            await table.ProposeAsync(route, Progress.None, new(1, 0, 2, $"winner{deletions}", 0), default);
            await table.ProposeAsync(route, Progress.None, new(1, 0, 4, $"loser{deletions}", 0), default);

            Assert.Equal($"winner{deletions}", $"{Assert.Single(_server.Offsets)["token"]}");
            _server.Offsets.Clear();
        }
    }

    [Fact]
    public async Task Records_are_written_again_after_the_stored_offsets_are_deleted()
    {
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        await first.PutAsync(CreateRecords(2));

        _server.Offsets.Clear();
        await second.PutAsync(CreateRecords(2));

        Assert.Equal([0, 1, 0, 1], _server.Ids);
    }

    [Fact]
    public async Task The_offsets_of_another_topic_with_the_same_name_fail_the_task()
    {
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        await first.PutAsync(CreateRecords(2));
        var newer = CreateRecord(0, 0, id: 7) with { Timestamp = DateTimeOffset.UnixEpoch.AddDays(1) };

        var error = await Assert.ThrowsAsync<ConnectException>(() => second.PutAsync(newer));

        Assert.Contains("were never written", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("MergeTree ORDER BY id", "MODIFY SETTING non_replicated_deduplication_window")]
    [InlineData("ReplicatedMergeTree SETTINGS non_replicated_deduplication_window = 9", "MODIFY SETTING replicated_")]
    [InlineData("Distributed", "not of the MergeTree family")]
    public async Task A_table_without_deduplication_is_refused(string engine, string advice)
    {
        _server.Engine = engine;
        await using var sink = await StartAsync();

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(CreateRecords(1)));

        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
        Assert.Empty(_server.Ids);
    }

    private static long GetId(SinkRecord record) => (long)((Dictionary<object, object?>)record.Value!)["id"]!;

    private static SinkRecord CreateRecord(int partition, long offset, long id)
    {
        var value = new Dictionary<object, object?> { ["id"] = id };
        return new SinkRecord(new RecordOrigin("orders", partition, offset), null, null, null, value);
    }

    private static SinkRecord[] CreateRecords(int count) =>
        [.. Enumerable.Range(0, count).Select(offset => CreateRecord(0, offset, id: offset))];

    /// <summary>Some records are bad, and a transform has routed some to a second table.</summary>
    private static SinkRecord[] CreateLog(int partition, Random random)
    {
        var log = new SinkRecord[RecordsPerPartition];
        for (var offset = 0; offset < log.Length; offset++)
        {
            var id = random.Next(15) == 0 ? -1 : (partition * RecordsPerPartition) + offset;
            var table = random.Next(4) == 0 ? "returns" : "orders";
            log[offset] = CreateRecord(partition, offset, id) with { Topic = table };
        }

        return log;
    }

    /// <summary>Acts as a worker, whose polls and commits have other bounds in each run.</summary>
    private async Task RunUntilCrashAsync(SinkRecord[][] logs, int[] committed, Random random)
    {
        await using var sink = await StartAsync();
        var next = committed.ToArray();
        while (random.Next(8) > 0)
        {
            var batch = logs.SelectMany((log, partition) => log.Skip(next[partition]).Take(random.Next(9))).ToArray();
            while (await Record.ExceptionAsync(() => sink.PutAsync(batch)) is { } error)
            {
                Assert.IsType<RetriableException>(error);
                if (random.Next(2) == 0)
                {
                    return;
                }
            }

            foreach (var record in batch)
            {
                next[record.Origin.Partition]++;
            }

            var chosen = random.Next(logs.Length);
            committed[chosen] = (int)await sink.CommitAsync(new SinkPartition("orders", chosen), next[chosen]);
        }
    }

    private TestResponse RespondWithFaults(TestRequest request)
    {
        var gatewayTimeout = new TestResponse("", 504);
        var isRequestLost = _faults?.Next(25) == 0;
        var isResponseLost = _faults?.Next(25) == 0;
        var response = isRequestLost ? gatewayTimeout : _server.Respond(request);
        return isResponseLost ? gatewayTimeout : response;
    }

    private Task<RunningSink> StartAsync() => RunningSink.StartAsync(
        new ClickHouseSinkConnector(),
        ("hostname", "127.0.0.1"),
        ("port", $"{_service.Address.Port}"),
        ("ssl", "false"),
        ("exactlyOnce", "true"));
}

using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Connect.Runtime;
using Milena.Support;
using Milena.Testing;

namespace Milena.Connect.Integration.Tests.Runtime.Transactions;

/// <summary>
/// Kills a source task at each of its transactional requests, both before and after the broker receives the request.
/// A new task takes over after each kill.
/// </summary>
[Trait("Set", "Full")]
public sealed class TaskKillTests : IAsyncLifetime
{
    private const string Connector = "numbers";

    /// <summary>Enough records for two polls, and therefore two transactions.</summary>
    private const int RecordsPerRun = 2 * CountingSource.BatchSize;

    /// <summary>More than the transactional requests of one run.</summary>
    private const int MaxSteps = 40;

    private readonly Dictionary<string, string?> _workerSettings = new(new ConnectOptions().Settings)
    {
        ["exactly.once.source.support"] = "enabled",
        ["task.shutdown.graceful.timeout.ms"] = "1000"
    };
    private MilenaTestBroker _broker = null!;
    private MilenaClient _client = null!;
    private ConnectStore _store = null!;

    [Fact]
    public async Task Each_record_is_delivered_exactly_once_wherever_the_task_is_killed()
    {
        var count = 0;
        var killed = 0;
        foreach (var arrives in new[] { false, true })
        {
            var hasDied = true;
            for (var steps = 0; hasDied && steps <= MaxSteps; steps++)
            {
                count += RecordsPerRun;
                await ConfigureTaskAsync(count);
                hasDied = await RunUntilKilledAsync(steps, arrives, count);
                killed += hasDied ? 1 : 0;
                await RunAsync(_client, count);
            }
        }

        Assert.InRange(killed, 10, 2 * MaxSteps);
        Assert.Equal(Enumerable.Range(1, count).Select(number => $"{number}"), await ReadAsync(count));
    }

    [Fact]
    public async Task A_worker_starts_after_a_crash_that_has_left_a_transaction_open()
    {
        await _store.OpenAsync(CancellationToken.None);
        await using var killed = _client.CreateProducer(
            new ProducerOptions { TransactionalId = "killed", TransactionTimeout = TimeSpan.FromMinutes(15) });
        await using var transaction = await killed.BeginTransactionAsync();
        await killed.SendAsync(new ConnectOptions().OffsetTopic, "killed"u8.ToArray(), null);
        await _broker.KillAsync();
        await _broker.RestartAsync();
        await using var restarted = new ConnectStore(_client, new ConnectOptions(), NullLogger.Instance);
        await restarted.OpenAsync(CancellationToken.None).InTime();
    }

    public async Task InitializeAsync()
    {
        _broker = await MilenaTestBroker.StartAsync();
        _client = MilenaClient.Connect(_broker.BootstrapServers);
        await _client.Admin.CreateTopicAsync(Connector, partitions: 1);
        _store = new ConnectStore(_client, new ConnectOptions(), NullLogger.Instance);
    }

    public async Task DisposeAsync()
    {
        await _store.DisposeAsync();
        await _client.DisposeAsync();
        await _broker.DisposeAsync();
    }

    /// <summary>Configures the connector with one task that counts up to <paramref name="count"/>.</summary>
    private async Task ConfigureTaskAsync(int count)
    {
        var settings = new Dictionary<string, string?>
        {
            ["name"] = Connector,
            ["connector.class"] = "CountingSource",
            ["topic"] = Connector,
            ["count"] = $"{count}"
        };
        await _store.WriteConfigsAsync(
            [
                ConfigReplay.CreateConnectorRecord(Connector, settings),
                .. ConfigReplay.CreateTaskRecords(Connector, [settings]),
            ],
            CancellationToken.None);
        await CreateTaskFence(_client).FenceAsync(Connector, always: false, CancellationToken.None);
    }

    /// <returns>False if the task finished before it reached the request at which it would be killed.</returns>
    private async Task<bool> RunUntilKilledAsync(int steps, bool arrives, int count)
    {
        var transport = new DyingTransport(steps, arrives);
        await using var client =
            MilenaClient.Connect(
                transport, _broker.BootstrapServers, new ClientOptions { CallTimeout = TimeSpan.FromSeconds(1) });
        var running = RunAsync(client, count);
        var hasDied = await Task.WhenAny(running, transport.Died) != running;
        if (hasDied)
        {
            // The killed task gets no more responses. Run its successor while it is still hanging.
            await RunAsync(_client, count);
            transport.ReleaseHangingCalls();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else
        {
            try
            {
                await running;
            }
            catch (ClientException)
            {
                // On a busy machine, the task may time out before the kill. Count that as a kill too.
                return true;
            }
        }

        return hasDied;
    }

    /// <summary>Runs the task until the offset of its last number is stored.</summary>
    private async Task RunAsync(MilenaClient client, int count)
    {
        var config = _store.Connectors[Connector];
        var dependencies = new WorkerDependencies(
            client, new ConnectInTest.NoRegistry(), new PluginCatalog(typeof(TaskKillTests).Assembly), _store,
            _workerSettings,
            settings => settings,
            (_, _, _, _) => { }, (_, _) => { }, NullLoggerFactory.Instance, TimeProvider.System)
        {
            Fence = CreateTaskFence(client),
        };
        using var stopping = new CancellationTokenSource();
        await using var task = TaskRunners.Create(
            new TaskSetup(Connector, 0, config.Settings, config.Tasks[0], dependencies)
            {
                Version = config.TasksVersion,
            });
        Assert.IsType<ExactlyOnceRunner>(task);
        var running = task.RunAsync(() => { }, stopping.Token);
        await Wait.WhenAsync(
            () => Task.WhenAny(running, _store.NextCommit()),
            async () => running.IsCompleted || await ReadStoredOffsetAsync() >= count);
        await stopping.CancelAsync();
        try
        {
            await running;
        }
        catch (OperationCanceledException)
        {
            // All records were already committed, so the task was cancelled while it was starting.
        }
    }

    private TaskFence CreateTaskFence(MilenaClient client) => new(client, _store, "killed");

    private async Task<long> ReadStoredOffsetAsync() =>
        (await _store.FindAsync(
            Connector, new Dictionary<string, object?> { ["task"] = 0L }, CancellationToken.None))?["number"]
            as long?
        ?? 0;

    private async Task<List<string?>> ReadAsync(int count)
    {
        var timeout = Wait.Token();
        await using var consumer = _client.CreateConsumer<string, string>(
            [Connector], group: null, new ConsumerOptions { ReadCommitted = true });
        var numbers = new List<string?>();
        while (numbers.Count < count)
        {
            numbers.AddRange((await consumer.NextBatchAsync(timeout)).Select(record => record.Value));
        }

        return numbers;
    }
}

using System.Collections.Concurrent;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Protocol;
using Milena.Scheduler;
using Milena.Support;
using Milena.Support.Nodes;
using static Milena.Data.Integration.Tests.Scheduling.ScheduledTopic;

namespace Milena.Data.Integration.Tests.Scheduling;

/// <summary>
/// Writers schedule, replace and cancel around the due times, while the topic is compacted and schedulers are killed.
/// </summary>
[Trait("Set", "Full")]
public sealed class SchedulerModelTests
{
    private const int Writers = 4;
    private const int KeysPerWriter = 40;

    private static readonly string[] FastCompactionSettings =
        ["segment.ms=50", "min.cleanable.dirty.ratio=0", "file.delete.delay.ms=0"];
    private static readonly string[] NodeSettings =
        [
            .. NodeProcess.SmallCoordinators, "--set", "log.cleaner.backoff.ms=20", "--set",
            "log.cleaner.dedupe.buffer.size=2097152",
        ];

    /// <summary>The committed changes of each key, in order.</summary>
    private readonly ConcurrentDictionary<string, List<Change>> _changes = new();

    /// <param name="Value">A unique value, or null for a cancel.</param>
    /// <param name="IsFar">Whether the schedule is due tomorrow, and so stays pending throughout the test.</param>
    private sealed record Change(string? Value, DateTimeOffset Due, bool IsFar, DateTimeOffset Acknowledged);

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 1, nightly: 40));

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task No_record_is_early_lost_or_doubled_while_schedulers_are_killed(int seed)
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, NodeSettings);
        await using var client = cluster[1].CreateClient();
        var topic = await CreateAsync(client, settings: FastCompactionSettings);
        var partition = new SchedulePartition(
            new(topic.Name, 0), cluster[1].Metadata.Current.FindTopic(topic.Name)!.Id, topic.Target);
        var random = new Random(seed);
        if (seed % 2 == 1)
        {
            await MakeLargeAsync(topic);
        }

        var writing = WriteAsync(topic, seed);
        var disposals = new List<Task>();
        for (var generation = 0; !writing.IsCompleted; generation++)
        {
            var (transport, killed) = CreateFailingTransport(
                requests: random.Next(1, 16), isResponseLost: random.Next(2) == 0, survives: random.Next(4) == 0);
            var scheduler = Start(transport, generation);
            await Task.WhenAny(killed, writing).InTime();
            disposals.Add(scheduler.DisposeAsync().AsTask());
        }

        await writing;
        await using var last = Start(new WatchedTransport(), life: -1);
        await Task.WhenAll(disposals).InTime();
        await AssertMatchesModelAsync(topic, () => [last.ReadStatus()]);

        PartitionScheduler Start(WatchedTransport transport, int life) => new(
            partition,
            options => MilenaClient.Connect(transport, cluster.BootstrapServers, options),
            new ClientOptions(),
            Path.Combine(cluster.FolderOf(1), $"life_{life}_index"),
            findObstacle: () => null);
    }

    [Fact]
    public async Task The_schedules_of_a_killed_node_are_delivered_by_the_others_seed_1()
    {
        await using var cluster = await InProcessCluster.StartedAsync([new SchedulerModule()], 3, NodeSettings);
        await using var client = MilenaClient.Connect(cluster.BootstrapServers);
        var topic = await CreateAsync(client, partitions: 3, replicas: 3, FastCompactionSettings);
        var writing = WriteAsync(topic, seed: 1);
        await topic.ReceiveAsync(10);
        // Under load, a node can lose its partition, or start its scheduler after the others have delivered.
        var killed = await Wait.UntilAsync(
            () => Task.FromResult(Enumerable.Range(1, 3)
                .Where(id => cluster[id].Context.Get<SchedulerService>().ReadStatus().Count > 0)
                .OrderBy(id => cluster[id].Context.Cluster.ReportsForCluster)
                .FirstOrDefault()),
            id => id > 0);
        await cluster[killed].KillAsync();
        await writing.InTime();

        var survivors = Enumerable.Range(1, 3)
            .Where(id => id != killed)
            .Select(id => cluster[id].Context.Get<SchedulerService>())
            .ToList();
        await AssertMatchesModelAsync(topic, () => [.. survivors.SelectMany(service => service.ReadStatus())]);
    }

    [Fact]
    public async Task A_large_partition_delivers_from_a_partial_index_while_the_full_index_is_built()
    {
        await using var cluster = await InProcessCluster.StartedAsync(1, NodeSettings);
        await using var client = cluster[1].CreateClient();
        var topic = await CreateAsync(client);
        foreach (var (key, due) in new[]
        {
            ("due", Now),
            ("cancelled", Now),
            ("postponed", Now),
            ("advanced", Tomorrow),
            ("waits", Tomorrow),
        })
        {
            await client.ScheduleAsync(topic.Name, key, "first", due);
        }

        await MakeLargeAsync(topic);
        await client.CancelScheduleAsync(topic.Name, "cancelled");
        await client.ScheduleAsync(topic.Name, "postponed", "second", Tomorrow);
        await client.ScheduleAsync(topic.Name, "advanced", "second", Now);
        var partition = new SchedulePartition(
            new(topic.Name, 0), cluster[1].Metadata.Current.FindTopic(topic.Name)!.Id, topic.Target);
        var folder = Path.Combine(cluster.FolderOf(1), "own_index");
        var indexes = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var scheduler = new PartitionScheduler(
            partition,
            options => MilenaClient.Connect(cluster.BootstrapServers, options),
            new ClientOptions(),
            folder,
            CountIndexes);

        Assert.Equal(2, await indexes.Task.InTime());
        await Wait.UntilAsync(() => scheduler.ReadStatus() is { Pending: 2, Problem: null });
        Assert.Single(Directory.GetFiles(folder));
        await client.ScheduleAsync(topic.Name, "waits", "second", Now);
        await topic.ReceiveAsync(3);
        Assert.Equal(
            [("due", "first"), ("advanced", "second"), ("waits", "second")],
            (await topic.ReadAllAsync(topic.Target)).Select(record => (record.Key, record.Value)));

        // Passed as findObstacle, which the scheduler first calls just before its first delivery.
        string? CountIndexes()
        {
            indexes.TrySetResult(Directory.GetFiles(folder).Length);
            return null;
        }
    }

    /// <summary>
    /// Pads the topic so that each new scheduler starts with a partial index and later switches to the full index.
    /// </summary>
    private static async Task MakeLargeAsync(ScheduledTopic topic)
    {
        for (var count = 0; count < PartitionScheduler.LargeEndOffset; count++)
        {
            await topic.Client.PostAsync<string, string>(topic.Name, "filler", value: null, CancellationToken.None);
        }

        await topic.Client.Producer.FlushAsync();
    }

    /// <summary>
    /// Creates a transport that fails at the given Produce or EndTxn request, either before the request is sent or
    /// before its response is delivered.
    /// </summary>
    /// <param name="survives">
    /// Whether the transport keeps working, so that its scheduler competes with the next one for a moment.
    /// </param>
    private static (WatchedTransport Transport, Task Killed) CreateFailingTransport(
        int requests, bool isResponseLost, bool survives)
    {
        var killed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void CountOrFailRequest(ApiKey key, bool counts)
        {
            if (counts && key is ApiKey.Produce or ApiKey.EndTxn && Interlocked.Decrement(ref requests) == 0)
            {
                killed.SetResult();
            }

            if (killed.Task.IsCompleted && !survives)
            {
                throw new IOException("The scheduler was killed.");
            }
        }

        var transport = new WatchedTransport
        {
            Asking = (key, _) => CountOrFailRequest(key, counts: !isResponseLost),
            Responded = (key, _) => Task.Run(() => CountOrFailRequest(key, counts: isResponseLost)),
        };
        return (transport, killed.Task);
    }

    private Task WriteAsync(ScheduledTopic topic, int seed) =>
        Task.WhenAll(
            Enumerable.Range(0, Writers)
                .Select(writer => Task.Run(() => WriteAsync(topic, writer, new Random((seed * Writers) + writer)))));

    /// <summary>
    /// Changes each key a few times in a row, and then leaves it, so that its last change must take effect.
    /// </summary>
    private async Task WriteAsync(ScheduledTopic topic, int writer, Random random)
    {
        var text = Serdes.For<string>();
        var isTransactional = writer == 0 && await topic.Client.Producer.CountPartitionsAsync(topic.Name) == 1;
        await using var producer = topic.Client.CreateProducer(
            new ProducerOptions { TransactionalId = isTransactional ? "writer" : null });
        foreach (var key in Enumerable.Range(0, KeysPerWriter).Select(number => $"{writer}-{number}"))
        {
            var changes = _changes[key] = [];
            for (var step = random.Next(1, 7); step > 0; step--)
            {
                var transaction = isTransactional ? await producer.BeginTransactionAsync() : null;
                var value = random.Next(5) == 0 ? null : $"{key}-{step}";
                var isFar = random.Next(4) == 0;
                var due = isFar ? Tomorrow : Now.AddMilliseconds(random.Next(-5, 15));
                await (value is null
                    ? producer.CancelScheduleAsync(topic.Name, key, text)
                    : producer.ScheduleAsync(topic.Name, key, value, text, text, due));
                if (transaction is not null && random.Next(3) == 0)
                {
                    await transaction.AbortAsync();
                    continue;
                }

                await (transaction?.CommitAsync() ?? Task.CompletedTask);
                changes.Add(new Change(value, due, isFar, Now));
            }
        }
    }

    private async Task AssertMatchesModelAsync(ScheduledTopic topic, Func<IReadOnlyList<ScheduleStatus>> readStatus)
    {
        var waiting = _changes.Values.Select(changes => changes.LastOrDefault())
            .Where(change => change is { Value: not null, IsFar: true })
            .Select(change => change!.Value).Order(StringComparer.Ordinal).ToList();

        // Wait until compaction leaves one record per key. The topic and the scheduler must then agree with the model
        // on the pending schedules.
        var compactedRecords = await Wait.UntilAsync(
            () => topic.ReadAllAsync(topic.Name),
            records => records.DistinctBy(record => record.Key).Count() == records.Count
                && records.Count(record => record.HasValue) <= waiting.Count,
            records => $"{records.Count} records, {records.Count(record => record.HasValue)} with values, {waiting.Count} waiting");
        Assert.Equal(
            waiting,
            compactedRecords.Where(record => record.HasValue)
                .Select(record => record.Value)
                .Order(StringComparer.Ordinal));
        await Wait.UntilAsync(
            () => Task.FromResult(readStatus()),
            all => all.Sum(status => status.Pending) == waiting.Count,
            all => string.Join(", ", all));

        var delivered = (await topic.ReadAllAsync(topic.Target)).ToLookup(record => record.Key!);
        Assert.All(_changes, entry =>
        {
            var changes = entry.Value;
            var records = delivered[entry.Key].ToList();
            var indexes = records.ConvertAll(record => changes.FindIndex(change => change.Value == record.Value));
            Assert.True(!indexes.Contains(-1), "An aborted schedule was delivered.");
            Assert.Equal(indexes.Distinct().Order(), indexes);
            Assert.All(
                indexes.Zip(records),
                pair => Assert.True(pair.Second.Timestamp >= changes[pair.First].Due, "A record was early."));
            Assert.True(
                indexes.TrueForAll(
                    index => index == changes.Count - 1 || changes[index + 1].Acknowledged >= changes[index].Due),
                "A schedule was delivered that was replaced before it was due.");
            Assert.True(
                changes is not [.., { Value: not null, IsFar: false }] || indexes.Contains(changes.Count - 1),
                "A schedule was lost.");
        });
    }
}

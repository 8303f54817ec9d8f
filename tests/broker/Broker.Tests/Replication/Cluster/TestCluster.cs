using Milena.Model;
using Milena.Replication;
using Milena.Settings;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Three brokers in one process, with simulated disks, network and controller.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    public const string Topic = "orders";

    /// <summary>
    /// The delay between produce attempts. Some errors, such as a sequence number gap, clear with time alone, without
    /// any change that could be awaited.
    /// </summary>
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(500);

    private readonly int _seed;
    private readonly Dictionary<int, FaultyDisk> _disks = [];
    private readonly Action<TestNode>? _prepare;
    private int _starts;

    /// <summary>How many log directories each broker has from its next start on.</summary>
    public int Directories { get; set; } = 1;

    /// <summary>
    /// The clock that each broker uses at its next start. Brokers without an entry use the system clock.
    /// </summary>
    public Dictionary<int, TimeProvider> Clocks { get; } = [];

    /// <summary>
    /// A callback that runs at each broker start, after the logs are loaded and before the metadata is applied.
    /// </summary>
    public Action? Loaded { get; set; }

    /// <summary>How brokers check and repair their logs from their next start on; null for the defaults.</summary>
    public RepairSettings? Repair { get; set; }

    public TestCluster(
        int seed = 1,
        Action<TestNode>? prepare = null,
        bool keepsEligibleLeaders = false,
        params (string Name, string Value)[] settings)
    {
        _seed = seed;
        _prepare = prepare;
        Random = new Random(seed);
        Network = new TestNetwork(new Random(seed));
        Settings = new StaticSettings(new Dictionary<string, string>
        {
            ["min.insync.replicas"] = "2",
            // Long timeouts, so that a stalled test machine does not shrink the ISR. To shrink it, a test fences a
            // broker, advances a fake clock, or overrides these settings.
            ["replica.lag.time.max.ms"] = "600000",
            ["broker.session.timeout.ms"] = "300000",
            ["replica.fetch.wait.max.ms"] = "50",
            ["replica.fetch.backoff.ms"] = "30",
            ["replica.socket.timeout.ms"] = "10000",
            ["replica.high.watermark.checkpoint.interval.ms"] = "20",
            ["log.segment.bytes"] = "4096",
            ["log.index.interval.bytes"] = "256",
        }.Concat(settings.Select(setting => KeyValuePair.Create(setting.Name, setting.Value))).GroupBy(pair => pair.Key)
            .Select(group => group.Last()));
        Controller = new TestController(Settings, keepsEligibleLeaders);
        foreach (var id in Ids)
        {
            _disks[id] = new FaultyDisk();
        }
    }

    public static int[] Ids { get; } = [1, 2, 3];

    public Random Random { get; }

    public StaticSettings Settings { get; }

    public TestNetwork Network { get; }

    public TestController Controller { get; }

    public Dictionary<int, TestNode> Nodes { get; } = [];

    /// <summary>Starts three brokers and creates one topic with three replicas and round-robin leaders.</summary>
    /// <param name="directories">How many log directories each broker has.</param>
    /// <param name="clockOfFirst">The clock of broker 1.</param>
    /// <param name="keepsEligibleLeaders">
    /// Whether replicas that left an ISR below the minimum are remembered (KIP-966).
    /// </param>
    public static TestCluster Start(
        int partitions = 1,
        int seed = 1,
        Action<TestNode>? prepare = null,
        int directories = 1,
        TimeProvider? clockOfFirst = null,
        bool keepsEligibleLeaders = false,
        params (string Name, string Value)[] settings)
    {
        var cluster = new TestCluster(seed, prepare, keepsEligibleLeaders, settings) { Directories = directories };
        if (clockOfFirst is not null)
        {
            cluster.Clocks[1] = clockOfFirst;
        }

        foreach (var id in Ids)
        {
            cluster.StartNode(id);
        }

        cluster.Controller.CreateTopic(Topic, partitions, Ids);
        return cluster;
    }

    /// <summary>
    /// Starts a cluster in which broker 1 leads in epoch 1 and is isolated from its followers. It has one committed
    /// record from epoch 0, and one uncommitted record.
    /// </summary>
    public static async Task<TestCluster> WithUncommittedAsync(TimeProvider? clockOfFirst = null)
    {
        var partition = new TopicPartition(Topic, 0);
        var cluster = Start(clockOfFirst: clockOfFirst);
        await cluster.AppendAsync(partition, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(partition);
        cluster.Network.Isolate(1, [2, 3]);
        cluster.Controller.Elect(partition, 1);
        var node = cluster.Nodes[1];
        await cluster.WhenAsync(
            "broker 1 leads in epoch 1", () => node.Find(partition)!.Leadership is { IsLeader: true, Epoch: 1 });
        await node.AppendAsync(partition, Batches.Plain(), acks: 0);
        return cluster;
    }

    public TestNode StartNode(int id) =>
        Nodes[id] = TestNode.Start(
            id, _disks[id], _seed + (100 * _starts++), Controller, Network, Settings, _prepare, Directories,
            Clocks.GetValueOrDefault(id), Loaded,
            Repair);

    /// <summary>The node is fenced, closes its logs and ends.</summary>
    public async Task StopAsync(int id)
    {
        Controller.Fence(id);
        Nodes.Remove(id, out var node);
        Network.Leave(id);
        Controller.RemoveListener(id);
        await node!.StopAsync();
    }

    /// <summary>Gives each broker an empty disk with these rules, and starts it.</summary>
    public void StartNodesOn(DiskRules rules)
    {
        foreach (var id in Ids)
        {
            _disks[id] = new FaultyDisk(rules);
            StartNode(id);
        }
    }

    public FaultyDisk DiskOf(int id) => _disks[id];

    /// <summary>Gives a stopped broker another disk.</summary>
    public void ReplaceDisk(int id, FaultyDisk disk) => _disks[id] = disk;

    /// <summary>
    /// Kills the node like SIGKILL. With <paramref name="losesPower"/>, unflushed data may also be lost.
    /// </summary>
    public async Task CrashAsync(int id, bool losesPower)
    {
        Nodes.Remove(id, out var node);
        Network.Leave(id);
        Controller.RemoveListener(id);
        await node!.DisposeAsync();
        if (losesPower)
        {
            _disks[id].Crash(Random);
        }
    }

    /// <summary>
    /// Simulates a power loss on all nodes. The broker <paramref name="last"/> is fenced last, so it will lead next.
    /// </summary>
    public async Task CutPowerAsync(int last)
    {
        foreach (var id in Ids)
        {
            await CrashAsync(id, losesPower: true);
        }

        foreach (var id in Ids.OrderBy(id => id == last))
        {
            Controller.Fence(id);
        }
    }

    /// <summary>What the controller says the partition's leader is.</summary>
    public TestNode? LeaderOf(TopicPartition partition) => Nodes.GetValueOrDefault(Controller.Find(partition).Leader);

    /// <summary>Produces with acks=all, and retries on the current leader until the batch is acknowledged.</summary>
    public async Task<AppendOutcome> AppendAsync(TopicPartition partition, byte[] batch)
    {
        var outcome = AppendOutcome.Failed(ErrorCode.NotLeaderOrFollower);
        await Wait.WhenAsync(() => Task.WhenAny(NextChange(), Task.Delay(RetryBackoff)), async () =>
        {
            outcome = LeaderOf(partition) is { } leader
                ? await AppendAsync(leader, partition, (byte[])batch.Clone())
                : outcome;
            return outcome.Error == ErrorCode.None;
        }, () => $"{outcome.Error}. {Describe(partition)}", $"a batch is acknowledged by {partition}");
        return outcome;
    }

    private async Task<AppendOutcome> AppendAsync(TestNode leader, TopicPartition partition, byte[] batch)
    {
        try
        {
            return await leader.AppendAsync(partition, batch);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"Broker {leader.Id} does not answer an append to {partition}. {Describe(partition)}");
        }
    }

    /// <summary>
    /// Completes when all replicas have the roles of the current epoch, are in sync, and have committed the same
    /// records.
    /// </summary>
    public Task WaitUntilInSyncAsync(TopicPartition partition) =>
        WhenAsync($"all replicas of {partition} are in sync and equal", () =>
        {
            var registration = Controller.Find(partition);
            var replicas = Ids.Select(id => Nodes.GetValueOrDefault(id)?.Find(partition)).ToList();
            return registration.Isr.Length == Ids.Length
                && replicas.TrueForAll(replica => replica is { Leadership: var role }
                    && (role.Leader, role.Epoch) == (registration.Leader, registration.LeaderEpoch)
                    && replica.Log.LogEndOffset == replicas[0]!.Log.LogEndOffset
                    && replica.HighWatermark == replica.Log.LogEndOffset);
        }, () => Describe(partition));

    public string Describe(TopicPartition partition)
    {
        var registration = Controller.Find(partition);
        var replicas = Nodes.Values.Select(node => node.Find(partition) is { } replica
            ? $"{node.Id}: {replica.Leadership}, {replica.Log.LogStartOffset} to {replica.Log.LogEndOffset}, high watermark {replica.HighWatermark}, epochs {string.Join(' ', replica.Log.LeaderEpochs.Starts)}\n{node.NodeOutput}"
            : $"{node.Id}: not there\n{node.NodeOutput}");
        return $"leader {registration.Leader} in epoch {registration.LeaderEpoch}, partition epoch {registration.PartitionEpoch}, in sync {string.Join(", ", registration.Isr)}\n"
            + string.Join('\n', replicas);
    }

    /// <summary>Completes when the metadata has changed anywhere, or a replica or a log of a running broker.</summary>
    public Task NextChange() =>
        Task.WhenAny([Controller.NextChange(), .. Nodes.Values.Select(node => node.Host.NextChange())]);

    /// <summary>Checks a condition now and after each <see cref="NextChange"/>, until it holds.</summary>
    public Task WhenAsync(string what, Func<bool> holds, Func<string>? describe = null) =>
        Wait.WhenAsync(NextChange, holds, describe, what);

    /// <inheritdoc cref="WhenAsync(string, Func{bool}, Func{string}?)"/>
    public Task WhenAsync(string what, Func<Task<bool>> holds, Func<string>? describe = null) =>
        Wait.WhenAsync(NextChange, holds, describe, what);

    /// <summary>Every byte of a replica's log, from an offset on.</summary>
    public static byte[] ReadLogBytes(Replica replica, long from = 0)
    {
        var bytes = new List<byte>();
        for (var offset = Math.Max(from, replica.Log.LogStartOffset); offset < replica.Log.LogEndOffset;)
        {
            using var slice = replica.Log.Read(
                offset, replica.Log.LogEndOffset, int.MaxValue, atLeastOneBatch: true, out _);
            if (slice is null)
            {
                break;
            }

            var chunk = slice.ToArray();
            bytes.AddRange(chunk);
            for (var at = 0; at < chunk.Length
                && RecordBatchHeader.TryRead(chunk.AsSpan(at), out var header)
                    == ErrorCode.None; at += header.SizeInBytes)
            {
                offset = header.NextOffset;
            }
        }

        return [.. bytes];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes.Values)
        {
            await node.DisposeAsync();
        }
    }
}

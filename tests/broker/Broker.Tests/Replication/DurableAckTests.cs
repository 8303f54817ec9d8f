using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Topics with <c>flush.messages</c>: what is acknowledged is on disk.</summary>
public sealed class DurableAckTests
{
    private const string FlushMessages = "log.flush.interval.messages";
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(4, 40)];

    [Theory]
    [InlineData(1, 1)]
    [InlineData(-1, 1)]
    [InlineData(-1, 2)]
    public async Task Acks_wait_for_the_fsync_and_appends_made_meanwhile_share_the_next_one(
        short acks, int slowBroker)
    {
        await using var cluster = await StartAsync(flushMessages: 1);
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(slowBroker));
        List<Task<AppendOutcome>> appends = [leader.AppendAsync(Orders, Batches.Plain(), acks)];
        await sync.Began;
        appends.AddRange(Enumerable.Range(0, 20).Select(_ => leader.AppendAsync(Orders, Batches.Plain(), acks)));
        Assert.Equal(22, await leader.BarrierAsync(Orders));
        await cluster.WhenAsync("broker 3 has flushed everything", () => leader.Find(Orders)!.FollowerEnd(3) == 22);
        await leader.BarrierAsync(Orders);
        Assert.DoesNotContain(appends, append => append.IsCompleted);
        Assert.Equal(1, leader.Find(Orders)!.HighWatermark);
        sync.Release();
        Assert.All(await Task.WhenAll(appends), outcome => Assert.Equal(ErrorCode.None, outcome.Error));
        Assert.Equal(2, sync.Count);
    }

    [Fact]
    public async Task Only_the_append_that_reaches_flush_messages_waits_for_the_fsync()
    {
        await using var cluster = await StartAsync(flushMessages: 4);
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(1));
        await cluster.AppendAsync(Orders, Batches.Plain(records: 2));
        var reaching = leader.AppendAsync(Orders, Batches.Plain(), acks: 1);
        await sync.Began;
        await leader.BarrierAsync(Orders);
        Assert.False(reaching.IsCompleted);
        sync.Release();
        Assert.Equal(ErrorCode.None, (await reaching).Error);
    }

    [Fact]
    public async Task A_duplicate_batch_waits_for_the_fsync_of_the_original()
    {
        await using var cluster = await StartAsync(flushMessages: 1);
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(1));
        var appends = Enumerable.Range(0, 2)
            .Select(_ => leader.AppendAsync(Orders, Batches.Idempotent(7, 0, 0), acks: 1))
            .ToList();
        await sync.Began;
        Assert.Equal(2, await leader.BarrierAsync(Orders));
        Assert.DoesNotContain(appends, append => append.IsCompleted);
        sync.Release();
        Assert.All(await Task.WhenAll(appends), outcome => Assert.Equal(1, outcome.BaseOffset));
    }

    [Fact]
    public async Task A_slow_fsync_on_a_follower_does_not_block_other_partitions()
    {
        await using var cluster = await StartAsync(flushMessages: 1);
        var other = new TopicPartition("other", 0);
        cluster.Controller.CreateTopic(other.Topic, 1, TestCluster.Ids);
        using var sync = new HeldSync(cluster.DiskOf(2));
        var held = cluster.Nodes[1].AppendAsync(Orders, Batches.Plain());
        await sync.Began;
        await cluster.AppendAsync(other, Batches.Plain());
        Assert.False(held.IsCompleted);
        sync.Release();
        Assert.Equal(ErrorCode.None, (await held).Error);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_failed_sync_takes_the_directory_offline_and_is_not_tried_again(int broker)
    {
        await using var cluster = await StartAsync(flushMessages: 1);
        var replica = cluster.Nodes[broker].Find(Orders)!;
        var syncs = 0;
        cluster.DiskOf(broker).Fault = (operation, path) =>
        {
            if (IsSyncOfRecords(operation, path) && Interlocked.Increment(ref syncs) == 1)
            {
                throw new IOException("Input/output error.");
            }
        };
        var append = cluster.Nodes[1].AppendAsync(Orders, Batches.Plain(), acks: (short)(broker == 1 ? 1 : -1));
        await cluster.WhenAsync("the replica is offline", () => replica.Leadership.IsOffline);
        Assert.Equal(broker == 1 ? ErrorCode.KafkaStorageError : ErrorCode.None, (await append).Error);
        Assert.Throws<LogIOException>(replica.Log.FlushRecords);
        Assert.Equal((1, 1L), (syncs, replica.Log.FlushedOffset));
        Assert.True(cluster.Nodes[broker].Host.LogDirectories.AllOffline);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Set", "Full")]
    public async Task No_acknowledged_record_is_lost_when_all_brokers_lose_power_under_load(int seed)
    {
        var observations = new Observations();
        await using var cluster = TestCluster.Start(
            partitions: 3,
            seed,
            keepsEligibleLeaders: seed % 2 == 0,
            settings: [(FlushMessages, "1"), ("log.segment.bytes", $"{seed * 1000}")]);
        var partitions = Enumerable.Range(0, 3).Select(index => new TopicPartition(TestCluster.Topic, index)).ToList();
        var random = new Random(seed);
        var id = 0L;
        for (var cut = 0; cut < 3; cut++)
        {
            Array.ForEach(TestCluster.Ids, broker => cluster.DiskOf(broker).ForgetsNames = true);
            var appends = new List<Task>();
            foreach (var partition in partitions)
            {
                await cluster.WaitUntilInSyncAsync(partition);
            }

            for (var left = 60; left > 0; left--)
            {
                appends.Add(AppendAsync(cluster.LeaderOf(partitions[left % 3])!, partitions[left % 3], [++id, ++id]));
            }

            await appends[random.Next(appends.Count)];
            // Make syncs fail first: a stopping node completes its queued flushes, which a real power loss would not.
            Array.ForEach(TestCluster.Ids, broker => cluster.DiskOf(broker).Fault = PowerIsOff);
            await cluster.CutPowerAsync(last: TestCluster.Ids[random.Next(3)]);
            await Task.WhenAll(appends);
            Array.ForEach(TestCluster.Ids, broker => cluster.DiskOf(broker).Fault = null);
            Array.ForEach(TestCluster.Ids, broker => cluster.StartNode(broker));
        }

        foreach (var partition in partitions)
        {
            await cluster.WaitUntilInSyncAsync(partition);
            cluster.Nodes.Values.ToList()
                .ForEach(node => observations.CheckAcknowledged(node.Find(partition)!, $"broker {node.Id}"));
        }

        Assert.Empty(observations.Violations);
        Assert.NotEqual(0, observations.Acknowledged);

        static void PowerIsOff(DiskOperation operation, string path)
        {
            if (operation == DiskOperation.Sync)
            {
                throw new LogIOException("The power is off.", new IOException());
            }
        }

        async Task AppendAsync(TestNode leader, TopicPartition partition, long[] ids) =>
            observations.RecordAppend(partition, await leader.AppendAsync(partition, Observations.Batch(ids)), ids);
    }

    private static bool IsSyncOfRecords(DiskOperation operation, string path) =>
        operation == DiskOperation.Sync && path.Contains(Orders.ToString(), StringComparison.Ordinal)
        && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal);

    /// <summary>Broker 1 leads, and all replicas have one record.</summary>
    private static async Task<TestCluster> StartAsync(int flushMessages)
    {
        var cluster = TestCluster.Start(
            settings: [(FlushMessages, $"{flushMessages}"), ("replica.fetch.wait.max.ms", "15000")]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    /// <summary>Blocks the fsyncs of the partition's segments until <see cref="Release"/> is called.</summary>
    private sealed class HeldSync : IDisposable
    {
        private readonly TaskCompletionSource _began = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _released = new();
        private int _count;

        public HeldSync(FaultyDisk disk) => disk.Fault = (operation, path) =>
        {
            if (IsSyncOfRecords(operation, path))
            {
                Interlocked.Increment(ref _count);
                _began.TrySetResult();
                _released.Task.Wait();
            }
        };

        public Task Began => _began.Task.InTime();

        public int Count => Volatile.Read(ref _count);

        public void Release() => _released.TrySetResult();

        public void Dispose() => Release();
    }
}

using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>What is acknowledged is on disk, unless the topic accepts a loss.</summary>
public sealed class DurableAckTests
{
    private static readonly (string, string) AcceptsLoss = ("milena.acceptable.loss.ms", "3600000");
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(4, 40)];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Acks_wait_for_the_fsync_and_appends_made_meanwhile_share_the_next_one(int slowBroker)
    {
        await using var cluster = await StartAsync();
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(slowBroker));
        List<Task<AppendOutcome>> appends = [leader.AppendAsync(Orders, Batches.Plain())];
        await sync.Began;
        appends.AddRange(Enumerable.Range(0, 20).Select(_ => leader.AppendAsync(Orders, Batches.Plain())));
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
        await using var cluster = await StartAsync(AcceptsLoss, ("log.flush.interval.messages", "4"));
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(1));
        await cluster.AppendAsync(Orders, Batches.Plain(records: 2));
        var reaching = leader.AppendAsync(Orders, Batches.Plain());
        await sync.Began;
        await leader.BarrierAsync(Orders);
        Assert.False(reaching.IsCompleted);
        sync.Release();
        Assert.Equal(ErrorCode.None, (await reaching).Error);
    }

    [Fact]
    public async Task Within_the_acceptable_loss_only_transactions_wait_for_the_disk()
    {
        await using var cluster = await StartAsync(AcceptsLoss);
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(2));
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.Equal(0, sync.Count);

        var transactional = leader.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, transactional: true));
        await sync.Began;
        await leader.BarrierAsync(Orders);

        Assert.False(transactional.IsCompleted);
        sync.Release();
        Assert.Equal(ErrorCode.None, (await transactional).Error);
    }

    [Theory]
    [InlineData("orders", 3_600_000)]
    [InlineData(TopicNames.ConsumerOffsets, 0)]
    [InlineData(TopicNames.TransactionState, 0)]
    [InlineData(TopicNames.ShareGroupState, 0)]
    [InlineData("_schemas", 0)]
    [InlineData("connect-offsets", 0)]
    public async Task An_acceptable_loss_never_reaches_the_state_of_the_platform(string topic, long expectedMs)
    {
        await using var cluster = await StartAsync(AcceptsLoss);

        var settings = cluster.Nodes[1].Host.Metadata.SettingsOf(new TopicPartition(topic, 0));

        Assert.Equal(expectedMs, settings.AcceptableLossMs);
    }

    [Fact]
    public async Task Records_within_the_acceptable_loss_are_synced_in_the_background()
    {
        await using var cluster = await StartAsync(("milena.acceptable.loss.ms", "400"));
        using var sync = new HeldSync(cluster.DiskOf(1));

        var append = cluster.Nodes[1].AppendAsync(Orders, Batches.Plain());

        await sync.Began;
        sync.Release();
        Assert.Equal(ErrorCode.None, (await append).Error);
    }

    [Fact]
    public async Task A_follower_with_a_slow_disk_leaves_the_ISR_and_returns_when_the_disk_is_quick_again()
    {
        await using var cluster = await StartAsync();
        var leader = cluster.Nodes[1];
        cluster.DiskOf(3).Fault = (operation, path) => Thread.Sleep(IsSyncOfRecords(operation, path) ? 150 : 0);

        await AppendUntilAsync(isr => !isr.Contains(3));
        cluster.DiskOf(3).Fault = null;
        await AppendUntilAsync(isr => isr.Contains(3));

        Assert.Equal(leader.Find(Orders)!.Log.LogEndOffset, cluster.Nodes[3].Find(Orders)!.Log.FlushedOffset);

        async Task AppendUntilAsync(Func<IEnumerable<int>, bool> condition)
        {
            var timeout = Wait.Token();
            while (!condition(leader.Host.Metadata.RegistrationOf(leader.Find(Orders)!.Id)!.Isr))
            {
                timeout.ThrowIfCancellationRequested();
                await cluster.AppendAsync(Orders, Batches.Plain());
            }

            await cluster.AppendAsync(Orders, Batches.Plain());
        }
    }

    [Fact]
    public async Task A_duplicate_batch_waits_for_the_fsync_of_the_original()
    {
        await using var cluster = await StartAsync();
        var leader = cluster.Nodes[1];
        using var sync = new HeldSync(cluster.DiskOf(1));
        var appends = Enumerable.Range(0, 2)
            .Select(_ => leader.AppendAsync(Orders, Batches.Idempotent(7, 0, 0)))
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
        await using var cluster = await StartAsync();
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
        await using var cluster = await StartAsync();
        var replica = cluster.Nodes[broker].Find(Orders)!;
        var syncs = 0;
        cluster.DiskOf(broker).Fault = (operation, path) =>
        {
            if (IsSyncOfRecords(operation, path) && Interlocked.Increment(ref syncs) == 1)
            {
                throw new IOException("Input/output error.");
            }
        };
        var append = cluster.Nodes[1].AppendAsync(Orders, Batches.Plain());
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
            settings: [("log.segment.bytes", $"{seed * 1000}")]);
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
        operation == DiskOperation.Sync && (IsSegmentOfOrders(path) || IsJournalFile(path));

    private static bool IsSegmentOfOrders(string path) =>
        path.Contains(Orders.ToString(), StringComparison.Ordinal)
        && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal);

    private static bool IsJournalFile(string path) =>
        Path.GetFileName(path).StartsWith(Journal.FilePrefix, StringComparison.Ordinal);

    /// <summary>Broker 1 leads, and all replicas have one record.</summary>
    private static async Task<TestCluster> StartAsync(params (string, string)[] settings)
    {
        var cluster = TestCluster.Start(settings: [.. settings, ("replica.fetch.wait.max.ms", "15000")]);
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

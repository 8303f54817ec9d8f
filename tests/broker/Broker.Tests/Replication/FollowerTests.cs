using Akka.Actor;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

public sealed class FollowerTests
{
    /// <summary>The first version of Produce whose responses may name the leader.</summary>
    private const short LeaderHintVersion = 10;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task Followers_replicate_the_exact_bytes_of_the_leader()
    {
        await using var cluster = TestCluster.Start();
        for (var i = 0; i < 50; i++)
        {
            var outcome = await cluster.AppendAsync(Orders, Batches.Plain(records: 3, valueBytes: 100));
            Assert.Equal(3 * i, outcome.BaseOffset);
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.True(cluster.Nodes[1].Find(Orders)!.Log.SegmentCount > 2);
        AssertEqualBytes(cluster);
    }

    [Fact]
    public async Task A_new_partition_is_replicated_without_waiting_for_a_pending_fetch()
    {
        await using var cluster = TestCluster.Start(settings:
            [("replica.fetch.wait.max.ms", "600000"), ("replica.socket.timeout.ms", "900000")]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        for (var i = 0; i < 5; i++)
        {
            var topic = $"later-{i}";
            cluster.Controller.CreateTopic(topic, partitions: 1, TestCluster.Ids);
            Assert.Equal(0, (await cluster.AppendAsync(new TopicPartition(topic, 0), Batches.Plain())).BaseOffset);
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Followers_evict_records_from_the_page_cache_but_the_leader_does_not()
    {
        await using var cluster = TestCluster.Start(settings: ("log.segment.bytes", "100000000"));
        var evicting = TestCluster.Ids.ToDictionary(
            id => id, _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        foreach (var id in TestCluster.Ids)
        {
            cluster.DiskOf(id).Evicted = (_, _, _) => evicting[id].TrySetResult();
        }

        for (var i = 0; i < 20; i++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: 1_000_000));
        }

        await Task.WhenAll(evicting[2].Task, evicting[3].Task);
        Assert.False(evicting[1].Task.IsCompleted);
    }

    [Fact]
    public async Task An_append_for_an_earlier_epoch_of_the_same_leader_is_rejected()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var replica = cluster.Nodes[1].Find(Orders)!;
        var epoch = replica.Leadership.Epoch;
        cluster.Controller.Elect(Orders, 2);
        cluster.Controller.Elect(Orders, 1);
        await cluster.WhenAsync(
            "broker 1 leads again", () => replica.Leadership is { IsLeader: true } now && now.Epoch > epoch);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await AppendIn(epoch)).Error);
        Assert.Equal(ErrorCode.None, (await AppendIn(replica.Leadership.Epoch)).Error);

        async Task<AppendOutcome> AppendIn(int leaderEpoch)
        {
            var reply = new AppendCompletion();
            var outcome = reply.Task;
            replica.Actor.Tell(
                new ReplicaActor.Append(Batches.Plain(), 1, reply, LeaderEpoch: leaderEpoch), ActorRefs.NoSender);
            return await outcome;
        }
    }

    [Fact]
    public async Task A_batch_buffer_is_released_after_the_local_append_without_waiting_for_followers()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(1, [2, 3]);
        var replica = cluster.Nodes[1].Find(Orders)!;
        using var batch = new Released();
        var reply = new AppendCompletion(batch);
        var outcome = reply.Task.AsTask();
        replica.Actor.Tell(new ReplicaActor.Append(Batches.Plain(), -1, reply), ActorRefs.NoSender);
        await batch.Done.InTime();
        Assert.False(outcome.IsCompleted);
        cluster.Network.HealAll();
        await outcome.InTime();
    }

    private sealed class Released : IDisposable
    {
        private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Done => _done.Task;

        public void Dispose() => _done.TrySetResult();
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task An_isolated_leader_truncates_records_that_its_successor_lacks()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(1, [TestNetwork.Controller, .. TestCluster.Ids]);
        cluster.Controller.Hold(1, true);
        var lost = await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain(records: 5), timeoutMs: 50);
        Assert.Equal(ErrorCode.RequestTimedOut, lost.Error);
        Assert.Equal(
            (6, 1), (cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset, cluster.Nodes[1].Find(Orders)!.HighWatermark));

        cluster.Controller.Fence(1);
        var kept = await cluster.AppendAsync(Orders, Batches.Plain(records: 2));
        Assert.Equal(1, kept.BaseOffset);

        cluster.Network.HealAll();
        cluster.Controller.Hold(1, false);
        cluster.Controller.Unfence(1);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(3, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
        AssertEqualBytes(cluster);
    }

    [Fact]
    public async Task A_follower_truncates_its_own_epoch_if_the_leader_has_more_records_of_the_previous_epoch()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(1, [2, 3]);
        cluster.Network.Cut(2, 3);
        var kept = await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain(records: 5), acks: 0);
        await ElectAsync(2);
        var dropped = await cluster.Nodes[2].AppendAsync(Orders, Batches.Plain(records: 2), acks: 0);
        Assert.Equal((1, 1), (kept.BaseOffset, dropped.BaseOffset));

        // The first epoch ends at offset 6 on broker 1, and at offset 1 on broker 2.
        await ElectAsync(1);
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(6, cluster.Nodes[2].Find(Orders)!.Log.LogEndOffset);
        AssertEqualBytes(cluster);

        Task ElectAsync(int leader)
        {
            cluster.Controller.Elect(Orders, leader, unclean: true);
            return cluster.WhenAsync(
                $"all know that broker {leader} leads",
                () => cluster.Nodes.Values.All(node => node.Find(Orders)!.Leadership.Leader == leader)
                    && cluster.Nodes[leader].Find(Orders)!.Leadership.IsLeader);
        }
    }

    [Fact]
    public async Task Epochs_without_records_do_not_prevent_replication()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        // Brokers 2 and 3 lead without writing while broker 1 gets no metadata. Then broker 1 leads again.
        cluster.Controller.Hold(1, true);
        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync("broker 2 leads", () => cluster.Nodes[2].Find(Orders)!.Leadership.IsLeader);
        cluster.Controller.Elect(Orders, 3);
        await cluster.WhenAsync("broker 3 leads", () => cluster.Nodes[3].Find(Orders)!.Leadership.IsLeader);
        cluster.Controller.Hold(1, false);
        cluster.Controller.Elect(Orders, 1);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        AssertEqualBytes(cluster);
    }

    [Fact]
    public async Task A_replica_that_comes_back_empty_is_filled_and_joins_the_in_sync_replicas_again()
    {
        await using var cluster = TestCluster.Start();
        for (var i = 0; i < 10; i++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(records: 10, valueBytes: 100));
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.CrashAsync(3, losesPower: false);
        cluster.DiskOf(3).DeleteFolder(Path.GetFullPath("/data"));
        cluster.Controller.Fence(3);
        cluster.StartNode(3);
        await cluster.WaitUntilInSyncAsync(Orders);
        AssertEqualBytes(cluster);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task An_unreachable_follower_leaves_the_ISR_before_the_max_lag_time()
    {
        await using var cluster = TestCluster.Start(settings: ("broker.session.timeout.ms", "1500"));
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        // Cut only the link between leader and follower. Both still reach the controller.
        cluster.Network.Cut(1, 2);
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.Equal([1, 3], cluster.Controller.Find(Orders).Isr.Order());
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_leader_without_quorum_contact_rejects_produce_requests()
    {
        var clock = TestClock.Create();
        await using var cluster = TestCluster.Start(clockOfFirst: clock);
        await cluster.AppendAsync(Orders, Batches.Plain());
        var leader = cluster.Nodes[1];
        cluster.Network.Isolate(1, [TestNetwork.Controller, .. TestCluster.Ids]);
        var waiting = leader.AppendAsync(Orders, Batches.Plain());
        await leader.BarrierAsync(Orders);
        leader.LoseQuorumContact(clock);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await waiting).Error);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await leader.AppendAsync(Orders, Batches.Plain(), acks: 0)).Error);
        var context = TestNode.CreateRequestContext(ApiKey.Produce, LeaderHintVersion);
        var response = (ProduceResponse)await leader.RequestAsync(context, new ProduceRequest
        {
            Acks = -1,
            TopicData =
            [
                new()
                {
                    Name = Orders.Topic,
                    PartitionData = [new() { Index = Orders.Partition, Records = new Records(Batches.Plain()) }],
                },
            ],
        });
        Assert.Equal(ErrorCode.NotLeaderOrFollower, response.Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Empty(response.NodeEndpoints);
        Assert.NotNull(context.CloseReason);
        leader.Host.Contact.Observe(hasLeaderContact: true);
        cluster.Network.HealAll();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_follower_below_the_log_start_offset_of_the_leader_restarts_from_that_offset()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.CrashAsync(3, losesPower: false);
        cluster.Controller.Fence(3);
        for (var i = 0; i < 30; i++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(records: 10, valueBytes: 50));
        }

        // Offset 256 is in the middle of a batch, so the follower receives that whole batch.
        var moved = new TaskCompletionSource<(ErrorCode, long)>();
        cluster.Nodes[1].Find(Orders)!.Actor.Tell(
            new ReplicaActor.MoveLogStart(256, moved), Akka.Actor.ActorRefs.NoSender);
        Assert.Equal((ErrorCode.None, 256L), await moved.Task);
        cluster.StartNode(3);
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.WhenAsync(
            "all logs start at 256",
            () => cluster.Nodes.Values.All(node => node.Find(Orders)!.Log.LogStartOffset == 256));
        AssertEqualBytes(cluster, from: 256);
    }

    [Fact]
    public async Task A_new_leader_has_the_producer_state_leader_epochs_and_open_transactions()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, records: 2));
        await cluster.AppendAsync(Orders, Batches.Idempotent(8, 0, 0, transactional: true));
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync("broker 2 leads", () => cluster.Nodes[2].Find(Orders)!.Leadership.IsLeader);

        var log = cluster.Nodes[2].Find(Orders)!.Log;
        Assert.Equal(2, log.FirstUnstableOffset);
        Assert.Equal([0, 1], log.LeaderEpochs.Starts.Select(start => start.Epoch));
        var again = await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, records: 2));
        Assert.Equal((0, 3), (again.BaseOffset, log.LogEndOffset));
    }

    [Fact]
    public async Task A_disk_failure_takes_only_the_affected_follower_offline()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.DiskOf(3).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write && path.EndsWith(".log", StringComparison.Ordinal))
            {
                throw new IOException("Input/output error.");
            }
        };
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WhenAsync(
            "broker 3 has given its disk up", () => cluster.Nodes[3].Find(Orders)!.Leadership.IsOffline);
        await cluster.WhenAsync(
            "it has left the in-sync replicas", () => cluster.Controller.Find(Orders).Isr is [1, 2]);
        await cluster.AppendAsync(Orders, Batches.Plain());
    }

    [Fact]
    public async Task A_failing_partition_does_not_block_other_partitions_of_the_same_leader()
    {
        await using var cluster = TestCluster.Start(partitions: 4);
        var other = new TopicPartition(TestCluster.Topic, 3);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.AppendAsync(other, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        // Corrupt the record on both other replicas, so that broker 3 cannot copy it.
        foreach (var id in (int[])[1, 2])
        {
            cluster.DiskOf(id)
                .CorruptByte(Path.Combine(cluster.Nodes[id].Find(Orders)!.Log.Folder, "00000000000000000000.log"), 75);
        }

        await cluster.CrashAsync(3, losesPower: false);
        cluster.DiskOf(3).DeleteFolder(Path.GetFullPath("/data"));
        cluster.Controller.Fence(3);
        cluster.StartNode(3);
        await cluster.WhenAsync(
            "the other partition is copied", () => cluster.Nodes[3].Find(other)?.Log.LogEndOffset == 1);
        await cluster.AppendAsync(other, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(other);
        Assert.Equal(0, cluster.Nodes[3].Find(Orders)?.Log.LogEndOffset ?? 0);
    }

    [Fact]
    public async Task A_reassigned_replica_is_stopped_and_its_log_deleted()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var replica = cluster.Nodes[3].Find(Orders)!;
        cluster.Controller.Reassign(Orders, [1, 2]);
        await replica.Ended.InTime();
        var late = new AppendCompletion();
        var outcome = late.Task;
        replica.Actor.Tell(new ReplicaActor.Append(Batches.Plain(), -1, late), ActorRefs.NoSender);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, (await outcome).Error);
        await cluster.WhenAsync(
            "its folder is gone", () => cluster.Nodes[3].Host.LogDirectories.FindDirectoryWithLog(Orders) is null);
        Assert.Null(cluster.Nodes[3].Find(Orders));
        await cluster.AppendAsync(Orders, Batches.Plain());
        cluster.Controller.Reassign(Orders, [1, 2, 3]);
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    public async Task A_deleted_and_recreated_topic_is_replicated_from_offset_zero()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(records: 5));
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.DeleteTopic(TestCluster.Topic);
        cluster.Controller.CreateTopic(TestCluster.Topic, 1, TestCluster.Ids);
        Assert.Equal(0, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    public async Task A_log_that_lost_its_tail_is_filled_from_where_it_ends()
    {
        await using var cluster = TestCluster.Start();
        for (var i = 0; i < 20; i++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(records: 2));
        }

        await cluster.CrashAsync(1, losesPower: true);
        cluster.Controller.Fence(1);
        await cluster.AppendAsync(Orders, Batches.Plain());
        cluster.StartNode(1);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(41, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
        AssertEqualBytes(cluster);
    }

    [Fact]
    public async Task Fetched_records_for_a_stale_epoch_or_offset_are_not_appended()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(3, [1, 2]);
        var replica = cluster.Nodes[3].Find(Orders)!;
        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync(
            "broker 3 follows in epoch 1", () => replica.Leadership is { IsLeader: false, Epoch: 1 });
        var batch = Batches.Plain();
        RecordBatchHeader.SetBaseOffset(batch, 1);
        RecordBatchHeader.SetLeaderEpoch(batch, 0);
        Assert.Equal(
            new FollowResult(ErrorCode.None, null),
            await DeliverBatchAsync(replica, new FetchPosition(0, 1, 0), batch));
        Assert.Equal(1, (await DeliverBatchAsync(replica, new FetchPosition(1, 0, 0), batch)).Next!.Offset);
        Assert.Equal(1, replica.Log.LogEndOffset);
        Assert.Equal(2, (await DeliverBatchAsync(replica, new FetchPosition(1, 1, 0), batch)).Next!.Offset);

        // A leader never appends fetched records, even those fetched in the current epoch.
        cluster.Controller.Elect(Orders, 3);
        await cluster.WhenAsync("broker 3 leads in epoch 2", () => replica.Leadership is { IsLeader: true, Epoch: 2 });
        RecordBatchHeader.SetBaseOffset(batch, 2);
        Assert.Equal(
            new FollowResult(ErrorCode.None, null),
            await DeliverBatchAsync(replica, new FetchPosition(2, 2, 0), batch));
        Assert.Equal(2, replica.Log.LogEndOffset);
    }

    private static async Task<FollowResult> DeliverBatchAsync(Replica replica, FetchPosition at, byte[] batch)
    {
        var reply = new TaskCompletionSource<FollowResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Actor.Tell(new ReplicaActor.AppendFetched(at, batch, 0, 0, reply), Akka.Actor.ActorRefs.NoSender);
        return await reply.Task.InTime();
    }

    internal static void AssertEqualBytes(TestCluster cluster, long from = 0, int partition = 0)
    {
        var orders = new TopicPartition(TestCluster.Topic, partition);
        var bytes = TestCluster.ReadLogBytes(cluster.Nodes[1].Find(orders)!, from);
        Assert.Equal(bytes, TestCluster.ReadLogBytes(cluster.Nodes[2].Find(orders)!, from));
        Assert.Equal(bytes, TestCluster.ReadLogBytes(cluster.Nodes[3].Find(orders)!, from));
    }
}

using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests moving replicas between the log directories of a running broker.</summary>
[Trait("Set", "Full")]
public sealed class ReplicaMoveTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_move_during_appends_preserves_all_records(int broker)
    {
        await using var cluster = TestCluster.Start(directories: 2);
        for (var batch = 0; batch < 20; batch++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: 500));
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[broker];
        var (from, to) = GetMoveDirectories(node);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        for (var batch = 0; batch < 20 || Path.GetDirectoryName(node.Find(Orders)!.Log.Folder) != to; batch++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: 500));
        }

        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(
            TestCluster.ReadLogBytes(cluster.Nodes[3].Find(Orders)!), TestCluster.ReadLogBytes(node.Find(Orders)!));
        Assert.Equal(to, node.Host.LogDirectories.FindDirectoryWithLog(Orders)!.FullPath);
        Assert.Equal(
            node.Host.LogDirectories.Of(node.Find(Orders)!.Log).Identity.DirectoryId,
            cluster.Controller.Find(Orders).DirectoryOf(broker));
        await cluster.WhenAsync(
            "the old folder is gone",
            () => !cluster.DiskOf(broker).AllFiles.Any(
                file => file.StartsWith(Path.Combine(from, "orders"), StringComparison.Ordinal)));
        Assert.Equal(1, cluster.Controller.Find(Orders).Leader);
        Assert.Equal(0, cluster.Controller.Find(Orders).LeaderEpoch);
    }

    /// <summary>A batch is checked against its transaction before the move, and appended after it.</summary>
    [Fact]
    public async Task A_move_preserves_transaction_verification_state()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.AppendAsync(Orders, Batches.Plain());
        var node = cluster.Nodes[1];
        var replica = cluster.Nodes[1].Find(Orders)!;
        async Task<ErrorCode> AppendAsync(byte[] batch, AppendOrigin origin, long entry)
        {
            var reply = new AppendCompletion();
            replica.Actor.Tell(
                new ReplicaActor.Append(batch, -1, reply, Origin: origin, Entry: entry), Akka.Actor.ActorRefs.NoSender);
            return (await reply.Task).Error;
        }

        var endedTransactionEntry = replica.Log.TransactionOf(7, 0).Entry;
        Assert.Equal(
            ErrorCode.None,
            await AppendAsync(
                Batches.Idempotent(7, 0, 0, transactional: true), AppendOrigin.Client, endedTransactionEntry));
        Assert.Equal(
            ErrorCode.None,
            await AppendAsync(Batches.Marker(7, 0, commit: true), AppendOrigin.Coordinator, Log.AnyTransaction));
        var nextTransactionEntry = replica.Log.TransactionOf(7, 0).Entry;
        var (_, to) = GetMoveDirectories(node);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        await cluster.WhenAsync("it has moved", () => Path.GetDirectoryName(replica.Log.Folder) == to);
        Assert.Equal(
            ErrorCode.InvalidTxnState,
            await AppendAsync(
                Batches.Idempotent(7, 0, 1, transactional: true), AppendOrigin.Client, endedTransactionEntry));
        Assert.Equal(
            ErrorCode.None,
            await AppendAsync(
                Batches.Idempotent(7, 0, 1, transactional: true), AppendOrigin.Client, nextTransactionEntry));
    }

    [Fact]
    public async Task Moves_complete_during_continuous_metadata_updates()
    {
        const int partitions = 60;
        await using var cluster = TestCluster.Start(partitions, directories: 2);
        var node = cluster.Nodes[1];
        var all = Enumerable.Range(0, partitions)
            .Select(index => new TopicPartition(TestCluster.Topic, index))
            .ToList();
        await cluster.WhenAsync(
            "broker 1 has its replicas",
            () => all.TrueForAll(partition => node.Find(partition)?.Leadership.Epoch >= 0));
        var targets = all.ToDictionary(partition => partition, partition => GetMoveDirectories(node, partition).To);
        Assert.All(
            all, partition => Assert.Equal(ErrorCode.None, node.Host.MoveReplica(partition, targets[partition])));
        var reported = 0;
        await Wait.UntilAsync(() =>
        {
            // Each topic change makes all its replicas report their directories again.
            cluster.Controller.Configure(TestCluster.Topic, "retention.ms", $"{1_000_000 + reported++}");
            return all.TrueForAll(
                partition => Path.GetDirectoryName(node.Find(partition)!.Log.Folder) == targets[partition]);
        });
    }

    [Theory]
    [InlineData("0", 0)]
    [InlineData("1", 0)]
    [InlineData(null, 1)]
    [InlineData("3", 2)]
    public async Task Stalled_moves_do_not_block_another_move_while_a_thread_is_free(
        string? threads, int standingStill)
    {
        await using var cluster = TestCluster.Start(
            standingStill + 1,
            directories: 2,
            settings: threads is null ? [] : [("num.replica.alter.log.dirs.threads", threads)]);
        var node = cluster.Nodes[1];
        var all = Enumerable.Range(0, standingStill + 1)
            .Select(index => new TopicPartition(TestCluster.Topic, index))
            .ToList();
        foreach (var partition in all)
        {
            await cluster.AppendAsync(partition, Batches.Plain());
            await cluster.WaitUntilInSyncAsync(partition);
        }

        var targets = all.ToDictionary(partition => partition, partition => GetMoveDirectories(node, partition).To);
        bool HasMoved(TopicPartition partition) =>
            Path.GetDirectoryName(node.Find(partition)!.Log.Folder) == targets[partition];
        using var released = new ManualResetEventSlim();
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write && path.EndsWith(".log", StringComparison.Ordinal)
                && all[..standingStill].Exists(held => path.Contains($"/{held}.", StringComparison.Ordinal)))
            {
                released.Wait(CancellationToken.None);
            }
        };
        try
        {
            Assert.All(
                all, partition => Assert.Equal(ErrorCode.None, node.Host.MoveReplica(partition, targets[partition])));
            await cluster.WhenAsync("the last has moved", () => HasMoved(all[^1]), () => cluster.Describe(all[^1]));
            Assert.DoesNotContain(all[..standingStill], HasMoved);
        }
        finally
        {
            released.Set();
        }

        await cluster.WhenAsync("all have moved", () => all.TrueForAll(HasMoved));
    }

    [Fact]
    public async Task A_replica_is_copied_no_faster_than_its_limit()
    {
        const int bytesPerSecond = 1000;
        const int batches = 20;
        var clock = new FakeTimeProvider();
        // Each copied chunk is at most one segment.
        await using var cluster = TestCluster.Start(
            directories: 2, clockOfFirst: clock, settings: ("alter.log.dirs.replication.quota.window.num", "10000"));
        var batch = Batches.Plain(valueBytes: 500);
        for (var count = 0; count < batches; count++)
        {
            await cluster.AppendAsync(Orders, batch);
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        var (_, to) = GetMoveDirectories(node);
        cluster.Controller.ConfigureBroker(1, "replica.alter.log.dirs.io.max.bytes.per.second", $"{bytesPerSecond}");
        // The mover gets each image before the replicas do, so it has the limit once the replica sees this change.
        cluster.Controller.Configure(TestCluster.Topic, "max.message.bytes", "4000");
        await cluster.WhenAsync("the limit is known", () => node.Find(Orders)!.Log.Settings.MaxMessageBytes == 4000);
        var began = clock.GetTimestamp();
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        await Wait.UntilAsync(() =>
        {
            var passed = clock.GetElapsedTime(began).TotalSeconds;
            long copied = 0;
            if (Path.GetDirectoryName(node.Find(Orders)!.Log.Folder) == to)
            {
                copied = batches;
            }
            else if (node.Host.LogDirectories.FindMoveTarget(Orders) is { } directory
                && directory.Futures.TryGetValue(Orders, out var copy))
            {
                copied = copy.LogEndOffset;
            }

            Assert.InRange(copied * batch.Length, 0, (bytesPerSecond * Math.Max(1, passed)) + 4096);
            clock.Advance(TimeSpan.FromMilliseconds(250));
            return copied == batches;
        });
        await cluster.AppendAsync(Orders, batch);
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    public async Task A_moved_leader_keeps_its_producer_state_and_the_move_survives_a_crash()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        // The timestamp must be recent, or opening the log would expire the producer.
        var now = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, timestampMs: now));
        await cluster.WaitUntilInSyncAsync(Orders);
        await MoveAndWaitAsync(cluster, 1);
        Assert.Equal(0, (await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, timestampMs: now))).BaseOffset);
        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 1, timestampMs: now))).BaseOffset);
        await cluster.WaitUntilInSyncAsync(Orders);
        var to = Path.GetDirectoryName(cluster.Nodes[1].Find(Orders)!.Log.Folder);
        await cluster.CrashAsync(1, losesPower: true);
        cluster.Controller.Fence(1);
        cluster.StartNode(1);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(to, Path.GetDirectoryName(cluster.Nodes[1].Find(Orders)!.Log.Folder));
        Assert.Equal(2, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task Invalid_moves_return_the_same_error_codes_as_Kafka()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.WaitUntilInSyncAsync(Orders);
        var host = cluster.Nodes[1].Host;
        var (from, to) = GetMoveDirectories(cluster.Nodes[1]);
        Assert.Equal(ErrorCode.LogDirNotFound, host.MoveReplica(Orders, "/nowhere"));
        Assert.Equal(ErrorCode.LogDirNotFound, host.MoveReplica(Orders, ""));
        Assert.Equal(ErrorCode.ReplicaNotAvailable, host.MoveReplica(new TopicPartition("unknown", 0), to));
        Assert.Equal(
            ErrorCode.InvalidTopicException, host.MoveReplica(new TopicPartition(new string('x', 220), 0), to));
        Assert.Equal(ErrorCode.None, host.MoveReplica(Orders, from));
        host.LogDirectories.DiskFailed(to, new IOException("Input/output error."));
        Assert.Equal(ErrorCode.KafkaStorageError, host.MoveReplica(Orders, to));
        host.LogDirectories.DiskFailed(from, new IOException("Input/output error."));
        await cluster.WhenAsync("it is offline", () => cluster.Nodes[1].Find(Orders)!.Leadership.IsOffline);
        Assert.Equal(ErrorCode.KafkaStorageError, host.MoveReplica(Orders, from));
    }

    [Fact]
    public async Task A_replica_assigned_later_is_created_in_the_requested_directory()
    {
        await using var cluster = TestCluster.Start(0, directories: 2);
        cluster.Controller.CreateTopic("later", 1, [2, 3]);
        var later = new TopicPartition("later", 0);
        await cluster.WhenAsync(
            "broker 1 knows the topic", () => cluster.Nodes[1].Metadata.Current.FindTopic("later") is not null);
        Assert.Equal(ErrorCode.ReplicaNotAvailable, cluster.Nodes[1].Host.MoveReplica(later, TestNode.PathOf(2)));
        cluster.Controller.Reassign(later, [2, 3, 1]);
        await cluster.WhenAsync("it is there", () => cluster.Nodes[1].Find(later) is not null);
        Assert.Equal(TestNode.PathOf(2), Path.GetDirectoryName(cluster.Nodes[1].Find(later)!.Log.Folder));
    }

    [Fact]
    public async Task Cancelling_a_move_deletes_the_future_log()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        var (from, to) = GetMoveDirectories(node);
        // Without the controller, the move copies the log but cannot complete.
        cluster.Network.Cut(1, TestNetwork.Controller);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        await WaitForCopyAsync(node);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, from));
        await cluster.WhenAsync(
            "nothing is left of it",
            () =>
                node.Host.LogDirectories.FindMoveTarget(Orders) is null
                    && !cluster.DiskOf(1).AllFiles.Any(file => file.Contains("-future", StringComparison.Ordinal)));
        cluster.Network.HealAll();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.WhenAsync(
            "the controller knows",
            () => cluster.Controller.Find(Orders).DirectoryOf(1)
                == node.Host.LogDirectories.Of(node.Find(Orders)!.Log).Identity.DirectoryId);
        Assert.Equal(from, Path.GetDirectoryName(node.Find(Orders)!.Log.Folder));
    }

    [Fact]
    public async Task A_target_directory_failure_loses_only_the_future_log()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        var (from, to) = GetMoveDirectories(node);
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Move
                && path.StartsWith(to + Path.DirectorySeparatorChar, StringComparison.Ordinal)
                && path.EndsWith("-future", StringComparison.Ordinal))
            {
                throw new IOException("Input/output error.");
            }
        };
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        await cluster.WhenAsync(
            "it has failed",
            () => node.Host.LogDirectories.IsOffline(to) && node.Host.LogDirectories.FindMoveTarget(Orders) is null);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(from, Path.GetDirectoryName(node.Find(Orders)!.Log.Folder));
        await cluster.WhenAsync(
            "the controller knows",
            () => cluster.Controller.Find(Orders).DirectoryOf(1)
                == node.Host.LogDirectories.Of(node.Find(Orders)!.Log).Identity.DirectoryId);
    }

    [Fact]
    public async Task A_move_resumes_after_a_crash_and_log_truncation()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        for (var batch = 0; batch < 10; batch++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain());
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        var (_, to) = GetMoveDirectories(cluster.Nodes[1]);
        cluster.Network.Cut(1, TestNetwork.Controller);
        Assert.Equal(ErrorCode.None, cluster.Nodes[1].Host.MoveReplica(Orders, to));
        await WaitForCopyAsync(cluster.Nodes[1]);
        await cluster.CrashAsync(1, losesPower: true);
        cluster.Controller.Fence(1);
        cluster.Network.HealAll();
        for (var batch = 0; batch < 10; batch++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain());
        }

        var node = cluster.StartNode(1);
        await cluster.WhenAsync(
            "it has moved",
            () => node.Find(Orders) is { } replica && Path.GetDirectoryName(replica.Log.Folder) == to,
            () => cluster.Describe(Orders));
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(
            TestCluster.ReadLogBytes(cluster.Nodes[2].Find(Orders)!), TestCluster.ReadLogBytes(node.Find(Orders)!));
    }

    [Fact]
    public async Task A_topic_that_is_deleted_while_it_moves_leaves_nothing()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        cluster.Network.Cut(1, TestNetwork.Controller);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, GetMoveDirectories(node).To));
        await WaitForCopyAsync(node);
        cluster.Network.HealAll();
        cluster.Controller.DeleteTopic(TestCluster.Topic);
        await cluster.WhenAsync(
            "all is gone",
            () => !cluster.DiskOf(1).AllFiles.Any(file => file.Contains("orders-0", StringComparison.Ordinal)));
        cluster.Controller.CreateTopic(TestCluster.Topic, 1, TestCluster.Ids);
        Assert.Equal(0, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
    }

    /// <summary>
    /// Crashes random brokers during moves. Each log must end up in one directory, with all acknowledged records.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Crashes_during_moves_lose_no_acknowledged_records(int seed)
    {
        var seen = new Observations();
        await using var cluster = TestCluster.Start(partitions: 2, seed, seen.Watch, directories: 2);
        var partitions = new[] { Orders, new TopicPartition(TestCluster.Topic, 1) };
        var next = 0L;
        for (var round = 0; round < 8; round++)
        {
            foreach (var partition in partitions)
            {
                foreach (var node in cluster.Nodes.Values.Where(_ => cluster.Random.Next(2) == 0))
                {
                    node.Host.MoveReplica(partition, TestNode.PathOf(cluster.Random.Next(1, 3)));
                }

                for (var batch = cluster.Random.Next(12); batch >= 0; batch--)
                {
                    long[] ids = [next++, next++];
                    seen.RecordAppend(partition, await cluster.AppendAsync(partition, Observations.Batch(ids)), ids);
                }
            }

            var id = cluster.Random.Next(1, 4);
            await cluster.CrashAsync(id, losesPower: cluster.Random.Next(2) == 0);
            cluster.Controller.Fence(id);
            cluster.StartNode(id);
            await Task.WhenAll(partitions.Select(cluster.WaitUntilInSyncAsync));
        }

        foreach (var (partition, node) in partitions.SelectMany(
            partition => cluster.Nodes.Values.Select(node => (partition, node))))
        {
            // A move that ends closes the log that is read here.
            await cluster.WhenAsync(
                "no move is left, and the log is in one directory",
                () => node.Host.Moves.Find(partition) is null
                    && node.Host.LogDirectories.All.Count(directory => directory.Logs.ContainsKey(partition)) == 1);
            seen.CheckAcknowledged(node.Find(partition)!, $"broker {node.Id} at the end");
        }

        Assert.Empty(seen.Violations);
        Assert.True(seen.Acknowledged >= next);
    }

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(usual: 6, nightly: 100)];

    private static async Task MoveAndWaitAsync(TestCluster cluster, int broker)
    {
        var node = cluster.Nodes[broker];
        var (_, to) = GetMoveDirectories(node);
        Assert.Equal(ErrorCode.None, node.Host.MoveReplica(Orders, to));
        await cluster.WhenAsync(
            "it has moved",
            () => Path.GetDirectoryName(node.Find(Orders)!.Log.Folder) == to,
            () => cluster.Describe(Orders));
    }

    private static Task WaitForCopyAsync(TestNode node) => Wait.WhenAsync(
        node.Host.NextChange,
        () => node.Host.LogDirectories.FindMoveTarget(Orders) is { } directory
            && directory.Futures.TryGetValue(Orders, out var copy)
            && copy.LogEndOffset == node.Find(Orders)!.Log.LogEndOffset);

    /// <summary>The directory that holds the partition, and the other one.</summary>
    private static (string From, string To) GetMoveDirectories(TestNode node, TopicPartition? partition = null)
    {
        var from = Path.GetDirectoryName(node.Find(partition ?? Orders)!.Log.Folder)!;
        return (from, from == TestNode.PathOf(1) ? TestNode.PathOf(2) : TestNode.PathOf(1));
    }
}

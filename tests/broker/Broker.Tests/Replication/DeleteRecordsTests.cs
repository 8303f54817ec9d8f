using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests DeleteRecords in a cluster. Records reported as deleted must not reappear after a leader change.
/// </summary>
public sealed class DeleteRecordsTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task DeleteRecords_responds_only_after_all_replicas_have_deleted()
    {
        await using var cluster = await StartWithThreeRecordsAsync();
        Assert.Equal((ErrorCode.None, 2), await DeleteAsync(cluster, below: 2));
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(2, node.Find(Orders)!.Log.LogStartOffset));

        // Offset -1 means the high watermark.
        Assert.Equal((ErrorCode.None, 3), await DeleteAsync(cluster, below: -1));
        Assert.All(cluster.Nodes.Values, node => Assert.Equal(3, node.Find(Orders)!.Log.LogStartOffset));
    }

    [Fact]
    public async Task DeleteRecords_times_out_with_the_low_watermark_while_a_live_replica_is_unreachable()
    {
        await using var cluster = await StartWithThreeRecordsAsync();
        cluster.Network.Isolate(3, [1, 2]);
        Assert.Equal((ErrorCode.RequestTimedOut, 0), await DeleteAsync(cluster, below: 2, timeoutMs: 100));

        cluster.Network.HealAll();
        Assert.Equal((ErrorCode.None, 2), await DeleteAsync(cluster, below: 2));
        Assert.Equal(2, cluster.Nodes[3].Find(Orders)!.Log.LogStartOffset);
    }

    [Fact]
    public async Task DeleteRecords_does_not_wait_for_a_fenced_broker()
    {
        await using var cluster = await StartWithThreeRecordsAsync();
        cluster.Network.Isolate(3, [1, 2]);
        var deleted = DeleteAsync(cluster, below: 2);
        cluster.Controller.Fence(3);
        Assert.Equal((ErrorCode.None, 2), await deleted);
    }

    [Fact]
    public async Task DeleteRecords_does_not_wait_for_a_replica_in_a_failed_directory()
    {
        await using var cluster = await StartWithThreeRecordsAsync(directories: 2);
        cluster.DiskOf(3).FailIn(Path.GetDirectoryName(cluster.Nodes[3].Find(Orders)!.Log.Folder)!);
        Assert.Equal((ErrorCode.None, 2), await DeleteAsync(cluster, below: 2));
    }

    [Fact]
    public async Task DeleteRecords_on_an_idle_partition_ends_after_a_follower_had_no_space_for_the_new_start()
    {
        await using var cluster = TestCluster.Start(
            settings: ("replica.high.watermark.checkpoint.interval.ms", "600000"));
        await cluster.AppendAsync(Orders, Batches.Plain(3));
        await cluster.WaitUntilInSyncAsync(Orders);
        var follower = cluster.Nodes[3].Find(Orders)!;
        cluster.DiskOf(3).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write
                && path.Contains(OffsetCheckpoint.LogStartOffsets, StringComparison.Ordinal))
            {
                throw DiskErrors.NoSpace();
            }
        };
        var deleted = DeleteAsync(cluster, below: 2);
        await follower.Ended.InTime();

        cluster.DiskOf(3).Fault = null;

        Assert.Equal((ErrorCode.None, 2), await deleted);
        Assert.Equal(2, follower.Log.PersistedStartOffset);
    }

    [Fact]
    public async Task The_deletion_survives_a_power_loss_on_a_follower()
    {
        await using var cluster = await StartWithThreeRecordsAsync();
        Assert.Equal((ErrorCode.None, 2), await DeleteAsync(cluster, below: 2));
        await cluster.CrashAsync(2, losesPower: true);
        // Isolate broker 2, so that its log start offset can only come from its own disk.
        cluster.Network.Isolate(2, [1, 3]);
        cluster.StartNode(2);
        await cluster.WhenAsync("the replica is back", () => cluster.Nodes[2].Find(Orders) is not null);
        Assert.Equal(2, cluster.Nodes[2].Find(Orders)!.Log.LogStartOffset);
    }

    [Fact]
    public async Task A_partition_recovers_from_a_temporary_lack_of_file_descriptors()
    {
        await using var cluster = await StartWithThreeRecordsAsync();
        var replica = cluster.Nodes[1].Find(Orders)!;
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Open
                && path.Contains(OffsetCheckpoint.LogStartOffsets, StringComparison.Ordinal))
            {
                throw new LogIOException("No file descriptor is left.", new IOException("Too many open files."));
            }
        };
        Assert.NotEqual(ErrorCode.None, (await DeleteAsync(cluster, below: 2)).Error);
        await cluster.WhenAsync("the replica has given up", () => !replica.Leadership.IsLeader);
        cluster.DiskOf(1).Fault = null;
        Assert.Equal(3, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
    }

    /// <summary>A flush that fails for lack of descriptors takes neither the log nor its directory offline.</summary>
    [Fact]
    public async Task A_coordinator_log_keeps_its_start_offset_if_its_flush_fails_for_lack_of_descriptors()
    {
        await using var cluster = TestCluster.Start();
        var states = new TopicPartition(TopicNames.ShareGroupState, 0);
        cluster.Controller.CreateTopic(states.Topic, 1, [1]);
        await cluster.AppendAsync(states, Batches.Plain());
        await cluster.AppendAsync(states, Batches.Plain());
        var replica = cluster.Nodes[1].Find(states)!;
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.StartsWith(replica.Log.Folder, StringComparison.Ordinal))
            {
                throw new LogIOException("No file descriptor is left.", new IOException("Too many open files."));
            }
        };
        async Task<(ErrorCode, long)> MoveStartAsync()
        {
            var move = new ReplicaActor.MoveLogStart(1, new(TaskCreationOptions.RunContinuationsAsynchronously));
            replica.Actor.Tell(move, Akka.Actor.ActorRefs.NoSender);
            return await move.Reply.Task.InTime();
        }

        var rejected = await MoveStartAsync();
        cluster.DiskOf(1).Fault = null;
        Assert.Equal((ErrorCode.KafkaStorageError, -1), rejected);
        Assert.Equal(0, replica.Log.LogStartOffset);
        Assert.Equal((ErrorCode.None, 1), await MoveStartAsync());
    }

    private static async Task<TestCluster> StartWithThreeRecordsAsync(int directories = 1)
    {
        var cluster = TestCluster.Start(directories: directories);
        for (var i = 0; i < 3; i++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain());
        }

        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    private static async Task<(ErrorCode Error, long LowWatermark)> DeleteAsync(
        TestCluster cluster, long below, int timeoutMs = 600_000)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = timeoutMs,
            Topics =
            [
                new()
                {
                    Name = Orders.Topic,
                    Partitions = [new() { PartitionIndex = Orders.Partition, Offset = below }],
                },
            ],
        };
        var response =
            (DeleteRecordsResponse)await cluster.LeaderOf(Orders)!.RequestAsync(ApiKey.DeleteRecords, request);
        var result = response.Topics[0].Partitions[0];
        return (result.ErrorCode, result.LowWatermark);
    }
}

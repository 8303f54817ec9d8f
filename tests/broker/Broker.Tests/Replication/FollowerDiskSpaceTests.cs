using Akka.Actor;
using Milena.Model;
using Milena.Platform;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests how a follower frees disk space when less than half of <c>milena.disk.reserve.bytes</c> is left.
/// </summary>
public sealed class FollowerDiskSpaceTests
{
    private const int Reserve = 1 << 20;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    /// <summary>For tiered topics, this is the only way in which a follower deletes records.</summary>
    [Fact]
    [Trait("Set", "Full")]
    public async Task A_follower_without_space_still_applies_the_log_start_offset_of_its_leader()
    {
        await using var cluster = await StartWithoutSpaceAsync();
        var follower = await DeleteAsync(cluster, 1);
        await cluster.WhenAsync(
            "the follower has deleted the record",
            () => follower.Log.LogStartOffset == 1,
            () => cluster.Describe(Orders));
        Assert.Equal(1, follower.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_follower_without_space_rejoins_the_ISR_once_the_leader_has_deleted_the_missing_records()
    {
        await using var cluster = await StartWithoutSpaceAsync();
        var follower = await DeleteAsync(cluster, 2);
        await cluster.WhenAsync(
            "the follower is in sync, and does not ask to leave",
            () => cluster.Controller.Find(Orders).Isr.Length == 3 && !follower.WaitsForDiskSpace,
            () => cluster.Describe(Orders));
    }

    /// <summary>Starts a cluster with two records. Broker 3 runs out of space before it copies the second.</summary>
    private static async Task<TestCluster> StartWithoutSpaceAsync()
    {
        var cluster = TestCluster.Start(
            settings: [(DiskReserve.Setting, $"{Reserve}"), ("log.retention.ms", "-1")]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var disk = cluster.DiskOf(3);
        disk.CapacityBytes = disk.UsedBytes + (Reserve / 2) - 1;
        cluster.Nodes[3].Host.DiskSpace.Measure();
        await cluster.AppendAsync(Orders, Batches.Plain());
        return cluster;
    }

    /// <summary>Deletes the first records on the leader, and has broker 3 check its retention.</summary>
    private static async Task<Replica> DeleteAsync(TestCluster cluster, long count)
    {
        var moved = new TaskCompletionSource<(ErrorCode, long)>(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.LeaderOf(Orders)!.Find(Orders)!.Actor.Tell(
            new ReplicaActor.MoveLogStart(count, moved), ActorRefs.NoSender);
        Assert.Equal((ErrorCode.None, count), await moved.Task);
        var follower = cluster.Nodes[3].Find(Orders)!;
        follower.Actor.Tell(ReplicaActor.ApplyRetention.Instance, ActorRefs.NoSender);
        return follower;
    }
}

using Akka.Actor;
using Milena.Model;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Each broker applies retention on its own schedule, so a follower often deletes records before its leader does.
/// </summary>
public sealed class FollowerRetentionTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task Followers_emptied_by_retention_replicate_the_next_record()
    {
        await using var cluster = await StartWithOldRecordAsync();
        await ExpireAsync(cluster, 2);
        await ExpireAsync(cluster, 3);
        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
    }

    /// <summary>
    /// The leader adds the follower to the ISR at its first fetch. From then on the follower can be elected, so its
    /// log end must not move back.
    /// </summary>
    [Fact]
    public async Task A_rejoining_follower_emptied_by_retention_does_not_rewind_its_log()
    {
        await using var cluster = await StartWithOldRecordAsync();
        cluster.Network.Isolate(3, [1, 2]);
        cluster.Controller.Fence(3);
        await ExpireAsync(cluster, 3);
        cluster.Controller.Unfence(3);
        // Withhold metadata from broker 3, so that it does not learn that it is in the ISR again.
        cluster.Controller.Hold(3, true);
        cluster.Network.HealAll();
        await cluster.WhenAsync("broker 3 is in sync", () => cluster.Controller.Find(Orders).Isr.Length == 3);
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.Equal(1, cluster.Nodes[3].Find(Orders)!.Log.LogStartOffset);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_in_sync_follower_that_joined_empty_replicates_from_a_leader_with_older_records(int elections)
    {
        await using var cluster = await StartWithEmptyFollowerAsync();
        // These epochs have no records, so the log of broker 2 lacks them.
        for (var election = 1; election < elections; election++)
        {
            cluster.Controller.Elect(Orders, 1);
        }

        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync("broker 1 follows", () => cluster.Nodes[1].Find(Orders)!.Leadership.Leader == 2);
        cluster.Network.HealAll();

        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        Assert.Equal(2, cluster.Nodes[3].Find(Orders)!.Log.LogEndOffset);
    }

    /// <summary>If it were elected after a rewind, offsets that consumers have passed would get new records.</summary>
    [Fact]
    public async Task An_eligible_leader_replica_that_joined_empty_does_not_rewind_its_log()
    {
        await using var cluster = await StartWithEmptyFollowerAsync();
        cluster.Network.Cut(2, 3);
        cluster.Controller.Elect(Orders, 2);
        cluster.Controller.Fence(1);
        cluster.Controller.Fence(3);
        Assert.Contains(3, cluster.Controller.Find(Orders).EligibleLeaderReplicas);
        await cluster.WhenAsync("broker 3 follows", () => cluster.Nodes[3].Find(Orders)!.Leadership.Leader == 2);

        cluster.Controller.Unfence(3);
        cluster.Network.HealAll();

        await cluster.WhenAsync("broker 3 is in sync", () => cluster.Controller.Find(Orders).Isr.Contains(3));
        Assert.Equal(1, cluster.Nodes[3].Find(Orders)!.Log.LogStartOffset);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_empty_in_sync_follower_copies_what_the_next_leader_wrote_below_its_end(bool electsAgain)
    {
        await using var cluster = await StartWithOldRecordAsync();
        var follower = await MoveThirdReplicaAheadAsync(cluster);

        cluster.Controller.Elect(Orders, 2);
        var append = cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WhenAsync("broker 2 has appended", () => cluster.Nodes[2].Find(Orders)!.Log.LogEndOffset == 2);
        if (electsAgain)
        {
            cluster.Controller.Elect(Orders, 2);
        }

        var epoch = cluster.Controller.Find(Orders).LeaderEpoch;
        await cluster.WhenAsync("broker 3 follows", () => follower.Leadership.Epoch == epoch);
        cluster.Network.HealAll();

        var appended = await append;
        Assert.InRange(follower.Log.LogStartOffset, 0, 1);
        Assert.True(follower.Log.LogEndOffset > appended.BaseOffset);
    }

    [Fact]
    public async Task An_empty_eligible_leader_replica_copies_after_a_restart_what_was_written_below_its_end()
    {
        await using var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        await MoveThirdReplicaAheadAsync(cluster);
        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync("broker 2 leads", () => cluster.Nodes[2].Find(Orders)!.Leadership.IsLeader);
        await cluster.StopAsync(1);
        await cluster.StopAsync(3);
        Assert.Contains(3, cluster.Controller.Find(Orders).EligibleLeaderReplicas);
        Assert.Equal(1, (await cluster.Nodes[2].AppendAsync(Orders, Batches.Plain(), acks: 0)).BaseOffset);
        cluster.Controller.Elect(Orders, 2);

        cluster.Network.HealAll();
        cluster.StartNode(3);

        await cluster.WhenAsync("broker 3 is in sync", () => cluster.Controller.Find(Orders).Isr.Contains(3));
        Assert.Equal(1, cluster.Nodes[3].Find(Orders)!.Log.LogStartOffset);
    }

    /// <summary>
    /// Cuts broker 3 off, and starts its log over at offset 2, one above the end of the others. That stands for a
    /// mirror's leader, which moves its log forward without waiting for its followers.
    /// </summary>
    private static async Task<Replica> MoveThirdReplicaAheadAsync(TestCluster cluster)
    {
        cluster.Network.Isolate(3, [1, 2]);
        var follower = cluster.Nodes[3].Find(Orders)!;
        var restarted = new TaskCompletionSource<FollowResult>();
        var position = new FetchPosition(LeaderEpoch: 0, Offset: 1, LastEpoch: 0);
        follower.Actor.Tell(new ReplicaActor.StartOver(position, 2, restarted), ActorRefs.NoSender);
        Assert.Equal(2, (await restarted.Task).Next?.Offset);
        return follower;
    }

    /// <summary>
    /// Broker 3 joins the ISR after broker 1 has deleted the only record, so it knows no leader epoch. Broker 2 is cut
    /// off from broker 1, and still has that record.
    /// </summary>
    private static async Task<TestCluster> StartWithEmptyFollowerAsync()
    {
        var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        await ExpireByTimestampAsync(cluster);
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.StopAsync(3);
        await cluster.AppendAsync(Orders, Batches.Plain());
        cluster.Network.Cut(1, 2);
        await ExpireAsync(cluster, 1);
        cluster.StartNode(3);
        await cluster.WhenAsync("broker 3 is in sync", () => cluster.Controller.Find(Orders).Isr.Contains(3));
        Assert.Equal(0, cluster.Nodes[2].Find(Orders)!.Log.LogStartOffset);
        return cluster;
    }

    private static async Task<TestCluster> StartWithOldRecordAsync()
    {
        var cluster = TestCluster.Start();
        await ExpireByTimestampAsync(cluster);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    private static Task ExpireByTimestampAsync(TestCluster cluster)
    {
        cluster.Controller.Configure(Orders.Topic, "milena.retention.by.timestamp", "true");
        return cluster.WhenAsync(
            "all replicas have the setting",
            () => cluster.Nodes.Values.All(node => node.Find(Orders)?.Log.Settings.RetentionByTimestamp == true));
    }

    private static async Task ExpireAsync(TestCluster cluster, int broker)
    {
        cluster.Nodes[broker].Find(Orders)!.Actor.Tell(ReplicaActor.ApplyRetention.Instance, ActorRefs.NoSender);
        await cluster.Nodes[broker].BarrierAsync(Orders);
        Assert.Equal(1, cluster.Nodes[broker].Find(Orders)!.Log.LogStartOffset);
    }
}

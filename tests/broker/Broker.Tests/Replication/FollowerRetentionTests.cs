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

    private static async Task<TestCluster> StartWithOldRecordAsync()
    {
        var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    private static async Task ExpireAsync(TestCluster cluster, int broker)
    {
        cluster.Nodes[broker].Find(Orders)!.Actor.Tell(ReplicaActor.ApplyRetention.Instance, ActorRefs.NoSender);
        await cluster.Nodes[broker].BarrierAsync(Orders);
        Assert.Equal(1, cluster.Nodes[broker].Find(Orders)!.Log.LogStartOffset);
    }
}

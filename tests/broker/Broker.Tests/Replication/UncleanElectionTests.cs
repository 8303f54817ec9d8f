using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>A leader may replace tiered records only if it knows that an unclean election has given them up.</summary>
public sealed class UncleanElectionTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task A_running_follower_remembers_the_epoch_of_its_unclean_election()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.StopAsync(3);
        cluster.Controller.Fence(3);
        cluster.Controller.Fence(2);
        await cluster.StopAsync(1);
        cluster.Controller.Fence(1);
        cluster.Controller.Unfence(2);
        var replica = cluster.Nodes[2].Find(Orders)!;
        Assert.Equal(-1, replica.UncleanElectionEpoch);

        cluster.Controller.ElectUncleanly(Orders);

        await cluster.WhenAsync("broker 2 leads", () => replica.Leadership.IsLeader);
        Assert.Equal(cluster.Controller.Find(Orders).LeaderEpoch, replica.UncleanElectionEpoch);
    }

    [Fact]
    public async Task The_return_of_the_last_leader_after_a_crash_is_no_unclean_election()
    {
        var single = new TopicPartition("single", 0);
        await using var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        cluster.Controller.CreateTopic(single.Topic, 1, [1]);
        await cluster.AppendAsync(single, Batches.Plain());
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);

        var node = cluster.StartNode(1);
        await cluster.AppendAsync(single, Batches.Plain());

        Assert.Equal(1, cluster.Controller.Find(single).LeaderRecoveryState);
        Assert.Equal(-1, node.Find(single)!.UncleanElectionEpoch);
    }
}

using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>
/// Each cluster starts with 72 replicas on brokers 1 to 3, so a fourth broker's share is 18. By default, the balancer
/// runs at most 10 reassignments at a time.
/// </summary>
public sealed class RebalanceTests
{
    [Fact]
    public void A_new_broker_gets_replicas_only_when_the_balancer_is_enabled()
    {
        var cluster = BalancedCluster.Of(4);
        cluster.RunUntilIdle();
        Assert.Equal(0, cluster.Image.CountReplicas(4));
        cluster.EnableBalancer().RunUntilIdle();
        Assert.InRange(cluster.Image.CountReplicas(4), 17, 18);
        Assert.InRange(cluster.Image.CountPreferredLeaders(4), 5, 7);
    }

    [Fact]
    public void Concurrent_reassignments_are_limited_by_the_setting()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.Apply(Clusters.Setting(OwnBrokerSettings.PartitionsInFlight, "3"));
        Assert.Equal(3, cluster.RunBalancer());
        Assert.Equal(0, cluster.RunBalancer());
        cluster.CompleteReassignments(max: 1);
        Assert.Equal(1, cluster.RunBalancer());
        cluster.RunUntilIdle(maxUnderWay: 3);
        Assert.InRange(cluster.Image.CountReplicas(4), 17, 18);
    }

    [Fact]
    public void Rebalancing_waits_for_the_settle_time_which_a_broker_restart_resets()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.Apply(Clusters.Setting(OwnBrokerSettings.SettleMs, "60000"));
        cluster.RunBalancer();
        cluster.AdvanceTime(TimeSpan.FromSeconds(50));
        cluster.FenceBroker(4);
        Assert.Equal(0, cluster.RunBalancer());
        cluster.UnfenceBroker(4);
        Assert.Equal(0, cluster.RunBalancer());
        cluster.AdvanceTime(TimeSpan.FromSeconds(50));
        Assert.Equal(0, cluster.RunBalancer());
        cluster.AdvanceTime(TimeSpan.FromSeconds(10));
        Assert.Equal(10, cluster.RunBalancer());
    }

    [Fact]
    public void No_replicas_move_while_a_broker_is_down()
    {
        var cluster = BalancedCluster.Of(3).EnableBalancer();
        cluster.RunUntilIdle();
        cluster.FenceBroker(2);
        cluster.Apply(Images.Broker(4, epoch: 4));
        cluster.RunUntilIdle();
        Assert.Equal((24, 0), (cluster.Image.CountReplicas(2), cluster.Image.CountReplicas(4)));
        cluster.UnfenceBroker(2);
        cluster.RunUntilIdle();
        Assert.InRange(cluster.Image.CountReplicas(4), 17, 18);
    }

    [Fact]
    public void The_replicas_of_an_unregistered_broker_move_to_other_brokers()
    {
        var cluster = BalancedCluster.Of(4);
        cluster.FenceBroker(2);
        cluster.Apply(
        [
            .. UnregisterBrokerDecision.Decide(
                cluster.Image, new UnregisterBrokerRequest { BrokerId = 2 }, Decisions.Context()).Records,
        ]);
        cluster.RunUntilIdle();
        Assert.Equal(24, cluster.Image.CountReplicas(2));
        cluster.EnableBalancer().RunUntilIdle(maxUnderWay: 10);
        Assert.Equal((0, 24), (cluster.Image.CountReplicas(2), cluster.Image.CountReplicas(4)));
        Assert.All(cluster.Image.AllPartitions(), entry => Assert.Equal(3, entry.Partition.Isr.Length));
    }

    [Fact]
    public void An_unevenly_created_topic_is_rebalanced_only_when_a_broker_joins()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.RunUntilIdle();
        cluster.Apply(
            Images.Topic("orders", Images.Orders),
            Images.Partition(Images.Orders, 0, 1),
            Images.Partition(Images.Orders, 1, 1),
            Images.Partition(Images.Orders, 2, 1));
        cluster.RunUntilIdle();
        Assert.Equal(
            [1, 1, 1], cluster.Image.FindTopic("orders")!.Partitions.Select(partition => partition.Replicas.Single()));
        cluster.Apply(Images.Broker(5, epoch: 5));
        cluster.RunUntilIdle();
        Assert.All(cluster.Image.Brokers.Keys, id => Assert.InRange(cluster.Image.CountReplicas(id), 14, 16));
    }

    [Fact]
    public void Disabling_the_balancer_lets_running_moves_complete()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        Assert.Equal(10, cluster.RunBalancer());
        cluster.Apply(Clusters.Setting(OwnBrokerSettings.BalancerEnable, "false"));
        cluster.RunUntilIdle();
        Assert.Equal(10, cluster.Image.CountReplicas(4));
    }

    [Fact]
    public void A_manually_cancelled_move_is_not_restarted()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.RunBalancer();
        var (topic, index, _) = cluster.Reassignments.First();
        Assert.Equal(ErrorCode.None, cluster.Reassign(topic.Name, index, null));
        cluster.RunUntilIdle();
        Assert.DoesNotContain(4, cluster.Image.FindTopic(topic.Name)!.Partitions[index].Replicas);
        Assert.InRange(cluster.Image.CountReplicas(4), 17, 18);
        Assert.Contains("somebody else called the move off", Assert.Single(cluster.LogMessages));
    }

    [Fact]
    public void Manual_reassignments_are_left_alone_and_count_towards_the_limit()
    {
        var cluster = BalancedCluster.Of(5);
        for (var index = 0; index < 7; index++)
        {
            Assert.Equal(ErrorCode.None, cluster.Reassign("topic-0", index, [5, 1, 2]));
        }

        var before = cluster.Reassignments.Select(entry => entry.Partition).ToList();
        Assert.Equal(3, cluster.EnableBalancer().RunBalancer());
        Assert.Equal(before, cluster.Image.FindTopic("topic-0")!.Partitions.Take(7));
        cluster.RunUntilIdle(maxUnderWay: 10);
        Assert.All(
            cluster.Image.FindTopic("topic-0")!.Partitions.Take(7),
            partition => Assert.False(Reassignment.IsInProgress(partition)));
        Assert.All(cluster.Image.Brokers.Keys, id => Assert.InRange(cluster.Image.CountReplicas(id), 14, 15));
    }

    [Fact]
    public void Moves_to_a_dead_broker_are_cancelled_after_five_minutes()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        Assert.Equal(10, cluster.RunBalancer());
        cluster.CompleteReassignments(max: 4);
        cluster.FenceBroker(4);
        cluster.RunUntilIdle();
        Assert.Equal(6, cluster.Reassignments.Count());
        cluster.AdvanceTime(TimeSpan.FromMinutes(5));
        cluster.RunUntilIdle();
        Assert.Empty(cluster.Reassignments);
        Assert.Equal(4, cluster.Image.CountReplicas(4));
        cluster.UnfenceBroker(4);
        cluster.RunUntilIdle();
        Assert.InRange(cluster.Image.CountReplicas(4), 17, 18);
    }

    [Fact]
    public void A_new_controller_cancels_the_stuck_moves_of_the_balancer_but_not_one_that_an_operator_repeated()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        Assert.Equal(10, cluster.RunBalancer());
        var (topic, index, partition) = cluster.Reassignments.First();
        Assert.Equal(ErrorCode.None, cluster.Reassign(topic.Name, index, [.. Reassignment.GetTarget(partition)]));
        cluster.FenceBroker(4);
        cluster.FailOver();

        for (var wait = 0; wait < 3; wait++)
        {
            cluster.RunUntilIdle();
            cluster.AdvanceTime(TimeSpan.FromMinutes(15));
        }

        var remaining = Assert.Single(cluster.Reassignments);
        Assert.Equal((topic.Name, index), (remaining.Topic.Name, remaining.Index));
    }

    [Fact]
    public void Finished_moves_leave_the_metadata_after_an_hour()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.RunUntilIdle();
        Assert.NotEmpty(cluster.Image.Bookkeeping.Moves);
        cluster.AdvanceTime(TimeSpan.FromHours(1));
        cluster.RunBalancer();
        Assert.Empty(cluster.Image.Bookkeeping.Moves);
    }

    [Fact]
    public void Moves_continue_if_their_target_broker_returns_in_time()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.RunBalancer();
        cluster.FenceBroker(4);
        cluster.RunUntilIdle();
        cluster.AdvanceTime(TimeSpan.FromMinutes(4));
        cluster.RunBalancer();
        cluster.UnfenceBroker(4);
        cluster.AdvanceTime(TimeSpan.FromMinutes(4));
        cluster.RunBalancer();
        Assert.Equal(10, cluster.Reassignments.Count());
        cluster.RunUntilIdle();
        Assert.Equal(["Evening out waits until the brokers 4 have been there for a while"], cluster.LogMessages);
    }

    [Fact]
    public void A_cordoned_broker_keeps_its_replicas_and_gets_no_new_ones()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        var directory = cluster.Image.Brokers[4].LogDirectories.Single();
        cluster.Apply(
            new BrokerRegistrationChangeRecord { BrokerId = 4, BrokerEpoch = 4, CordonedLogDirs = [directory] });
        cluster.RunUntilIdle();
        Assert.Equal(0, cluster.Image.CountReplicas(4));
        cluster.Apply(new BrokerRegistrationChangeRecord { BrokerId = 4, BrokerEpoch = 4, CordonedLogDirs = [] });
        Assert.Equal(10, cluster.RunBalancer());
        cluster.CompleteReassignments();
        cluster.Apply(
            new BrokerRegistrationChangeRecord { BrokerId = 4, BrokerEpoch = 4, CordonedLogDirs = [directory] });
        cluster.RunUntilIdle();
        Assert.Equal(10, cluster.Image.CountReplicas(4));
    }

    [Fact]
    public void A_topic_can_be_deleted_during_a_rebalance()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        cluster.RunBalancer();
        cluster.Apply(new RemoveTopicRecord { TopicId = Clusters.IdOf(0) });
        cluster.RunUntilIdle(maxUnderWay: 10);
        Assert.InRange(cluster.Image.CountReplicas(4), 8, 9);
        Assert.Empty(cluster.LogMessages);
    }

    [Fact]
    public void A_new_controller_continues_the_rebalance_and_counts_running_moves_towards_the_limit()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        for (var controller = 0; controller < 20; controller++)
        {
            cluster.RunBalancer();
            Assert.InRange(cluster.Reassignments.Count(), 0, 10);
            cluster.CompleteReassignments(max: 2);
            cluster.FailOver();
        }

        cluster.RunUntilIdle(maxUnderWay: 10);
        Assert.InRange(cluster.Image.CountReplicas(4), 17, 18);
        Assert.Empty(cluster.LogMessages);
    }
}

using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

[Trait("Set", "Full")]
public sealed class BrokerDrainTests
{
    [Fact]
    public void Draining_moves_leaders_first_then_replicas_in_batches_and_logs_completion()
    {
        var cluster = BalancedCluster.Of(5);
        cluster.Apply(Clusters.DecommissionRecord(3));
        Assert.Equal(8, cluster.RunBalancer());
        Assert.Empty(cluster.Reassignments);
        Assert.DoesNotContain(
            cluster.Image.AllPartitions(), entry => entry.Partition.Leader == 3 || entry.Partition.Replicas[0] == 3);
        Assert.Equal(24, Progress(cluster).Replicas);
        cluster.RunUntilIdle(maxUnderWay: 10);
        Assert.Equal((0, true), (cluster.Image.CountReplicas(3), Progress(cluster).IsEmpty));
        Assert.Equal((12, 12), (cluster.Image.CountReplicas(4), cluster.Image.CountReplicas(5)));
        Assert.All(cluster.Image.AllPartitions(), entry => Assert.Equal(3, entry.Partition.Isr.Length));
        Assert.Equal(
            [
                "Broker 3 is to be emptied, of 24 replicas",
                "Broker 3 holds no replica any more: it can be stopped and unregistered",
            ],
            cluster.LogMessages);
    }

    [Fact]
    public void A_draining_broker_gets_no_replicas_of_new_or_internal_topics()
    {
        var image = BalancedCluster.Of(4).Image.Apply(Clusters.DecommissionRecord(2));
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new() { Name = "orders", NumPartitions = 9, ReplicationFactor = 3 },
                new() { Name = "wide", NumPartitions = 1, ReplicationFactor = 4 }
            ]
        };
        var decision = CreateTopicsDecision.Decide(image, request, Decisions.Context());
        Assert.Equal(
            [ErrorCode.None, ErrorCode.InvalidReplicationFactor],
            ((CreateTopicsResponse)decision.Response).Topics.Select(topic => topic.ErrorCode));
        Assert.All(
            decision.Records.OfType<PartitionRecord>(), partition => Assert.DoesNotContain(2, partition.Replicas));
        image = Images.Of(
            Images.Broker(1),
            Images.Broker(2),
            Clusters.DecommissionRecord(2),
            Images.Topic(TopicNames.ConsumerOffsets, Images.Orders),
            Images.Partition(Images.Orders, 0, 1));
        var cluster = BalancedCluster.Of(image);
        Assert.Equal(0, cluster.RunBalancer());
        cluster.Apply(Clusters.DecommissionRecord(2, isLeaving: false));
        Assert.Equal(1, cluster.RunBalancer());
    }

    [Fact]
    public void Cancelling_a_drain_completes_running_moves_and_keeps_the_other_replicas()
    {
        var cluster = BalancedCluster.Of(4);
        cluster.Apply(Clusters.DecommissionRecord(3));
        cluster.RunBalancer();
        Assert.Equal(10, cluster.RunBalancer());
        cluster.Apply(Clusters.DecommissionRecord(3, isLeaving: false));
        cluster.RunUntilIdle();
        Assert.Equal((14, 10), (cluster.Image.CountReplicas(3), cluster.Image.CountReplicas(4)));
        Assert.Equal("Broker 3 is not to be emptied any more", cluster.LogMessages[^1]);
    }

    [Fact]
    public void A_drain_with_too_few_brokers_logs_once_and_resumes_when_a_broker_is_added()
    {
        var cluster = BalancedCluster.Of(3);
        cluster.Apply(Clusters.DecommissionRecord(3));
        cluster.RunUntilIdle();
        cluster.AdvanceTime(TimeSpan.FromHours(1));
        cluster.RunUntilIdle();
        Assert.Equal(24, cluster.Image.CountReplicas(3));
        Assert.StartsWith(
            "Broker 3 cannot be emptied of its last 24 replicas: 24 partitions have a replica on each of the 2 brokers",
            Assert.Single(cluster.LogMessages));
        Assert.Equal((true, 24), (Progress(cluster).IsStuck, Progress(cluster).Homeless));
        // Leadership has moved off broker 3 even though its replicas cannot.
        Assert.DoesNotContain(cluster.Image.AllPartitions(), entry => entry.Partition.Leader == 3);
        cluster.Apply(Images.Broker(4, epoch: 4));
        cluster.RunUntilIdle(maxUnderWay: 10);
        Assert.Equal(
            (0, 24, 3), (cluster.Image.CountReplicas(3), cluster.Image.CountReplicas(4), cluster.LogMessages.Count));
    }

    [Fact]
    public void A_dead_broker_can_be_drained_and_unregistering_it_clears_the_decommission_setting()
    {
        var cluster = BalancedCluster.Of(4);
        cluster.FenceBroker(3);
        cluster.RunUntilIdle();
        Assert.Equal(24, cluster.Image.CountReplicas(3));
        cluster.Apply(Clusters.DecommissionRecord(3));
        cluster.RunUntilIdle();
        Assert.Equal((0, 24), (cluster.Image.CountReplicas(3), cluster.Image.CountReplicas(4)));
        cluster.Apply(
        [
            .. UnregisterBrokerDecision.Decide(
                cluster.Image, new UnregisterBrokerRequest { BrokerId = 3 }, Decisions.Context()).Records,
        ]);
        Assert.Empty(cluster.Image.ConfigOf(ConfigResource.Broker(3)));
        cluster.Apply(Images.Broker(3, epoch: 77));
        Assert.False(BalancerSettings.IsLeaving(cluster.Image, 3));
    }

    [Fact]
    public void A_manually_cancelled_move_is_retried_after_15_minutes()
    {
        var cluster = BalancedCluster.Of(4, topics: 1, partitions: 3);
        cluster.Apply(Clusters.DecommissionRecord(3));
        cluster.RunBalancer();
        Assert.Equal(3, cluster.RunBalancer());
        Assert.Equal(ErrorCode.None, cluster.Reassign("topic-0", 1, null));
        cluster.RunUntilIdle();
        Assert.Equal(1, cluster.Image.CountReplicas(3));
        cluster.AdvanceTime(TimeSpan.FromMinutes(15));
        cluster.RunUntilIdle();
        Assert.Equal(0, cluster.Image.CountReplicas(3));
    }

    [Fact]
    public void Moves_to_a_broker_are_cancelled_when_it_starts_draining()
    {
        var cluster = BalancedCluster.Of(5);
        cluster.Apply(
            Clusters.DecommissionRecord(3),
            Images.Config(ConfigResource.AllBrokers, OwnBrokerSettings.PartitionsInFlight, "24"));
        cluster.RunBalancer();
        cluster.RunBalancer();
        var toFour = cluster.Reassignments.Count(entry => entry.Partition.AddingReplicas.Contains(4));
        Assert.Equal(12, toFour);
        cluster.Apply(Clusters.DecommissionRecord(4));
        cluster.RunBalancer();
        Assert.DoesNotContain(cluster.Reassignments, entry => entry.Partition.AddingReplicas.Contains(4));
        cluster.RunUntilIdle();
        Assert.Equal(
            (0, 0, 24),
            (cluster.Image.CountReplicas(3), cluster.Image.CountReplicas(4), cluster.Image.CountReplicas(5)));
    }

    [Fact]
    public void A_draining_broker_stays_leader_until_another_replica_is_in_sync()
    {
        var cluster = BalancedCluster.Of(4, topics: 1, partitions: 1);
        cluster.FenceBroker(2);
        cluster.FenceBroker(3);
        cluster.Apply(Clusters.DecommissionRecord(1));
        Assert.Equal(1, cluster.RunBalancer());
        Assert.Equal((1, true), (cluster.Image.AllPartitions().Single().Partition.Leader, cluster.Reassignments.Any()));
        cluster.RunUntilIdle();
        var after = cluster.Image.AllPartitions().Single().Partition;
        Assert.Equal((4, "2,3,4"), (after.Leader, string.Join(',', after.Replicas.Order())));
    }

    [Fact]
    public void A_drain_completes_despite_random_faults()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var cluster = BalancedCluster.Of(6);
            if (random.Next(2) == 0)
            {
                cluster.EnableBalancer();
            }

            cluster.Apply(Clusters.DecommissionRecord(3));
            for (var step = 0; step < 40; step++)
            {
                InjectRandomEvent(cluster, random);
                // A stalled move becomes active again when its broker returns, which may exceed the limit of 10.
                // The balancer must then start no further moves.
                var before = CountActiveMoves(cluster);
                cluster.RunBalancer();
                Assert.True(CountActiveMoves(cluster) <= Math.Max(before, 10), $"Seed {seed}: too many at once.");
                cluster.CompleteReassignments(random.Next(4));
            }

            foreach (var away in cluster.Image.Brokers.Values.Where(broker => broker.Fenced).ToList())
            {
                cluster.UnfenceBroker(away.Id);
            }

            cluster.CompleteReassignments();
            cluster.RunUntilIdle();
            cluster.AdvanceTime(CancelledMoveBackoff);
            cluster.RunUntilIdle();
            Assert.True(
                cluster.Image.CountReplicas(3) == 0 && !cluster.Reassignments.Any(),
                $"Seed {seed}: {cluster.Image.CountReplicas(3)} replicas are left.");
            Assert.All(cluster.Image.AllPartitions(), entry => Assert.Equal(3, entry.Partition.Replicas.Length));
        }
    }

    private static readonly TimeSpan CancelledMoveBackoff = TimeSpan.FromMinutes(15);

    private static int CountActiveMoves(BalancedCluster cluster) =>
        cluster.Reassignments.Count(
            entry => entry.Partition.AddingReplicas.All(id => !cluster.Image.Brokers[id].Fenced));

    private static void InjectRandomEvent(BalancedCluster cluster, Random random)
    {
        var id = new[] { 1, 2, 4, 5, 6 }[random.Next(5)];
        var (topic, index, partition) = cluster.Image.AllPartitions()
            .ElementAt(random.Next(cluster.Image.AllPartitions().Count()));
        switch (random.Next(12))
        {
            case 0 when cluster.Image.Brokers.Values.Count(broker => broker.Fenced) == 0:
                cluster.FenceBroker(id);
                break;
            case 1 or 2 when cluster.Image.Brokers.Values.FirstOrDefault(broker => broker.Fenced) is { } away:
                cluster.UnfenceBroker(away.Id);
                break;
            case 3:
                cluster.FailOver();
                break;
            case 4 when cluster.Image.TopicsById.Count > 1 && random.Next(4) == 0:
                cluster.Apply(new RemoveTopicRecord { TopicId = topic.Id });
                break;
            case 5 when Reassignment.IsInProgress(partition):
                cluster.Reassign(topic.Name, index, null);
                break;
            case 6 when !cluster.Reassignments.Any():
                cluster.Reassign(
                    topic.Name,
                    index,
                    [.. cluster.Image.Brokers.Keys.Where(broker => broker != 3).OrderBy(_ => random.Next()).Take(3)]);
                break;
            default:
                cluster.AdvanceTime(TimeSpan.FromSeconds(random.Next(60)));
                break;
        }
    }

    private static DecommissionProgress Progress(BalancedCluster cluster) =>
        Assert.Single(DecommissionProgress.Of(cluster.Image));
}

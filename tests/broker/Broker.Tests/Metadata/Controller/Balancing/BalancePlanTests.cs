using System.Collections.Immutable;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

public sealed class BalancePlanTests
{
    private const int Seeds = 3000;

    [Fact]
    public void A_new_broker_gets_its_share_of_replicas_and_leaders_and_is_the_only_copy_target()
    {
        var image = Brokers(1, 2, 3, 4).WithTopics(6, 20, 1, 2, 3);
        var plan = BalancePlanner.Plan(image, RebalanceGoal());
        // 360 replicas make 90 per broker. The planner tolerates a difference of up to four.
        Assert.InRange(plan.Count(move => move.Copies), 86, 90);
        Assert.All(plan.Where(move => move.Copies), move => Assert.Equal([4], move.To.Except(move.From)));
        var after = plan.Aggregate(image, Clusters.ApplyMove);
        Assert.All(after.Brokers.Keys, id => Assert.InRange(after.CountReplicas(id), 86, 94));
        Assert.All(after.Brokers.Keys, id => Assert.InRange(after.CountPreferredLeaders(id), 28, 32));
        Assert.All(
            after.TopicsById.Values,
            topic => Assert.InRange(topic.Partitions.Count(partition => partition.Replicas.Contains(4)), 12, 17));
    }

    [Fact]
    public void A_new_broker_gets_replicas_of_both_large_and_small_topics()
    {
        var image = Brokers(1, 2, 3, 4).WithTopics(60, 1, 1, 2, 3).Apply(Images.Topic("large", Images.Orders)).Apply(
            [
                .. Enumerable.Range(0, 60)
                    .Select(
                        index => Images.Partition(
                            Images.Orders, index, 1 + (index % 3), 1 + ((index + 1) % 3), 1 + ((index + 2) % 3)))
            ]);
        var after = BalancePlanner.Plan(image, RebalanceGoal()).Aggregate(image, Clusters.ApplyMove);
        var largeTopicReplicas = after.FindTopic("large")!.Partitions.Count(
            partition => partition.Replicas.Contains(4));
        // Broker 4 gets 86 to 90 of the 120 partitions. About half of them should belong to the large topic.
        Assert.InRange(largeTopicReplicas, 36, 54);
    }

    [Fact]
    public void Draining_a_broker_prefers_unused_racks_and_then_the_least_loaded_broker()
    {
        var image = Images.WithBrokers((1, "a"), (2, "b"), (3, "b"), (4, "a")).Apply(
            Images.Topic("orders", Images.Orders),
            Images.Partition(Images.Orders, 0, 2, 1),
            Images.Partition(Images.Orders, 1, 1, 3),
            Images.Partition(Images.Orders, 2, 2, 3));
        var plan = BalancePlanner.Plan(image, DrainGoal(1));
        Assert.Equal(["orders-0 2,4", "orders-1 3,4"], plan.Select(Describe).Order());
        // Broker 4 is now the last one on rack "a", so draining it cannot preserve the rack spread.
        image = plan.Aggregate(image, Clusters.ApplyMove).Apply(new Protocol.UnregisterBrokerRecord { BrokerId = 1 });
        plan = BalancePlanner.Plan(image, DrainGoal(4));
        Assert.Equal(["orders-0 2,3", "orders-1 3,2"], plan.Select(Describe).Order());
    }

    [Fact]
    public void The_new_preferred_leader_is_the_existing_replica_that_leads_the_fewest_partitions()
    {
        var image = Brokers(1, 2, 3, 4).Apply(
            Images.Topic("orders", Images.Orders),
            Images.Partition(Images.Orders, 0, 1, 2, 3),
            Images.Partition(Images.Orders, 1, 2, 3),
            Images.Partition(Images.Orders, 2, 2, 3));
        Assert.Equal(["orders-0 3,4,2"], BalancePlanner.Plan(image, DrainGoal(1)).Select(Describe));
    }

    [Fact]
    public void Nothing_moves_without_enough_eligible_brokers()
    {
        var image = Brokers(1, 2, 3).WithTopics(1, 5, 1, 2, 3);
        Assert.Empty(BalancePlanner.Plan(image, DrainGoal(3)));
        Assert.Empty(BalancePlanner.Plan(image.Apply(Images.Broker(4)), DrainGoal(3, 4)));
        Assert.Equal(5, BalancePlanner.Plan(image.Apply(Images.Broker(4)), DrainGoal(3)).Length);
        Assert.Empty(BalancePlanner.Plan(image.Apply(Images.Broker(4), Clusters.FenceRecord(4)), DrainGoal(3)));
        Assert.Empty(BalancePlanner.Plan(image.Apply(Images.Broker(4)), DrainGoal(3) with { Resting = [4] }));
    }

    [Fact]
    public void Draining_two_replicas_of_a_partition_takes_one_move()
    {
        var image = Brokers(1, 2, 3, 4).WithTopics(1, 4, 1, 2);
        var plan = BalancePlanner.Plan(image, DrainGoal(1, 2));
        Assert.Equal(4, plan.Length);
        Assert.All(plan, move => Assert.Equal([3, 4], move.To.Order()));
        var after = plan.Aggregate(image, Clusters.ApplyMove);
        Assert.Equal((2, 2), (after.CountPreferredLeaders(3), after.CountPreferredLeaders(4)));
    }

    [Fact]
    public void Leader_imbalance_is_fixed_without_copying_data()
    {
        var image = Brokers(1, 2).Apply(Images.Topic("orders", Images.Orders))
            .Apply([.. Enumerable.Range(0, 6).Select(index => Images.Partition(Images.Orders, index, 1, 2))]);
        var plan = BalancePlanner.Plan(image, RebalanceGoal());
        Assert.Equal(3, plan.Length);
        Assert.All(plan, move => Assert.False(move.Copies));
        Assert.Equal(3, plan.Aggregate(image, Clusters.ApplyMove).CountPreferredLeaders(2));
    }

    [Fact]
    [Trait("Set", "Full")]
    public void Plans_for_random_clusters_reach_their_goal_without_unnecessary_moves()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var image = Clusters.Random(random);
            var leaving = image.Brokers.Keys.Where(_ => random.Next(5) == 0).ToImmutableSortedSet();
            var resting = image.Brokers.Keys.Where(_ => random.Next(10) == 0).ToImmutableSortedSet();
            var held = image.AllPartitions()
                .Where(_ => random.Next(15) == 0)
                .Select(entry => (entry.Topic.Id, entry.Index))
                .ToHashSet();
            var goal = new BalanceGoal(leaving, random.Next(3) > 0)
            {
                Resting = resting,
                IsHeld = (topic, index) => held.Contains((topic, index)),
            };
            var plan = BalancePlanner.Plan(image, goal);
            try
            {
                new PlanCheck(image, goal, plan).AssertAll();
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"Seed {seed}: {e.Message}", e);
            }
        }
    }

    private static MetadataImage Brokers(params int[] ids) =>
        Images.WithBrokers([.. ids.Select(id => (id, (string?)null))]);

    private static BalanceGoal RebalanceGoal() => new([], Even: true);

    private static BalanceGoal DrainGoal(params int[] ids) => new([.. ids], Even: false);

    private static string Describe(PartitionMove move) => $"{move.Topic}-{move.Partition} {string.Join(',', move.To)}";
}

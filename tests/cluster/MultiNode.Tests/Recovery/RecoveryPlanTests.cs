using Milena.Host.Recovery;
using Milena.Metadata.Image;
using static Milena.MultiNode.Tests.Recovery.Survivors;

namespace Milena.MultiNode.Tests.Recovery;

public sealed class RecoveryPlanTests
{
    [Theory]
    [InlineData(5, 100, 5, 90, 1)]
    [InlineData(5, 90, 5, 100, 2)]
    [InlineData(5, 100, 6, 90, 2)]
    public void The_most_advanced_log_leads_whatever_the_most_current_metadata_says(
        int firstEpoch, long firstEnd, int secondEpoch, long secondEnd, int expected)
    {
        var first = Create(1, isr: [1], metadataEnd: 60, CreateLog(firstEpoch, firstEnd));
        var second = Create(2, isr: [1, 2], metadataEnd: 50, CreateLog(secondEpoch, secondEnd));

        var plan = new RecoveryPlan([second, first], forgetsLostNodes: false);

        Assert.Equal(1, plan.Source.NodeId);
        Assert.Equal<int>([expected], PartitionOf(plan).Isr);
        Assert.Equal([3, 4], plan.LostNodeIds);
        var exported = new[] { first, second }.Select(survivor => Survivor.Parse(survivor.ToJson()));
        Assert.Equal(plan.Snapshot, new RecoveryPlan(exported, forgetsLostNodes: false).Snapshot);
        Assert.NotEqual(plan.Snapshot.Epoch, new RecoveryPlan([first, second], forgetsLostNodes: true).Snapshot.Epoch);
    }

    [Fact]
    public void Epochs_and_producer_ids_continue_above_those_in_logs_that_are_newer_than_the_metadata()
    {
        var log = CreateLog(epoch: 5000, endOffset: 10) with { MaxProducerId = 3_000_000_000 };

        var plan = new RecoveryPlan([Create(1, isr: [1], logs: log)], forgetsLostNodes: false);

        Assert.True(PartitionOf(plan).LeaderEpoch > 5000);
        Assert.True(plan.Image.NextProducerId > 3_000_000_000);
        Assert.Contains("Partitions whose replicas may lack records: 1", RecoveryText.Describe(plan));
    }

    [Theory]
    [InlineData(false, new[] { 4, 2, 3 }, new[] { 1, 2, 3, 4 })]
    [InlineData(true, new[] { 4 }, new[] { 4 })]
    public void An_observer_takes_the_vote_and_an_empty_replica_of_a_lost_partition(
        bool forgets, int[] replicas, int[] brokers)
    {
        var plan = new RecoveryPlan([Create(4, isr: [1, 2, 3])], forgets);

        Assert.Equal(4, Assert.Single(plan.Voters.All).Key.Id);
        Assert.Equal(replicas, PartitionOf(plan).Replicas);
        Assert.Equal(brokers, plan.Image.Brokers.Keys);
        Assert.All(plan.Image.Brokers.Values, broker => Assert.True(broker.Fenced));
        Assert.Contains("which start empty: 1\n  orders: 0", string.Join('\n', RecoveryText.Describe(plan)));
    }

    [Fact]
    public void Topics_and_partitions_from_the_lost_metadata_are_kept_and_deleted_topics_are_not()
    {
        var added = CreateLog(0, 1) with { Partition = 2 };
        var created = CreateLog(0, 1) with { Topic = "created", TopicId = IdOf(101), IsKnown = false };
        var deleted = CreateLog(0, 1) with { Topic = "deleted", TopicId = IdOf(102) };

        var plan = new RecoveryPlan([Create(1, [1], 50, added, created, deleted)], forgetsLostNodes: false);

        Assert.Equal(3, plan.Image.FindTopic(Orders)!.Partitions.Length);
        Assert.Equal(IdOf(101), plan.Image.FindTopic("created")!.Id);
        Assert.Equal("-1", plan.Image.ConfigOf(ConfigResource.Topic("created"))["retention.ms"]);
        Assert.Null(plan.Image.FindTopic("deleted"));
        Assert.Contains("*-stray: 1\n  deleted: 0", string.Join('\n', RecoveryText.Describe(plan)));
    }

    [Fact]
    public void A_topic_that_was_created_again_in_the_lost_metadata_keeps_its_new_records()
    {
        var log = CreateLog(0, 1) with { TopicId = IdOf(101), IsKnown = false };

        var plan = new RecoveryPlan([Create(1, isr: [1], logs: log)], forgetsLostNodes: false);

        Assert.Equal(IdOf(101), Assert.Single(plan.Image.TopicsByName.Values).Id);
    }

    private static PartitionRegistration PartitionOf(RecoveryPlan plan) => plan.Image.FindTopic(Orders)!.Partitions[0];
}

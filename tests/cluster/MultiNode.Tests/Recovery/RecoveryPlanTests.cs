using Milena.Host.Membership;
using Milena.Host.Recovery;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Protocol;
using Milena.Settings;
using Milena.Storage;
using static Milena.MultiNode.Tests.Recovery.Survivors;

namespace Milena.MultiNode.Tests.Recovery;

public sealed class RecoveryPlanTests
{
    [Theory]
    [InlineData(5, 100, 5, 90, 1)]
    [InlineData(5, 90, 5, 100, 2)]
    [InlineData(5, 100, 6, 90, 2)]
    [InlineData(5, 90, -1, 100, 2)]
    [InlineData(5, 100, -1, 100, 1)]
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
    [InlineData(true, 1, null)]
    [InlineData(true, 2, "known to have been in sync")]
    [InlineData(false, 1, "without any of its replicas")]
    public void What_a_partition_may_lack_is_recorded_as_a_loss(bool hasLog, int inSyncReplica, string? reason)
    {
        var survivor = Create(1, [inSyncReplica], logs: hasLog ? [CreateLog(5, 100)] : []);

        var losses = new RecoveryPlan([survivor], forgetsLostNodes: false).Image.ListLosses().ToList();

        Assert.Equal(reason is null ? 0 : 1, losses.Count);
        Assert.All(losses, loss => Assert.EndsWith(reason, loss.Reason));
    }

    [Fact]
    public void Every_earlier_producer_id_is_retired()
    {
        var plan = new RecoveryPlan([Create(1, isr: [1])], forgetsLostNodes: false);

        Assert.False(ProducerIdRanges.IsRetired(0, plan.SourceImage.NextProducerId));
        Assert.True(ProducerIdRanges.IsRetired(plan.SourceImage.NextProducerId, plan.Image.NextProducerId));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_node_that_the_first_recovery_included_can_join_a_second(bool wasIncluded)
    {
        var first = Create(1, isr: [1]);
        var second = Create(2, isr: [1]);
        var plan = new RecoveryPlan(wasIncluded ? [first, second] : [first], forgetsLostNodes: false);
        var metadata = first.Metadata with
        {
            End = new EpochEnd(plan.Snapshot.Epoch, plan.Snapshot.EndOffset),
            Voters = VoterList.Encode(plan.Voters),
            Records = [.. ImageRecords.Of(plan.Image).Select(MetadataRecords.Encode)],
        };

        var again = new RecoveryPlan([first with { Metadata = metadata }, second], forgetsLostNodes: false);

        Assert.Equal(wasIncluded ? [] : [2], again.FormerMembers.Select(survivor => survivor.NodeId));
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

    [Fact]
    public void A_topic_that_allows_unclean_elections_waits_for_its_longest_log_only_until_that_broker_has_run()
    {
        var unclean = CreateSetting(ConfigResource.Topic("orders"), "unclean.leader.election.enable");
        var shorter = AddRecord(Create(1, isr: [1, 2], logs: CreateLog(5, 90)), unclean);
        var longer = AddRecord(Create(2, isr: [1, 2], logs: CreateLog(5, 100)), unclean);
        var image = new RecoveryPlan([shorter, longer], forgetsLostNodes: false).Image;
        var context = new ControllerContext(StaticSettings.Defaults, new Random(0), Guid.NewGuid);

        Assert.Equal(PartitionRegistration.NoLeader, FindLeaderAfter(new() { BrokerId = 1 }));
        Assert.Equal(2, FindLeaderAfter(new() { BrokerId = 2 }));
        Assert.Equal(1, FindLeaderAfter(new() { BrokerId = 2, WantFence = true }));

        int FindLeaderAfter(BrokerHeartbeatRequest heartbeat)
        {
            heartbeat.BrokerEpoch = image.Brokers[heartbeat.BrokerId].Epoch;
            image = image.With(BrokerHeartbeatDecision.Decide(image, heartbeat, context).Records);
            return image.FindTopic(Orders)!.Partitions[0].Leader;
        }
    }

    [Fact]
    public void The_quorum_keeps_its_wanted_size_and_a_forgotten_id_is_not_decommissioned()
    {
        var lost = ConfigResource.Broker(3);
        var survivor = AddRecord(Create(1, isr: [1]), CreateSetting(lost, OwnBrokerSettings.Decommission));

        var plan = new RecoveryPlan([survivor], forgetsLostNodes: true);

        Assert.Equal(3, VoterLedger.FindWantedCount(plan.Image));
        Assert.Empty(plan.Image.ConfigOf(lost));
    }

    private static ConfigRecord CreateSetting(ConfigResource resource, string name) =>
        new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name, Name = name, Value = "true" };

    private static Survivor AddRecord(Survivor survivor, IMessage record) => survivor with
    {
        Metadata = survivor.Metadata with { Records = [.. survivor.Metadata.Records, MetadataRecords.Encode(record)] },
    };

    private static PartitionRegistration PartitionOf(RecoveryPlan plan) => plan.Image.FindTopic(Orders)!.Partitions[0];
}

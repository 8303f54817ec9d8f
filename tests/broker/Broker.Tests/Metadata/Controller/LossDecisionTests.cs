using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Controller;

public sealed class LossDecisionTests
{
    private const int Steps = 300;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, TestProfile.IsNightly ? 200 : 5)];

    /// <summary>The oracle is the set of lost offsets that no operator has seen and acknowledged.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_loss_stays_until_it_is_acknowledged_or_its_topic_is_deleted(int seed)
    {
        var random = new Random(seed);
        var image = CreateCluster(6, 6);
        var unacknowledged = new HashSet<long>();
        var listedIds = new List<long>();
        var listedOffsets = new List<long>();
        for (var step = 0; step < Steps; step++)
        {
            var topicId = image.FindTopic("orders")!.Id;
            switch (random.Next(40))
            {
                case 0:
                    var newId = new Guid(step + 1, 0, 0, new byte[8]);
                    image = image.Apply(
                        new RemoveTopicRecord { TopicId = topicId },
                        Images.Topic("orders", newId),
                        Images.Partition(newId, 0, 1, 2));
                    unacknowledged.Clear();
                    break;
                case 1 or 2:
                    listedIds = [.. image.Losses.ById.Keys];
                    listedOffsets = [.. unacknowledged];
                    break;
                case 3:
                    image = image.Apply([.. LossDecisions.Acknowledge(image, new() { LossIds = listedIds }).Records]);
                    unacknowledged.ExceptWith(listedOffsets);
                    break;
                case 4:
                    image = RestoreFromSnapshot(image);
                    break;
                default:
                    image = Report(image, topicId, offset: step);
                    unacknowledged.Add(step);
                    break;
            }

            var losses = image.Losses.All.Select(recorded => recorded.Loss).ToList();
            Assert.InRange(losses.Count, 0, PartitionLoss.MaxPerPartition);
            Assert.All(image.Losses.All, recorded => Assert.NotNull(image.FindTopic(recorded.TopicId)));
            Assert.All(
                unacknowledged,
                offset => Assert.Contains(losses, loss => loss.FirstOffset <= offset && offset < loss.EndOffset));
            Assert.True(unacknowledged.Count > 0 || losses.Count == 0, $"step {step} has {losses.Count} losses");
        }
    }

    [Fact]
    public void A_repeated_report_and_one_for_a_deleted_topic_write_nothing()
    {
        var image = Report(CreateCluster(6, 6), Images.Orders, offset: 5);

        Assert.Equal(image.Offset, Report(image, Images.Orders, offset: 5).Offset);
        Assert.Equal(image.Offset, Report(image, Images.Payments, offset: 5).Offset);
    }

    [Fact]
    public void A_loss_waits_for_the_last_broker()
    {
        var mixed = CreateCluster(6, 5);
        Assert.Equal(mixed.Offset, Report(mixed, Images.Orders, offset: 5).Offset);
        Assert.Empty(ElectUncleanly(mixed).Losses.All);

        Assert.Single(Report(CreateCluster(6, 6), Images.Orders, offset: 5).Losses.All);
    }

    [Fact]
    public void An_unclean_election_is_recorded_with_its_decision()
    {
        var loss = Assert.Single(ElectUncleanly(CreateCluster(6, 6)).Losses.All).Loss;

        Assert.Equal((LossKind.UncleanElection, 2), (loss.Kind, loss.BrokerId));
        Assert.EndsWith("without the replicas that were in sync (1)", loss.Reason);
    }

    [Fact]
    public void The_return_of_the_last_leader_after_a_power_cut_is_no_loss()
    {
        var image = CreateCluster(6, 6).Apply(
            new PartitionChangeRecord
            {
                TopicId = Images.Orders,
                PartitionId = 0,
                Leader = -1,
                Isr = [],
                LastKnownElr = [1],
            });
        IMessage[] election =
        [
            new PartitionChangeRecord
            {
                TopicId = Images.Orders, PartitionId = 0, Leader = 1, Isr = [1], LeaderRecoveryState = 1,
            },
        ];

        Assert.Equal(election, LossDecisions.AddElectionLosses(image, election, TimeProvider.System));
    }

    private static MetadataImage CreateCluster(short firstLevel, short secondLevel) => Images.Of(
        CreateBroker(1, firstLevel),
        CreateBroker(2, secondLevel),
        new FeatureLevelRecord { Name = ReleaseLevels.Feature, FeatureLevel = Math.Min(firstLevel, secondLevel) },
        Images.Topic("orders", Images.Orders),
        Images.Partition(Images.Orders, 0, 1, 2));

    private static RegisterBrokerRecord CreateBroker(int id, short level)
    {
        var broker = Images.Broker(id);
        broker.Features = [new() { Name = ReleaseLevels.Feature, MaxSupportedVersion = level }];
        return broker;
    }

    private static MetadataImage Report(MetadataImage image, Guid topicId, long offset)
    {
        var request = new ReportLossesRequest
        {
            BrokerId = 1,
            Losses = [new() { TopicId = topicId, FirstOffset = offset, EndOffset = offset + 1, Reason = "a bad CRC" }],
        };
        return image.Apply([.. LossDecisions.Report(image, request).Records]);
    }

    private static MetadataImage ElectUncleanly(MetadataImage cluster)
    {
        var image = cluster.Apply(
            new BrokerRegistrationChangeRecord { BrokerId = 1, Fenced = 1 },
            new PartitionChangeRecord { TopicId = Images.Orders, PartitionId = 0, Leader = -1, Isr = [1] });
        var request = new ElectLeadersRequest
        {
            ElectionType = 1,
            TopicPartitions = [new() { Topic = "orders", Partitions = [0] }],
        };
        var records = ElectLeadersDecision.Decide(image, request, Decisions.Context()).Records;
        return image.Apply([.. LossDecisions.AddElectionLosses(image, records, TimeProvider.System)]);
    }

    private static MetadataImage RestoreFromSnapshot(MetadataImage image)
    {
        var records = ImageRecords.Of(image).Select(MetadataRecords.Encode).Select(DecodeRecord);
        return Images.Of([.. records]) with { Offset = image.Offset };
    }

    private static IMessage DecodeRecord(byte[] bytes)
    {
        Assert.True(MetadataRecords.TryDecode(bytes, out var record));
        return record;
    }
}

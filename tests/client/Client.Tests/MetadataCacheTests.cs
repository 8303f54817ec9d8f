using Milena.Model;
using Milena.Protocol;

namespace Milena.Client.Tests;

public sealed class MetadataCacheTests
{
    private static readonly Guid Topic = Guid.NewGuid();

    [Fact]
    public void A_response_of_a_broker_that_is_behind_takes_no_newer_leader_back()
    {
        var known = CreateClusterView(Topic, (Leader: 2, Epoch: 7), (Leader: 1, Epoch: 3));
        var leaders = CreateClusterView(Topic, (Leader: 1, Epoch: 6), (Leader: 3, Epoch: 4))
            .KeepNewerLeaders(known).Topics["orders"].Partitions.Select(partition => partition.Leader);
        Assert.Equal([2, 3], leaders);
    }

    [Fact]
    public void A_topic_that_was_created_again_begins_with_its_own_leaders()
    {
        var known = CreateClusterView(Topic, (Leader: 2, Epoch: 7));
        Assert.Equal(
            1,
            CreateClusterView(Guid.NewGuid(), (Leader: 1, Epoch: 0))
                .KeepNewerLeaders(known)
                .Topics["orders"].Partitions[0].Leader);
    }

    [Fact]
    public void Records_in_hand_are_not_processed_because_the_log_has_gone_on_without_them()
    {
        var position = PartitionPosition.At(new TopicPartition("orders", 0), new CommittedOffset(10));
        position.ReturnedOffset = 15;
        position.InvalidateOffset(OffsetQuery.Start);
        position.SetOffset(100, epoch: 1);
        Assert.Equal((10, 100), (position.ProcessedOffset, position.ReturnedOffset));
        position.MarkProcessed();
        Assert.Equal(100, position.ProcessedOffset);
    }

    private static ClusterView CreateClusterView(Guid id, params (int Leader, int Epoch)[] partitions) =>
        ClusterView.FromResponse(new MetadataResponse
        {
            Topics =
            [
                new()
                {
                    Name = "orders",
                    TopicId = id,
                    Partitions =
                    [
                        .. partitions.Select(
                            (partition, index) =>
                                new MetadataResponse.MetadataResponsePartition
                                {
                                    PartitionIndex = index,
                                    LeaderId = partition.Leader,
                                    LeaderEpoch = partition.Epoch,
                                })
                    ],
                },
            ],
        });
}

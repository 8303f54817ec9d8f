using Milena.Model;
using Milena.Protocol;

namespace Milena.Client.Tests;

public sealed class MetadataCacheTests
{
    private static readonly Guid Topic = Guid.NewGuid();

    [Fact]
    public void Stale_metadata_does_not_replace_a_leader_with_a_newer_epoch()
    {
        var known = CreateClusterView(Topic, (Leader: 2, Epoch: 7), (Leader: 1, Epoch: 3));
        var leaders = CreateClusterView(Topic, (Leader: 1, Epoch: 6), (Leader: 3, Epoch: 4))
            .KeepNewerLeaders(known).Topics["orders"].Partitions.Select(partition => partition.Leader);
        Assert.Equal([2, 3], leaders);
    }

    [Fact]
    public void A_recreated_topic_does_not_inherit_cached_leaders()
    {
        var known = CreateClusterView(Topic, (Leader: 2, Epoch: 7));
        Assert.Equal(
            1,
            CreateClusterView(Guid.NewGuid(), (Leader: 1, Epoch: 0))
                .KeepNewerLeaders(known)
                .Topics["orders"].Partitions[0].Leader);
    }

    [Fact]
    public void An_offset_reset_does_not_mark_returned_records_as_processed()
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

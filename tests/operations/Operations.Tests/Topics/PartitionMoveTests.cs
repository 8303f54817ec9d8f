using Milena.Client;
using Milena.Model;
using Milena.Operations.Partitions;

namespace Milena.Operations.Tests.Topics;

public sealed class PartitionMoveTests
{
    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly Reassignment FromOneToThree = new([2, 3, 4, 1], Adding: [2, 3, 4], Removing: [1]);

    [Fact]
    public void Each_new_replica_counts_what_it_lacks_of_the_leader()
    {
        // Broker 3 is ahead of a leader that has deleted a segment, and broker 4 does not respond.
        var sizes = new Dictionary<Replica, long>
        {
            [new(Orders, 1)] = 100,
            [new(Orders, 2)] = 50,
            [new(Orders, 3)] = 130,
        };

        var move = PartitionMove.Measure(Orders, FromOneToThree, leader: 1, sizes);

        Assert.Equal([1], move.From);
        Assert.Equal([2, 3, 4], move.To);
        Assert.Equal(150, move.BytesLeft);
        Assert.Equal(0.5, move.CopiedShare);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(1)]
    public void Progress_is_unknown_without_the_size_of_a_leader(int? leader)
    {
        var move = PartitionMove.Measure(Orders, FromOneToThree, leader, new Dictionary<Replica, long>());

        Assert.Null(move.BytesLeft);
        Assert.Null(move.CopiedShare);
    }
}

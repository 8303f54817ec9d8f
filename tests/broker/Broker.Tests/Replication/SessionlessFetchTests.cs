using Milena.Broker.Fetching;
using Milena.Protocol;

namespace Milena.Broker.Tests.Replication;

public sealed class SessionlessFetchTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(50)]
    public void A_partition_that_is_named_twice_keeps_its_first_place_and_its_last_offset(int partitionCount)
    {
        var sessions = new FetchSessions(slots: 1, TimeSpan.Zero, TimeSpan.Zero, TimeProvider.System, new Random(1));
        var partitions = Enumerable.Range(0, partitionCount).ToList();
        var request = new FetchRequest
        {
            SessionEpoch = -1,
            Topics =
            [
                new() { Topic = "orders", Partitions = [.. partitions.Select(index => At(index, offset: 1))] },
                new() { Topic = "orders", Partitions = [At(partition: 0, offset: 7)] },
            ],
        };

        var plan = sessions.Plan(request, usesTopicIds: false);

        Assert.Equal(partitions, plan.Partitions.Select(state => state.Key.Partition));
        Assert.Equal(7, plan.Partitions[0].FetchOffset);
        Assert.Equal(0, sessions.Count);
    }

    private static FetchRequest.FetchPartition At(int partition, long offset) =>
        new() { Partition = partition, FetchOffset = offset };
}

using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

public sealed class FollowerArrivalTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task A_new_replica_gets_the_arrival_of_the_records_that_it_copies()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.Reassign(Orders, [1, 2]);
        await cluster.WhenAsync("broker 3 has no log", () => !cluster.Nodes[3].Host.Logs.All.Any());
        var arrivalMs = DateTimeOffset.UtcNow.AddDays(-3).ToUnixTimeMilliseconds();
        cluster.Nodes[1].Find(Orders)!.Log.Segments.Active.SetArrival(arrivalMs);

        cluster.Controller.Reassign(Orders, [1, 2, 3]);
        await cluster.WaitUntilInSyncAsync(Orders);

        var copiedArrivalMs = cluster.Nodes[3].Find(Orders)!.Log.FindLastArrivalMs(endOffset: 1);
        Assert.InRange(copiedArrivalMs - arrivalMs, 0, TimeSpan.MillisecondsPerMinute);
    }
}

using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>The periodic work on a broker's replicas.</summary>
public sealed class ReplicaUpkeepTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task Idle_replicas_are_flushed_after_the_flush_interval()
    {
        await using var cluster = TestCluster.Start(settings: ("milena.acceptable.loss.ms", "3600000"));
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var synced = new Recorded<int>();
        Array.ForEach(TestCluster.Ids, id => cluster.DiskOf(id).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                synced.Add(id);
            }
        });
        cluster.Controller.Configure(Orders.Topic, "flush.ms", "1500");
        foreach (var id in TestCluster.Ids)
        {
            Assert.Equal(id, await synced.FirstAsync(broker => broker == id));
        }
    }

    [Fact]
    public async Task A_wait_for_leadership_ends_with_the_election_or_with_its_timeout()
    {
        await using var cluster = TestCluster.Start();
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[2];
        var clock = TestClock.Create();
        (Guid, int)[] partitions = [(node.Find(Orders)!.Id.TopicId, 0)];
        var shortWait = node.Host.Directory.WhenLeadingAsync(partitions, TimeSpan.FromSeconds(1), clock);
        var longWait = node.Host.Directory.WhenLeadingAsync(partitions, TimeSpan.FromSeconds(9), clock);
        clock.Advance(TimeSpan.FromSeconds(2));
        Assert.False(await shortWait.InTime());
        cluster.Controller.Elect(Orders, 2);
        Assert.True(await longWait.InTime());
    }

    /// <remarks>As in Kafka, whose scheduler runs a task once when its period is not positive.</remarks>
    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(long.MinValue)]
    public async Task A_non_positive_interval_writes_checkpoints_only_at_startup(long intervalMs)
    {
        await using var cluster =
            new TestCluster(settings: ("replica.high.watermark.checkpoint.interval.ms", $"{intervalMs}"));
        var checkpoint = Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks);
        var operations = new Recorded<(DiskOperation Kind, string Path)>();
        cluster.DiskOf(1).Fault = (operation, path) => operations.Add((operation, path));
        Array.ForEach(TestCluster.Ids, id => cluster.StartNode(id));
        cluster.Controller.CreateTopic(Orders.Topic, 1, TestCluster.Ids);
        // This file is written last.
        await operations.FirstAsync(operation =>
            operation.Kind == DiskOperation.Write
                && operation.Path.Contains(OffsetCheckpoint.LogStartOffsets, StringComparison.Ordinal));
        Assert.True(cluster.DiskOf(1).FileExists(checkpoint));
        var isWrittenAgain = false;
        cluster.DiskOf(1).Fault = (_, path) => isWrittenAgain |= path.StartsWith(checkpoint, StringComparison.Ordinal);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.False(isWrittenAgain);
    }
}

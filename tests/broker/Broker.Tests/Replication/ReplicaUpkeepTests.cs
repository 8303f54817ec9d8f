using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>The periodic work on a broker's replicas.</summary>
public sealed class ReplicaUpkeepTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    /// <remarks>As in Kafka, whose scheduler runs a task once when its period is not positive.</remarks>
    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(long.MinValue)]
    public async Task Without_an_interval_for_checkpoints_they_are_written_at_the_start_alone(long intervalMs)
    {
        await using var cluster = new TestCluster(settings: ("replica.high.watermark.checkpoint.interval.ms", $"{intervalMs}"));
        var checkpoint = Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks);
        var operations = new Recorded<(DiskOperation Kind, string Path)>();
        cluster.DiskOf(1).Fault = (operation, path) => operations.Add((operation, path));
        Array.ForEach(TestCluster.Ids, id => cluster.StartNode(id));
        cluster.Controller.CreateTopic(Orders.Topic, 1, TestCluster.Ids);
        // This file is written last.
        await operations.FirstAsync(operation =>
            operation.Kind == DiskOperation.Write && operation.Path.Contains(OffsetCheckpoint.LogStartOffsets, StringComparison.Ordinal));
        Assert.True(cluster.DiskOf(1).FileExists(checkpoint));
        var isWrittenAgain = false;
        cluster.DiskOf(1).Fault = (_, path) => isWrittenAgain |= path.StartsWith(checkpoint, StringComparison.Ordinal);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.SyncedAsync(Orders);
        Assert.False(isWrittenAgain);
    }
}

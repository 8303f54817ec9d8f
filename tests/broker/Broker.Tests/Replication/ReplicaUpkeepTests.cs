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
        await using var cluster = TestCluster.Start(settings: ("replica.high.watermark.checkpoint.interval.ms", $"{intervalMs}"));
        var checkpoint = Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.HighWatermarks);
        await TestCluster.UntilAsync("the checkpoints are written", () => cluster.DiskOf(1).FileExists(checkpoint));
        var isWrittenAgain = false;
        cluster.DiskOf(1).Fault = (_, path) => isWrittenAgain |= path.StartsWith(checkpoint, StringComparison.Ordinal);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.SyncedAsync(Orders);
        Assert.False(isWrittenAgain);
    }
}

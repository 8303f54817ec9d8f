using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests what a broker reports if a partition's only replica has no folder at the start.</summary>
public sealed class MissingLogTests
{
    private static readonly TopicPartition Single = new("single", 0);
    private static readonly string DataPath = TestNode.PathOf(1);

    [Fact]
    public async Task A_folder_that_is_lost_together_with_the_checkpoints_is_reported()
    {
        await using var cluster = await StopAndDeleteFolderAsync();
        cluster.DiskOf(1).DeleteFile(Path.Combine(DataPath, OffsetCheckpoint.RecoveryPoints));
        cluster.DiskOf(1).DeleteFile(Path.Combine(DataPath, OffsetCheckpoint.HighWatermarks));

        var node = cluster.StartNode(1);
        await cluster.AppendAsync(Single, Batches.Plain());

        var loss = Assert.Single(node.Host.Repairs.Damage);
        Assert.Equal((Single, 0, true), (loss.Partition, loss.Range.From, loss.IsLost));
    }

    [Fact]
    public async Task The_checkpoints_of_a_deleted_topic_are_no_loss_for_a_new_topic_with_its_name()
    {
        await using var cluster = await StopAndDeleteFolderAsync();
        cluster.Controller.DeleteTopic(Single.Topic);
        cluster.Controller.Unfence(1);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        cluster.Controller.Fence(1);

        var node = cluster.StartNode(1);
        var first = await cluster.AppendAsync(Single, Batches.Plain());

        Assert.Empty(node.Host.Repairs.Damage);
        Assert.Equal(0, first.BaseOffset);
    }

    private static async Task<TestCluster> StopAndDeleteFolderAsync()
    {
        var cluster = TestCluster.Start();
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        await cluster.AppendAsync(Single, Batches.Plain(5));
        await cluster.StopAsync(1);
        cluster.DiskOf(1).DeleteFolder(Path.Combine(DataPath, Single.ToString()));
        return cluster;
    }
}

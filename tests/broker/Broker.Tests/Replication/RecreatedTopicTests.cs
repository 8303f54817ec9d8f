using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests topics that are deleted and recreated with the same name while a broker is busy.
/// </summary>
[Trait("Set", "Full")]
public sealed class RecreatedTopicTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task A_topic_recreated_during_log_loading_does_not_inherit_old_records()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(5));
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Loaded = () => RecreateTopic(cluster);
        cluster.StartNode(1);
        cluster.Loaded = null;
        await cluster.AppendAsync(Orders, Batches.Plain(2));
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(2, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);

        await cluster.CrashAsync(1, losesPower: false);
        cluster.StartNode(1);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(2, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_topic_deleted_during_log_loading_has_its_log_removed()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Loaded = () => cluster.Controller.DeleteTopic(TestCluster.Topic);
        var node = cluster.StartNode(1);
        await cluster.WhenAsync(
            "its folder is gone", () => node.Host.LogDirectories.FindDirectoryWithLog(Orders) is null);
        Assert.DoesNotContain(cluster.DiskOf(1).AllFiles, file => file.Contains("-stray", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_deleted_topic_takes_no_records_while_a_checkpoint_waits_for_the_disk()
    {
        await using var cluster = TestCluster.Start();
        await cluster.WaitUntilInSyncAsync(Orders);
        var node = cluster.Nodes[1];
        var deleted = cluster.Controller.Image.FindTopic(TestCluster.Topic)!.Id;
        var waiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var resume = new ManualResetEventSlim();
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write
                && path.Contains(OffsetCheckpoint.LogStartOffsets, StringComparison.Ordinal))
            {
                waiting.TrySetResult();
                resume.Wait(Wait.Timeout);
            }
        };
        try
        {
            await waiting.Task.InTime();
            RecreateTopic(cluster);
            Assert.NotEqual(deleted, node.Find(Orders)?.Id.TopicId);
            await cluster.WhenAsync("the deleted topic has left", () => node.Host.Directory.Find(deleted, 0) is null);
        }
        finally
        {
            resume.Set();
        }

        await cluster.AppendAsync(Orders, Batches.Plain(3));
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(3, node.Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task An_empty_follower_with_a_higher_log_start_offset_adopts_that_of_the_leader()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(9));
        await cluster.WaitUntilInSyncAsync(Orders);
        await cluster.CrashAsync(3, losesPower: false);
        // Broker 3 is out of sync from then on, and not waited for.
        cluster.Controller.Fence(3);
        await cluster.AppendAsync(Orders, Batches.Plain());
        var folder = Path.Combine(TestNode.PathOf(1), Orders.ToString());
        cluster.DiskOf(3).DeleteFolder(folder);
        cluster.DiskOf(3).CreateFolder(folder);
        cluster.DiskOf(3)
            .SetContent(
                Path.Combine(TestNode.PathOf(1), OffsetCheckpoint.LogStartOffsets), "0\n1\norders 0 9\n"u8.ToArray());
        cluster.StartNode(3);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(0, cluster.Nodes[3].Find(Orders)!.Log.LogStartOffset);
    }

    private static void RecreateTopic(TestCluster cluster)
    {
        cluster.Controller.DeleteTopic(TestCluster.Topic);
        cluster.Controller.CreateTopic(TestCluster.Topic, 1, TestCluster.Ids);
    }
}

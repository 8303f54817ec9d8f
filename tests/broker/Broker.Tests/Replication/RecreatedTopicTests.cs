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
    public async Task A_topic_made_again_while_a_broker_loads_its_logs_has_its_own_records_there()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(5));
        await cluster.SyncedAsync(Orders);
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Loaded = () => RecreateTopic(cluster);
        cluster.StartNode(1);
        cluster.Loaded = null;
        await cluster.AppendAsync(Orders, Batches.Plain(2));
        await cluster.SyncedAsync(Orders);
        Assert.Equal(2, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);

        await cluster.CrashAsync(1, losesPower: false);
        cluster.StartNode(1);
        await cluster.SyncedAsync(Orders);
        Assert.Equal(2, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task The_log_of_a_topic_that_is_deleted_while_a_broker_loads_its_logs_goes()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Loaded = () => cluster.Controller.DeleteTopic(TestCluster.Topic);
        var node = cluster.StartNode(1);
        await cluster.WhenAsync("its folder is gone", () => node.Host.LogDirectories.Holding(Orders) is null);
        Assert.DoesNotContain(cluster.DiskOf(1).AllFiles, file => file.Contains("-stray", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_deleted_topic_takes_no_records_while_a_checkpoint_waits_for_the_disk()
    {
        await using var cluster = TestCluster.Start();
        await cluster.SyncedAsync(Orders);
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
        await cluster.SyncedAsync(Orders);
        Assert.Equal(3, node.Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_follower_whose_empty_log_starts_too_late_begins_where_its_leader_does()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain(9));
        await cluster.SyncedAsync(Orders);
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
        await cluster.SyncedAsync(Orders);
        Assert.Equal(0, cluster.Nodes[3].Find(Orders)!.Log.LogStartOffset);
    }

    private static void RecreateTopic(TestCluster cluster)
    {
        cluster.Controller.DeleteTopic(TestCluster.Topic);
        cluster.Controller.CreateTopic(TestCluster.Topic, 1, TestCluster.Ids);
    }
}

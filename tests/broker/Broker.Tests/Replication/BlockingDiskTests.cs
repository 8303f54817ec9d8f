using System.Collections.Concurrent;
using Milena.Model;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Creating and deleting partitions must not block thread pool threads on disk I/O. Otherwise the node stops
/// responding, and other nodes consider it dead.
/// </summary>
[Trait("Set", "Full")]
public sealed class BlockingDiskTests
{
    private const int Partitions = 5;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    private readonly ConcurrentQueue<string> _blockingOperations = new();

    [Fact]
    public async Task Creating_and_deleting_topics_does_no_blocking_IO_on_the_thread_pool()
    {
        await using var cluster = TestCluster.Start(Partitions);
        foreach (var id in TestCluster.Ids)
        {
            cluster.DiskOf(id).Fault = RecordBlockingOperation;
        }

        cluster.Controller.CreateTopic("payments", Partitions, TestCluster.Ids);
        foreach (var partition in Enumerable.Range(0, Partitions)
            .Select(index => new TopicPartition("payments", index)))
        {
            await cluster.AppendAsync(partition, Batches.Plain());
            await cluster.WaitUntilInSyncAsync(partition);
        }

        cluster.Controller.DeleteTopic("payments");
        await cluster.WhenAsync(
            "the topic is gone from all disks",
            () => TestCluster.Ids.All(id => !cluster.DiskOf(id).AllFiles.Any(path => path.Contains("payments"))));
        Assert.Empty(_blockingOperations);
    }

    /// <param name="steps">The number of disk operations for the new topic on broker 1 before it is deleted.</param>
    [Theory]
    [MemberData(nameof(Steps))]
    public async Task A_topic_deleted_during_its_creation_leaves_no_files(int steps)
    {
        await using var cluster = TestCluster.Start();
        var accessedPaths = new Recorded<string>();
        cluster.DiskOf(1).Fault = (_, path) =>
        {
            if (path.Contains("brief"))
            {
                accessedPaths.Add(path);
            }
        };
        cluster.Controller.CreateTopic("brief", Partitions, TestCluster.Ids);
        await accessedPaths.WhenCountAsync(steps);
        cluster.Controller.DeleteTopic("brief");
        cluster.Controller.CreateTopic("brief", 1, TestCluster.Ids);
        await cluster.WaitUntilInSyncAsync(new TopicPartition("brief", 0));
        await cluster.WhenAsync(
            "one partition of it is left on each disk",
            () => TestCluster.Ids.All(
                id => FoldersOf(cluster, id).Count() == 1 && cluster.Nodes[id].Host.Directory.Count == 2),
            () =>
                string.Join(
                    "; ",
                    TestCluster.Ids.Select(
                        id => $"{cluster.Nodes[id].Host.Directory.Count} replicas, {string.Join(", ", FoldersOf(cluster, id))}")));
    }

    [Fact]
    public async Task A_blocked_flush_of_one_log_does_not_block_the_truncation_of_another()
    {
        var slow = new TopicPartition("slow", 0);
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        cluster.Controller.CreateTopic(slow.Topic, partitions: 1, replicas: [1]);
        cluster.Controller.Configure(slow.Topic, "flush.messages", "1");
        await cluster.WhenAsync(
            "broker 1 leads the other topic",
            () => node.Find(slow) is { Leadership.IsLeader: true, Log.Settings.FlushMessages: 1 });
        var flushStarted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var flushMayFinish = new ManualResetEventSlim();
        cluster.DiskOf(1).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.Contains(slow.ToString(), StringComparison.Ordinal))
            {
                flushStarted.TrySetResult();
                flushMayFinish.Wait(CancellationToken.None);
            }
        };
        try
        {
            await node.AppendAsync(slow, Batches.Plain(), acks: 0);
            await flushStarted.Task.InTime();
            cluster.Controller.Elect(Orders, 2);
            await cluster.WhenAsync(
                "broker 2 leads, and fetches no more", () => cluster.Nodes[2].Find(Orders)!.Leadership.IsLeader);
            cluster.Network.HealAll();
            await cluster.WaitUntilInSyncAsync(Orders);
            Assert.Equal(1, node.Find(Orders)!.Log.LogEndOffset);
        }
        finally
        {
            flushMayFinish.Set();
        }
    }

    public static TheoryData<int> Steps() => [1, 2, 3, 5, 8, 13, 17, 20];

    private static IEnumerable<string?> FoldersOf(TestCluster cluster, int id) =>
        cluster.DiskOf(id).AllFiles.Select(Path.GetDirectoryName).Where(folder => folder!.Contains("brief")).Distinct();

    /// <remarks>Ignores the leader epoch checkpoint, which appends update without waiting for the disk.</remarks>
    private void RecordBlockingOperation(DiskOperation operation, string path)
    {
        if (operation is DiskOperation.Sync or DiskOperation.Move or DiskOperation.Delete
            && !path.Contains("leader-epoch-checkpoint")
            && Thread.CurrentThread.IsThreadPoolThread)
        {
            _blockingOperations.Enqueue($"{operation} {path}");
        }
    }
}

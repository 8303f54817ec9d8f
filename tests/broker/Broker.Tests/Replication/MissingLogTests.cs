using System.Collections.Concurrent;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests what a broker reports if a replica has no folder at the start.</summary>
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

    [Theory]
    [InlineData("single-0")]
    [InlineData(OffsetCheckpoint.RecoveryPoints)]
    [InlineData(OffsetCheckpoint.HighWatermarks)]
    public async Task A_lost_folder_that_a_full_disk_cannot_replace_delays_only_its_own_partition(string unwritable)
    {
        await using var cluster = await StopAndDeleteFolderAsync();
        FailWrites(cluster.DiskOf(1), unwritable);

        var node = cluster.StartNode(1);
        await cluster.WaitUntilInSyncAsync(new TopicPartition(TestCluster.Topic, 0));
        Assert.Empty(node.Host.LogDirectories.Failures);
        cluster.DiskOf(1).Fault = null;

        Assert.Equal(5, (await cluster.AppendAsync(Single, Batches.Plain())).BaseOffset);
    }

    [Fact]
    public async Task A_restart_while_a_full_disk_cannot_replace_a_lost_folder_does_not_forget_where_its_log_ended()
    {
        await using var cluster = await StopAndDeleteFolderAsync();
        var failedWrites = FailWrites(cluster.DiskOf(1), Single.ToString());
        cluster.StartNode(1);
        // The first is the start's attempt, and the second the replica's.
        await failedWrites.WhenCountAsync(2);
        await cluster.StopAsync(1);
        cluster.DiskOf(1).Fault = null;

        var node = cluster.StartNode(1);

        Assert.Equal(5, (await cluster.AppendAsync(Single, Batches.Plain())).BaseOffset);
        Assert.True(Assert.Single(node.Host.Repairs.Damage).IsLost);
    }

    [Fact]
    public async Task A_folder_that_is_put_back_while_a_full_disk_cannot_replace_it_keeps_its_records()
    {
        await using var cluster = await StartWithFiveRecordsAsync();
        var disk = cluster.DiskOf(1);
        var rescued = Path.GetFullPath("/rescued");
        await cluster.StopAsync(1);
        disk.MoveFolder(FolderOf(Single), rescued);
        var failedWrites = FailWrites(disk, Single.ToString());
        // No replica runs yet, so no retry has a folder with this name.
        cluster.Loaded = () => disk.MoveFolder(rescued, FolderOf(Single));

        var node = cluster.StartNode(1);
        await failedWrites.WhenCountAsync(2);
        disk.Fault = null;

        Assert.Equal(5, (await cluster.AppendAsync(Single, Batches.Plain())).BaseOffset);
        Assert.Equal(0, node.Find(Single)!.Log.LogStartOffset);
        Assert.Empty(node.Host.Repairs.Damage);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public async Task A_crash_at_any_step_of_a_postponed_replacement_does_not_forget_where_the_lost_log_ended(
        long logStartOffset)
    {
        await using var cluster = await StartWithFiveRecordsAsync();
        cluster.Nodes[1].Find(Single)!.Log.AdvanceLogStartOffset(logStartOffset);
        await cluster.StopAsync(1);
        cluster.DiskOf(1).DeleteFolder(FolderOf(Single));
        FailWrites(cluster.DiskOf(1), Single.ToString());
        var node = cluster.StartNode(1);

        var crashedDisks = await CopyDiskAtEachStepAsync(cluster, () => node, [Single]);

        await AssertNoOffsetIsReusedAsync(cluster, crashedDisks, [Single]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_postponed_replacement_leaves_its_directory_only_if_that_fails_and_keeps_the_committed_end(
        bool hasFailed)
    {
        TestNode? startingNode = null;
        await using var cluster = TestCluster.Start(prepare: node => startingNode = node, directories: 2);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        await cluster.AppendAsync(Single, Batches.Plain(5));
        var lost = cluster.Nodes[1].Find(Single)!.Log;
        var fullDirectory = Path.GetDirectoryName(lost.Folder)!;
        await cluster.StopAsync(1);
        cluster.DiskOf(1).DeleteFolder(lost.Folder);
        FailWrites(cluster.DiskOf(1), lost.Folder);

        cluster.Loaded = () =>
        {
            cluster.DiskOf(1).Fault = null;
            var directories = startingNode!.Host.LogDirectories;
            if (hasFailed)
            {
                directories.DiskFailed(fullDirectory, new IOException("The disk has failed."));
            }

            HashSet<string> avoided = [fullDirectory];
            var replacement = directories.Open(Single, lost.TopicId!.Value, lost.Settings, Guid.Empty, avoided);

            Assert.Equal(hasFailed, replacement.Folder != lost.Folder);
            Assert.True(replacement.Completeness.HasLostCommittedEnd);
        };
        var node = cluster.StartNode(1);

        Assert.NotNull(node.Host.LogDirectories.FindDirectoryWithLog(Single));
    }

    [Fact]
    public async Task A_folder_that_was_moved_to_another_directory_is_not_replaced()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        await cluster.AppendAsync(Single, Batches.Plain(5));
        var folder = cluster.Nodes[1].Find(Single)!.Log.Folder;
        await cluster.StopAsync(1);
        var otherDirectory = TestNode.PathOf(folder == FolderOf(Single) ? 2 : 1);
        cluster.DiskOf(1).MoveFolder(folder, Path.Combine(otherDirectory, Single.ToString()));

        var node = cluster.StartNode(1);

        Assert.Equal(5, (await cluster.AppendAsync(Single, Batches.Plain())).BaseOffset);
        Assert.False(cluster.DiskOf(1).FolderExists(folder));
        Assert.Empty(node.Host.Repairs.Damage);
    }

    [Fact]
    public async Task A_folder_that_returns_in_another_directory_after_its_replacement_is_set_aside_with_its_records()
    {
        await using var cluster = TestCluster.Start(directories: 2);
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        await cluster.AppendAsync(Single, Batches.Plain(5));
        var folder = cluster.Nodes[1].Find(Single)!.Log.Folder;
        var (disk, rescued) = (cluster.DiskOf(1), Path.GetFullPath("/rescued"));
        await cluster.StopAsync(1);
        disk.MoveFolder(folder, rescued);
        cluster.StartNode(1);
        await cluster.AppendAsync(Single, Batches.Plain());
        await cluster.StopAsync(1);
        var otherDirectory = TestNode.PathOf(folder == FolderOf(Single) ? 2 : 1);
        disk.MoveFolder(rescued, Path.Combine(otherDirectory, Single.ToString()));

        cluster.StartNode(1);

        var stray = Assert.Single(
            disk.Folders(otherDirectory), path => path.EndsWith(LogFiles.StrayFolderSuffix, StringComparison.Ordinal));
        Assert.NotEqual(0, disk.FileLength(LogFiles.Path(stray, 0, LogFiles.LogSuffix)));
    }

    [Fact]
    public async Task A_crash_at_any_step_of_the_start_does_not_forget_where_lost_logs_ended()
    {
        TopicPartition[] deleted = [new("first", 0), new("second", 0)];
        var shortened = new TopicPartition("shortened", 0);
        TopicPartition[] partitions = [.. deleted, shortened];
        await using var cluster = TestCluster.Start();
        foreach (var partition in partitions)
        {
            cluster.Controller.CreateTopic(partition.Topic, 1, [1]);
            await cluster.AppendAsync(partition, Batches.Plain(5));
        }

        await cluster.StopAsync(1);
        Array.ForEach(deleted, partition => cluster.DiskOf(1).DeleteFolder(FolderOf(partition)));
        // A log that ends early makes the start rewrite the checkpoints.
        cluster.DiskOf(1).DeleteFile(LogFiles.Path(FolderOf(shortened), 0, LogFiles.LogSuffix));

        var crashedDisks = await CopyDiskAtEachStepAsync(cluster, () => cluster.StartNode(1), partitions);

        await AssertNoOffsetIsReusedAsync(cluster, crashedDisks, partitions);
    }

    [Theory]
    [InlineData(false, false, 1)]
    [InlineData(true, false, 1)]
    [InlineData(false, true, 1)]
    [InlineData(true, true, 1)]
    [InlineData(false, true, 2)]
    public async Task Committed_offsets_are_not_reused_if_all_replicas_have_lost_their_folder(
        bool restartsTwice, bool areDisksFull, int directories)
    {
        var partition = new TopicPartition("replicated", 0);
        await using var cluster = TestCluster.Start(directories: directories);
        cluster.Controller.CreateTopic(partition.Topic, 1, TestCluster.Ids);
        await cluster.WaitUntilInSyncAsync(partition);
        await cluster.AppendAsync(partition, Batches.Plain(5));
        await cluster.WhenAsync(
            "all replicas know that the records are committed",
            () => cluster.Nodes.Values.All(node => node.Find(partition)!.HighWatermark == 5));
        foreach (var id in TestCluster.Ids)
        {
            var folder = cluster.Nodes[id].Find(partition)!.Log.Folder;
            await cluster.StopAsync(id);
            cluster.DiskOf(id).DeleteFolder(folder);
            if (areDisksFull)
            {
                FailWrites(cluster.DiskOf(id), folder);
            }
        }

        foreach (var id in restartsTwice ? TestCluster.Ids : [])
        {
            cluster.StartNode(id);
            await cluster.StopAsync(id);
        }

        Array.ForEach(TestCluster.Ids, id => cluster.StartNode(id));
        Array.ForEach(TestCluster.Ids, id => cluster.DiskOf(id).Fault = null);

        Assert.Equal(5, (await cluster.AppendAsync(partition, Batches.Plain())).BaseOffset);
        Assert.Contains(
            cluster.Nodes.Values.SelectMany(node => node.Host.Repairs.Damage),
            damage => damage is { IsLost: true, Range: { From: 0, To: 5 } });
    }

    /// <summary>Fails the writes to all paths that contain a text, as on a full disk.</summary>
    /// <returns>The paths whose writes have failed.</returns>
    private static Recorded<string> FailWrites(FaultyDisk disk, string unwritable)
    {
        var failedWrites = new Recorded<string>();
        disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write && path.Contains(unwritable, StringComparison.Ordinal))
            {
                failedWrites.Add(path);
                throw DiskErrors.NoSpace();
            }
        };
        return failedWrites;
    }

    /// <summary>Starts broker 1 from each disk, whose partitions once had five records.</summary>
    private static async Task AssertNoOffsetIsReusedAsync(
        TestCluster cluster, FaultyDisk[] crashedDisks, TopicPartition[] partitions)
    {
        Assert.NotEmpty(crashedDisks);
        foreach (var (step, disk) in crashedDisks.Index())
        {
            cluster.ReplaceDisk(1, disk);
            cluster.StartNode(1);
            foreach (var partition in partitions)
            {
                var offset = (await cluster.AppendAsync(partition, Batches.Plain())).BaseOffset;
                Assert.Equal((step, partition, 5L), (step, partition, offset));
            }

            await cluster.StopAsync(1);
        }
    }

    /// <summary>Runs broker 1 until it leads the partitions, and returns what crashes could have left.</summary>
    /// <param name="getNode">Called once the disk is watched. It may start the broker.</param>
    private static async Task<FaultyDisk[]> CopyDiskAtEachStepAsync(
        TestCluster cluster, Func<TestNode> getNode, TopicPartition[] partitions)
    {
        var disk = cluster.DiskOf(1);
        var copies = new ConcurrentQueue<FaultyDisk>();
        disk.Fault = (operation, _) =>
        {
            if (operation == DiskOperation.Move)
            {
                copies.Enqueue(disk.CopyAfterCrash(new Random(copies.Count)));
            }
        };
        var node = getNode();
        await cluster.WhenAsync(
            "broker 1 leads", () => partitions.All(partition => node.Find(partition)?.Leadership.IsLeader == true));
        disk.Fault = null;
        await cluster.StopAsync(1);
        return [.. copies];
    }

    private static string FolderOf(TopicPartition partition) => Path.Combine(DataPath, partition.ToString());

    private static async Task<TestCluster> StartWithFiveRecordsAsync()
    {
        var cluster = TestCluster.Start();
        cluster.Controller.CreateTopic(Single.Topic, 1, [1]);
        await cluster.AppendAsync(Single, Batches.Plain(5));
        return cluster;
    }

    private static async Task<TestCluster> StopAndDeleteFolderAsync()
    {
        var cluster = await StartWithFiveRecordsAsync();
        await cluster.StopAsync(1);
        cluster.DiskOf(1).DeleteFolder(FolderOf(Single));
        return cluster;
    }
}

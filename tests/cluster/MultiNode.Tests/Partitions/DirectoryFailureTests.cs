using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Tests log directory failures on nodes that keep their metadata in a separate directory.</summary>
[Trait("Set", "Full")]
public sealed class DirectoryFailureTests
{
    private const string Topic = "kept";

    [Fact]
    public async Task Another_node_leads_at_once_when_the_leaders_log_directory_fails()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        await Task.WhenAll(
            StartNodeWithDirectoriesAsync(cluster, 1, 2),
            StartNodeWithDirectoriesAsync(cluster, 2, 2),
            StartNodeWithDirectoriesAsync(cluster, 3, 2));
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 3).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
        var leader = cluster.Describe(1, Topic).LeaderId;
        var other = leader == 1 ? 2 : 1;
        var replica = cluster[leader].Replicas.Find(new TopicPartition(Topic, 0))!;
        cluster[leader].Replicas.LogDirectories.DiskFailed(
            Path.GetDirectoryName(replica.Log.Folder)!, new IOException("Input/output error."));
        await cluster.WhenAsync(
            () =>
            {
                var currentLeader = cluster.Describe(other, Topic).LeaderId;
                return currentLeader > 0 && currentLeader != leader;
            },
            () => "another node leads");
        await cluster.UntilProducedAsync(other, Topic);
        var described = cluster.Describe(other, Topic);
        Assert.DoesNotContain(leader, described.IsrNodes);
        Assert.Equal([leader], described.OfflineReplicas);
        // The new leader has one record from before the failure and one from after it.
        Assert.InRange(
            cluster[described.LeaderId].Replicas.Find(new TopicPartition(Topic, 0))!.HighWatermark, 2, long.MaxValue);
        // The old leader is still running, so its report to the controller caused the failover, not its exit.
        Assert.False(cluster[leader].Ended.IsCompleted);
        Assert.Equal([1, 2, 3], cluster.BrokersSeenBy(leader));
        await cluster.StopAsync(leader);
        await StartNodeWithDirectoriesAsync(cluster, leader, 2);
        await cluster.WhenAsync(
            () => cluster.Describe(other, Topic).IsrNodes.Count == 3,
            () => "the disk is well again, and the replica in sync");
    }

    [Fact]
    public async Task A_node_whose_last_log_directory_fails_hands_over_its_partitions_and_exits()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        await Task.WhenAll(
            StartNodeWithDirectoriesAsync(cluster, 1, 1),
            StartNodeWithDirectoriesAsync(cluster, 2, 1),
            StartNodeWithDirectoriesAsync(cluster, 3, 1));
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 3).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
        var leader = cluster.Describe(1, Topic).LeaderId;
        var other = leader == 1 ? 2 : 1;
        await cluster[leader].WhenBrokersAreAsync(1, 2, 3);
        Assert.All(
            [1, 2, 3],
            id => Assert.NotEqual(DirectoryIds.Unassigned, cluster[leader].Replicas.BrokerOf(id)!.OnlyDirectory));
        cluster[leader].Replicas.LogDirectories.DiskFailed(
            Path.Combine(cluster.FolderOf(leader), "1"), new IOException("Input/output error."));
        var end = await cluster[leader].Ended.InTime();
        Assert.False(end.StartAgain);
        Assert.Contains("the last log directory that worked, failed: Input/output error.", end.Reason);
        await cluster.WhenAsync(
            () => !cluster.Describe(other, Topic).IsrNodes.Contains(leader),
            () => "the others know that it is out of sync");
        await cluster.UntilProducedAsync(other, Topic);
        await cluster.StopAsync(leader);
    }

    [Fact]
    public async Task A_node_that_cannot_report_a_failed_log_directory_exits_after_the_timeout()
    {
        await using var cluster = new InProcessCluster(1, 2, 3);
        await Task.WhenAll(
            StartNodeWithDirectoriesAsync(cluster, 1, 2),
            StartNodeWithDirectoriesAsync(cluster, 2, 2),
            StartNodeWithDirectoriesAsync(cluster, 3, 2, "--set", "log.dir.failure.timeout.ms=500"));
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        var failed = Path.Combine(cluster.FolderOf(3), "1");
        cluster[3].Replicas.LogDirectories.DiskFailed(failed, new IOException("Input/output error."));
        var end = await cluster[3].Ended.InTime();
        Assert.False(end.StartAgain);
        Assert.StartsWith(
            $"The disk under {failed} failed, and the controller could not be notified within 500 ms (log.dir.failure.timeout.ms)",
            end.Reason);
    }

    [Fact]
    public async Task A_node_starts_with_an_unwritable_log_directory_marked_offline()
    {
        await using var cluster = new InProcessCluster(1);
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        await cluster.StopAsync(1);
        var unwritable = Path.Combine(cluster.FolderOf(1), "2");
        // Make writing fail: put a directory at the path of the temporary file that replaces the shutdown marker.
        Directory.CreateDirectory(Path.Combine(unwritable, LogDirectory.CleanShutdownFile + LogFiles.TemporarySuffix));
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        Assert.True(cluster[1].Replicas.LogDirectories.IsOffline(unwritable));
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 1).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_stale_copy_left_by_a_move_is_not_used_while_the_target_directory_is_missing(bool showsAsEmpty)
    {
        await using var cluster = new InProcessCluster(1);
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 1).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
        var partition = new TopicPartition(Topic, 0);
        var directories = cluster[1].Replicas.LogDirectories;
        var target = directories.FindDirectoryWithLog(partition)!;
        var source = directories.All.Single(directory => directory != target);
        var metadata = cluster[1].Metadata;
        await Wait.UntilAsync(
            () => metadata.Current.FindTopic(Topic)!.Partitions[0].DirectoryOf(1) == target.Identity.DirectoryId);
        await cluster.StopAsync(1);

        // Leave a copy in the source directory, then simulate an unmounted or unreadable target disk.
        var leftBehind = Directory.CreateDirectory(Path.Combine(source.FullPath, $"{partition}"));
        foreach (var file in Directory.GetFiles(Path.Combine(target.FullPath, $"{partition}")))
        {
            File.Copy(file, Path.Combine(leftBehind.FullName, Path.GetFileName(file)));
        }

        Directory.Move(target.FullPath, target.FullPath + "-away");
        if (!showsAsEmpty)
        {
            File.WriteAllText(target.FullPath, "A file cannot be opened as a log directory.");
        }

        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        Assert.Equal(ErrorCode.KafkaStorageError, cluster[1].Replicas.MoveReplica(partition, source.FullPath));

        // The mount point gets a log, and no longer looks empty.
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, "newer", replicationFactor: 1).ErrorCode);
        await cluster.UntilProducedAsync(1, "newer");
        Assert.All(cluster[1].Replicas.LogDirectories.All, directory => Assert.NotEmpty(directory.Logs));
        await cluster.StopAsync(1);
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        Assert.Equal(ErrorCode.KafkaStorageError, cluster[1].Replicas.MoveReplica(partition, source.FullPath));

        // A mount point can also hold logs from before the move, and know nothing of the target.
        await cluster.StopAsync(1);
        if (showsAsEmpty)
        {
            File.Delete(Path.Combine(target.FullPath, "mount-points"));
        }

        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        Assert.Equal(ErrorCode.KafkaStorageError, cluster[1].Replicas.MoveReplica(partition, source.FullPath));

        // Bring the original target disk back.
        await cluster.StopAsync(1);
        Directory.Move(target.FullPath, target.FullPath + "-stand-in");
        Directory.Move(target.FullPath + "-away", target.FullPath);
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        await cluster.UntilProducedAsync(1, Topic);
        Assert.Equal(target.FullPath, cluster[1].Replicas.LogDirectories.FindDirectoryWithLog(partition)!.FullPath);
    }

    [Fact]
    public async Task A_partition_folder_moved_to_a_replacement_disk_is_served()
    {
        await using var cluster = new InProcessCluster(1);
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, Topic, replicationFactor: 1).ErrorCode);
        await cluster.UntilProducedAsync(1, Topic);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, "on-other-disk", replicationFactor: 1).ErrorCode);
        await cluster.UntilProducedAsync(1, "on-other-disk");
        var partition = new TopicPartition(Topic, 0);
        var disk = cluster[1].Replicas.LogDirectories.FindDirectoryWithLog(partition)!;
        var metadata = cluster[1].Metadata;
        await cluster.WhenAsync(
            () => metadata.Current.FindTopic(Topic)!.Partitions[0].DirectoryOf(1) == disk.Identity.DirectoryId);
        await cluster.StopAsync(1);

        Directory.Move(disk.FullPath, disk.FullPath + "-failed");
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);
        await cluster.StopAsync(1);
        Directory.Move(
            Path.Combine(disk.FullPath + "-failed", $"{partition}"), Path.Combine(disk.FullPath, $"{partition}"));
        await StartNodeWithDirectoriesAsync(cluster, 1, 2);

        Assert.True(
            cluster[1].Replicas.LogDirectories.FindDirectoryWithLog(partition)!.Logs[partition].LogEndOffset > 0);
        await cluster.UntilProducedAsync(1, Topic);
    }

    private static Task StartNodeWithDirectoriesAsync(
        InProcessCluster cluster, int id, int directories, params string[] more) =>
        cluster.StartAsync(
            id,
            more:
            [
                .. more,
                "--data",
                string.Join(
                    ',',
                    Enumerable.Range(1, directories).Select(number => Path.Combine(cluster.FolderOf(id), $"{number}"))),
                "--set", $"metadata.log.dir={Path.Combine(cluster.FolderOf(id), "metadata")}",
            ]);
}

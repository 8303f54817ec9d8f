using System.Text;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class LogDirectoryTests : IDiskErrorSink
{
    private const string Cluster = "AAAAAAAAAAAAAAAAAAAAAQ";
    private static readonly string Folder = Path.GetFullPath("/data");
    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly TopicPartition Bills = new("bills", 3);
    private readonly FaultyDisk _disk = new();
    private readonly List<Exception> _failures = [];

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => _failures.Add(error);

    [Fact]
    public void A_clean_shutdown_preserves_logs_checkpoints_and_identity()
    {
        var first = Open();
        var identity = first.Identity;
        Assert.False(first.WasCleanShutdown);
        first.LoadLogs(_ => new LogSettings(), 2);
        first.OpenLog(Orders, new LogSettings()).Append(Batches.Plain(5), 0);
        first.OpenLog(Bills, new LogSettings()).Append(Batches.Plain(7), 0);
        first.Logs[Orders].AdvanceLogStartOffset(2);
        first.Logs[Orders].OnHighWatermark(5);
        first.Logs[Bills].OnHighWatermark(6);
        first.Close(brokerEpoch: 42);

        var second = Open();
        Assert.Equal(identity, second.Identity);
        Assert.Equal((true, 42L), (second.WasCleanShutdown, second.PreviousBrokerEpoch));
        var report = second.LoadLogs(_ => new LogSettings(), 2);
        Assert.Equal((5, 6), (second.Logs[Orders].HighWatermark, second.Logs[Bills].HighWatermark));
        Assert.Empty(report.Repaired);
        Assert.Equal(
            (2L, 5L, 7L),
            (second.Logs[Orders].LogStartOffset, second.Logs[Orders].LogEndOffset, second.Logs[Bills].LogEndOffset));
        Assert.Equal(0, second.Logs[Orders].Recovery.SegmentsChecked);
        // Lines of a checkpoint file: version, entry count, "topic partition offset" entries, checksum entry.
        Assert.Matches(@"^0\n2\norders 0 2\n#crc32c 0 \d+\n$", ReadText(OffsetCheckpoint.LogStartOffsets));
        Assert.Matches(@"^0\n3\nbills 3 7\norders 0 5\n#crc32c 0 \d+\n$", ReadText(OffsetCheckpoint.RecoveryPoints));
        second.Dispose();
        Assert.False(Open().WasCleanShutdown);
    }

    [Fact]
    public void A_closed_directory_writes_no_checkpoints()
    {
        var first = Open();
        first.LoadLogs(_ => new LogSettings(), 2);
        first.OpenLog(Orders, new LogSettings()).Append(Batches.Plain(5), 0);
        first.Logs[Orders].OnHighWatermark(3);
        first.Close();
        var second = Open();
        // The checkpoint timer of the previous owner may still fire after the directory is closed.
        first.Logs[Orders].OnHighWatermark(4);
        first.WriteCheckpoints();
        Assert.StartsWith("0\n2\norders 0 3\n", ReadText(OffsetCheckpoint.HighWatermarks), StringComparison.Ordinal);
        Assert.Empty(_failures);
        second.Dispose();
    }

    [Fact]
    public void Two_processes_cannot_share_a_directory_nor_can_two_clusters_or_nodes()
    {
        var first = Open();
        Assert.Contains("already in use", AssertOpenFails(Cluster, 1));
        first.Dispose();
        Assert.Contains("belongs to the cluster", AssertOpenFails("BBBBBBBBBBBBBBBBBBBBBQ", 1));
        Assert.Contains("belongs to node 1", AssertOpenFails(Cluster, 2));
        _disk.SetContent(Path.Combine(Folder, MetaProperties.FileName), "version=7\n"u8.ToArray());
        Assert.Contains("version '7'", AssertOpenFails(Cluster, 1));
        _disk.SetContent(Path.Combine(Folder, MetaProperties.FileName), "version=1\n"u8.ToArray());
        Assert.Contains("lacks a cluster.id", AssertOpenFails(Cluster, 1));
        Assert.Empty(_failures);
    }

    [Fact]
    public void Folders_are_distinguished_by_their_names()
    {
        const string Hex = "0123456789abcdef0123456789abcdef";
        foreach (var name in (string[])
        [
            "orders-0",
            $"a-0.{Hex}-delete",
            $"b-1.{Hex}-stray",
            "lost+found",
            "x-delete",
            "__cluster_metadata-0",
        ])
        {
            _disk.CreateFolder(Path.Combine(Folder, name));
        }
        using var directory = Open();
        var report = directory.LoadLogs(_ => new LogSettings(), 2);
        Assert.Equal([Path.Combine(Folder, $"a-0.{Hex}-delete")], report.RemovedFolders.ToList());
        Assert.Equal([Path.Combine(Folder, $"b-1.{Hex}-stray")], report.StrayFolders.ToList());
        Assert.Equal(
            [Path.Combine(Folder, "lost+found"), Path.Combine(Folder, "x-delete")], report.UnknownFolders.ToList());
        Assert.Equal([Orders], directory.Logs.Keys);
        Assert.False(_disk.FolderExists(Path.Combine(Folder, $"a-0.{Hex}-delete")));
        Assert.True(_disk.FolderExists(Path.Combine(Folder, $"b-1.{Hex}-stray")));
    }

    [Fact]
    public void A_deleted_log_leaves_no_folder_and_a_stray_one_keeps_its_records()
    {
        using var directory = Open();
        directory.OpenLog(Orders, new LogSettings()).Append(Batches.Plain(), 0);
        directory.OpenLog(Bills, new LogSettings()).Append(Batches.Plain(), 0);
        var deleted = directory.Logs[Orders];
        using var openSlice = deleted.Read(0, 1, 1000, true, out _)!;
        directory.DeleteLog(Orders);
        // An active reader continues, and a late one gets an error; neither is a fault of the disk.
        Assert.NotEmpty(openSlice.ToArray());
        Assert.Null(deleted.Read(0, 1, 1000, true, out var late));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, late.Error);
        Assert.Empty(_failures);
        Assert.DoesNotContain(_disk.AllFiles, file => file.Contains("orders", StringComparison.Ordinal));
        var stray = directory.MarkStray(Bills)!;
        Assert.EndsWith("-stray", stray);
        Assert.NotEqual(0, _disk.FileLength(LogFiles.Path(stray, 0, ".log")));
        Assert.Empty(directory.Logs);
        Assert.Equal(0, directory.OpenLog(Orders, new LogSettings()).LogEndOffset);
    }

    [Fact]
    public void Crash_recovery_checks_only_segments_from_the_checkpointed_recovery_point()
    {
        var random = new Random(4);
        var directory = Open();
        directory.LoadLogs(_ => new LogSettings(), 1);
        var log = directory.OpenLog(Orders, new LogSettings { SegmentBytes = 300 });
        for (var i = 0; i < 10; i++)
        {
            log.Append(Batches.Plain(), 0);
        }

        log.Flush();
        directory.WriteCheckpoints();
        for (var i = 0; i < 10; i++)
        {
            log.Append(Batches.Plain(), 0);
        }

        directory.Dispose();
        _disk.Crash(random);
        using var reopened = Open();
        Assert.False(reopened.WasCleanShutdown);
        var report = reopened.LoadLogs(_ => new LogSettings(), 2);
        Assert.InRange(reopened.Logs[Orders].LogEndOffset, 10, 20);
        Assert.InRange(reopened.Logs[Orders].Recovery.SegmentsChecked, 1, 4);
        Assert.Equal(reopened.Logs[Orders].Recovery.IsClean, !report.Repaired.ContainsKey(Orders));
    }

    [Fact]
    public void The_checkpointed_recovery_point_is_lowered_after_a_truncation()
    {
        var directory = Open();
        directory.LoadLogs(_ => new LogSettings(), 1);
        var log = directory.OpenLog(Orders, new LogSettings());
        for (var i = 0; i < 10; i++)
        {
            log.Append(Batches.Plain(), 0);
        }

        log.Flush();
        directory.WriteCheckpoints();
        log.TruncateTo(4);
        log.Flush();
        directory.LowerCheckpoints(log);
        Assert.Contains(
            "orders 0 4",
            Encoding.UTF8.GetString(_disk.Content(Path.Combine(Folder, OffsetCheckpoint.RecoveryPoints))),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_start_that_only_a_removed_segment_had_is_checkpointed_again(bool restarts)
    {
        var directory = Open();
        directory.LoadLogs(_ => new LogSettings(), 1);
        directory.OpenLog(Orders, new LogSettings()).TruncateFullyAndStartAt(70);
        directory.WriteCheckpoints();
        if (restarts)
        {
            directory.Close();
            directory = Open();
            directory.LoadLogs(_ => new LogSettings(), 1);
        }

        // A follower does this if its leader's log starts inside a batch.
        var log = directory.Logs[Orders];
        log.TruncateFullyAndStartAt(69);
        log.Append(Batches.Plain(records: 3), 0);
        log.AdvanceLogStartOffset(70);
        log.Flush();
        directory.PersistLogStart(log);

        directory.Dispose();
        using var reopened = Open();
        reopened.LoadLogs(_ => new LogSettings(), 1);
        Assert.Equal(70, reopened.Logs[Orders].LogStartOffset);
    }

    [Fact]
    public void Damaged_checkpoints_are_treated_as_empty()
    {
        Open().Close();
        _disk.SetContent(Path.Combine(Folder, OffsetCheckpoint.HighWatermarks), "0\n2\norders 0 1\n"u8.ToArray());
        _disk.SetContent(Path.Combine(Folder, OffsetCheckpoint.RecoveryPoints), "0\n1\norders 0 -4\n"u8.ToArray());
        _disk.SetContent(Path.Combine(Folder, OffsetCheckpoint.LogStartOffsets), [0xFF, 0xFE]);
        using var directory = Open();
        Assert.Equal(
            (0, 0),
            (directory.OpenLog(Orders, new LogSettings()).LogStartOffset, directory.Logs[Orders].HighWatermark));
    }

    [Fact]
    public void TryOpen_reports_a_disk_failure_without_throwing()
    {
        _disk.Fault = (_, _) => throw new IOException("Input/output error.");
        Assert.Contains("cannot be used", AssertOpenFails(Cluster, 1));
        Assert.Single(_failures);
        _disk.Fault = null;
        Open().Dispose();
    }

    [Fact]
    public void The_real_disk_locks_a_directory_too()
    {
        var path = Directory.CreateTempSubdirectory("milena-directory-").FullName;
        try
        {
            var environment = new LogEnvironment(PhysicalDisk.Instance, TimeProvider.System, new Random(1), this);
            Assert.True(
                LogDirectory.TryOpen(path, Cluster, 1, environment, out var directory, out var problem), problem);
            Assert.False(LogDirectory.TryOpen(path, Cluster, 1, environment, out _, out problem));
            Assert.Contains("already in use", problem);
            directory!.OpenLog(Orders, new LogSettings()).Append(Batches.Plain(3), 0);
            var space = directory.Space();
            Assert.InRange(space.UsableBytes, 1, space.TotalBytes);
            directory.Close();
            Assert.True(LogDirectory.TryOpen(path, Cluster, 1, environment, out directory, out problem), problem);
            directory!.LoadLogs(_ => new LogSettings(), 2);
            Assert.Equal(3, directory.Logs[Orders].LogEndOffset);
            directory.Close();
        }
        finally
        {
            Directory.Delete(path, recursive: true);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Recovery_after_a_kill_makes_many_logs_durable_with_few_syncs(bool firstSyncFails)
    {
        _disk.ForgetsNames = true;
        var partitions = Enumerable.Range(0, LogDirectory.MinLogsForVolumeSync)
            .Select(index => new TopicPartition("orders", index))
            .ToList();
        using (var killed = Open())
        {
            killed.LoadLogs(_ => new LogSettings(), 2);
            partitions.ForEach(partition => killed.OpenLog(partition, new LogSettings()).Append(Batches.Plain(5), 3));
        }

        var syncs = 0;
        _disk.Fault = (operation, _) =>
        {
            if (operation == DiskOperation.Sync && Interlocked.Increment(ref syncs) == 1 && firstSyncFails)
            {
                throw new IOException("I/O error.");
            }
        };
        if (firstSyncFails)
        {
            using var failing = Open();
            Assert.Throws<LogIOException>(() => failing.LoadLogs(_ => new LogSettings(), 2));
            Assert.Single(_failures);
        }

        using (var recovered = Open())
        {
            recovered.LoadLogs(_ => new LogSettings(), 2);
            Assert.InRange(syncs, 1, 5);
            recovered.WriteCheckpoints();
        }

        _disk.Crash(new Random(1));
        using var last = Open();
        Assert.Empty(last.LoadLogs(_ => new LogSettings(), 2).Repaired);
        Assert.All(
            partitions, partition => Assert.Equal(new EpochEnd(3, 5), last.Logs[partition].EndOffsetForEpoch(3)));
    }

    private LogDirectory Open()
    {
        Assert.True(
            LogDirectory.TryOpen(Folder, Cluster, 1, CreateEnvironment(), out var directory, out var problem), problem);
        return directory!;
    }

    private string AssertOpenFails(string cluster, int node)
    {
        Assert.False(
            LogDirectory.TryOpen(Folder, cluster, node, CreateEnvironment(), out var directory, out var problem));
        Assert.Null(directory);
        return problem;
    }

    private LogEnvironment CreateEnvironment() => new(_disk, TestClock.Create(), new Random(1), this);

    private string ReadText(string file) =>
        System.Text.Encoding.UTF8.GetString(_disk.Content(Path.Combine(Folder, file)));
}

using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// A log directory skips syncs and writes for new and idle logs. Tests these savings and their safety in a power cut.
/// </summary>
public sealed class ManyLogsTests : IDiskErrorSink
{
    private static readonly string Folder = Path.GetFullPath("/data");
    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly LogSettings Settings = new() { IndexIntervalBytes = 100, SegmentBytes = 2000 };
    private readonly FaultyDisk _disk = new() { ForgetsNames = true };
    private readonly List<Exception> _failures = [];

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(150, 1000)];

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error)
    {
        lock (_failures)
        {
            _failures.Add(error);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_power_cut_keeps_flushed_records_and_never_assigns_records_to_another_topic(int seed)
    {
        var random = new Random(seed);
        var expected = new Dictionary<TopicPartition, Written>();
        var unsyncedFolders = new HashSet<string>();
        Guid[] ids = [Uuid.New(random), Uuid.New(random)];
        var epoch = 0;
        void Step(LogDirectory directory)
        {
            var topic = random.Next(ids.Length);
            var partition = new TopicPartition($"topic{topic}", random.Next(3));
            var log = directory.Logs.GetValueOrDefault(partition);
            if (log?.TopicId != ids[topic] || !expected.TryGetValue(partition, out var written))
            {
                expected.Remove(partition);
                directory.DeleteLog(partition);
                log = directory.OpenLog(partition, Settings, syncsName: false);
                unsyncedFolders.Add(log.Folder);
                directory.BindNewLog(log, ids[topic]);
                expected[partition] = written = new Written(ids[topic]);
            }

            log.AssignLeaderEpoch(epoch += random.Next(2));
            for (var left = random.Next(4); left > 0; left--)
            {
                written.Epochs.Add(epoch);
                log.Append(Batches.Plain(1), epoch);
            }

            if (random.Next(4) == 0)
            {
                log.FlushRecords();
            }

            written.Flushed = log.FlushedOffset;
            if (random.Next(8) == 0)
            {
                directory.WriteCheckpoints();
            }

            // The topic is created again, while its old folders are still there.
            if (random.Next(12) == 0)
            {
                ids[topic] = Uuid.New(random);
            }
        }

        for (var run = 0; run < 8; run++)
        {
            _disk.Fault = null;
            using (var directory = Load())
            {
                unsyncedFolders.Clear();
                AssertRecoveredAndTrimExpected(directory, expected);
                var operationsLeft = random.Next(250);
                _disk.Fault = (operation, path) =>
                {
                    if (Interlocked.Decrement(ref operationsLeft) < 0)
                    {
                        throw new IOException("The power is off.");
                    }

                    if (operation != DiskOperation.Sync || path != Folder)
                    {
                        return;
                    }

                    lock (unsyncedFolders)
                    {
                        unsyncedFolders.Clear();
                    }
                };
                var error = Record.Exception(() =>
                {
                    for (var left = random.Next(20); left > 0; left--)
                    {
                        Step(directory);
                    }

                    if (random.Next(2) == 0)
                    {
                        directory.Close();
                    }
                });
                Assert.True(error is null || (error is LogIOException && operationsLeft < 0), $"{error}");
            }

            // One run in four is a process kill without a power cut, so unsynced data survives.
            if (random.Next(4) == 0)
            {
                continue;
            }

            _disk.Fault = null;
            _disk.Crash(random);
            foreach (var folder in unsyncedFolders.Where(_ => random.Next(2) == 0))
            {
                _disk.DeleteFolder(folder);
            }

            while (random.Next(2) == 0)
            {
                InterruptRecovery(random);
            }
        }
    }

    [Fact]
    public void Epochs_stay_correct_if_a_truncation_was_persisted_only_in_the_epoch_file()
    {
        var first = Load();
        var log = CreateLog(first, Orders, Guid.NewGuid());
        log.Append(Batches.Plain(1), 1);
        log.Append(Batches.Plain(1), 2);
        first.Close();
        var segments = _disk.Files(log.Folder)
            .Where(path => Path.GetFileName(path).StartsWith('0'))
            .ToDictionary(path => path, _disk.Content);
        using (var interrupted = Load()) interrupted.Logs[Orders].TruncateTo(1);
        foreach (var (path, content) in segments)
        {
            _disk.SetContent(path, content);
        }

        using var last = Load();
        Assert.Equal(new EpochEnd(1, 1), last.Logs[Orders].EndOffsetForEpoch(1));
    }

    [Theory]
    [InlineData(DiskOperation.Write)]
    [InlineData(DiskOperation.Sync)]
    public void A_log_whose_creation_was_interrupted_keeps_its_topic_id_after_a_later_power_cut(DiskOperation killedAt)
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var partition = new TopicPartition($"topic{seed}", 0);
            var id = Guid.NewGuid();
            var isRecreated = seed % 2 == 0;
            using (var killed = Load())
            {
                killed.DeleteLog(CreateLog(killed, isRecreated ? partition : Orders, Guid.NewGuid()).TopicPartition);
                _disk.Fault = (operation, path) =>
                {
                    if (operation == killedAt && (operation == DiskOperation.Sync || path.Contains(TopicIdFile.Name)))
                    {
                        throw new IOException("Killed.");
                    }
                };
                Assert.Throws<LogIOException>(() => CreateLog(killed, partition, id));
            }

            _disk.Fault = null;
            using (var restarted = Load())
            {
                restarted.Logs[partition].Append(Batches.Plain(1), 0);
                restarted.Logs[partition].FlushRecords();
            }

            _disk.Crash(new Random(seed));
            using var last = Load();
            Assert.Equal(id, last.Logs[partition].TopicId);
        }
    }

    [Fact]
    public void A_flushed_record_survives_in_an_epoch_that_began_before_a_restart()
    {
        for (var seed = 0; seed < 20; seed++)
        {
            var first = Load();
            var log = CreateLog(first, Orders, Guid.NewGuid());
            log.Append(Batches.Plain(1), 1);
            log.Flush();
            log.AssignLeaderEpoch(2);
            first.Close();
            using (var restarted = Load())
            {
                restarted.Logs[Orders].Append(Batches.Plain(1), 2);
                restarted.Logs[Orders].FlushRecords();
            }

            _disk.Crash(new Random(seed));
            using var last = Load();
            Assert.Equal(2, last.Logs[Orders].LogEndOffset);
            last.DeleteLog(Orders);
        }
    }

    [Fact]
    public void A_topic_recreated_by_Kafka_does_not_get_its_former_id()
    {
        var first = Load();
        CreateLog(first, Orders, Guid.NewGuid());
        first.DeleteLog(Orders);
        // Kafka writes the topic id only to the log's metadata file, not to the directory's topic id file.
        var log = first.OpenLog(Orders, Settings);
        log.WriteTopicId(Guid.NewGuid());
        log.Append(Batches.Plain(1), 0);
        first.Close();
        Load().Close();
        _disk.DeleteFile(Path.Combine(log.Folder, LogFiles.Metadata));

        using var last = Load();
        Assert.Null(last.Logs[Orders].TopicId);
    }

    [Fact]
    public void The_logs_of_a_topic_share_one_sync_and_most_hold_no_descriptor()
    {
        using var directory = Load();
        CreateLog(directory, new TopicPartition("first", 0), Guid.NewGuid());
        var syncs = 0;
        _disk.Fault = (operation, _) => syncs += operation == DiskOperation.Sync ? 1 : 0;
        var id = Guid.NewGuid();
        for (var index = 0; index < 300; index++)
        {
            CreateLog(directory, new TopicPartition("orders", index), id).AssignLeaderEpoch(0);
        }

        Assert.Equal(1, syncs);
        Assert.Equal(LogDirectory.MaxUnusedOpenLogs, _disk.Handles);
        Assert.Equal(
            ErrorCode.None, directory.Logs[new TopicPartition("orders", 299)].Append(Batches.Plain(), 0).Error);
    }

    [Fact]
    public void The_ids_of_deleted_topics_do_not_pile_up()
    {
        using var directory = Load();
        CreateLog(directory, Orders, Guid.NewGuid());
        for (var index = 0; index < TopicIdFile.MaxExtraLines + 10; index++)
        {
            directory.DeleteLog(
                CreateLog(directory, new TopicPartition($"brief{index}", 0), Guid.NewGuid()).TopicPartition);
        }

        var content = System.Text.Encoding.UTF8.GetString(_disk.Content(Path.Combine(Folder, TopicIdFile.Name)));
        Assert.InRange(content.Split('\n').Length, 2, 20);
        Assert.Contains("orders ", content);
    }

    [Fact]
    public void Recovery_of_many_small_logs_writes_none_of_their_files()
    {
        using (var killed = Load())
        {
            var id = Guid.NewGuid();
            for (var index = 0; index < LogDirectory.MinLogsForVolumeSync; index++)
            {
                var log = CreateLog(killed, new TopicPartition("orders", index), id);
                log.Append(Batches.Plain(1), 1);
                log.AssignLeaderEpoch(2);
            }
        }

        _disk.Fault = (operation, path) =>
            Assert.True(operation is DiskOperation.Open or DiskOperation.Read || !path.Contains("orders-"), path);
        using (var recovered = Load())
        {
            _disk.Fault = null;
            // As a follower, append more of epoch 1 while the epoch file still lists epoch 2, which recovery dropped.
            recovered.Logs[Orders].Append(Batches.Plain(1), 1);
            recovered.Logs[Orders].FlushRecords();
            recovered.WriteCheckpoints();
        }

        _disk.Crash(new Random(1));
        using var last = Load();
        Assert.All(
            last.Logs.Values,
            log => Assert.Equal(new EpochEnd(1, log.TopicPartition == Orders ? 2 : 1), log.EndOffsetForEpoch(1)));
        Assert.Empty(_failures);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Crash_recovery_scans_only_logs_written_since_the_last_clean_shutdown(int appends)
    {
        var first = Load();
        CreateLog(first, Orders, Guid.NewGuid()).Append(Batches.Plain(5), 0);
        first.Close();
        using (var killed = Load())
        {
            killed.Logs[Orders].AssignLeaderEpoch(1);
            if (appends > 0)
            {
                killed.Logs[Orders].Append(Batches.Plain(1), 1);
            }
        }

        using var last = Load();
        Assert.Equal(appends, last.Logs[Orders].Recovery.SegmentsChecked);
        Assert.Equal(5 + appends, last.Logs[Orders].LogEndOffset);
        Assert.True(last.Logs[Orders].Completeness.MayBeIncomplete);
    }

    [Fact]
    public void The_checkpoint_of_high_watermarks_is_written_only_after_a_change()
    {
        using var directory = Load();
        var log = CreateLog(directory, Orders, Guid.NewGuid());
        log.Append(Batches.Plain(5), 0);
        var writes = 0;
        _disk.Fault = (operation, path) =>
            writes += operation == DiskOperation.Write && path.Contains(OffsetCheckpoint.HighWatermarks) ? 1 : 0;
        foreach (var change in (Action[])
        [
            () => log.OnHighWatermark(1),
            () => log.OnHighWatermark(5),
            () => directory.DeleteLog(Orders),
        ])
        {
            writes = 0;
            change();
            directory.WriteCheckpoints();
            directory.WriteCheckpoints();
            Assert.Equal(1, writes);
        }
    }

    [Fact]
    public void All_logs_close_after_the_disk_has_failed_in_a_truncation()
    {
        var directory = Load();
        var logs = Enumerable.Range(0, 3)
            .Select(index => CreateLog(directory, new TopicPartition($"topic{index}", 0), Guid.NewGuid()))
            .ToList();
        foreach (var log in logs)
        {
            while (log.Segments.All.Length < 3)
            {
                log.Append(Batches.Plain(5), 0);
            }
        }

        _disk.FailIn(Folder);
        Assert.All(logs, log => Assert.Throws<LogIOException>(() => log.TruncateTo(5)));
        directory.Dispose();
        Assert.Equal(0, _disk.Handles);
        _disk.Fault = null;
        using var last = Load();
        Assert.Equal(logs.Count, last.Logs.Count);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 10)]
    [InlineData(false, 0)]
    [InlineData(false, 10)]
    public void A_full_disk_while_writing_the_topic_id_file_fails_log_creation_and_loses_no_id(
        bool appends, int freeBytes)
    {
        var later = new TopicPartition("later", 0);
        var ids = new Dictionary<TopicPartition, Guid> { [Orders] = Guid.NewGuid(), [later] = Guid.NewGuid() };
        var directory = Load();
        CreateLog(directory, Orders, ids[Orders]).Append(Batches.Plain(1), 0);
        if (!appends)
        {
            // After a restart, the first write replaces the topic id file instead of appending to it.
            directory.Close();
            directory = Load();
        }

        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write && path.Contains(TopicIdFile.Name))
            {
                _disk.CapacityBytes = _disk.UsedBytes + freeBytes;
            }
        };
        Assert.Contains(
            "No space", Assert.Throws<LogIOException>(() => CreateLog(directory, later, ids[later])).Message);
        Assert.Empty(_failures);
        Assert.Equal([Orders], directory.Logs.Keys);

        _disk.Fault = null;
        _disk.CapacityBytes = long.MaxValue;
        CreateLog(directory, later, ids[later]).Append(Batches.Plain(1), 0);
        directory.Dispose();
        foreach (var log in directory.Logs.Values)
        {
            _disk.DeleteFile(Path.Combine(log.Folder, LogFiles.Metadata));
        }

        using var last = Load();
        Assert.All(ids, id => Assert.Equal(id.Value, last.Logs[id.Key].TopicId));
    }

    private static void AssertRecoveredAndTrimExpected(
        LogDirectory directory, Dictionary<TopicPartition, Written> expected)
    {
        foreach (var (partition, written) in expected)
        {
            var log = directory.Logs.GetValueOrDefault(partition);
            var end = (int)(log?.LogEndOffset ?? 0);
            Assert.InRange(end, written.Flushed, written.Epochs.Count);
            // A missing log is acceptable: the broker creates a replacement and marks it as incomplete.
            Assert.True(log is null || log.Completeness.MayBeIncomplete || end == written.Epochs.Count);
            written.Epochs.RemoveRange(end, written.Epochs.Count - end);
            if (log is null || end == 0)
            {
                continue;
            }

            Assert.Equal(written.TopicId, log.TopicId);
            Assert.Equal(
                written.Epochs, Enumerable.Range(0, end).Select(offset => log.LeaderEpochs.EpochOf(offset) ?? -1));
            Assert.False(log.Repair.IsNeeded);
        }
    }

    private static Log CreateLog(LogDirectory directory, TopicPartition partition, Guid topicId)
    {
        var log = directory.OpenLog(partition, Settings, syncsName: false);
        directory.BindNewLog(log, topicId);
        return log;
    }

    private void InterruptRecovery(Random random)
    {
        using (var directory = Open())
        {
            var operationsLeft = random.Next(150);
            _disk.Fault = (_, _) =>
            {
                if (Interlocked.Decrement(ref operationsLeft) < 0)
                {
                    throw new IOException("The power is off.");
                }
            };
            var error = Record.Exception(() => directory.LoadLogs(_ => Settings, threads: 1));
            Assert.True(error is null || (error is LogIOException && operationsLeft < 0), $"{error}");
        }

        _disk.Fault = null;
        if (random.Next(2) == 0)
        {
            _disk.Crash(random);
        }
    }

    private LogDirectory Load()
    {
        var directory = Open();
        directory.LoadLogs(_ => Settings, threads: 1);
        return directory;
    }

    private LogDirectory Open()
    {
        var environment = new LogEnvironment(_disk, TestClock.Create(), new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(Folder, "AAAAAAAAAAAAAAAAAAAAAQ", 1, environment, out var directory, out var problem),
            problem);
        return directory!;
    }

    /// <summary>The expected state of one partition.</summary>
    private sealed record Written(Guid TopicId)
    {
        /// <summary>The leader epoch of each offset.</summary>
        public List<int> Epochs { get; } = [];

        public long Flushed { get; set; }
    }
}

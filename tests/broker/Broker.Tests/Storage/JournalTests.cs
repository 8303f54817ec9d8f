using System.Collections.Concurrent;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class JournalTests : IDiskErrorSink, IDisposable
{
    private static readonly string DataPath = Path.GetFullPath("/data");
    private static readonly LogSettings Settings = new() { AcceptableLossMs = 0 };

    private readonly FaultyDisk _disk = new();
    private readonly List<Exception> _failures = [];
    private readonly LogDirectory _directory;

    public JournalTests() => _directory = Load(_disk);

    public static TheoryData<int> Seeds() => new(TestProfile.Seeds(usual: 20, nightly: 2_000));

    [Fact]
    public void One_sync_makes_small_appends_to_200_logs_durable()
    {
        var logs = Enumerable.Range(0, 200).Select(OpenJournaledLog).ToList();
        _directory.Journal.Commit(logs.Take(1).Select(Append));
        var synced = RecordSyncs();

        _directory.Journal.Commit(logs.Select(Append).ToList());

        Assert.Equal(["journal.0"], synced);
        using var recovered = Load(_disk.CopyAfterCrash(new Random(1)));
        Assert.All(
            logs, log => Assert.Equal(LogFixture.ReadAll(log), LogFixture.ReadAll(recovered.Logs[log.TopicPartition])));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_sync_of_the_volume_flushes_logs_that_are_new_or_have_a_new_leader_epoch(bool areNew)
    {
        var logs = Enumerable.Range(0, 20).Select(index => areNew ? OpenLog(index) : OpenJournaledLog(index)).ToList();
        logs.ForEach(log => log.Append(Batches.Plain(valueBytes: 200), leaderEpoch: 1));
        Assert.All(logs, log => Assert.True(LogDirectory.WantsVolumeFlush(log)));
        var synced = RecordSyncs();

        _directory.FlushVolume(logs);

        Assert.Equal(
            logs.Select(_ => "00000000000000000000.log"), synced.Where(name => name != Path.GetFileName(DataPath)));
        Assert.All(logs, log => Assert.True(!log.MustFlush && Journal.Accepts(log)));
        using var recovered = Load(_disk.CopyAfterCrash(new Random(1)));
        Assert.All(logs, log => Assert.Equal(1, recovered.Logs[log.TopicPartition].LeaderEpochs.Latest));
    }

    [Fact]
    public void A_write_error_that_only_the_segment_reports_fails_a_flush_of_the_volume()
    {
        var log = Append(OpenLog(0));
        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                throw new IOException("Input/output error.");
            }
        };

        _directory.FlushVolume([log]);

        Assert.True(log.MustFlush);
        Assert.True(log.HasDiskFailed);
    }

    [Fact]
    public void After_a_failed_sync_of_the_volume_each_log_flushes_its_own_files()
    {
        var log = Append(OpenLog(0));
        _disk.Fault = (_, path) =>
        {
            if (path == DataPath)
            {
                throw new IOException("Input/output error.");
            }
        };

        _directory.FlushVolume([log]);
        _disk.Fault = null;

        Assert.True(log.MustFlush);
        Assert.True(Journal.FlushSegment(log));
        Assert.True(Journal.Accepts(log));
        Assert.Empty(_failures);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void Sectors_reach_a_real_file_also_where_a_direct_write_is_refused(int position)
    {
        var path = Path.GetTempFileName();
        var sectors = new byte[1001 * IDiskFile.SectorBytes];
        new Random(1).NextBytes(sectors);
        using (var file = PhysicalDisk.Instance.Open(path, FileOpenMode.ReadWrite))
        {
            file.WriteSectors(position, sectors);
            file.WriteSectors(position + sectors.Length, sectors.AsSpan(0, IDiskFile.SectorBytes));
            file.Sync();
        }

        var stored = File.ReadAllBytes(path);
        File.Delete(path);
        Assert.Equal([.. new byte[position], .. sectors, .. sectors[..IDiskFile.SectorBytes]], stored);
    }

    [Fact]
    public void A_large_batch_is_written_once()
    {
        var log = OpenJournaledLog(0);
        log.Append(Batches.Plain(valueBytes: 500_000), 0);

        Assert.False(Journal.Accepts(log));
        _directory.Journal.Commit([log]);

        Assert.True(log.MustFlush);
        Assert.DoesNotContain(_disk.AllFiles, IsJournalFile);
    }

    [Fact]
    public void A_log_returns_to_the_journal_with_its_second_small_flush_after_a_large_one()
    {
        var log = OpenJournaledLog(0);
        log.Append(Batches.Plain(valueBytes: 500_000), 0);
        Journal.FlushSegment(log);

        Assert.False(Journal.Accepts(Append(log)));
        Journal.FlushSegment(log);
        Assert.True(Journal.Accepts(Append(log)));
    }

    [Fact]
    public void The_journal_stops_growing_and_takes_records_again_after_its_write_back()
    {
        var log = OpenJournaledLog(0);
        while (!log.MustFlush)
        {
            _directory.Journal.Commit([Append(log)]);
        }

        Assert.InRange(_disk.AllFiles.Where(IsJournalFile).Sum(_disk.FileLength), 100_000, 400_000);
        _directory.Journal.WriteBack();
        _directory.Journal.Commit([]);
        _directory.Journal.Commit([log]);

        Assert.False(log.MustFlush);
    }

    [Fact]
    public void A_failed_sync_fails_the_directory_and_the_journal_takes_nothing_more()
    {
        var log = OpenJournaledLog(0);
        _directory.Journal.Commit([Append(log)]);
        _disk.Fault = (operation, _) =>
        {
            if (operation == DiskOperation.Sync)
            {
                throw new IOException("Input/output error.");
            }
        };

        Assert.Throws<LogIOException>(() => _directory.Journal.Commit([Append(log)]));
        _disk.Fault = null;
        _directory.Journal.Commit([log]);

        Assert.NotEmpty(_failures);
        Assert.True(log.HasDiskFailed);
        Assert.True(log.MustFlush);
    }

    [Fact]
    public void A_replay_after_a_killed_process_needs_no_space_in_the_segments()
    {
        _directory.Journal.Commit([Append(OpenJournaledLog(0))]);
        _directory.Dispose();
        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write && path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                throw DiskErrors.NoSpace();
            }
        };

        using var restarted = Load(_disk);

        Assert.Equal(2, Assert.Single(restarted.Logs).Value.LogEndOffset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_zeroed_sector_before_an_entry_is_damage_and_the_later_records_stay(bool hasCheckpoint)
    {
        var log = OpenJournaledLog(0);
        if (hasCheckpoint)
        {
            _directory.WriteCheckpoints();
        }

        log.Append(LogFixture.CreateBatchWithoutZeros(valueBytes: 100_000), 0);
        Journal.FlushSegment(log);
        _directory.Journal.Commit([Append(log)]);
        var disk = _disk.CopyAfterCrash(new Random(1));
        using (var file = disk.Open(log.Segments.Active.Path, FileOpenMode.Existing))
        {
            file.Write(4096, new byte[512]);
        }

        using var restarted = Load(disk);

        var recovered = restarted.Logs[log.TopicPartition];
        Assert.Equal([(1L, 2L)], recovered.Repair.Damage.Select(damage => (damage.From, damage.To)));
        Assert.Equal(3, recovered.LogEndOffset);
    }

    [Theory]
    [InlineData("copy-0")]
    [InlineData("saved-0")]
    public void A_copy_of_a_folder_takes_no_records_from_the_original(string name)
    {
        var log = OpenJournaledLog(0);
        _directory.Journal.Commit([Append(Append(log))]);
        var disk = _disk.CopyAfterCrash(new Random(1));
        var copy = Path.Combine(DataPath, name);
        disk.CreateFolder(copy);
        foreach (var path in disk.Files(log.Folder))
        {
            var isSegment = path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal);
            var content = isSegment ? disk.ReadAll(path)[..Batches.Plain(valueBytes: 200).Length] : disk.ReadAll(path);
            disk.SetContent(path, content);
            disk.SetContent(Path.Combine(copy, Path.GetFileName(path)), content);
        }

        using var recovered = Load(disk);

        Assert.Equal([3L, 3L], recovered.Logs.Values.Select(each => each.LogEndOffset));
    }

    [Fact]
    public void The_end_of_a_crashed_log_can_be_read_from_the_journal_without_a_replay()
    {
        var log = OpenJournaledLog(0);
        _directory.Journal.Commit([Append(Append(log))]);

        var ends = JournaledEnds.Read(_disk.CopyAfterCrash(new Random(1)), DataPath);

        Assert.Equal(new EpochEnd(0, 3), ends[log.Folder].End);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Damage_hides_only_the_entries_that_it_touches(int seed)
    {
        var random = new Random(seed);
        var entries = Enumerable.Range(0, 50)
            .Select(_ => new byte[JournalEntry.HeaderBytes + random.Next(200)])
            .ToList();
        foreach (var (key, entry) in entries.Index())
        {
            random.NextBytes(entry);
            JournalEntry.WriteHeader(entry, key, position: key);
        }

        var damaged = entries.Select(entry => entry.ToArray()).ToList();
        for (var i = 0; i < 30; i++)
        {
            var index = random.Next(damaged.Count);
            var entry = damaged[index];
            entry[random.Next(entry.Length)] = (byte)random.Next();
            damaged[index] = random.Next(5) == 0 ? entry[..random.Next(1, entry.Length + 1)] : entry;
        }

        var found = JournalEntry.FindAll(damaged.SelectMany(entry => entry).ToArray(), _ => true);

        var intactKeys = Enumerable.Range(0, entries.Count).Where(key => entries[key].SequenceEqual(damaged[key]));
        Assert.Empty(intactKeys.Except(found.Select(entry => (int)entry.Key)));
        Assert.All(
            found, entry => Assert.Equal(entries[entry.Position][JournalEntry.HeaderBytes..], entry.Batches.ToArray()));
    }

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => _failures.Add(error);

    public void Dispose() => _directory.Dispose();

    private static bool IsJournalFile(string path) =>
        Path.GetFileName(path).StartsWith(Journal.FilePrefix, StringComparison.Ordinal);

    private static Log Append(Log log)
    {
        Assert.Equal(ErrorCode.None, log.Append(Batches.Plain(valueBytes: 200), 0).Error);
        return log;
    }

    private Log OpenJournaledLog(int partition)
    {
        var log = OpenLog(partition);
        Journal.FlushSegment(Append(log));
        return log;
    }

    private Log OpenLog(int partition) => _directory.OpenLog(new TopicPartition("orders", partition), Settings);

    private ConcurrentQueue<string> RecordSyncs()
    {
        var synced = new ConcurrentQueue<string>();
        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync)
            {
                synced.Enqueue(Path.GetFileName(path));
            }
        };
        return synced;
    }

    private LogDirectory Load(FaultyDisk disk)
    {
        var environment = new LogEnvironment(disk, TestClock.Create(), new Random(1), this)
        {
            JournalFileBytes = (Min: 100_000, Max: 100_000),
        };
        var isOpen = LogDirectory.TryOpen(DataPath, "cluster", 1, environment, out var opened, out var problem);
        Assert.True(isOpen, problem);
        opened!.LoadLogs(_ => Settings, threads: 1);
        return opened;
    }
}

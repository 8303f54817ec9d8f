using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class CleanerSelectionTests : IDiskErrorSink, IDisposable
{
    private static readonly string Path = System.IO.Path.GetFullPath("/data");
    private static readonly LogSettings Compacted = new() { CleanupPolicy = CleanupPolicies.Compact };

    private readonly FaultyDisk _disk = new();
    private readonly FakeTimeProvider _time = TestClock.Create();
    private readonly List<string> _failed = [];
    private readonly LogCleaner _cleaner;
    private LogDirectory _directory;

    public CleanerSelectionTests()
    {
        _directory = Open();
        _directory.LoadLogs(_ => Compacted, threads: 1);
        _cleaner = new LogCleaner(() => [_directory], () => new CleanerSettings(), _time, NullLogger.Instance);
    }

    public void Dispose()
    {
        _cleaner.Dispose();
        _directory.Dispose();
    }

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => _failed.Add(logDirectory);

    [Fact]
    public void The_log_with_the_highest_dirty_ratio_is_cleaned_first()
    {
        var dirtier = OpenLog("much");
        var lessDirty = OpenLog("little");
        Write(dirtier, 10);
        Write(lessDirty, 10);
        Assert.True(_cleaner.CleanNext());
        Assert.True(_cleaner.CleanNext());
        Write(dirtier, 300);
        Write(lessDirty, 100);
        Assert.True(_cleaner.CleanNext());
        Assert.Equal((310, 10), (dirtier.Compaction.CleanedOffset, lessDirty.Compaction.CleanedOffset));
        Assert.True(_cleaner.CleanNext());
        Assert.Equal(110, lessDirty.Compaction.CleanedOffset);
        Assert.False(_cleaner.CleanNext());
    }

    [Fact]
    public void A_log_waits_until_its_dirty_ratio_is_reached_or_its_records_are_old()
    {
        var log = OpenLog("orders", Compacted with { MaxCompactionLagMs = 10_000 });
        Write(log, 100, sameKey: false);
        Assert.True(_cleaner.CleanNext());
        Write(log, 50, sameKey: false);
        Assert.False(_cleaner.CleanNext());
        _time.AdvanceMs(20_000);
        Assert.True(_cleaner.CleanNext());
        Assert.Equal(150, log.Compaction.CleanedOffset);
    }

    [Fact]
    public void Logs_without_the_compact_policy_are_not_cleaned()
    {
        Write(OpenLog("orders", new LogSettings()), 100);
        Assert.False(_cleaner.CleanNext());
    }

    [Fact]
    public void The_cleaned_offset_survives_a_restart()
    {
        Write(OpenLog("orders"), 100);
        Assert.True(_cleaner.CleanNext());
        var checkpoint = _disk.Content(System.IO.Path.Combine(Path, "cleaner-offset-checkpoint"));
        Assert.Contains("orders 0 100", Encoding.ASCII.GetString(checkpoint), StringComparison.Ordinal);
        _directory.Dispose();
        _directory = Open();
        _directory.LoadLogs(_ => Compacted, threads: 1);
        Assert.Equal(100, _directory.Logs[new TopicPartition("orders", 0)].Compaction.CleanedOffset);
    }

    [Fact]
    public void A_recreated_log_is_compacted_from_its_start()
    {
        Write(OpenLog("orders"), 100);
        Assert.True(_cleaner.CleanNext());
        _directory.DeleteLog(new TopicPartition("orders", 0));
        var again = OpenLog("orders");
        Write(again, 200);
        Assert.Equal(0, again.Compaction.CleanedOffset);
        _directory.Dispose();
        _directory = Open();
        _directory.LoadLogs(_ => Compacted, threads: 1);
        Assert.Equal(0, _directory.Logs[new TopicPartition("orders", 0)].Compaction.CleanedOffset);
    }

    [Fact]
    public void Truncating_corrupt_records_resets_the_cleaned_offset()
    {
        var log = OpenLog("orders");
        Write(log, 100);
        Assert.True(_cleaner.CleanNext());
        _directory.Dispose();
        _disk.CorruptByte(LogFiles.Path(log.Folder, 0, LogFiles.LogSuffix), 70);
        _directory = Open();
        _directory.LoadLogs(_ => Compacted, threads: 1);
        log = OpenLog("orders");
        Assert.Equal(0, log.LogEndOffset);
        Write(log, 200);
        _directory.Dispose();
        _directory = Open();
        _directory.LoadLogs(_ => Compacted, threads: 1);
        Assert.Equal((0, 200), (OpenLog("orders").Compaction.CleanedOffset, OpenLog("orders").LogEndOffset));
    }

    [Fact]
    public void A_tombstone_is_kept_while_the_log_moves_to_another_directory()
    {
        var log = OpenLog("orders", Compacted with { DeleteRetentionMs = 1000, MinCleanableDirtyRatio = 0 });
        Append(log, "deleted", "value");
        using var target = Open("/target");
        using var cleaner =
            new LogCleaner(() => [_directory, target], () => new CleanerSettings(), _time, NullLogger.Instance);
        var copy = target.OpenFuture(log.TopicPartition, Guid.NewGuid(), Compacted);
        var copying = new LogCopy(log, copy);
        Assert.True(copying.CopyNextBatches(maxBytes: 1));
        Append(log, "deleted", null);
        for (var pass = 0; pass < 3; pass++)
        {
            Write(log, 1);
            cleaner.CleanNext();
            _time.AdvanceMs(1000);
        }
        copying.Finish(maxBytes: 1 << 20);
        var isDeleted = false;
        LogReplay.Run(copy, 0, copy.LogEndOffset, (in RecordBatchHeader _, in RecordView record) =>
        {
            if (record.Key.SequenceEqual("deleted"u8))
            {
                isDeleted = !record.HasValue;
            }
        });
        Assert.True(isDeleted);
        target.DeleteFuture(log.TopicPartition);
        Assert.True(cleaner.CleanNext());
    }

    [Fact]
    public async Task The_cleaner_thread_deletes_old_files_after_the_delete_delay()
    {
        var log = OpenLog("orders", Compacted with { FileDeleteDelayMs = 0 });
        var deleted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Delete && path.EndsWith(".log.deleted", StringComparison.Ordinal))
            {
                deleted.TrySetResult();
            }
        };
        Write(log, 100);
        using var cleaner = new LogCleaner(
            () => [_directory],
            () => new CleanerSettings { Backoff = TimeSpan.FromMilliseconds(1) },
            _time,
            NullLogger.Instance);
        cleaner.Start();
        await deleted.Task.InTime();
    }

    [Fact]
    public void Corrupt_records_stop_compaction_only_for_their_log()
    {
        var damaged = OpenLog("damaged");
        var healthy = OpenLog("whole");
        Write(damaged, 300);
        Write(healthy, 100);
        _disk.CorruptByte(LogFiles.Path(damaged.Folder, 0, LogFiles.LogSuffix), 70);
        Assert.True(_cleaner.CleanNext());
        Assert.True(_cleaner.CleanNext());
        Assert.False(_cleaner.CleanNext());
        Assert.Equal((0, 100), (damaged.Compaction.CleanedOffset, healthy.Compaction.CleanedOffset));
        Assert.Null(damaged.Failure);
    }

    [Fact]
    public void Truncation_during_a_pass_is_not_treated_as_corruption()
    {
        var log = OpenLog("orders");
        Write(log, 100);
        var isCut = false;
        _disk.Fault = (operation, path) =>
        {
            if (isCut
                || operation != DiskOperation.Read
                || !path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                return;
            }

            isCut = true;
            log.TruncateTo(50);
        };
        _cleaner.CleanNext();
        Assert.True(isCut);
        Write(log, 100);
        Assert.True(_cleaner.CleanNext());
        Assert.Equal(150, log.Compaction.CleanedOffset);
    }

    [Fact]
    public void A_disk_that_fails_while_a_log_is_chosen_is_reported()
    {
        Write(OpenLog("orders", Compacted with { MaxCompactionLagMs = 10_000 }), 10);
        _disk.Fault = (operation, _) =>
        {
            if (operation == DiskOperation.Read)
            {
                throw new IOException("Input/output error.");
            }
        };
        Assert.False(_cleaner.CleanNext());
        Assert.Equal([Path], _failed);
    }

    [Fact]
    public void A_log_whose_disk_is_full_keeps_no_other_from_being_compacted()
    {
        var full = OpenLog("full");
        var other = OpenLog("other");
        Write(full, 10);
        Write(other, 10);
        Assert.True(_cleaner.CleanNext());
        Assert.True(_cleaner.CleanNext());
        Write(full, 300);
        Write(other, 100);
        full.Flush();
        _disk.FailIn(full.Folder);
        Assert.True(_cleaner.CleanNext());
        Assert.Equal((10, 110), (full.Compaction.CleanedOffset, other.Compaction.CleanedOffset));
        Assert.False(_cleaner.CleanNext());
        _disk.Fault = null;
        Assert.True(_cleaner.CleanNext());
        Assert.Equal(310, full.Compaction.CleanedOffset);
    }

    [Fact]
    public void A_full_disk_postpones_compaction_without_taking_the_log_offline()
    {
        var log = OpenLog("orders");
        Write(log, 100);
        _disk.CapacityBytes = _disk.UsedBytes + 100;
        Assert.False(_cleaner.CleanNext());
        Assert.DoesNotContain(_disk.AllFiles, file => file.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal));
        _disk.CapacityBytes = long.MaxValue;
        _disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Write
                && path.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal))
            {
                throw new IOException("No space left on device.");
            }
        };
        Assert.False(_cleaner.CleanNext());
        _disk.Fault = null;
        Assert.Equal((0, null), (log.Compaction.CleanedOffset, log.Failure));
        Assert.Empty(_failed);
        Assert.True(_cleaner.CleanNext());
        Assert.Equal(100, log.Compaction.CleanedOffset);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task Raising_the_throttle_rate_shortens_the_pending_wait()
    {
        var rate = 1.0;
        var throttle = new CleanerThrottle(_time, () => rate, CancellationToken.None);
        throttle.WaitForQuota(1_000_000);
        rate = 1_000_000;
        _time.AdvanceMs(1000);
        await Task.Run(() => throttle.WaitForQuota(1)).InTime();
    }

    [Fact]
    public async Task The_throttle_enforces_its_rate_and_can_be_cancelled()
    {
        using var stopping = new CancellationTokenSource();
        var throttle = new CleanerThrottle(_time, () => 1000, stopping.Token);
        throttle.WaitForQuota(500);
        var second = Task.Run(() => throttle.WaitForQuota(1));
        await Wait.UntilAsync(() =>
        {
            _time.AdvanceMs(100);
            return second.IsCompleted;
        });
        Assert.InRange(_time.NowMs - TestClock.StartMs, 500, long.MaxValue);
        // Advance past the delay for the second call's byte.
        _time.AdvanceMs(1);
        var third = Task.Run(() => throttle.WaitForQuota(1_000_000_000));
        await third.InTime();
        var last = Task.Run(() => throttle.WaitForQuota(1));
        await stopping.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => last);
    }

    private LogDirectory Open(string path = "/data")
    {
        Assert.True(
            LogDirectory.TryOpen(
                path,
                "cluster",
                1,
                new LogEnvironment(_disk, _time, new Random(1), this),
                out var directory,
                out var problem),
            problem);
        return directory!;
    }

    private Log OpenLog(string topic, LogSettings? settings = null) =>
        _directory.OpenLog(new TopicPartition(topic, 0), settings ?? Compacted);

    private void Write(Log log, int records, bool sameKey = true)
    {
        for (var i = 0; i < records; i++)
        {
            Append(log, sameKey ? "key" : $"{log.LogEndOffset}", "value");
        }

        log.Roll();
        log.OnHighWatermark(log.LogEndOffset);
    }

    private void Append(Log log, string key, string? value)
    {
        using var builder = new RecordBatchBuilder();
        builder.Add(
            _time.GetUtcNow().ToUnixTimeMilliseconds(),
            Encoding.ASCII.GetBytes(key),
            value is null ? null : Encoding.ASCII.GetBytes(value));
        log.Append(builder.Build(), leaderEpoch: 0);
    }
}

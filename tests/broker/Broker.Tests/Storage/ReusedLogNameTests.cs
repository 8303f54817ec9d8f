using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>
/// A new log reuses the name of a deleted log. The directory's checkpoint files identify partitions by name, so the
/// state of the deleted log must not be applied to the new one.
/// </summary>
public sealed class ReusedLogNameTests : IDiskErrorSink
{
    private static readonly TopicPartition Orders = new("orders", 0);

    // Linux rules are required: Windows cannot rename a folder during a flush, so a log cannot be deleted mid-flush.
    private readonly FaultyDisk _disk = new(DiskRules.Of("linux"));

    [Fact]
    public void A_recreated_log_ignores_the_checkpoints_of_the_deleted_log_after_a_crash()
    {
        var directory = Load();
        var old = OpenLogAndAppend(directory, 10);
        old.AdvanceLogStartOffset(7);
        old.OnHighWatermark(10);
        directory.WriteCheckpoints();
        directory.DeleteLog(Orders);
        OpenLogAndAppend(directory, 3).Flush();
        using var next = LoadAfterCrash(directory);
        Assert.Equal(
            (0, 3, 0),
            (next.Logs[Orders].LogStartOffset, next.Logs[Orders].LogEndOffset, next.Logs[Orders].HighWatermark));
    }

    [Fact]
    public void A_log_recreated_after_a_crash_starts_at_offset_zero()
    {
        var directory = Load();
        OpenLogAndAppend(directory, 10).AdvanceLogStartOffset(7);
        directory.WriteCheckpoints();
        directory.DeleteLog(Orders);
        using var next = LoadAfterCrash(directory);
        var log = next.OpenLog(Orders, new LogSettings());
        Assert.Equal((0, 0), (log.LogStartOffset, log.LogEndOffset));
    }

    [Fact]
    public void The_future_log_of_a_deleted_topic_is_not_reused_for_the_recreated_topic()
    {
        using var directory = Load();
        using var target = Load("/data2");
        new LogCopy(OpenLogAndAppend(directory, 5), target.OpenFuture(Orders, Guid.NewGuid(), new LogSettings()))
            .Finish(1000);
        directory.DeleteLog(Orders);
        var log = directory.OpenLog(Orders, new LogSettings());
        for (var i = 0; i < 8; i++)
        {
            log.Append(Batches.Plain(valueBytes: 50), 0);
        }

        new LogCopy(log, target.OpenFuture(Orders, Guid.NewGuid(), new LogSettings())).Finish(1000);
        Assert.Equal(LogFixture.ReadAll(log), LogFixture.ReadAll(target.PromoteFuture(log, new LogSettings())));
    }

    [Fact]
    public void A_late_flush_of_a_deleted_log_does_not_change_the_epochs_of_the_recreated_log()
    {
        var directory = Load();
        var deleted = OpenLogAndAppend(directory, 1);
        deleted.Append(Batches.Plain(), 7);
        WhileFlushing(deleted, () =>
        {
            directory.DeleteLog(Orders);
            OpenLogAndAppend(directory, 3).Flush();
        });
        directory.Close();
        using var next = Load();
        Assert.Equal([new EpochStart(0, 0)], next.Logs[Orders].LeaderEpochs.Starts.AsEnumerable());
    }

    [Fact]
    public void A_late_flush_of_a_deleted_log_hides_no_record_of_the_recreated_log()
    {
        const int records = 20;
        using var directory = Load();
        var settings = new LogSettings { IndexIntervalBytes = 0 };
        var log = directory.OpenLog(Orders, settings);
        for (var i = 0; i < records; i++)
        {
            log.Append(Batches.Plain(), 0);
        }

        WhileFlushing(log, () =>
        {
            directory.DeleteLog(Orders);
            log = directory.OpenLog(Orders, settings);
            for (var i = 0; i < records; i++)
            {
                log.Append(Batches.Plain(valueBytes: 500), 0);
            }

            log.Roll();
            log.Flush();
        });
        for (var offset = 0; offset < records; offset++)
        {
            using var slice = log.Read(offset, long.MaxValue, 1, atLeastOneBatch: true, out var info);
            Assert.Equal(offset, info.Start.Offset);
            Assert.NotNull(slice);
        }
    }

    [Fact]
    public void A_log_restarted_at_a_lower_offset_keeps_all_records_after_a_crash()
    {
        var directory = Load();
        var log = OpenLogAndAppend(directory, 10);
        log.AdvanceLogStartOffset(7);
        directory.WriteCheckpoints();
        log.TruncateFullyAndStartAt(0);
        log.Flush();
        directory.LowerCheckpoints(log);
        OpenLogAndAppend(directory, 5).Flush();
        using var next = LoadAfterCrash(directory);
        Assert.Equal((0, 5), (next.Logs[Orders].LogStartOffset, next.Logs[Orders].LogEndOffset));
    }

    [Fact]
    public void Records_that_take_the_place_of_committed_ones_are_not_committed_after_a_crash()
    {
        var directory = Load();
        for (var i = 0; i < 10; i++)
        {
            OpenLogAndAppend(directory, 1).OnHighWatermark(i + 1);
        }

        directory.WriteCheckpoints();
        var log = directory.Logs[Orders];
        log.TruncateTo(4);
        log.Flush();
        directory.LowerCheckpoints(log);
        OpenLogAndAppend(directory, 10).Flush();
        using var next = LoadAfterCrash(directory);
        Assert.Equal((14, 4), (next.Logs[Orders].LogEndOffset, next.Logs[Orders].HighWatermark));
    }

    [Fact]
    public void The_high_watermark_survives_a_clean_shutdown()
    {
        var directory = Load();
        OpenLogAndAppend(directory, 10).OnHighWatermark(8);
        directory.Close();
        using var next = Load();
        Assert.Equal(8, next.Logs[Orders].HighWatermark);
    }

    [Fact]
    public void A_process_that_exits_before_loading_logs_preserves_the_clean_shutdown_marker()
    {
        Load().Close(brokerEpoch: 42);
        var waiting = Open();
        waiting.Dispose();
        var registered = Open();
        Assert.Equal((true, 42), (registered.WasCleanShutdown, registered.PreviousBrokerEpoch));
        registered.RecordBrokerEpoch(brokerEpoch: 43);
        registered.Dispose();
        using var loaded = Load();
        Assert.Equal((true, 43), (loaded.WasCleanShutdown, loaded.PreviousBrokerEpoch));
        loaded.RecordBrokerEpoch(brokerEpoch: 44);
        loaded.Dispose();
        using var killed = Open();
        Assert.False(killed.WasCleanShutdown);
    }

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => Assert.Fail($"{logDirectory}: {error}");

    /// <summary>Runs the action while a flush of the log is syncing. A failure of the flush is ignored.</summary>
    private void WhileFlushing(Log log, Action action)
    {
        _disk.Fault = (operation, path) =>
        {
            if (operation != DiskOperation.Sync || !path.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            {
                return;
            }

            _disk.Fault = null;
            action();
        };
        _ = Record.Exception(() => log.Flush());
        Assert.Null(_disk.Fault);
    }

    private static Log OpenLogAndAppend(LogDirectory directory, int records)
    {
        var log = directory.OpenLog(Orders, new LogSettings());
        log.Append(Batches.Plain(records), 0);
        return log;
    }

    private LogDirectory LoadAfterCrash(LogDirectory directory)
    {
        directory.Dispose();
        _disk.Crash(new Random(1));
        return Load();
    }

    private LogDirectory Load(string path = "/data")
    {
        var directory = Open(path);
        directory.LoadLogs(_ => new LogSettings(), 1);
        return directory;
    }

    private LogDirectory Open(string path = "/data")
    {
        var environment = new LogEnvironment(_disk, TestClock.Create(), new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(path, "AAAAAAAAAAAAAAAAAAAAAQ", 1, environment, out var directory, out var problem),
            problem);
        return directory!;
    }
}

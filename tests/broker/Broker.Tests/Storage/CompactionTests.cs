using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class CompactionTests
{
    private const long HourMs = 3_600_000;

    [Fact]
    public void The_newest_record_of_each_key_stays_at_its_offset()
    {
        var log = new CompactedLog();
        log.Put([("a", "1"), ("b", "1"), ("a", "2")]);
        log.Put([("b", "2"), ("c", "1")], CompressionCodec.Lz4);
        log.Log.Roll();
        log.Put("c", "2");
        Assert.Equal(5, log.Clean()!.Value.Until);
        Assert.Equal(
            [(2, "a"), (3, "b"), (4, "c"), (5, "c")], log.Read().Select(record => (record.Offset, record.Key)));
        Assert.Equal(6, log.Log.LogEndOffset);
        Assert.Null(log.Clean());
    }

    [Fact]
    public void Uncommitted_records_and_the_active_segment_are_not_compacted()
    {
        var log = new CompactedLog();
        log.Put("a", "1");
        log.Log.Roll();
        log.Put("a", "2");
        log.Log.Roll();
        log.Put("a", "3");
        log.Log.OnHighWatermark(1);
        Assert.Equal(1, log.Log.Compaction.FindCleanable()!.Value.DirtyUntil);
        log.Clean();
        Assert.Equal([1, 2], log.Read().Select(record => record.Offset));
    }

    [Fact]
    public void A_tombstone_stays_for_its_retention_once_compaction_has_seen_it()
    {
        var log = new CompactedLog(new LogSettings { DeleteRetentionMs = HourMs });
        log.Put("a", "1");
        log.Log.Roll();
        log.Put([("b", "1"), ("a", null), ("b", "2")]);
        log.Log.Roll();
        log.Clean();
        Assert.Equal([("a", null), ("b", "2")], log.Read().Select(record => (record.Key, record.Value)));
        log.Fixture.Time.AdvanceMs(HourMs - 1);
        CleanAgain(log);
        Assert.Contains(log.Read(), record => record.Key == "a");
        log.Fixture.Time.AdvanceMs(1);
        CleanAgain(log);
        Assert.DoesNotContain(log.Read(), record => record.Key == "a");
        log.AssertMatchesHistory();
    }

    [Fact]
    public void Old_segments_are_kept_with_the_maximum_file_delete_delay()
    {
        var log = new CompactedLog(new LogSettings { FileDeleteDelayMs = long.MaxValue });
        log.Put("a", "1");
        log.Log.Roll();
        log.Clean();
        log.Log.DeleteFilesDue();
        Assert.Contains(
            log.Fixture.Disk.AllFiles, file => file.EndsWith(LogFiles.DeletedSuffix, StringComparison.Ordinal));
    }

    [Fact]
    public void Close_deletes_old_segments_after_background_work_has_stopped()
    {
        var log = new CompactedLog(new LogSettings { FileDeleteDelayMs = long.MaxValue });
        var fixture = log.Fixture;
        fixture.Log.Close();
        var stopped = new LogEnvironment(fixture.Disk, fixture.Time, fixture.Random, fixture)
        {
            RunInBackground = _ => { },
        };
        fixture.Replace(Log.Open(LogFixture.Folder, fixture.Settings, stopped, new LogRecovery(CleanShutdown: true)));
        log.Put("a", "1");
        log.Log.Roll();
        log.Clean();
        Assert.Contains(fixture.Disk.AllFiles, file => file.EndsWith(LogFiles.DeletedSuffix, StringComparison.Ordinal));
        log.Log.Close();
        Assert.DoesNotContain(
            fixture.Disk.AllFiles, file => file.EndsWith(LogFiles.DeletedSuffix, StringComparison.Ordinal));
    }

    [Fact]
    public void Timestamps_are_found_as_before_in_a_batch_that_has_a_delete_horizon()
    {
        var log = new CompactedLog();
        log.Put("a", "1");
        log.Fixture.Time.AdvanceMs(HourMs);
        var now = log.Fixture.Environment.NowMs;
        log.Put([("a", null), ("b", "1")], CompressionCodec.Gzip);
        log.Log.Roll();
        log.Clean();
        Assert.True(LogFixture.Headers(LogFixture.ReadAll(log.Log))[^1].HasDeleteHorizon);
        Assert.Equal(new TimestampOffset(now, 1, 0), log.Log.FindByTimestamp(now, long.MaxValue));
        Assert.Equal(new TimestampOffset(now, 1, 0), log.Log.FindMaxTimestamp());
    }

    [Fact]
    public void The_max_timestamp_lookup_skips_empty_batches()
    {
        var log = new CompactedLog();
        var fixture = log.Fixture;
        fixture.Append(Batches.Plain(timestampMs: 1000));
        fixture.Append(Batches.Plain(records: 2, timestampMs: 2000));
        fixture.Append(Batches.Plain(records: 1, timestampMs: 3000));
        fixture.Log.Roll();
        fixture.Append(Batches.Plain(timestampMs: 500));
        fixture.Log.Roll();
        log.Clean();
        Assert.Equal(
            [0, 1, 1], LogFixture.Headers(LogFixture.ReadAll(log.Log)).Select(header => header.RecordCount).Order());
        Assert.Equal(new TimestampOffset(2001, 2, 0), log.Log.FindMaxTimestamp());
        Assert.Equal(new TimestampOffset(2001, 2, 0), log.Log.FindByTimestamp(1500, long.MaxValue));
    }

    [Fact]
    public void A_LogAppendTime_lookup_skips_empty_batches()
    {
        var log = new CompactedLog(new LogSettings { MessageTimestampType = TimestampType.LogAppendTime });
        var before = log.Fixture.Environment.NowMs;
        log.Put("a", "1");
        log.Log.Roll();
        log.Fixture.Time.AdvanceMs(HourMs);
        log.Put("a", "2");
        log.Log.Roll();
        log.Clean();
        // The last batch of a segment stays, so that the next one begins where this one ends.
        Assert.Equal([0, 1], LogFixture.Headers(LogFixture.ReadAll(log.Log)).Select(header => header.RecordCount));
        Assert.Equal(new TimestampOffset(before + HourMs, 1, 0), log.Log.FindByTimestamp(before, long.MaxValue));
    }

    [Fact]
    public void An_aborted_record_is_removed_without_superseding_earlier_values()
    {
        var log = new CompactedLog();
        log.Put("a", "1");
        log.Transact(7, commit: false, ("a", "2"));
        log.Transact(8, commit: true, ("b", "1"));
        log.Log.Roll();
        log.Clean();
        Assert.Equal([("a", "1"), ("b", "1")], log.Read().Select(record => (record.Key, record.Value)));
        log.AssertMatchesHistory();
    }

    [Fact]
    public void Aborted_records_behind_an_open_transaction_stay_hidden()
    {
        var log = new CompactedLog();
        log.Put([("a", "1"), ("a", "2")]);
        log.Fixture.Append(Batches.Idempotent(7, 0, sequence: 0, transactional: true));
        log.Transact(8, commit: false, ("b", "1"));
        log.Log.Roll();
        log.Clean();
        log.Fixture.Append(Batches.Marker(7, 0, commit: true), origin: AppendOrigin.Coordinator);
        Assert.DoesNotContain(log.Read(committedOnly: true), record => record.Key == "b");
        log.Log.Roll();
        Assert.NotNull(log.Clean());
        Assert.DoesNotContain(log.Read(), record => record.Key == "b");
    }

    [Fact]
    public void The_marker_of_an_emptied_transaction_is_removed_after_its_delete_horizon()
    {
        var log = new CompactedLog(new LogSettings { DeleteRetentionMs = HourMs });
        log.Transact(7, commit: true, ("a", "1"));
        log.Transact(7, commit: true, ("b", "1"));
        log.Put("a", "2");
        log.Log.Roll();
        log.Clean();
        Assert.Equal(2, CountMarkers(log));
        CleanAgain(log);
        Assert.Equal(2, CountMarkers(log));
        log.Fixture.Time.AdvanceMs(HourMs);
        CleanAgain(log);
        Assert.Equal(1, CountMarkers(log));
    }

    [Fact]
    public void An_active_producer_is_recovered_after_its_records_are_compacted_away()
    {
        var log = new CompactedLog();
        var batch = Batches.Idempotent(7, 3, sequence: 0, records: 4);
        log.Fixture.Append([.. batch]);
        log.Log.Roll();
        for (var i = 0; i < 4; i++)
        {
            log.Fixture.Append(Batches.Plain(4));
        }

        log.Log.Roll();
        log.Clean();
        Assert.Equal(
            0,
            Assert.Single(LogFixture.Headers(LogFixture.ReadAll(log.Log)), header => header.ProducerId == 7)
                .RecordCount);
        log.Log.Flush();
        foreach (var snapshot
            in log.Fixture.Disk.AllFiles.Where(
                file => file.EndsWith(LogFiles.SnapshotSuffix, StringComparison.Ordinal))) log.Fixture.Disk.DeleteFile(snapshot);
        log.Fixture.CrashAndReopen(recoveryPoint: 0);
        Assert.True(log.Fixture.Append([.. batch]).IsDuplicate);
        Assert.Equal(ErrorCode.None, log.Fixture.Append(Batches.Idempotent(7, 3, sequence: 4)).Error);
    }

    [Fact]
    public void Small_segments_are_merged_up_to_the_segment_size()
    {
        var log = new CompactedLog(new LogSettings { SegmentBytes = 1000 });
        for (var i = 0; i < 100; i++)
        {
            log.Put($"key {i}", log.NextValue());
        }

        var initialSegmentCount = log.Log.SegmentCount;
        for (var i = 0; i < 90; i++)
        {
            log.Put($"key {i}", log.NextValue());
        }

        log.Log.Roll();
        CleanAgain(log);
        CleanAgain(log);
        Assert.InRange(log.Log.SegmentCount, initialSegmentCount - 2, initialSegmentCount + 2);
        var sizes = log.Fixture.Disk.Files(LogFixture.Folder)
            .Where(file => file.EndsWith(LogFiles.LogSuffix, StringComparison.Ordinal))
            .Select(log.Fixture.Disk.FileLength);
        Assert.All(sizes, size => Assert.InRange(size, 0, 1000));
        log.AssertMatchesHistory();
    }

    [Fact]
    public void A_map_that_is_too_small_takes_several_passes()
    {
        var log = new CompactedLog { Settings = new CleanerSettings { DedupeBufferSize = 10 * OffsetMap.EntryBytes } };
        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < 20; i++)
            {
                log.Put([($"key {i}", log.NextValue()), ($"key {i + 1}", log.NextValue())]);
            }
        }
        log.Log.Roll();
        var passes = 0;
        while (log.Clean() is { } report)
        {
            passes++;
            log.AssertMatchesHistory();
            Assert.Equal(report.IsWhole, log.Log.Compaction.FindCleanable() is null);
        }
        Assert.InRange(passes, 5, 30);
        Assert.Equal(21, log.Read().Count);
    }

    [Fact]
    public void Compaction_respects_the_min_and_max_compaction_lag()
    {
        var log = new CompactedLog(new LogSettings { MinCompactionLagMs = HourMs, MaxCompactionLagMs = 3 * HourMs });
        log.Put("a", "1");
        log.Log.Roll();
        log.Log.OnHighWatermark(1);
        Assert.Null(log.Log.Compaction.FindCleanable());
        log.Fixture.Time.AdvanceMs(2 * HourMs);
        Assert.False(log.Log.Compaction.FindCleanable()!.Value.IsOverdue);
        log.Fixture.Time.AdvanceMs((2 * HourMs) + 1);
        Assert.True(log.Log.Compaction.FindCleanable()!.Value.IsOverdue);
    }

    [Fact]
    public void Truncation_lowers_the_cleaned_offset()
    {
        var log = new CompactedLog();
        for (var i = 0; i < 4; i++)
        {
            log.Put("a", log.NextValue());
            log.Log.Roll();
        }
        log.Clean();
        Assert.Equal(4, log.Log.Compaction.CleanedOffset);
        log.Log.TruncateTo(3);
        Assert.Equal(3, log.Log.Compaction.CleanedOffset);
    }

    [Fact]
    public void Truncation_after_selection_aborts_the_pass()
    {
        var log = new CompactedLog();
        log.Put("a", "committed");
        log.Log.Roll();
        log.Put("a", "lost");
        log.Log.Roll();
        log.Log.OnHighWatermark(2);
        var cleanable = log.Log.Compaction.FindCleanable()!.Value;
        log.Log.TruncateTo(1);
        log.Put("a", "not committed yet");
        log.Log.Roll();
        Assert.Null(log.Clean(cleanable));
        Assert.Equal(["committed", "not committed yet"], log.Read().Select(record => record.Value));
    }

    [Fact]
    public void Truncation_during_a_pass_aborts_it()
    {
        var log = new CompactedLog();
        log.Put("a", "1");
        log.Log.Roll();
        log.Put("a", "2");
        log.Log.Roll();
        log.Put("b", "1");
        log.Put("b", "2");
        log.Log.OnHighWatermark(4);
        var wasTruncated = false;
        log.Fixture.Disk.Fault = (operation, path) =>
        {
            if (wasTruncated
                || operation != DiskOperation.Write
                || !path.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal))
            {
                return;
            }

            wasTruncated = true;
            log.Log.TruncateTo(3);
        };
        Assert.Null(log.Clean());
        Assert.True(wasTruncated);
        Assert.Equal([0, 1, 2], log.Read().Select(record => record.Offset));
        Assert.DoesNotContain(
            log.Fixture.Disk.AllFiles, file => file.EndsWith(LogFiles.CleanedSuffix, StringComparison.Ordinal));
    }

    [Fact]
    public void A_follower_of_a_compacted_log_loses_nothing_in_a_crash_though_its_topic_is_no_longer_compacted()
    {
        var leader = new CompactedLog();
        for (var i = 0; i < 300; i++)
        {
            leader.Put(i % 10 == 0 ? $"key {i}" : "other", leader.NextValue());
        }

        leader.Log.Roll();
        leader.Clean();
        var follower = new LogFixture(new LogSettings { SegmentBytes = 600 });
        foreach (var header in LogFixture.Headers(LogFixture.ReadAll(leader.Log)))
        {
            using var slice = leader.Log.Read(header.BaseOffset, long.MaxValue, 1, atLeastOneBatch: true, out _);
            Assert.Equal(ErrorCode.None, follower.Log.AppendAsFollower(slice!.ToArray()).Error);
        }
        Assert.InRange(follower.Log.SegmentCount, 3, 100);
        follower.Log.Flush();
        var log = follower.CrashAndReopen(recoveryPoint: 0);
        Assert.Equal((300, 0), (log.LogEndOffset, log.Recovery.BytesCut));
    }

    [Fact]
    public void A_follower_learns_from_a_compacted_log_where_each_leader_epoch_began()
    {
        var leader = new CompactedLog();
        leader.Put("a", "1");
        for (var i = 0; i < 2; i++)
        {
            leader.Fixture.Append(Batches.Plain(), leaderEpoch: 3);
        }

        leader.Log.Roll();
        Assert.NotNull(leader.Clean());
        Assert.Equal([0, 2], leader.Read().Select(record => record.Offset));
        var follower = new LogFixture();
        Assert.Equal(ErrorCode.None, follower.Log.AppendAsFollower(LogFixture.ReadAll(leader.Log)).Error);
        Assert.Equal(new EpochEnd(0, 1), follower.Log.EndOffsetForEpoch(0));
    }

    [Fact]
    public void Compacting_many_segments_needs_free_space_for_only_one()
    {
        var log = new CompactedLog(new LogSettings { SegmentBytes = 1000 });
        for (var i = 0; i < 300; i++)
        {
            log.Put("a", log.NextValue());
        }

        log.Log.Roll();
        Assert.InRange(log.Log.SegmentCount, 20, 100);
        log.Fixture.Disk.CapacityBytes = log.Fixture.Disk.UsedBytes + 6000;
        Assert.Equal(300, log.Clean()!.Value.Until);
        log.AssertMatchesHistory();
    }

    [Fact]
    public void An_open_slice_stays_readable_after_its_segment_is_replaced()
    {
        var log = new CompactedLog(new LogSettings { FileDeleteDelayMs = 0 });
        log.Put([("a", "1"), ("a", "2")]);
        log.Log.Roll();
        log.Put("a", "3");
        log.Log.Roll();
        using (var slice = log.Log.Read(0, 3, 1 << 20, atLeastOneBatch: true, out _)!)
        {
            log.Clean();
            log.Log.DeleteFilesDue();
            CleanAgain(log, "a");
            log.Log.DeleteFilesDue();
            Assert.Equal(2, Assert.Single(LogFixture.Headers(slice.ToArray())).RecordCount);
        }
        log.Log.DeleteFilesDue();
        Assert.DoesNotContain(
            log.Fixture.Disk.AllFiles, file => file.EndsWith(LogFiles.DeletedSuffix, StringComparison.Ordinal));
    }

    private static int CountMarkers(CompactedLog log) =>
        LogFixture.Headers(LogFixture.ReadAll(log.Log)).Count(header => header.IsControl && header.RecordCount > 0);

    private static void CleanAgain(CompactedLog log, string key = "z")
    {
        log.Put(key, log.NextValue());
        log.Log.Roll();
        Assert.NotNull(log.Clean());
    }
}

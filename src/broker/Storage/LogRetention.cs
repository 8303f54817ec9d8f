using Milena.Model;

namespace Milena.Storage;

/// <summary>Removes the oldest records of a log, by its retention settings or on request.</summary>
internal sealed class LogRetention(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LogProducers producers,
    LogFlusher flusher,
    LogAppender appender)
{
    public ErrorCode AdvanceStart(long offset)
    {
        folder.ThrowIfUnusable();
        if (offset > offsets.End)
        {
            return ErrorCode.OffsetOutOfRange;
        }

        if (offset > offsets.Start)
        {
            segments.Change(() => MoveLogStartTo(offset));
        }

        return ErrorCode.None;
    }

    /// <returns>Segments deleted.</returns>
    public int DeleteExpired(long highWatermark)
    {
        var count = 0;
        segments.Change(() =>
        {
            var now = folder.Environment.ExpiryNowMs;
            segments.DeleteFilesDue();
            foreach (var segment in segments.All)
            {
                segment.LimitArrival(folder.Environment.NowMs);
            }

            if (MustRollToExpire(now))
            {
                appender.RollAt(offsets.End);
            }

            count = CountExpiredSegments(now, highWatermark);
            if (count == 0)
            {
                return;
            }

            // If the active segment has expired too, roll first, so that appends continue in an empty segment.
            if (count == segments.All.Length)
            {
                appender.RollAt(offsets.End);
            }

            MoveLogStartTo(Math.Max(offsets.Start, segments.All[count].BaseOffset));
        });
        return count;
    }

    private int CountExpiredSegments(long now, long highWatermark)
    {
        var allSegments = segments.All;
        var retentionBytes = folder.Settings.RetentionHere.Bytes;
        var excessBytes = retentionBytes >= 0 ? segments.SizeInBytes - retentionBytes : 0;
        var hasDeletePolicy = folder.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Delete);
        var count = 0;
        foreach (var segment in allSegments)
        {
            var isActive = count == allSegments.Length - 1;
            var endOffset = isActive ? offsets.End : allSegments[count + 1].BaseOffset;
            var isEmptyActive = isActive && segment.Size == 0;
            if (endOffset > highWatermark || isEmptyActive)
            {
                break;
            }

            var isTooOld = hasDeletePolicy && IsTooOld(segment, now);
            if (isTooOld && !isActive && segment.IsDamaged)
            {
                // The segment's newest records may be the unreadable ones, so the next segment must be too old as well.
                isTooOld = IsTooOld(allSegments[count + 1], now);
            }

            var isExcess = hasDeletePolicy && retentionBytes >= 0 && excessBytes >= segment.Size;
            var isBelowStart = endOffset <= offsets.Start;
            if (!isTooOld && !isExcess && !isBelowStart)
            {
                break;
            }

            excessBytes -= segment.Size;
            count++;
        }
        return count;
    }

    private bool MustRollToExpire(long now)
    {
        var active = segments.Active;
        if (active.Size == 0)
        {
            return false;
        }

        // Only sealed segments are copied to tiered storage, and an idle topic would never seal this one.
        if (IsTooOld(active, now))
        {
            return folder.Settings.RemoteStorageEnable;
        }

        // Appends measure segment.ms by timestamps. If these are old and stand still, each append would renew the
        // segment's retention for ever. The segment began no earlier than the last arrival in the one before.
        var hasDeletePolicy = folder.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Delete);
        var isRecentlyRolled = segments.All is [.., var previous, _]
            && now - previous.ArrivalMs <= folder.Settings.SegmentMs;
        return hasDeletePolicy && HasExpired(active.RetentionTimestamp(active.CreatedMs), now) && !isRecentlyRolled;
    }

    private bool IsTooOld(Segment segment, long now)
    {
        var timestampMs = segment.RetentionTimestamp(segment.ArrivalMs);
        return HasExpired(folder.Settings.GetRetentionStartMs(timestampMs, segment.ArrivalMs), now);
    }

    private bool HasExpired(long startMs, long now)
    {
        var retentionMs = folder.Settings.RetentionHere.Ms;
        return retentionMs >= 0 && now - startMs > retentionMs;
    }

    private void MoveLogStartTo(long offset)
    {
        folder.CheckResources();
        offsets.Start = offset;
        var removedSegments = segments.All[..LogSegments.FindFloorIndex(segments.All, offset)];
        if (removedSegments.Length > 0)
        {
            segments.All = segments.All[removedSegments.Length..];
        }

        // Truncate the epochs before deleting files: recovery treats an epoch before the first segment as a lost file.
        epochs.TruncateFromStart(offset);
        foreach (var segment in removedSegments)
        {
            segments.MarkForDeletion(segment);
            folder.Disk.DeleteFile(folder.SnapshotPath(segment.BaseOffset));
        }
        var firstBaseOffset = segments.All[0].BaseOffset;
        producers.States.OnLogStart(offset);
        producers.PublishFirstUnstableOffset();

        // Raise the recovery point only to the first segment's base offset. That segment may have unsynced batches
        // below the new log start offset, and a crash may bring the old start back.
        flusher.RaiseRecoveryPoint(Math.Min(firstBaseOffset, offsets.End));
        StorageEvents.StartMoved(folder.Environment.Logger, folder.TopicPartition, offset, removedSegments.Length);
    }
}

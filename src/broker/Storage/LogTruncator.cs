namespace Milena.Storage;

/// <summary>
/// Removes the newest records of a log, and rolls back its leader epochs, producer state and offsets to match.
/// </summary>
internal sealed class LogTruncator(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LogProducers producers,
    LogFlusher flusher,
    LogCompaction compaction)
{
    /// <summary>A truncation has failed halfway, so the files may end before the log end offset.</summary>
    public bool IsUnfinished { get; private set; }

    /// <returns>True when anything was dropped.</returns>
    public bool TruncateTo(long offset)
    {
        folder.ThrowIfUnusable();
        if (offset >= offsets.End)
        {
            // Drop an epoch that this replica led without writing a record. Otherwise it would report that epoch to its
            // leader for ever.
            folder.GuardWrite(() => epochs.TruncateFromEnd(offsets.End));
            return false;
        }
        if (offset < segments.All[0].BaseOffset)
        {
            TruncateFullyAndStartAt(offset);
            return true;
        }

        var allSegments = segments.All;
        var firstAffectedSegment = allSegments[LogSegments.FindFloorIndex(allSegments, offset)];
        RunTruncation(untouchedBelow: firstAffectedSegment.BaseOffset, () =>
        {
            var keptCount = LogSegments.FindFloorIndex(segments.All, offset) + 1;
            MarkForDeletionFrom(keptCount);
            segments.All = segments.All[..keptCount];
            var active = segments.Active;
            active.MakeWritable();
            active.TruncateTo(offset);
            // If the offset was inside a batch, the whole batch was removed.
            var end = active.ReadTail() ?? offset;
            ResetStateToEndOffset(Math.Min(offset, Math.Max(end, active.BaseOffset)));
        });
        StorageEvents.Truncated(folder.Environment.Logger, folder.TopicPartition, offsets.End);
        return true;
    }

    /// <inheritdoc cref="Log.SaveCopyFrom"/>
    public void SaveCopyFrom(long offset) => ReadSegmentsFrom(offset, affected =>
    {
        DamagedFiles.SaveCopyFrom(folder.Disk, affected, offset);
        return true;
    });

    /// <inheritdoc cref="Log.HasGapBelow"/>
    public bool HasGapBelow(long offset)
    {
        var start = offsets.Start;
        var segmentsBefore = segments.All;
        var hasGap = ReadSegmentsFrom(start, held => HasGapBetween(held, start, offset));
        // The cleaner may have replaced a segment that was already read.
        return hasGap || !ReferenceEquals(segments.All, segmentsBefore);
    }

    public void TruncateFullyAndStartAt(long offset)
    {
        RunTruncation(untouchedBelow: 0, () =>
        {
            epochs.Clear();
            MarkForDeletionFrom(0);
            offsets.Start = offset;
            segments.All = [segments.Create(offset)];
            producers.DeleteSnapshotsAbove(long.MinValue);
            KeyFiles.DeleteAbove(folder.Disk, folder.FullPath, folder.Disk.Files(folder.FullPath), long.MinValue);
            ResetStateToEndOffset(offset);
        });
        StorageEvents.Truncated(folder.Environment.Logger, folder.TopicPartition, offset);
    }

    private static bool HasGapBetween(Segment[] held, long from, long toExclusive)
    {
        var next = from;
        foreach (var segment in held)
        {
            var bounds = new SegmentBounds(segment, segment.Size, long.MaxValue, MayEndEarly: true);
            using var reader = new BatchReader(bounds, epochs: null);
            while (next < toExclusive && reader.MoveNext())
            {
                var header = reader.Header;
                if (header.NextOffset <= from)
                {
                    continue;
                }

                var lacksRecords = header.RecordCount <= header.LastOffsetDelta;
                if (header.BaseOffset > next || lacksRecords)
                {
                    return true;
                }

                next = header.NextOffset;
            }
        }

        return next < toExclusive;
    }

    /// <summary>Holds the segments from that of an offset on while a function reads them.</summary>
    private T ReadSegmentsFrom<T>(long offset, Func<Segment[], T> read) => folder.Guard(() =>
    {
        Segment[] held;
        lock (segments.Lock)
        {
            held = segments.All[Math.Max(0, LogSegments.FindFloorIndex(segments.All, offset))..];
            // The log holds each of its segments, so this cannot fail under the lock.
            Array.ForEach(held, segment => segment.TryAcquire());
        }

        try
        {
            return read(held);
        }
        finally
        {
            Array.ForEach(held, segments.Release);
        }
    });

    private void RunTruncation(long untouchedBelow, Action truncation)
    {
        // Otherwise a crash could put the journal's records back behind the cut.
        flusher.LeaveJournal();
        segments.Change(() => TruncateOrMarkUnfinished(untouchedBelow, truncation));
    }

    private void TruncateOrMarkUnfinished(long untouchedBelow, Action truncation)
    {
        try
        {
            truncation();
        }
        catch
        {
            // Lower the offsets from which the log is reopened, so that recovery does not report the removed records
            // as lost.
            IsUnfinished = true;
            flusher.OnTruncated(untouchedBelow);
            offsets.HighWatermark = Math.Min(offsets.HighWatermark, untouchedBelow);
            throw;
        }
    }

    // Remove the last segment first, so that a crash leaves a shorter log, and never a log without its beginning or
    // middle.
    private void MarkForDeletionFrom(int index)
    {
        for (var i = segments.All.Length - 1; i >= index; i--)
        {
            segments.MarkForDeletion(segments.All[i]);
        }
    }

    private void ResetStateToEndOffset(long offset)
    {
        offsets.End = offset;
        compaction.LowerCleanedOffset(offset);
        flusher.OnTruncated(offset);
        offsets.Start = Math.Min(offsets.Start, offset);
        offsets.HighWatermark = Math.Clamp(offsets.HighWatermark, offsets.Start, offset);
        epochs.TruncateFromEnd(offset);
        producers.DeleteSnapshotsAbove(offset);
        KeyFiles.DeleteAbove(folder.Disk, folder.FullPath, folder.Disk.Files(folder.FullPath), offset);
        producers.Rebuild();
        producers.ApplyHighWatermark();
    }
}

namespace Milena.Storage;

/// <summary>Removes the newest records of a log, and takes epochs, producer state and all offsets back with them.</summary>
internal sealed class LogTruncator(
    LogFolder folder, LogSegments segments, LogOffsets offsets, LeaderEpochs epochs, LogProducers producers, LogFlusher flusher,
    CompactionState compaction)
{
    /// <returns>True when anything was dropped.</returns>
    public bool TruncateTo(long offset)
    {
        folder.ThrowIfUnusable();
        if (offset >= offsets.End)
        {
            // Drop an epoch that this replica led without writing a record. Otherwise it would report that epoch to its leader for ever.
            folder.Guard(() => epochs.TruncateFromEnd(offsets.End));
            return false;
        }
        if (offset < segments.All[0].BaseOffset)
        {
            TruncateFullyAndStartAt(offset);
            return true;
        }
        segments.Change(() =>
        {
            var kept = LogSegments.Floor(segments.All, offset) + 1;
            MarkForDeletionFrom(kept);
            segments.All = segments.All[..kept];
            var active = segments.Active;
            active.MakeWritable();
            active.TruncateTo(offset);
            // If the offset was inside a batch, the whole batch was removed.
            var end = active.ReadTail() ?? offset;
            EndAt(Math.Min(offset, Math.Max(end, active.BaseOffset)));
        });
        StorageEvents.Truncated(folder.Environment.Logger, folder.TopicPartition, offsets.End);
        return true;
    }

    public void TruncateFullyAndStartAt(long offset)
    {
        segments.Change(() =>
        {
            epochs.Clear();
            MarkForDeletionFrom(0);
            offsets.Start = offset;
            segments.All = [segments.Create(offset)];
            producers.DeleteSnapshotsAbove(long.MinValue);
            KeyFiles.DeleteAbove(folder.Disk, folder.FullPath, folder.Disk.Files(folder.FullPath), long.MinValue);
            EndAt(offset);
        });
        StorageEvents.Truncated(folder.Environment.Logger, folder.TopicPartition, offset);
    }

    // Remove the last segment first, so that a crash leaves a shorter log, and never a log without its beginning or middle.
    private void MarkForDeletionFrom(int index)
    {
        for (var i = segments.All.Length - 1; i >= index; i--) segments.MarkForDeletion(segments.All[i]);
    }

    private void EndAt(long offset)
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

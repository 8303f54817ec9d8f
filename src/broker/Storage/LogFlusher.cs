using Milena.Model;

namespace Milena.Storage;

/// <summary>Syncs a log's files, and keeps its recovery point. Runs concurrently with the log's writer.</summary>
internal sealed class LogFlusher(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LogCompleteness completeness,
    FlushPolicy policy)
{
    // Serializes flushes. The system reports a write error to only one of two concurrent syncs, and the other would
    // wrongly count the records as durable.
    private readonly Lock _flushLock = new();
    private readonly Lock _progressLock = new();
    private readonly JournalMembership _journal = new(folder, segments);
    private int _syncedTruncations;

    /// <summary>A full flush runs or has failed, so the name of the list of epochs may not be durable.</summary>
    private volatile bool _isFullFlushUnfinished;

    /// <summary>
    /// The segment that was active at the last full flush: its name is durable, and so is everything before it.
    /// </summary>
    private Segment? _flushedSegment;

    /// <summary>What waits for <see cref="OnVolumeSynced"/>. Any other full flush takes its place.</summary>
    private VolumeFlush? _volumeFlush;

    /// <summary>
    /// Whether the log has new files, which may become durable in any order. Sealed segments and truncations may not:
    /// they must be durable before the summary that describes them.
    /// </summary>
    public bool WantsVolumeFlush =>
        HasNewFiles(segments.Active)
        && offsets.RecoveryPoint >= segments.Active.BaseOffset
        && segments.Truncations == _syncedTruncations;

    public bool CanUseJournal =>
        FindJournaledSegment() is { } journaled
        && journaled.Segment.Size - journaled.DurablePosition + journaled.LastFlushBytes <= JournalEntry.MaxBatchBytes;

    public void Flush(long upToOffset)
    {
        lock (_flushLock)
        {
            folder.Guard(() => SyncAllFiles(upToOffset));
        }
    }

    /// <returns>False when there was nothing to flush.</returns>
    public bool FlushRecords(bool joinsJournal)
    {
        lock (_flushLock)
        {
            return folder.Guard(() => SyncRecords(joinsJournal));
        }
    }

    /// <summary>Writes what a full flush would, without its syncs. A failure leaves it to the log's own flush.</summary>
    public void PrepareVolumeFlush()
    {
        lock (_flushLock)
        {
            _volumeFlush = null;
            try
            {
                _volumeFlush = folder.IsUsable ? WriteAllFiles() : null;
            }
            catch (Exception error) when (error.IsDiskErrorOrShortage() || folder.IsClosed)
            {
                folder.Fail(error);
            }
        }
    }

    /// <summary>Ends the flush of <see cref="PrepareVolumeFlush"/>, after a sync of the volume. Blocks on the disk.</summary>
    public void OnVolumeSynced()
    {
        lock (_flushLock)
        {
            var prepared = _volumeFlush;
            _volumeFlush = null;
            if (prepared is null || !TryConfirmRecords(prepared.Flush.Active))
            {
                return;
            }

            folder.IsNew = false;
            epochs.OnVolumeSynced(prepared.EpochWrites);
            if (prepared.Joined is { } joined && joined == _journal.Current)
            {
                joined.IsOpen = true;
            }

            EndFullFlush(prepared.Flush);
            policy.OnFlushedUntil(prepared.Flush.StartedMs);
        }
    }

    /// <summary>Appends an entry with the records that are not durable, if the journal may take them.</summary>
    public JournaledBytes? TryCopyToJournal(PooledBytes entries)
    {
        // The size first: the epochs of these bytes were assigned before it was published.
        var active = segments.Active;
        var size = active.Size;
        if (FindJournaledSegment() is not { } journaled || journaled.Segment != active || !active.TryAcquire())
        {
            return null;
        }

        try
        {
            return journaled.TryCopyTo(entries, size);
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage() || folder.IsClosed)
        {
            // The other logs of the commit go on. This one's own flush meets the failure or the shortage again.
            folder.Fail(error);
            return null;
        }
        finally
        {
            segments.Release(active);
        }
    }

    /// <summary>The journal has synced the entry of <see cref="TryCopyToJournal"/>.</summary>
    public void OnJournaled(in JournaledBytes bytes, long commitStartedMs)
    {
        var journaled = bytes.Segment;
        if (journaled.IsOpen && folder.Failure is null)
        {
            RecordSyncedRecords(journaled.Segment, bytes.EndPosition, bytes.EndOffset, journaled.Truncations);
            policy.OnFlushedUntil(commitStartedMs);
        }
    }

    /// <summary>The disk has failed under that entry, so no later sync may count for these records.</summary>
    public void OnJournalFailed(Exception error) => folder.Fail(error);

    /// <summary>Makes the journal's entries for this log needless, and cancels them. Blocks on the disk.</summary>
    public void LeaveJournal()
    {
        lock (_flushLock)
        {
            folder.Guard(() =>
            {
                _journal.Leave();
                return true;
            });
        }
    }

    /// <summary>
    /// Seals the active segment, and makes everything durable with a producer snapshot. Does nothing if the log has
    /// failed.
    /// </summary>
    public void FlushForClose(LogProducers producers)
    {
        lock (_flushLock)
        {
            if (folder.Failure is not null)
            {
                return;
            }

            folder.GuardWrite(() =>
            {
                segments.Active.Seal(trim: folder.Settings.Preallocate);
                var hasNewSnapshot = producers.WriteSnapshot(sync: true);
                // A log that has not changed since it was opened needs no sync. On a large node that is true of most
                // partitions.
                var hasSyncedFolder = SyncAllFiles(long.MaxValue);
                _journal.Leave();
                if (hasNewSnapshot && !hasSyncedFolder)
                {
                    folder.Disk.SyncFolder(folder.FullPath);
                }

                epochs.WriteDeferred();
                completeness.WriteSummary(withActive: true);
            });
        }
    }

    /// <summary>Waits for a running flush, and throws if that or anything else has found the disk broken.</summary>
    public void ThrowIfDiskFailed()
    {
        lock (_flushLock)
        {
            if (folder.HasDiskFailed)
            {
                throw folder.Failure!;
            }
        }
    }

    /// <summary>
    /// Syncs the active segment and the folder even without new records, because they may contain an unsynced
    /// truncation by the instance that had the log open before.
    /// </summary>
    public void FlushInheritedChanges(LogFlusher previous)
    {
        folder.GuardWrite(segments.Active.File.Sync);
        folder.GuardWrite(() => _journal.DeleteInherited(previous._journal));
        segments.CountTruncation();
        Flush(long.MaxValue);
    }

    /// <summary>
    /// Counts a truncation, which a running flush then notices, and lowers the recovery point to the offset.
    /// </summary>
    public void OnTruncated(long offset)
    {
        lock (_progressLock)
        {
            segments.CountTruncation();
            offsets.Flushed = Math.Min(offsets.Flushed, offset);
            offsets.RecoveryPoint = Math.Min(offsets.RecoveryPoint, offset);
            policy.OnTruncated(offset);
        }
    }

    public void RaiseRecoveryPoint(long offset)
    {
        lock (_progressLock)
        {
            RaiseOffsets(flushed: offset, recoveryPoint: offset);
        }
    }

    /// <returns>Null if more than the records must be synced, or the segment has no marker.</returns>
    private JournaledSegment? FindJournaledSegment()
    {
        if (_journal.Current is not { IsOpen: true } journaled || IsOutdated(journaled))
        {
            return null;
        }

        return epochs.IsSynced && !_isFullFlushUnfinished && folder.IsUsable ? journaled : null;
    }

    private bool HasNewFiles(Segment active) => active != _flushedSegment || !epochs.IsSynced || _isFullFlushUnfinished;

    private bool IsOutdated(JournaledSegment journaled) =>
        journaled.Segment != segments.Active || journaled.Truncations != segments.Truncations;

    /// <returns>False when there was nothing to flush.</returns>
    private bool SyncRecords(bool joinsJournal)
    {
        var startedMs = folder.Environment.MonotonicMs;
        var truncations = segments.Truncations;
        // In this order, the size is not beyond the offset, and a roll in between is noticed.
        var size = segments.Active.Size;
        var targetOffset = offsets.End;
        var active = segments.Active;
        if (HasNewFiles(active) || truncations != _syncedTruncations)
        {
            return SyncAllFiles(long.MaxValue, joinsJournal);
        }

        if (targetOffset <= offsets.Flushed || !active.TryAcquire())
        {
            return false;
        }

        try
        {
            active.File.Sync();
        }
        finally
        {
            segments.Release(active);
        }

        RecordSyncedRecords(active, size, targetOffset, truncations);
        policy.OnFlushedUntil(startedMs);
        if (joinsJournal)
        {
            _journal.Join(active, size, truncations);
        }

        return true;
    }

    /// <returns>False when there was nothing to flush.</returns>
    private bool SyncAllFiles(long upToOffset, bool joinsJournal = false)
    {
        _volumeFlush = null;
        var flush = BeginFullFlush(upToOffset);
        if (_journal.Current is { } journaled && IsOutdated(journaled))
        {
            _journal.Leave();
        }

        var fromOffset = offsets.RecoveryPoint;
        // A truncation must be synced too, even though it leaves no records above the recovery point.
        if (flush.TargetOffset <= fromOffset && flush.Truncations == _syncedTruncations)
        {
            return false;
        }

        _isFullFlushUnfinished = true;
        SyncSegments(fromOffset, flush.TargetOffset);
        folder.SyncIfNew();
        epochs.Sync();
        WriteSummaryIfOutdated(flush);
        var hasSyncedFolder = joinsJournal && _journal.Join(flush.Active, flush.ActiveSize, flush.Truncations);
        if (!hasSyncedFolder)
        {
            folder.Disk.SyncFolder(folder.FullPath);
        }

        EndFullFlush(flush);
        if (flush.TargetOffset < upToOffset)
        {
            policy.OnFlushedUntil(flush.StartedMs);
        }

        return true;
    }

    /// <returns>Null if the log has nothing to flush, or must sync its own files.</returns>
    private VolumeFlush? WriteAllFiles()
    {
        var flush = BeginFullFlush(long.MaxValue);
        var hasOutdatedMarker = _journal.Current is { } journaled && IsOutdated(journaled);
        if (!WantsVolumeFlush || hasOutdatedMarker || flush.TargetOffset <= offsets.RecoveryPoint)
        {
            return null;
        }

        if (!flush.Active.TryAcquire())
        {
            return null;
        }

        try
        {
            _isFullFlushUnfinished = true;
            flush.Active.PersistIndexes(sync: false);
        }
        finally
        {
            segments.Release(flush.Active);
        }

        var epochWrites = epochs.WriteForVolumeSync();
        WriteSummaryIfOutdated(flush);
        var joined = _journal.CreateMarker(flush.Active, flush.ActiveSize, flush.Truncations, syncsFolder: false);
        return new VolumeFlush(flush, epochWrites, joined);
    }

    /// <summary>
    /// Syncs a segment that has just been written back. An earlier sync of the volume may have met its write error, which
    /// only the file still reports.
    /// </summary>
    private bool TryConfirmRecords(Segment segment)
    {
        if (!folder.IsUsable || !segment.TryAcquire())
        {
            return false;
        }

        try
        {
            segment.File.Sync();
            return true;
        }
        catch (Exception error) when (error.IsDiskErrorOrShortage() || folder.IsClosed)
        {
            folder.Fail(error);
            return false;
        }
        finally
        {
            segments.Release(segment);
        }
    }

    private FullFlush BeginFullFlush(long upToOffset)
    {
        var startedMs = folder.Environment.MonotonicMs;
        var truncations = segments.Truncations;
        var active = segments.Active;
        var size = active.Size;
        return new FullFlush(startedMs, truncations, active, size, Math.Min(upToOffset, offsets.End));
    }

    private void WriteSummaryIfOutdated(in FullFlush flush)
    {
        if (flush.Active != _flushedSegment || flush.Truncations != _syncedTruncations)
        {
            completeness.WriteSummary();
        }
    }

    private void EndFullFlush(in FullFlush flush)
    {
        _isFullFlushUnfinished = false;
        if (flush.TargetOffset >= flush.Active.BaseOffset)
        {
            _flushedSegment = flush.Active;
        }

        _syncedTruncations = flush.Truncations;
        lock (_progressLock)
        {
            // After a concurrent truncation, the synced records may have been replaced.
            if (flush.Truncations == segments.Truncations)
            {
                RaiseOffsets(flushed: flush.TargetOffset, recoveryPoint: flush.TargetOffset);
            }
        }
    }

    private void RecordSyncedRecords(Segment segment, int endPosition, long endOffset, int truncations)
    {
        lock (_progressLock)
        {
            if (truncations != segments.Truncations)
            {
                return;
            }

            if (_journal.Current is { } journaled && journaled.Segment == segment)
            {
                journaled.LastFlushBytes = Math.Max(0, endPosition - journaled.DurablePosition);
                journaled.DurablePosition = Math.Max(journaled.DurablePosition, endPosition);
            }

            // The indexes are not synced, and recovery rebuilds only from the segment that holds the recovery point. So
            // keep that point below the end offset, at which the next segment may begin.
            RaiseOffsets(flushed: endOffset, recoveryPoint: endOffset - 1);
        }
    }

    private void RaiseOffsets(long flushed, long recoveryPoint)
    {
        offsets.Flushed = Math.Max(offsets.Flushed, flushed);
        offsets.RecoveryPoint = Math.Max(offsets.RecoveryPoint, recoveryPoint);
    }

    private void SyncSegments(long from, long to)
    {
        var allSegments = segments.All;
        // Start at the segment that holds the offset before the range, because a truncation may have shortened that
        // segment.
        for (var i = LogSegments.FindFloorIndex(allSegments, from - 1); i < allSegments.Length
            && allSegments[i].BaseOffset <= to; i++)
        {
            var segment = allSegments[i];
            if (!segment.TryAcquire())
            {
                continue;
            }

            try
            {
                segment.Sync();
                SyncSnapshot(segment.BaseOffset);
            }
            finally
            {
                segments.Release(segment);
            }
        }
    }

    private void SyncSnapshot(long offset)
    {
        var path = folder.SnapshotPath(offset);
        if (!folder.Disk.FileExists(path))
        {
            return;
        }

        try
        {
            using var file = folder.Disk.Open(path, FileOpenMode.Existing);
            file.Sync();
        }
        catch (FileNotFoundException)
        {
            // Retention has deleted the snapshot meanwhile, together with its segment.
        }
    }

    /// <summary>The log as a flush of all its files has found it.</summary>
    private readonly record struct FullFlush(
        long StartedMs, int Truncations, Segment Active, int ActiveSize, long TargetOffset);

    private sealed record VolumeFlush(FullFlush Flush, long EpochWrites, JournaledSegment? Joined);
}

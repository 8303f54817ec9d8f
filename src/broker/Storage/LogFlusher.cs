namespace Milena.Storage;

/// <summary>Syncs a log's files, and keeps its recovery point. Runs concurrently with the log's writer.</summary>
internal sealed class LogFlusher(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    LogCompleteness completeness,
    long recoveryPoint)
{
    // Serializes flushes. The system reports a write error to only one of two concurrent syncs, and the other would
    // wrongly count the records as durable.
    private readonly Lock _flushLock = new();
    private readonly Lock _recoveryPointLock = new();
    private long _recoveryPoint = recoveryPoint;
    private long _flushedOffset;
    private long _lastFlushMs = folder.Environment.MonotonicMs;
    private int _syncedTruncations;
    private long _recordSyncCount;

    /// <summary>
    /// The segment that was active at the last full flush: its name is durable, and so is everything before it.
    /// </summary>
    private Segment? _flushedSegment;

    public long RecoveryPoint => Volatile.Read(ref _recoveryPoint);
    public long FlushedOffset => Math.Max(Volatile.Read(ref _flushedOffset), RecoveryPoint);
    public bool MustFlush => offsets.End - FlushedOffset >= folder.Settings.FlushMessages;
    public bool IsDue => offsets.End > RecoveryPoint && HasReasonToFlush;

    /// <summary>How often <see cref="FlushRecords"/> has synced only the records.</summary>
    public long RecordSyncCount => Volatile.Read(ref _recordSyncCount);

    private bool HasReasonToFlush => MustFlush || HasUnsyncedSealedSegment || HasIntervalPassed;

    private bool HasUnsyncedSealedSegment => RecoveryPoint < segments.Active.BaseOffset;

    private bool HasIntervalPassed =>
        offsets.End > FlushedOffset
        && folder.Environment.MonotonicMs - Volatile.Read(ref _lastFlushMs) >= folder.Settings.FlushMs;

    public void Flush(long upToOffset)
    {
        lock (_flushLock)
        {
            folder.Guard(() => SyncAllFiles(upToOffset));
        }
    }

    public void FlushRecords()
    {
        lock (_flushLock)
        {
            folder.Guard(SyncRecords);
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
                var mayHaveCutPadding = RecordSyncCount >= LogPadder.MinSyncs;
                if (mayHaveCutPadding && !hasSyncedFolder)
                {
                    SyncSegments(offsets.End, offsets.End);
                }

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
    public void FlushInheritedChanges()
    {
        folder.GuardWrite(segments.Active.File.Sync);
        segments.CountTruncation();
        Flush(long.MaxValue);
    }

    /// <summary>
    /// Counts a truncation, which a running flush then notices, and lowers the recovery point to the offset.
    /// </summary>
    public void OnTruncated(long offset)
    {
        lock (_recoveryPointLock)
        {
            segments.CountTruncation();
            Volatile.Write(ref _flushedOffset, Math.Min(_flushedOffset, offset));
            Volatile.Write(ref _recoveryPoint, Math.Min(_recoveryPoint, offset));
        }
    }

    public void RaiseRecoveryPoint(long offset)
    {
        lock (_recoveryPointLock)
        {
            Volatile.Write(ref _recoveryPoint, Math.Max(_recoveryPoint, offset));
        }
    }

    /// <returns>False when there was nothing to flush.</returns>
    private bool SyncRecords()
    {
        var truncations = segments.Truncations;
        var targetOffset = offsets.End;
        var active = segments.Active;
        var needsFullSync = active != _flushedSegment || truncations != _syncedTruncations || !epochs.IsSynced;
        if (needsFullSync)
        {
            return SyncAllFiles(long.MaxValue);
        }

        if (targetOffset <= FlushedOffset || !active.TryAcquire())
        {
            return false;
        }

        try
        {
            active.File.Sync();
            Interlocked.Increment(ref _recordSyncCount);
        }
        finally
        {
            segments.Release(active);
        }

        // The indexes are not synced, and recovery rebuilds only from the segment that holds the recovery point. So
        // keep that point below the target offset, at which the next segment may begin.
        RecordCompletedSync(targetOffset, recoveryPoint: targetOffset - 1, truncations);
        return true;
    }

    /// <returns>False when there was nothing to flush.</returns>
    private bool SyncAllFiles(long upToOffset)
    {
        var truncations = segments.Truncations;
        var active = segments.Active;
        var targetOffset = Math.Min(upToOffset, offsets.End);
        var fromOffset = RecoveryPoint;
        // A truncation must be synced too, even though it leaves no records above the recovery point.
        if (targetOffset <= fromOffset && truncations == _syncedTruncations)
        {
            return false;
        }

        SyncSegments(fromOffset, targetOffset);
        folder.SyncIfNew();
        epochs.Sync();
        if (active != _flushedSegment || truncations != _syncedTruncations)
        {
            completeness.WriteSummary();
        }

        folder.Disk.SyncFolder(folder.FullPath);
        if (targetOffset >= active.BaseOffset)
        {
            _flushedSegment = active;
        }

        RecordCompletedSync(targetOffset, recoveryPoint: targetOffset, truncations);
        return true;
    }

    private void RecordCompletedSync(long offset, long recoveryPoint, int truncations)
    {
        Volatile.Write(ref _lastFlushMs, folder.Environment.MonotonicMs);
        _syncedTruncations = truncations;
        lock (_recoveryPointLock)
        {
            // After a concurrent truncation, the synced records may have been replaced.
            if (truncations != segments.Truncations)
            {
                return;
            }

            Volatile.Write(ref _flushedOffset, Math.Max(_flushedOffset, offset));
            Volatile.Write(ref _recoveryPoint, Math.Max(_recoveryPoint, recoveryPoint));
        }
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
}

namespace Milena.Storage;

public sealed partial class Log
{
    // Flushes take turns. The system reports a write error to only one of two concurrent syncs, and the other would count the records as durable.
    private readonly Lock _flushing = new();
    private long _flushedOffset;

    /// <summary>The segment that was active at the last full flush: its name is durable, and so is everything before it.</summary>
    private Segment? _flushedSegment;

    /// <summary>The records below it survive a power cut. Their indexes do only below <see cref="RecoveryPoint"/>.</summary>
    public long FlushedOffset => Math.Max(Volatile.Read(ref _flushedOffset), RecoveryPoint);

    /// <summary>True if <c>flush.messages</c> is reached: the newest records may be acknowledged only after a flush.</summary>
    public bool MustFlush => LogEndOffset - FlushedOffset >= Settings.FlushMessages;

    /// <summary>True if <c>flush.messages</c> or <c>flush.ms</c> is reached, or a sealed segment is not durable yet.</summary>
    public bool FlushDue =>
        LogEndOffset > RecoveryPoint
        && (MustFlush
            || RecoveryPoint < Segments[^1].BaseOffset
            || (LogEndOffset > FlushedOffset && _environment.NowMs - Volatile.Read(ref _lastFlushMs) >= Settings.FlushMs));

    /// <summary>
    /// Makes everything below <paramref name="upToOffset"/> durable and moves the recovery point there. Blocks on the disk, so call it on a dedicated
    /// thread. May run concurrently with the writer.
    /// </summary>
    /// <returns>The recovery point.</returns>
    public long Flush(long upToOffset = long.MaxValue)
    {
        lock (_flushing) Guarded(() => FlushNow(upToOffset));
        return RecoveryPoint;
    }

    /// <summary>
    /// Like <see cref="Flush"/>, but moves only <see cref="FlushedOffset"/> to the log's end. That takes one sync, unless a segment or a leader epoch
    /// has begun.
    /// </summary>
    public void FlushRecords()
    {
        lock (_flushing) Guarded(FlushRecordsNow);
    }

    private bool FlushRecordsNow()
    {
        var truncations = Truncations;
        var target = LogEndOffset;
        var active = Segments[^1];
        if (active != _flushedSegment || truncations != _syncedTruncations || !LeaderEpochs.IsSynced) return FlushNow(long.MaxValue);
        if (target <= FlushedOffset || !active.TryAcquire()) return false;
        try
        {
            active.File.Sync();
        }
        finally
        {
            Release(active);
        }
        // Recovery rebuilds the indexes of the segment that holds the recovery point. At the target it could be the next segment.
        Flushed(target, recoveryPoint: target - 1, truncations);
        return true;
    }

    /// <returns>False when there was nothing to flush.</returns>
    private bool FlushNow(long upToOffset)
    {
        var truncations = Truncations;
        var active = Segments[^1];
        var target = Math.Min(upToOffset, LogEndOffset);
        var from = RecoveryPoint;
        // A truncation must be synced too, even though it leaves no records above the recovery point.
        if (target <= from && truncations == _syncedTruncations) return false;
        SyncSegments(from, target);
        LeaderEpochs.Sync();
        if (active != _flushedSegment || truncations != _syncedTruncations) WriteSummary();
        _environment.Disk.SyncFolder(Folder);
        if (target >= active.BaseOffset) _flushedSegment = active;
        Flushed(target, recoveryPoint: target, truncations);
        return true;
    }

    private void Flushed(long offset, long recoveryPoint, int truncations)
    {
        Volatile.Write(ref _lastFlushMs, _environment.NowMs);
        _syncedTruncations = truncations;
        lock (_recoveryPointLock)
        {
            // After a concurrent truncation, the synced records may have been replaced.
            if (truncations != _truncations) return;
            Volatile.Write(ref _flushedOffset, Math.Max(_flushedOffset, offset));
            Volatile.Write(ref _recoveryPoint, Math.Max(_recoveryPoint, recoveryPoint));
        }
    }

    private void SyncSegments(long from, long to)
    {
        var segments = Segments;
        // Start at the segment that holds the offset before the range, because a truncation may have shortened that segment.
        for (var i = FloorSegment(segments, from - 1); i < segments.Length && segments[i].BaseOffset <= to; i++)
        {
            if (!segments[i].TryAcquire()) continue;
            try
            {
                segments[i].Sync();
                SyncSnapshot(segments[i].BaseOffset);
            }
            finally
            {
                Release(segments[i]);
            }
        }
    }

    private void SyncSnapshot(long offset)
    {
        var path = LogFiles.Path(Folder, offset, LogFiles.SnapshotSuffix);
        if (!_environment.Disk.FileExists(path)) return;
        try
        {
            using var file = _environment.Disk.Open(path, FileOpening.Existing);
            file.Sync();
        }
        catch (FileNotFoundException)
        {
            // Retention has deleted the snapshot meanwhile, together with its segment.
        }
    }

    private void LowerRecoveryPoint(long offset)
    {
        lock (_recoveryPointLock)
        {
            _truncations++;
            Volatile.Write(ref _flushedOffset, Math.Min(_flushedOffset, offset));
            Volatile.Write(ref _recoveryPoint, Math.Min(_recoveryPoint, offset));
        }
    }
}

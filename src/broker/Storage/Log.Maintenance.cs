using Milena.Model;

namespace Milena.Storage;

public sealed partial class Log
{
    /// <summary>Drops every record from <paramref name="offset"/> on, as a follower does that diverged from its leader.</summary>
    /// <returns>True when anything was dropped.</returns>
    public bool TruncateTo(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ThrowIfUnusable();
        if (offset >= _logEndOffset)
        {
            // Drop an epoch that this replica led without writing a record. Otherwise it would report that epoch to its leader for ever.
            Guarded(() => LeaderEpochs.TruncateFromEnd(_logEndOffset));
            return false;
        }
        if (offset < _segments[0].BaseOffset)
        {
            TruncateFullyAndStartAt(offset);
            return true;
        }
        WithSegments(() =>
        {
            var floor = FloorSegment(_segments, offset);
            CondemnFrom(floor + 1);
            Volatile.Write(ref _segments, _segments[..(floor + 1)]);
            Active.MakeWritable();
            Active.TruncateTo(offset);
            // If the offset was inside a batch, the whole batch was removed.
            var end = Active.ReadTail() ?? offset;
            EndAt(Math.Min(offset, Math.Max(end, Active.BaseOffset)));
        });
        StorageEvents.Truncated(_environment.Logger, TopicPartition, _logEndOffset);
        return true;
    }

    /// <summary>Drops all records and continues at <paramref name="offset"/>, as a follower does whose log is outside its leader's range.</summary>
    public void TruncateFullyAndStartAt(long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        WithSegments(() =>
        {
            LeaderEpochs.Clear();
            CondemnFrom(0);
            Volatile.Write(ref _logStartOffset, offset);
            Volatile.Write(ref _segments, [NewSegment(offset)]);
            DeleteSnapshots(_ => true);
            EndAt(offset);
        });
        StorageEvents.Truncated(_environment.Logger, TopicPartition, offset);
    }

    /// <summary>
    /// Raises the log start offset, for DeleteRecords or to follow the leader; never lowers it. Whole segments below it are deleted.
    /// </summary>
    /// <returns><see cref="ErrorCode.OffsetOutOfRange"/> when <paramref name="offset"/> is above the log end offset.</returns>
    public ErrorCode AdvanceLogStartOffset(long offset)
    {
        ThrowIfUnusable();
        if (offset > _logEndOffset) return ErrorCode.OffsetOutOfRange;
        if (offset <= _logStartOffset) return ErrorCode.None;
        WithSegments(() => MoveStartTo(offset));
        return ErrorCode.None;
    }

    /// <summary>
    /// Deletes the oldest segments that exceed <c>retention.ms</c> or <c>retention.bytes</c> or are below the log start offset, and the files whose
    /// deletion delay has passed. With an empty <c>cleanup.policy</c> only the log start offset counts.
    /// </summary>
    /// <param name="highWatermark">
    /// Only segments below this offset are deleted. With <c>remote.storage.enable</c>, pass the offset below which records are
    /// both committed and copied.
    /// </param>
    /// <returns>Segments deleted.</returns>
    public int DeleteExpiredSegments(long highWatermark)
    {
        var count = 0;
        WithSegments(() =>
        {
            var now = _environment.NowMs;
            DeleteFilesDue(now);
            // Roll an expired active segment: only sealed segments are copied to tiered storage, and an idle topic would never seal it.
            if (_settings.RemoteStorageEnable && Active.Size > 0 && IsAged(Active, now)) RollAt(_logEndOffset);
            count = ExpiredSegments(now, highWatermark);
            if (count == 0) return;
            // If the active segment has expired too, roll first, so that appends continue in an empty segment.
            if (count == _segments.Length) RollAt(_logEndOffset);
            MoveStartTo(Math.Max(_logStartOffset, _segments[count].BaseOffset));
        });
        return count;
    }

    /// <summary>
    /// Deletes the files of segments that were removed <c>file.delete.delay.ms</c> ago. A segment that a reader holds is deleted when
    /// the reader releases it.
    /// </summary>
    public void DeleteFilesDue() => WithSegments(() => DeleteFilesDue(_environment.NowMs));

    /// <summary>Runs an action that changes the segment list or a segment's content, under the lock that excludes the cleaner.</summary>
    private void WithSegments(Action action) => Guarded(() =>
    {
        lock (_segmentsLock) action();
    });

    private int ExpiredSegments(long now, long highWatermark)
    {
        var retentionBytes = _settings.RetentionHere.Bytes;
        var excess = retentionBytes >= 0 ? SizeInBytes - retentionBytes : 0;
        var deletes = _settings.CleanupPolicy.HasFlag(CleanupPolicies.Delete);
        var count = 0;
        foreach (var segment in _segments)
        {
            var last = count == _segments.Length - 1;
            var end = last ? _logEndOffset : _segments[count + 1].BaseOffset;
            if (end > highWatermark || (last && segment.Size == 0)) break;
            // The newest records of a damaged segment may be the unreadable ones, so the next segment's age decides with it.
            var aged = deletes && IsAged(segment, now) && (last || !segment.IsDamaged || IsAged(_segments[count + 1], now));
            var exceeds = deletes && retentionBytes >= 0 && excess - segment.Size >= 0;
            var below = end <= _logStartOffset;
            if (!aged && !exceeds && !below) break;
            excess -= segment.Size;
            count++;
        }
        return count;
    }

    private bool IsAged(Segment segment, long now) =>
        _settings.RetentionHere.Ms is var retentionMs and >= 0 && now - segment.RetentionTimestamp(segment.CreatedMs) > retentionMs;

    private void MoveStartTo(long offset)
    {
        Volatile.Write(ref _logStartOffset, offset);
        var gone = 0;
        while (gone < _segments.Length - 1 && _segments[gone + 1].BaseOffset <= offset) gone++;
        var old = _segments[..gone];
        if (gone > 0) Volatile.Write(ref _segments, _segments[gone..]);
        // The epochs first: recovery takes an epoch that begins before the first segment for a sign that a file is lost.
        LeaderEpochs.TruncateFromStart(offset);
        foreach (var segment in old)
        {
            Condemn(segment);
            _environment.Disk.DeleteFile(LogFiles.Path(Folder, segment.BaseOffset, LogFiles.SnapshotSuffix));
        }
        if (gone > 0 && _isReplica) DamagedFiles.DeleteBelow(_environment.Disk, Folder, _segments[0].BaseOffset);
        _producers.OnLogStart(offset);
        PublishFirstUnstableOffset();
        // Not up to the start itself: its segment may have unsynced batches below it, and a crash may bring the old start back.
        var firstBase = _segments[0].BaseOffset;
        lock (_recoveryPointLock) Volatile.Write(ref _recoveryPoint, Math.Max(_recoveryPoint, Math.Min(firstBase, _logEndOffset)));
        StorageEvents.StartMoved(_environment.Logger, TopicPartition, offset, gone);
    }

    // Remove the last segment first, so that a crash leaves a shorter log, and never a log without its beginning or middle.
    private void CondemnFrom(int index)
    {
        for (var i = _segments.Length - 1; i >= index; i--) Condemn(_segments[i]);
    }

    private void Condemn(Segment segment)
    {
        segment.Condemn();
        var (now, delay) = (_environment.NowMs, _settings.FileDeleteDelayMs);
        _condemned.Add((segment, delay > long.MaxValue - now ? long.MaxValue : now + delay));
    }

    private void DeleteFilesDue(long now)
    {
        for (var i = _condemned.Count - 1; i >= 0; i--)
        {
            if (_condemned[i].DueMs > now) continue;
            var segment = _condemned[i].Segment;
            _condemned.RemoveAt(i);
            Release(segment);
        }
    }

    private void EndAt(long offset)
    {
        Volatile.Write(ref _logEndOffset, offset);
        Volatile.Write(ref _cleanedOffset, Math.Min(_cleanedOffset, offset));
        LowerRecoveryPoint(offset);
        if (offset < _logStartOffset) Volatile.Write(ref _logStartOffset, offset);
        Volatile.Write(ref _highWatermark, Math.Clamp(_highWatermark, _logStartOffset, offset));
        LeaderEpochs.TruncateFromEnd(offset);
        DeleteSnapshots(at => at > offset);
        new ProducerRebuild(_environment, Folder, _segments, _producers).Run(offset, force: true);
        _producers.OnHighWatermark(_highWatermark);
        PublishFirstUnstableOffset();
    }

    private void DeleteSnapshots(Func<long, bool> which)
    {
        foreach (var path in _environment.Disk.Files(Folder))
        {
            if (LogFiles.TryParse(path, LogFiles.SnapshotSuffix, out var at) && which(at)) _environment.Disk.DeleteFile(path);
        }
    }
}

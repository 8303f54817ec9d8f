using Milena.Model;

namespace Milena.Storage;

/// <summary>The part of a log that can be compacted now.</summary>
/// <param name="DirtyFrom">Below this offset the log is already compacted: each key occurs at most once.</param>
/// <param name="DirtyUntil">Exclusive: records from here on must not be compacted yet.</param>
/// <param name="IsOverdue">The oldest uncompacted record is older than <c>max.compaction.lag.ms</c>.</param>
/// <param name="Truncations">The log's truncation count. After another truncation, the other values are invalid.</param>
internal readonly record struct Cleanable(long DirtyFrom, long DirtyUntil, long CleanBytes, long DirtyBytes, bool IsOverdue, int Truncations)
{
    public double DirtyRatio => DirtyBytes == 0 ? 0 : (double)DirtyBytes / (CleanBytes + DirtyBytes);
}

public sealed partial class Log
{
    // Held while segments are replaced, truncated or deleted. Never held during a sync, because a roll waits for this lock.
    private readonly Lock _segmentsLock = new();
    private long _cleanedOffset;

    /// <summary>Below this offset each key has at most one record. Exclusive; the log start offset if the log was never compacted.</summary>
    public long CleanedOffset => Math.Max(Volatile.Read(ref _cleanedOffset), LogStartOffset);

    internal LogEnvironment Environment => _environment;

    internal bool IsClosed => Volatile.Read(ref _closed);

    /// <remarks>
    /// Only segments that end below the last stable offset count: a pass rewrites whole segments, and cannot know yet which records above that
    /// offset will be aborted.
    /// </remarks>
    /// <returns>Null if the topic is not compacted, or there is nothing to do.</returns>
    internal Cleanable? FindCleanable()
    {
        var settings = Settings;
        if (!settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact) || IsClosed || Failure is not null || NeedsRepair) return null;
        int truncations;
        // Read the count before any other state, and under the lock, so that no truncation is half done.
        lock (_segmentsLock) truncations = _truncations;
        var segments = Segments;
        var now = _environment.NowMs;
        var from = CleanedOffset;
        var stable = LastStableOffset(HighWatermark);
        var until = segments[^1].BaseOffset;
        var (clean, dirty, oldest) = (0L, 0L, long.MaxValue);
        for (var i = 0; i < segments.Length - 1; i++)
        {
            var segment = segments[i];
            if (segments[i + 1].BaseOffset <= from)
            {
                clean += segment.Size;
                continue;
            }
            if (segments[i + 1].BaseOffset > stable
                || (settings.MinCompactionLagMs > 0 && segment.RetentionTimestamp(segment.CreatedMs) > now - settings.MinCompactionLagMs))
            {
                until = segment.BaseOffset;
                break;
            }
            dirty += segment.Size;
            if (settings.MaxCompactionLagMs < long.MaxValue) oldest = Math.Min(oldest, FirstTimestampOf(segment));
        }
        if (dirty == 0 || until <= from) return null;
        return new Cleanable(from, until, clean, dirty, IsOverdue: oldest < now - settings.MaxCompactionLagMs, truncations);
    }

    /// <summary>The sealed segments that begin below an offset.</summary>
    internal Segment[] SealedSegmentsBelow(long offset) => [.. Segments.SkipLast(1).TakeWhile(segment => segment.BaseOffset < offset)];

    /// <summary>Whether the truncation count differs from the given one. Waits for a truncation in progress to end.</summary>
    internal bool WasTruncatedSince(int truncations)
    {
        lock (_segmentsLock) return truncations != _truncations;
    }

    /// <summary>For the cleaner; may run concurrently with the log's writer.</summary>
    internal LastBatches LastBatchesOfProducers()
    {
        // Take the lock, because some producers are missing while a truncation rebuilds the producer state.
        lock (_segmentsLock) return new LastBatches(_producers.LastBatches());
    }

    /// <summary>Replaces segments with the cleaned and synced segment that was made from them.</summary>
    /// <remarks>
    /// A crash leaves either the old segments or the new one: the new file is named <c>.swap</c> while the old ones are removed, and opening the log
    /// completes the swap. This relies on file systems persisting renames in order. The old files stay readable for <c>file.delete.delay.ms</c>, and
    /// as long as a reader holds them.
    /// </remarks>
    /// <param name="old">Consecutive segments.</param>
    /// <param name="truncations">From <see cref="FindCleanable"/>.</param>
    /// <returns>
    /// False, with nothing changed, if the log has meanwhile deleted one of the segments, was truncated or closed, or is no longer compacted.
    /// </returns>
    internal bool TryReplace(ReadOnlySpan<Segment> old, Segment cleaned, int truncations)
    {
        lock (_segmentsLock)
        {
            if (_closed || _failure is not null || truncations != _truncations || !_settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact))
                return false;
            if (!Holds(old)) return false;
            Swap(old, [cleaned]);
            return true;
        }
    }

    /// <summary>Whether these are consecutive sealed segments of the log. The caller holds the lock.</summary>
    private bool Holds(ReadOnlySpan<Segment> old)
    {
        var at = Array.IndexOf(_segments, old[0]);
        return at >= 0 && at + old.Length < _segments.Length && old.SequenceEqual(_segments.AsSpan(at, old.Length));
    }

    private void Swap(ReadOnlySpan<Segment> old, Segment[] replacements)
    {
        var at = Array.IndexOf(_segments, old[0]);
        try
        {
            // The last one first: a replacement at an old base offset makes recovery delete the old segment, which later replacements continue.
            foreach (var segment in Enumerable.Reverse(replacements)) segment.File.Rename(segment.PathOf(LogFiles.LogSuffix) + LogFiles.SwapSuffix);
            Volatile.Write(ref _segments, [.. _segments[..at], .. replacements, .. _segments[(at + old.Length)..]]);
            foreach (var segment in old) Condemn(segment);
            foreach (var segment in replacements)
            {
                segment.RenameIndexes(mark: "");
                segment.File.Rename(segment.PathOf(LogFiles.LogSuffix));
            }
            // Delete the producer snapshots at the base offsets of the segments that no longer exist.
            foreach (var baseOffset in old.ToArray().Select(segment => segment.BaseOffset).Except(replacements.Select(segment => segment.BaseOffset)))
            {
                _environment.Disk.DeleteFile(LogFiles.Path(Folder, baseOffset, LogFiles.SnapshotSuffix));
            }
        }
        catch (Exception error)
        {
            // Any error fails the log, because only reopening it can complete a half-done swap.
            throw FailWriting(error);
        }
    }

    /// <summary>Records that the log is compacted up to the offset.</summary>
    /// <returns>False if the log was truncated meanwhile.</returns>
    internal bool TryAdvanceCleanedOffset(long offset, int truncations)
    {
        // The renames of the new segments must be durable before a checkpoint says that they are compacted.
        WriteSummary();
        _environment.Disk.SyncFolder(Folder);
        lock (_segmentsLock)
        {
            if (truncations != _truncations) return false;
            Volatile.Write(ref _cleanedOffset, offset);
            return true;
        }
    }

    /// <summary>Like <see cref="DeleteFilesDue()"/>, for the cleaner: does not throw if the log is closed or its disk fails.</summary>
    internal void TryDeleteFilesDue()
    {
        lock (_segmentsLock)
        {
            if (_condemned.Count == 0 || _closed || _failure is not null) return;
            try
            {
                DeleteFilesDue(_environment.NowMs);
            }
            catch (Exception error) when (error.IsDiskError())
            {
                Fail(error);
            }
        }
    }

    private long FirstTimestampOf(Segment segment)
    {
        if (!segment.TryAcquire()) return long.MaxValue;
        try
        {
            return segment.ReadFirstTimestamp() ?? long.MaxValue;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            Fail(error);
            return long.MaxValue;
        }
        finally
        {
            Release(segment);
        }
    }
}

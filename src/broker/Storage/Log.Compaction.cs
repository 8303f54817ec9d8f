using Milena.Model;

namespace Milena.Storage;

/// <summary>What compaction could do for a log now.</summary>
/// <param name="DirtyFrom">No record below has a newer one of its key below.</param>
/// <param name="DirtyUntil">Exclusive: records from here on may not be compacted yet.</param>
/// <param name="IsOverdue">The oldest record that waits has waited for <c>max.compaction.lag.ms</c>.</param>
/// <param name="Truncations">How many the log had seen: after another one, the rest says nothing of it.</param>
internal readonly record struct Cleanable(long DirtyFrom, long DirtyUntil, long CleanBytes, long DirtyBytes, bool IsOverdue, int Truncations)
{
    public double DirtyRatio => DirtyBytes == 0 ? 0 : (double)DirtyBytes / (CleanBytes + DirtyBytes);
}

public sealed partial class Log
{
    // Held while segments are replaced, cut or dropped, and not while any file is synced: a roll waits for it.
    private readonly Lock _segmentsLock = new();
    private long _cleanedOffset;

    /// <summary>How far the log is compacted: of each key there is one record at most below. Exclusive; the log's start when it never was.</summary>
    public long CleanedOffset => Math.Max(Volatile.Read(ref _cleanedOffset), LogStartOffset);

    internal LogEnvironment Environment => _environment;

    internal bool IsClosed => Volatile.Read(ref _closed);

    /// <remarks>
    /// Only segments that end below the last stable offset count: a pass writes segments anew as a whole, and cannot tell yet which records above that offset are aborted.
    /// </remarks>
    /// <returns>Null when the log is not compacted, or there is nothing to do.</returns>
    internal Cleanable? FindCleanable()
    {
        var settings = Settings;
        if (!settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact) || IsClosed || Failure is not null) return null;
        int truncations;
        // Before anything else is looked at, and not in the middle of one.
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

    /// <summary>Whether there was a truncation since there were that many. Waits for the end of one that is under way.</summary>
    internal bool WasTruncatedSince(int truncations)
    {
        lock (_segmentsLock) return truncations != _truncations;
    }

    /// <summary>For a cleaner beside the log's writer.</summary>
    internal LastBatches LastBatchesOfProducers()
    {
        // While a truncation finds the producers anew, some are missing.
        lock (_segmentsLock) return new LastBatches(_producers.LastBatches());
    }

    /// <summary>Puts a cleaned and synced segment in the place of those that it was made of.</summary>
    /// <remarks>
    /// A crash leaves either the old segments or the new one: the new file is called <c>.swap</c> while the old ones go, and opening the log finishes what was begun.
    /// File systems write renames down in their order. The old files can be read for <c>file.delete.delay.ms</c>, and as long as a reader holds them.
    /// </remarks>
    /// <param name="old">Neighbours.</param>
    /// <param name="truncations">From <see cref="FindCleanable"/>.</param>
    /// <returns>False, and nothing has changed, when the log has dropped one of them meanwhile, was truncated or closed, or is not compacted any more.</returns>
    internal bool TryReplace(ReadOnlySpan<Segment> old, Segment cleaned, int truncations)
    {
        lock (_segmentsLock)
        {
            if (_closed || _failure is not null || truncations != _truncations || !_settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact)) return false;
            var segments = _segments;
            var at = Array.IndexOf(segments, old[0]);
            if (at < 0 || at + old.Length >= segments.Length || !old.SequenceEqual(segments.AsSpan(at, old.Length))) return false;
            try
            {
                cleaned.File.Rename(cleaned.PathOf(LogFiles.LogSuffix) + LogFiles.SwapSuffix);
                Volatile.Write(ref _segments, [.. segments[..at], cleaned, .. segments[(at + old.Length)..]]);
                foreach (var segment in old) Condemn(segment);
                cleaned.RenameIndexes(mark: "");
                cleaned.File.Rename(cleaned.PathOf(LogFiles.LogSuffix));
                // What the producers were at the start of a segment that is no more.
                foreach (var segment in old[1..]) _environment.Disk.DeleteFile(LogFiles.Path(Folder, segment.BaseOffset, LogFiles.SnapshotSuffix));
                return true;
            }
            catch (Exception error)
            {
                // Whatever has stopped it halfway, only opening the log anew completes the swap.
                throw FailWriting(error);
            }
        }
    }

    /// <summary>The log is compacted up to that offset.</summary>
    /// <returns>False when it was truncated meanwhile.</returns>
    internal bool TryAdvanceCleanedOffset(long offset, int truncations)
    {
        // The names of the new segments have to be durable before any file says that they hold one record of each key.
        _environment.Disk.SyncFolder(Folder);
        lock (_segmentsLock)
        {
            if (truncations != _truncations) return false;
            Volatile.Write(ref _cleanedOffset, offset);
            return true;
        }
    }

    /// <summary>As <see cref="DeleteFilesDue()"/>, for a cleaner, whom a log that fails or is closed does not concern.</summary>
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

namespace Milena.Storage;

/// <summary>The part of a log that can be compacted now.</summary>
/// <param name="DirtyFrom">Below this offset the log is already compacted: each key occurs at most once.</param>
/// <param name="DirtyUntil">Exclusive: records from here on must not be compacted yet.</param>
/// <param name="IsOverdue">The oldest uncompacted record is older than <c>max.compaction.lag.ms</c>.</param>
/// <param name="Truncations">
/// The log's truncation count. After another truncation, the other values are invalid.
/// </param>
internal readonly record struct Cleanable(
    long DirtyFrom, long DirtyUntil, long CleanBytes, long DirtyBytes, bool IsOverdue, int Truncations)
{
    public double DirtyRatio => DirtyBytes == 0 ? 0 : (double)DirtyBytes / (CleanBytes + DirtyBytes);
}

/// <summary>
/// How far a log is compacted, and the steps by which the cleaner advances that. Runs concurrently with the log's
/// writer.
/// </summary>
/// <param name="cleanedOffset">From the checkpoint.</param>
internal sealed class CompactionState(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    ProducerStates producers,
    LogCompleteness completeness,
    long cleanedOffset)
{
    // A cleaned offset above the log's end refers to records that a crash removed. To be safe, compact the whole log
    // again.
    private long _cleanedOffset = cleanedOffset <= offsets.End ? cleanedOffset : 0;

    /// <summary>The offset below which the log is compacted; may be below the log start offset.</summary>
    public long CleanedOffset => Volatile.Read(ref _cleanedOffset);

    public PurgedOffsetFile Purged { get; } = new(folder, offsets.End);

    public EpochEndFile Copied { get; } = new(folder, LogFiles.CopiedCompaction);

    private bool CanCompact => folder.IsUsable && folder.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact);

    /// <remarks>
    /// Only segments that end below the last stable offset count: a pass rewrites whole segments, and cannot know yet
    /// which records above that offset will be aborted.
    /// </remarks>
    /// <returns>Null if the topic is not compacted, or there is nothing to do.</returns>
    public Cleanable? FindCleanable()
    {
        var settings = folder.Settings;
        if (!CanCompact || segments.NeedsRepair)
        {
            return null;
        }

        int truncations;
        // Read the count before any other state, and under the lock, so that no truncation is half done.
        lock (segments.Lock)
        {
            truncations = segments.Truncations;
        }

        var allSegments = segments.All;
        var now = folder.Environment.ExpiryNowMs;
        var dirtyFrom = Math.Max(CleanedOffset, offsets.Start);
        var lastStable = offsets.LastStable(offsets.HighWatermark);
        var dirtyUntil = allSegments[^1].BaseOffset;
        long cleanBytes = 0, dirtyBytes = 0, oldestMs = long.MaxValue;
        for (var i = 0; i < allSegments.Length - 1; i++)
        {
            var segment = allSegments[i];
            var endOffset = allSegments[i + 1].BaseOffset;
            if (endOffset <= dirtyFrom)
            {
                cleanBytes += segment.Size;
                continue;
            }
            var isTooNew = settings.MinCompactionLagMs > 0
                && segment.RetentionTimestamp(segment.CreatedMs) > now - settings.MinCompactionLagMs;
            if (endOffset > lastStable || isTooNew)
            {
                dirtyUntil = segment.BaseOffset;
                break;
            }
            dirtyBytes += segment.Size;
            if (settings.MaxCompactionLagMs < long.MaxValue)
            {
                oldestMs = Math.Min(oldestMs, ReadFirstTimestamp(segment));
            }
        }

        if (dirtyBytes == 0 || dirtyUntil <= dirtyFrom)
        {
            return null;
        }

        var isOverdue = oldestMs < now - settings.MaxCompactionLagMs;
        return new Cleanable(dirtyFrom, dirtyUntil, cleanBytes, dirtyBytes, isOverdue, truncations);
    }

    public LastBatches LastBatchesOfProducers()
    {
        // Take the lock, because some producers are missing while a truncation rebuilds the producer state.
        lock (segments.Lock)
        {
            return new LastBatches(producers.LastBatches());
        }
    }

    /// <summary>Replaces consecutive segments with the cleaned and synced segment that was made from them.</summary>
    /// <param name="truncations">From <see cref="FindCleanable"/>.</param>
    /// <returns>
    /// False, with nothing changed, if the log has meanwhile deleted one of the segments, was truncated or closed, or
    /// is no longer compacted.
    /// </returns>
    public bool TryReplace(ReadOnlySpan<Segment> old, Segment cleaned, int truncations)
    {
        lock (segments.Lock)
        {
            if (!CanCompact || truncations != segments.Truncations || !segments.ContainsSealedSegments(old))
            {
                return false;
            }

            segments.Swap(old, [cleaned]);
            return true;
        }
    }

    /// <returns>False if the log was truncated meanwhile.</returns>
    public bool TryAdvanceCleanedOffset(long offset, int truncations)
    {
        // The renames of the new segments must be durable before a checkpoint says that they are compacted.
        completeness.WriteSummary();
        folder.Disk.SyncFolder(folder.FullPath);
        lock (segments.Lock)
        {
            if (truncations != segments.Truncations)
            {
                return false;
            }

            Volatile.Write(ref _cleanedOffset, offset);
            return true;
        }
    }

    /// <remarks>The caller must hold <see cref="LogSegments.Lock"/>.</remarks>
    public void LowerCleanedOffset(long offset) => Volatile.Write(ref _cleanedOffset, Math.Min(_cleanedOffset, offset));

    private long ReadFirstTimestamp(Segment segment)
    {
        if (!segment.TryAcquire())
        {
            return long.MaxValue;
        }

        try
        {
            return segment.ReadFirstTimestamp() ?? long.MaxValue;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            folder.Fail(error);
            return long.MaxValue;
        }
        finally
        {
            segments.Release(segment);
        }
    }
}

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
/// How far a log is compacted, what its copies must know of that, and the steps by which the cleaner advances it. The
/// cleaner runs concurrently with the log's writer.
/// </summary>
public sealed class LogCompaction
{
    private readonly LogFolder _folder;
    private readonly LogSegments _segments;
    private readonly LogOffsets _offsets;
    private readonly ProducerStates _producers;
    private readonly LogCompleteness _completeness;
    private readonly EpochEndFile _copiedEnd;
    private long _cleanedOffset;

    /// <param name="cleanedOffset">From the checkpoint.</param>
    internal LogCompaction(
        LogFolder folder,
        LogSegments segments,
        LogOffsets offsets,
        ProducerStates producers,
        LogCompleteness completeness,
        long cleanedOffset)
    {
        _folder = folder;
        _segments = segments;
        _offsets = offsets;
        _producers = producers;
        _completeness = completeness;
        _copiedEnd = new EpochEndFile(folder, LogFiles.CopiedCompaction);
        Purged = new PurgedOffsetFile(folder, offsets.End);

        // A cleaned offset above the log's end refers to records that a crash removed. To be safe, compact the whole
        // log again.
        _cleanedOffset = cleanedOffset <= offsets.End ? cleanedOffset : 0;
    }

    /// <summary>
    /// Below this offset each key has at most one record. Exclusive; the log start offset if the log was never
    /// compacted.
    /// </summary>
    public long CleanedOffset => Math.Max(StoredCleanedOffset, _offsets.Start);

    /// <summary>Up to this offset a cleaner may have removed records.</summary>
    public long CompactedOffset => Math.Max(StoredCleanedOffset, PurgedOffset);

    /// <summary>No record from this offset on has made a cleaner remove an earlier one.</summary>
    /// <remarks>Every sealed segment counts, because a pass that runs or was interrupted is recorded nowhere.</remarks>
    public long CleanableEndOffset
    {
        get
        {
            var hasCleaner = _folder.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact);
            return Math.Max(CompactedOffset, hasCleaner ? _segments.Active.BaseOffset : 0);
        }
    }

    /// <summary>Whether a cleaner may have removed records below an offset in favor of records from it on.</summary>
    public bool MayBeCompactedAcross(long offset) => _offsets.Start < offset && offset < CleanableEndOffset;

    /// <summary>
    /// Where the records end for which another replica may have removed earlier ones, before this log copied them. The
    /// epoch is that of the last such record. <see cref="EpochEnd.Unknown"/> if there are none. Thread-safe.
    /// </summary>
    /// <remarks>A log that ends below it lacks keys, unless it is continued with those same records.</remarks>
    public EpochEnd CopiedEnd => _copiedEnd.End;

    /// <summary>Sets <see cref="CopiedEnd"/> durably. Blocks on the disk.</summary>
    public void SetCopiedEnd(EpochEnd end) => _folder.GuardWrite(() => _copiedEnd.Write(end));

    /// <summary>
    /// Tombstones and transaction markers may be missing below this offset, and only there. Durable and thread-safe.
    /// </summary>
    /// <remarks>
    /// In a copy that is still catching up, it can be above the log end offset. Such a copy started after the removals,
    /// and so holds none of the records that the removed tombstones deleted.
    /// </remarks>
    public long PurgedOffset => Purged.Offset;

    /// <summary>
    /// Whether <see cref="AdoptPurgedOffset"/> must be called before more records are copied from a source with this
    /// purged offset.
    /// </summary>
    /// <param name="ofSource">The source's purged offset, read after the records that are to be appended.</param>
    public bool MustAdoptPurgedOffset(long ofSource) =>
        Math.Max(ofSource, _offsets.End) != Math.Max(PurgedOffset, _offsets.End);

    /// <summary>
    /// Whether this copy may hold records whose tombstones or markers a log with that purged offset no longer has.
    /// </summary>
    public bool HasMissedTombstones(long ofSource) =>
        _offsets.Start < _offsets.End && ofSource > Math.Max(PurgedOffset, _offsets.End);

    /// <summary>
    /// Takes over the <see cref="PurgedOffset"/> of the log that this log copies. Blocks on the disk.
    /// </summary>
    /// <remarks>Records that were read from the source before this call must not be appended.</remarks>
    /// <exception cref="InvalidOperationException">
    /// <see cref="HasMissedTombstones"/>: the log has to be emptied and flushed first.
    /// </exception>
    public void AdoptPurgedOffset(long ofSource)
    {
        if (HasMissedTombstones(ofSource))
        {
            throw new InvalidOperationException($"The log of {_folder.TopicPartition} has missed tombstones.");
        }

        _folder.GuardWrite(
            () => Purged.Update(purgedOffset => Math.Max(ofSource, Math.Min(purgedOffset, _offsets.End))));
    }

    /// <summary>As <see cref="CleanedOffset"/>, but it may be below the log start offset.</summary>
    internal long StoredCleanedOffset => Volatile.Read(ref _cleanedOffset);

    internal PurgedOffsetFile Purged { get; }

    private bool CanCompact => _folder.IsUsable && _folder.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact);

    /// <remarks>
    /// Only segments that end below the last stable offset count: a pass rewrites whole segments, and cannot know yet
    /// which records above that offset will be aborted.
    /// </remarks>
    /// <returns>Null if the topic is not compacted, or there is nothing to do.</returns>
    internal Cleanable? FindCleanable()
    {
        var settings = _folder.Settings;
        if (!CanCompact || _segments.NeedsRepair)
        {
            return null;
        }

        int truncations;
        // Read the count before any other state, and under the lock, so that no truncation is half done.
        lock (_segments.Lock)
        {
            truncations = _segments.Truncations;
        }

        var allSegments = _segments.All;
        var now = _folder.Environment.ExpiryNowMs;
        var dirtyFrom = CleanedOffset;
        var lastStable = _offsets.LastStable(_offsets.HighWatermark);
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

    internal LastBatches LastBatchesOfProducers()
    {
        // Take the lock, because some producers are missing while a truncation rebuilds the producer state.
        lock (_segments.Lock)
        {
            return new LastBatches(_producers.LastBatches());
        }
    }

    /// <summary>Replaces consecutive segments with the cleaned and synced segment that was made from them.</summary>
    /// <param name="truncations">From <see cref="FindCleanable"/>.</param>
    /// <returns>
    /// False, with nothing changed, if the log has meanwhile deleted one of the segments, was truncated or closed, or
    /// is no longer compacted.
    /// </returns>
    internal bool TryReplace(ReadOnlySpan<Segment> old, Segment cleaned, int truncations)
    {
        lock (_segments.Lock)
        {
            if (!CanCompact || truncations != _segments.Truncations || !_segments.ContainsSealedSegments(old))
            {
                return false;
            }

            _segments.Swap(old, [cleaned]);
            return true;
        }
    }

    /// <returns>False if the log was truncated meanwhile.</returns>
    internal bool TryAdvanceCleanedOffset(long offset, int truncations)
    {
        // The renames of the new segments must be durable before a checkpoint says that they are compacted.
        _completeness.WriteSummary();
        _folder.Disk.SyncFolder(_folder.FullPath);
        lock (_segments.Lock)
        {
            if (truncations != _segments.Truncations)
            {
                return false;
            }

            Volatile.Write(ref _cleanedOffset, offset);
            return true;
        }
    }

    /// <remarks>The caller must hold <see cref="LogSegments.Lock"/>.</remarks>
    internal void LowerCleanedOffset(long offset) =>
        Volatile.Write(ref _cleanedOffset, Math.Min(_cleanedOffset, offset));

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
            _folder.Fail(error);
            return long.MaxValue;
        }
        finally
        {
            _segments.Release(segment);
        }
    }
}

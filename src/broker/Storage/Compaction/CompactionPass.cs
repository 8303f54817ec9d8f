using Milena.Model;

namespace Milena.Storage;

/// <summary>The result of a compaction pass.</summary>
/// <param name="Until">The log is compacted below this offset.</param>
/// <param name="IsWhole">False if the offset map filled up before the end: the next pass continues from there.</param>
internal readonly record struct CleaningReport(long Until, long BytesBefore, long BytesAfter, bool IsWhole);

/// <summary>
/// One compaction pass over one log. It finds the newest offset of each key in the uncompacted part, then rewrites all
/// segments up to the end of that part without the outdated records.
/// </summary>
/// <remarks>
/// Offsets never change. Segments are cleaned in ascending order, so that a pass that ends early leaves no record whose
/// tombstone is gone. Consecutive segments are merged as long as the result stays below <c>segment.bytes</c>.
/// </remarks>
/// <param name="copiedOffset">
/// A follower has copied the log only up to this offset: tombstones and markers from here on are kept.
/// </param>
internal sealed class CompactionPass(
    Log log,
    Cleanable cleanable,
    CleanerSettings settings,
    CleanerThrottle throttle,
    long copiedOffset = long.MaxValue) : IDisposable
{
    // Free disk space required per byte rewritten: the old segments stay for file.delete.delay.ms, and appends
    // continue.
    private const int SpacePerByte = 2;

    // Epoch 0 is left out, because no earlier epoch ends at its start.
    private readonly HashSet<long> _epochStarts =
        [.. log.LeaderEpochs.Starts.Where(start => start.Epoch > 0).Select(start => start.StartOffset)];
    private readonly PooledBytes _writeBuffer = new(settings.IoBufferSize);
    private long _bytesBefore;
    private long _bytesAfter;

    /// <returns>Null if the log changed during the pass; the next pass does the rest.</returns>
    /// <exception cref="UncleanableLogException">Records are damaged.</exception>
    /// <exception cref="IOException">
    /// The new segments cannot be written. The log continues unchanged, unless it has failed itself.
    /// </exception>
    public CleaningReport? Run()
    {
        var lastBatches = log.Compaction.LastBatchesOfProducers();
        // Flush first. Records are removed because of newer records or transaction markers, so a power cut must not
        // lose those afterwards. The flush also takes the sealed segments out of the journal.
        log.Flush();
        var transactions = new CleanerTransactions(log.AbortedTransactions(0, cleanable.DirtyUntil));
        var maxKeys = cleanable.DirtyUntil - cleanable.DirtyFrom;
        using var map = new OffsetMap(
            settings.DedupeBufferSize / Math.Max(1, settings.Threads),
            settings.IoBufferLoadFactor,
            maxKeys,
            log.Environment.NextRandom());
        if (!TryBuildOffsetMap(map, transactions))
        {
            return null;
        }

        var compactedEnd = map.LatestOffset + 1;
        // Remove a tombstone at least one pass after the records that it deletes. Otherwise a replica that starts
        // copying during a pass could get those records without the tombstone.
        var purgesBelow = Math.Min(cleanable.DirtyFrom, copiedOffset);
        using var cleaner = new BatchCleaner(
            map, transactions, lastBatches, log.Environment.NowMs, log.Settings.DeleteRetentionMs, purgesBelow,
            log.Compaction.PurgedOffset)
        {
            KeepsTombstones = log.Settings.KeyIndex,
            ExpiryNowMs = log.Environment.ExpiryNowMs,
        };
        ReadOnlySpan<Segment> remaining = log.Segments.SealedBelow(compactedEnd);
        while (remaining.Length > 0)
        {
            var replacedCount = CleanNextSegmentGroup(remaining, cleaner);
            if (replacedCount == 0)
            {
                return null;
            }

            remaining = remaining[replacedCount..];
        }

        if (!log.Compaction.TryAdvanceCleanedOffset(compactedEnd, cleanable.Truncations))
        {
            return null;
        }

        return new CleaningReport(
            compactedEnd, _bytesBefore, _bytesAfter, IsWhole: compactedEnd == cleanable.DirtyUntil);
    }

    public void Dispose() => _writeBuffer.Dispose();

    private static UncleanableLogException CreateUnreadableError(BatchReader batches, string what) =>
        new($"There is {what} at offset {batches.Header.BaseOffset}.");

    /// <returns>False when the log has dropped a segment.</returns>
    private bool TryBuildOffsetMap(OffsetMap map, CleanerTransactions transactions)
    {
        foreach (var segment in log.Segments.SealedBelow(cleanable.DirtyUntil))
        {
            if (log.NextSegmentBase(segment.BaseOffset) is { } segmentEnd && segmentEnd <= cleanable.DirtyFrom)
            {
                continue;
            }

            var hasCapacity = true;
            var wasRead = TryReadSegment(
                segment, cleanable.DirtyFrom, batches => hasCapacity = TryMapBatches(map, batches, transactions));
            if (!wasRead)
            {
                return false;
            }

            if (!hasCapacity)
            {
                return true;
            }
        }
        // The last offsets may have no records any more.
        map.LatestOffset = cleanable.DirtyUntil - 1;
        return true;
    }

    /// <returns>False when the map is full.</returns>
    private bool TryMapBatches(OffsetMap map, BatchReader batches, CleanerTransactions transactions)
    {
        while (batches.MoveNext())
        {
            ref readonly var header = ref batches.Header;
            if (header.BaseOffset >= cleanable.DirtyUntil)
            {
                break;
            }

            if (header.LastOffset < cleanable.DirtyFrom)
            {
                continue;
            }

            // Aborted records do not replace earlier records of their keys.
            var replacesRecords = !header.IsControl && !transactions.IsAborted(header);
            if (replacesRecords && !TryMapBatch(map, header, batches))
            {
                return false;
            }

            map.LatestOffset = header.LastOffset;
        }
        return true;
    }

    private bool TryMapBatch(OffsetMap map, in RecordBatchHeader header, BatchReader batches)
    {
        var records = batches.Batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None)
        {
            return TryMapRecords(map, header, records, batches);
        }

        if (!Compression.TryDecompress(
            header.Codec, records, Compression.MaxDecompressedBound, out var decompressed, out var reason))
        {
            throw CreateUnreadableError(batches, $"a batch that cannot be unpacked ({reason})");
        }
        using (decompressed) return TryMapRecords(map, header, decompressed!.Span, batches);
    }

    private bool TryMapRecords(
        OffsetMap map, in RecordBatchHeader header, ReadOnlySpan<byte> records, BatchReader batches)
    {
        var reader = new RecordReader(records);
        while (reader.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (offset < cleanable.DirtyFrom)
            {
                continue;
            }

            if (record.HasKey && !map.TryPut(record.Key, offset))
            {
                return false;
            }

            map.LatestOffset = offset;
        }
        if (reader.Failed)
        {
            throw CreateUnreadableError(batches, "a malformed record");
        }

        return true;
    }

    /// <summary>Rewrites as many segments as fit into one, and replaces them with it.</summary>
    /// <returns>The number of segments replaced; 0 if the log has changed meanwhile.</returns>
    private int CleanNextSegmentGroup(ReadOnlySpan<Segment> segments, BatchCleaner cleaner)
    {
        var usable = log.Environment.Disk.Space(Path.GetDirectoryName(log.Folder)!).UsableBytes;
        var capacity = usable / SpacePerByte;
        if (capacity < segments[0].Size)
        {
            throw new IOException(
                $"The disk has {usable} bytes left, and the new segment needs a multiple of {segments[0].Size}.");
        }

        using var cleaned =
            new CleanedSegment(log.Environment, segments[0], log.Settings.IndexIntervalBytes, _writeBuffer, throttle);
        var count = 0;
        var bytesBefore = 0L;
        do
        {
            var segment = segments[count];
            count++;
            bytesBefore += segment.Size;
            if (!TryReadSegment(segment, segment.BaseOffset, batches => CleanBatches(batches, cleaned, cleaner)))
            {
                return 0;
            }
        }
        while (count < segments.Length && CanMergeSegment(segments[count], cleaned, capacity));
        cleaned.Finish();
        log.Compaction.Purged.Raise(cleaner.PurgedOffset);
        if (!log.Compaction.TryReplace(segments[..count], cleaned.Segment, cleanable.Truncations))
        {
            return 0;
        }

        _bytesBefore += bytesBefore;
        _bytesAfter += cleaned.Size;
        return count;
    }

    private void CleanBatches(BatchReader batches, CleanedSegment cleaned, BatchCleaner cleaner)
    {
        while (batches.MoveNext())
        {
            ReadOnlySpan<byte> batch;
            AbortedTransaction? abortedTransaction;
            try
            {
                // Two kinds of batch are kept even if empty. The last batch of a segment: recovery would mistake a gap
                // before the next segment for lost records. The first batch of a leader epoch: followers and recovery
                // learn from it where the previous epoch ended.
                var keepsIfEmpty = batches.IsLast || _epochStarts.Contains(batches.Header.BaseOffset);
                batch = cleaner.Clean(batches.Header, batches.Batch, keepsIfEmpty, out abortedTransaction);
            }
            catch (InvalidDataException error)
            {
                throw CreateUnreadableError(batches, $"a batch that cannot be read ({error.Message})");
            }
            if (!batch.IsEmpty)
            {
                cleaned.Append(batch);
            }

            if (abortedTransaction is { } indexEntry)
            {
                cleaned.Append(indexEntry);
            }
        }
    }

    private bool CanMergeSegment(Segment segment, CleanedSegment cleaned, long capacity)
    {
        var mergedBytes = (long)cleaned.Size + segment.Size;
        if (mergedBytes > Math.Min(log.Settings.SegmentBytes, capacity))
        {
            return false;
        }

        if (log.NextSegmentBase(segment.BaseOffset) is not { } endOffset || !cleaned.Segment.CanHold(endOffset - 1))
        {
            return false;
        }

        var maxOffsetEntries = log.Settings.SegmentIndexBytes / OffsetIndex.EntryBytes;
        var maxTimeEntries = (log.Settings.SegmentIndexBytes / TimeIndex.EntryBytes) - 1;
        return cleaned.Segment.Offsets.Count + segment.Offsets.Count < maxOffsetEntries
            && cleaned.Segment.Times.Count + segment.Times.Count < maxTimeEntries;
    }

    /// <returns>False if the log has deleted or truncated the segment.</returns>
    private bool TryReadSegment(Segment segment, long fromOffset, Action<BatchReader> action)
    {
        if (log.Segments.GetBounds(segment) is not { } bounds || !segment.TryAcquire())
        {
            return false;
        }

        try
        {
            // The reader validates each batch. Damage must be found now, because rewriting gives a batch a new CRC, and
            // merging segments hides offset gaps.
            using var batches = new BatchReader(bounds, log.LeaderEpochs, settings.IoBufferSize, throttle);
            if (fromOffset > segment.BaseOffset)
            {
                batches.Seek(fromOffset);
            }

            action(batches);
            if (batches.Fault is null)
            {
                return true;
            }

            if (log.Segments.WasTruncatedSince(cleanable.Truncations))
            {
                return false;
            }

            log.DamageDetector.MarkSuspect(segment);
            throw new UncleanableLogException($"There is {batches.FaultWithLocation}.");
        }
        catch (UncleanableLogException) when (log.Segments.WasTruncatedSince(cleanable.Truncations))
        {
            // The file was truncated during the read; it is not damaged.
            return false;
        }
        finally
        {
            log.Segments.Release(segment);
        }
    }
}

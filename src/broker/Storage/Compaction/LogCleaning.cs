using Milena.Model;

namespace Milena.Storage;

/// <summary>What a pass did.</summary>
/// <param name="Until">The log is compacted below this offset.</param>
/// <param name="IsWhole">False when the map was full before the end: the next pass goes on from there.</param>
internal readonly record struct CleaningReport(long Until, long BytesBefore, long BytesAfter, bool IsWhole);

/// <summary>One pass over one log: finds the newest offset of each key in the part that was never compacted, then writes all segments up to its end anew without the records that it outdates.</summary>
/// <remarks>
/// Offsets never move. Segments go in ascending order, so that a pass that ends early leaves no record alive whose tombstone is gone.
/// Neighbours are joined as long as the result stays below <c>segment.bytes</c>.
/// </remarks>
/// <param name="copiedOffset">A follower is still copying the log from there on: tombstones and markers that it has not come to stay.</param>
internal sealed class LogCleaning(
    Log log, Cleanable cleanable, CleanerSettings settings, CleanerThrottle throttle, long copiedOffset = long.MaxValue) : IDisposable
{
    // The old segments stay for file.delete.delay.ms, and appends go on.
    private const int SpacePerByte = 2;

    // Epochs ascend from 0, so that nothing ends where that one begins.
    private readonly HashSet<long> _epochStarts = [.. log.LeaderEpochs.Starts.Where(start => start.Epoch > 0).Select(start => start.StartOffset)];
    private readonly PooledBytes _read = new(settings.IoBufferSize);
    private readonly PooledBytes _written = new(settings.IoBufferSize);
    private long _bytesBefore;
    private long _bytesAfter;

    /// <returns>Null when the log has changed under the pass, and the rest is left to the next one.</returns>
    /// <exception cref="UncleanableLogException">Records are damaged.</exception>
    /// <exception cref="IOException">The disk does not take the new segments. The log goes on as it is, unless it has failed itself.</exception>
    public CleaningReport? Run()
    {
        var lastBatches = log.LastBatchesOfProducers();
        // A record goes for a newer one, or for the marker that commits or aborts: no power cut may take those back afterwards.
        log.Flush();
        var transactions = new CleanerTransactions(log.AbortedTransactions(0, cleanable.DirtyUntil));
        var mostKeys = cleanable.DirtyUntil - cleanable.DirtyFrom;
        using var map = new OffsetMap(settings.DedupeBufferSize / Math.Max(1, settings.Threads), settings.IoBufferLoadFactor, mostKeys, log.Environment.NextRandom());
        if (!TryFill(map, transactions)) return null;
        var until = map.LatestOffset + 1;
        // A tombstone outlives what it deletes by a pass at least, so that no copy that begins during a pass gets the one without the other.
        var purgesBelow = Math.Min(cleanable.DirtyFrom, copiedOffset);
        using var cleaner = new BatchCleaner(
            map, transactions, lastBatches, log.Environment.NowMs, log.Settings.DeleteRetentionMs, purgesBelow, log.PurgedOffset);
        ReadOnlySpan<Segment> left = log.SealedSegmentsBelow(until);
        while (left.Length > 0)
        {
            if (CleanSome(left, cleaner) is not (var done and > 0)) return null;
            left = left[done..];
        }
        return log.TryAdvanceCleanedOffset(until, cleanable.Truncations) ? new CleaningReport(until, _bytesBefore, _bytesAfter, until == cleanable.DirtyUntil) : null;
    }

    public void Dispose()
    {
        _read.Dispose();
        _written.Dispose();
    }

    /// <returns>False when the log has dropped a segment.</returns>
    private bool TryFill(OffsetMap map, CleanerTransactions transactions)
    {
        foreach (var segment in log.SealedSegmentsBelow(cleanable.DirtyUntil))
        {
            if (log.NextSegmentBase(segment.BaseOffset) <= cleanable.DirtyFrom) continue;
            var hasRoom = true;
            if (!TryRead(segment, cleanable.DirtyFrom, batches => hasRoom = AddTo(map, batches, transactions))) return false;
            if (!hasRoom) return true;
        }
        // The last offsets may have no records any more.
        map.LatestOffset = cleanable.DirtyUntil - 1;
        return true;
    }

    /// <returns>False when the map is full.</returns>
    private bool AddTo(OffsetMap map, WholeBatches batches, CleanerTransactions transactions)
    {
        while (batches.MoveNext())
        {
            ref readonly var header = ref batches.Header;
            if (header.BaseOffset >= cleanable.DirtyUntil) break;
            if (header.LastOffset < cleanable.DirtyFrom) continue;
            // What was aborted was never written, and outdates nothing.
            if (!header.IsControl && !transactions.IsAborted(header) && !TryAdd(map, header, batches)) return false;
            map.LatestOffset = header.LastOffset;
        }
        return true;
    }

    private bool TryAdd(OffsetMap map, in RecordBatchHeader header, WholeBatches batches)
    {
        var section = batches.Batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None) return TryAdd(map, header, section, batches);
        if (!Compression.TryDecompress(header.Codec, section, Compression.MaxDecompressedBound, out var unpacked, out var reason))
        {
            throw batches.Damaged($"a batch that cannot be unpacked ({reason})");
        }
        using (unpacked) return TryAdd(map, header, unpacked!.Span, batches);
    }

    private bool TryAdd(OffsetMap map, in RecordBatchHeader header, ReadOnlySpan<byte> section, WholeBatches batches)
    {
        var reader = new RecordReader(section);
        while (reader.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (offset < cleanable.DirtyFrom) continue;
            if (record.HasKey && !map.TryPut(record.Key, offset)) return false;
            map.LatestOffset = offset;
        }
        return reader.Failed ? throw batches.Damaged("a malformed record") : true;
    }

    /// <summary>Writes as many segments anew as one can hold, and puts it in their place.</summary>
    /// <returns>How many they were; 0 when the log has changed meanwhile.</returns>
    private int CleanSome(ReadOnlySpan<Segment> segments, BatchCleaner cleaner)
    {
        var usable = log.Environment.Disk.Space(log.Folder).UsableBytes;
        var room = usable / SpacePerByte;
        if (room < segments[0].Size) throw new IOException($"The disk has {usable} bytes left, and the new segment needs a multiple of {segments[0].Size}.");
        using var cleaned = new CleanedSegment(log.Environment, segments[0], log.Settings.IndexIntervalBytes, _written, throttle);
        var (count, before) = (0, 0L);
        do
        {
            var segment = segments[count++];
            before += segment.Size;
            if (!TryRead(segment, segment.BaseOffset, batches => Clean(batches, cleaned, cleaner))) return 0;
        }
        while (count < segments.Length && Fits(segments[count], cleaned, room));
        cleaned.Finish();
        log.RaisePurgedOffset(cleaner.PurgedOffset);
        if (!log.TryReplace(segments[..count], cleaned.Segment, cleanable.Truncations)) return 0;
        _bytesBefore += before;
        _bytesAfter += cleaned.Size;
        return count;
    }

    private void Clean(WholeBatches batches, CleanedSegment cleaned, BatchCleaner cleaner)
    {
        while (batches.MoveNext())
        {
            ReadOnlySpan<byte> batch;
            AbortedTransaction? abortion;
            try
            {
                // The last one of a segment keeps its place, so that no gap before the next segment looks like records that a crash took away; and the first one of a
                // leader epoch, by which followers, and this log after a crash, know where the epoch before it ended.
                var keepsPlace = batches.IsLast || _epochStarts.Contains(batches.Header.BaseOffset);
                batch = cleaner.Clean(batches.Header, batches.Batch, keepsPlace, out abortion);
            }
            catch (InvalidDataException error)
            {
                throw batches.Damaged($"a batch that cannot be read ({error.Message})");
            }
            if (!batch.IsEmpty) cleaned.Append(batch);
            if (abortion is { } ended) cleaned.Append(ended);
        }
    }

    private bool Fits(Segment segment, CleanedSegment cleaned, long room) =>
        (long)cleaned.Size + segment.Size <= Math.Min(log.Settings.SegmentBytes, room)
        && log.NextSegmentBase(segment.BaseOffset) is { } end && cleaned.Segment.CanHold(end - 1)
        && cleaned.Segment.Offsets.Count + segment.Offsets.Count < log.Settings.SegmentIndexBytes / OffsetIndex.EntryBytes
        && cleaned.Segment.Times.Count + segment.Times.Count < (log.Settings.SegmentIndexBytes / TimeIndex.EntryBytes) - 1;

    /// <returns>False when the log has dropped or cut the segment.</returns>
    private bool TryRead(Segment segment, long fromOffset, Action<WholeBatches> action)
    {
        if (!segment.TryAcquire()) return false;
        try
        {
            action(new WholeBatches(segment, segment.Offsets.Floor(fromOffset).Position, _read, settings.IoBufferSize, throttle));
            return true;
        }
        catch (UncleanableLogException) when (log.WasTruncatedSince(cleanable.Truncations))
        {
            // The file was cut while it was read, and is not damaged.
            return false;
        }
        finally
        {
            log.Release(segment);
        }
    }
}

using System.Runtime.CompilerServices;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Finds the records of a log by their timestamps. Lock-free and thread-safe.</summary>
internal sealed class TimestampSearch(
    LogFolder folder, LogSegments segments, LogOffsets offsets, LeaderEpochs epochs, DamageDetector damage)
{
    private const int ReadAheadBytes = 1 << 14;

    /// <inheritdoc cref="Log.FindByTimestamp"/>
    public TimestampOffset FindByTimestamp(long timestampMs, long maxOffsetExclusive) => folder.Guard(() =>
    {
        var startOffset = offsets.Start;
        foreach (var segment in segments.All)
        {
            if (segment.BaseOffset >= maxOffsetExclusive)
            {
                break;
            }

            var mayHoldRecord = segment.LargestTimestamp >= timestampMs || !segment.Damage.IsEmpty;
            if (!mayHoldRecord || !segment.TryAcquire())
            {
                continue;
            }

            try
            {
                var found = FindInVerifiedBatches(segment, startOffset, timestampMs);
                if (found.IsFound)
                {
                    return found.Offset < maxOffsetExclusive ? found : TimestampOffset.None;
                }
            }
            finally
            {
                segments.Release(segment);
            }
        }
        return TimestampOffset.None;
    });

    /// <inheritdoc cref="Log.FindMaxTimestamp"/>
    public TimestampOffset FindMaxTimestamp() => folder.Guard(() =>
    {
        var startOffset = offsets.Start;
        var latest = TimestampOffset.None;
        // The first segment in this order has the record, unless that record is below the log start offset. Then
        // continue until no remaining segment can have a larger timestamp.
        foreach (var segment in segments.All.OrderByDescending(segment => segment.LargestTimestamp))
        {
            if (segment.LargestTimestamp <= latest.TimestampMs)
            {
                break;
            }

            if (!segment.TryAcquire())
            {
                continue;
            }

            try
            {
                var found = FindMaxTimestampInSegment(segment, startOffset);
                if (found.TimestampMs > latest.TimestampMs)
                {
                    latest = found;
                }
            }
            finally
            {
                segments.Release(segment);
            }
        }
        return latest;
    });

    /// <returns>
    /// The first matching record. If the search hits a damaged batch, it returns that batch's offset, because the
    /// record may be in it. The client's fetch then gets the error.
    /// </returns>
    private TimestampOffset FindInVerifiedBatches(Segment segment, long fromOffset, long timestampMs)
    {
        if (segments.GetBounds(segment) is not { } bounds)
        {
            return ScanForTimestamp(segment, fromOffset, timestampMs, segment.BaseOffset);
        }

        var searchStartOffset = FindSearchStartOffset(bounds, timestampMs);
        using var reader = new BatchReader(bounds, epochs, ReadAheadBytes);
        reader.Seek(Math.Max(searchStartOffset, fromOffset));
        while (reader.MoveNext())
        {
            if (!MayHoldRecord(reader.Header, fromOffset, timestampMs))
            {
                continue;
            }

            if (FindInBatch(reader.Batch, reader.Header, fromOffset, timestampMs) is { IsFound: true } found)
            {
                return found;
            }
        }
        if (reader.Fault is null)
        {
            return TimestampOffset.None;
        }

        damage.MarkSuspectIfDamageIsNew(segment, reader);
        var offset = Math.Max(reader.NextOffset, fromOffset);
        return new TimestampOffset(timestampMs, offset, epochs.EpochOf(offset) ?? -1);
    }

    /// <summary>The offset from the time index if its batch confirms it; otherwise the segment's base offset.</summary>
    private long FindSearchStartOffset(in SegmentBounds bounds, long timestampMs)
    {
        var segment = bounds.Segment;
        if (segment.Times.Floor(timestampMs) is not { } entry)
        {
            return segment.BaseOffset;
        }

        var hasBatch = segment.TryLocate(entry.Offset, bounds.Size, out _, out var header);
        if (hasBatch && header.MaxTimestamp == entry.Timestamp)
        {
            return entry.Offset;
        }

        if (entry.Offset < bounds.EndOffset)
        {
            damage.MarkSuspect(segment);
        }

        return segment.BaseOffset;
    }

    private static bool MayHoldRecord(in RecordBatchHeader header, long fromOffset, long timestampMs) =>
        header.RecordCount != 0 && header.MaxTimestamp >= timestampMs && header.LastOffset >= fromOffset;

    // Skips batches by the maximum timestamp in their header. Only a batch that may hold the record is read and
    // decompressed.
    [SkipLocalsInit]
    private static TimestampOffset ScanForTimestamp(Segment segment, long fromOffset, long timestampMs, long startAt)
    {
        var end = segment.Size;
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        segment.TryFindStart(Math.Max(startAt, segment.BaseOffset), end, out var position, out _);
        var scanner = new BatchScanner(segment.File, Math.Min(position, end), end, buffer);
        while (scanner.MoveNext())
        {
            if (!MayHoldRecord(scanner.Header, fromOffset, timestampMs))
            {
                continue;
            }

            var found = ReadAndSearchBatch(
                FindFirstRecord, segment, scanner.Header, scanner.Position, fromOffset, timestampMs);
            if (found.IsFound)
            {
                return found;
            }
        }
        return TimestampOffset.None;
    }

    private static TimestampOffset FindMaxTimestampInSegment(Segment segment, long fromOffset)
    {
        if (segment.OffsetOfLargestTimestamp < fromOffset)
        {
            return ScanForMaxTimestamp(segment, fromOffset);
        }

        // This search can fail in two cases. The index has the batch's last offset, but the record may be earlier in
        // the batch and below the log start offset. Or the batch is indexed but not yet visible to readers.
        var found = ScanForTimestamp(segment, fromOffset, segment.LargestTimestamp, segment.OffsetOfLargestTimestamp);
        return found.IsFound ? found : ScanForMaxTimestamp(segment, fromOffset);
    }

    // Reads every batch header from the log start offset on, because the time index holds only timestamps that exceed
    // all earlier ones.
    [SkipLocalsInit]
    private static TimestampOffset ScanForMaxTimestamp(Segment segment, long fromOffset)
    {
        var end = segment.Size;
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        segment.TryFindStart(Math.Max(fromOffset, segment.BaseOffset), end, out var position, out _);
        var scanner = new BatchScanner(segment.File, Math.Min(position, end), end, buffer);
        var latest = TimestampOffset.None;
        (RecordBatchHeader Header, int Position)? latestBatch = null;
        while (scanner.MoveNext())
        {
            var header = scanner.Header;

            // Compaction leaves empty batches that keep their old timestamp.
            if (header.LastOffset < fromOffset || header.RecordCount == 0)
            {
                continue;
            }

            var maxTimestampSoFar = latestBatch?.Header.MaxTimestamp ?? latest.TimestampMs;
            if (header.MaxTimestamp <= maxTimestampSoFar)
            {
                continue;
            }

            if (header.BaseOffset >= fromOffset)
            {
                latestBatch = (header, scanner.Position);
            }
            else
            {
                // The log starts inside this batch. The header's timestamp may belong to a record below the start, so
                // read the records.
                latest = ReadAndSearchBatch(
                    FindLatestRecord, segment, header, scanner.Position, fromOffset, header.MaxTimestamp);
            }
        }

        if (latestBatch is not { } found)
        {
            return latest;
        }

        return ReadAndSearchBatch(
            FindFirstRecord, segment, found.Header, found.Position, fromOffset, found.Header.MaxTimestamp);
    }

    private delegate TimestampOffset RecordChoice(
        ReadOnlySpan<byte> records, in RecordBatchHeader header, long fromOffset, long timestampMs);

    private static TimestampOffset ReadAndSearchBatch(
        RecordChoice findRecord,
        Segment segment,
        in RecordBatchHeader header,
        int position,
        long fromOffset,
        long timestampMs)
    {
        // All records of such a batch have the append time, so the batch need not be read.
        if (header.TimestampType == TimestampType.LogAppendTime)
        {
            return SearchBatch(findRecord, [], header, fromOffset, timestampMs);
        }

        var bytes = BytePool.Rent(header.SizeInBytes);
        try
        {
            var batch = bytes.AsSpan(0, header.SizeInBytes);
            var bytesRead = segment.File.Read(position, batch);
            if (bytesRead != batch.Length)
            {
                return TimestampOffset.None;
            }

            return SearchBatch(findRecord, batch, header, fromOffset, timestampMs);
        }
        finally
        {
            BytePool.Return(bytes);
        }
    }

    public static TimestampOffset FindInBatch(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, long fromOffset, long timestampMs) =>
        SearchBatch(FindFirstRecord, batch, header, fromOffset, timestampMs);

    public static TimestampOffset FindLatestInBatch(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, long fromOffset) =>
        SearchBatch(FindLatestRecord, batch, header, fromOffset, header.MaxTimestamp);

    private static TimestampOffset SearchBatch(
        RecordChoice findRecord,
        ReadOnlySpan<byte> batch,
        in RecordBatchHeader header,
        long fromOffset,
        long timestampMs)
    {
        if (header.TimestampType == TimestampType.LogAppendTime)
        {
            return new TimestampOffset(
                header.MaxTimestamp, Math.Max(fromOffset, header.BaseOffset), header.LeaderEpoch);
        }
        var records = batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None)
        {
            return findRecord(records, header, fromOffset, timestampMs);
        }

        var bound = Compression.DecompressedBound(records.Length);
        if (!Compression.TryDecompress(header.Codec, records, bound, out var unpacked, out _))
        {
            return TimestampOffset.None;
        }

        using (unpacked) return findRecord(unpacked!.Span, header, fromOffset, timestampMs);
    }

    private static TimestampOffset FindFirstRecord(
        ReadOnlySpan<byte> records, in RecordBatchHeader header, long fromOffset, long timestampMs)
    {
        var reader = new RecordReader(records);
        while (reader.TryRead(out var record))
        {
            var timestamp = header.BaseTimestamp + record.TimestampDelta;
            var offset = header.BaseOffset + record.OffsetDelta;
            if (timestamp >= timestampMs && offset >= fromOffset)
            {
                return new TimestampOffset(timestamp, offset, header.LeaderEpoch);
            }
        }
        return TimestampOffset.None;
    }

    private static TimestampOffset FindLatestRecord(
        ReadOnlySpan<byte> records, in RecordBatchHeader header, long fromOffset, long maxTimestampMs)
    {
        var latest = TimestampOffset.None;
        var reader = new RecordReader(records);
        while (latest.TimestampMs < maxTimestampMs && reader.TryRead(out var record))
        {
            var timestamp = header.BaseTimestamp + record.TimestampDelta;
            var offset = header.BaseOffset + record.OffsetDelta;
            if (timestamp > latest.TimestampMs && offset >= fromOffset)
            {
                latest = new TimestampOffset(timestamp, offset, header.LeaderEpoch);
            }
        }
        return latest;
    }
}

using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Finds the records of a log by their timestamps. Lock-free and thread-safe.</summary>
internal sealed class TimestampSearch(LogFolder folder, LogSegments segments, LogOffsets offsets, LeaderEpochs epochs, DamageDetector damage)
{
    /// <inheritdoc cref="Log.FindByTimestamp"/>
    public TimestampOffset FindByTimestamp(long timestampMs, long maxOffsetExclusive) => folder.Guard(() =>
    {
        var startOffset = offsets.Start;
        foreach (var segment in segments.All)
        {
            if (segment.BaseOffset >= maxOffsetExclusive) break;
            if ((segment.LargestTimestamp < timestampMs && segment.Damage.IsEmpty) || !segment.TryAcquire()) continue;
            try
            {
                var found = FindChecked(segment, startOffset, timestampMs);
                if (found.IsFound) return found.Offset < maxOffsetExclusive ? found : TimestampOffset.None;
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
        // The first segment in this order has the record, unless that record is below the log start offset. Then continue until no remaining segment
        // can have a larger timestamp.
        foreach (var segment in segments.All.OrderByDescending(segment => segment.LargestTimestamp))
        {
            if (segment.LargestTimestamp <= latest.TimestampMs) break;
            if (!segment.TryAcquire()) continue;
            try
            {
                var found = FindLatestIn(segment, startOffset);
                if (found.TimestampMs > latest.TimestampMs) latest = found;
            }
            finally
            {
                segments.Release(segment);
            }
        }
        return latest;
    });

    /// <returns>The offset of a damaged batch if the search meets one: the record may be there, and the client's fetch then gets the error.</returns>
    private TimestampOffset FindChecked(Segment segment, long fromOffset, long timestampMs)
    {
        if (segments.BoundsOf(segment) is not { } bounds) return FindIn(segment, fromOffset, timestampMs, segment.BaseOffset);
        var startAt = segment.BaseOffset;
        if (segment.Times.Floor(timestampMs) is { } entry)
        {
            if (segment.TryLocate(entry.Offset, bounds.Size, out _, out var header) && header.MaxTimestamp == entry.Timestamp) startAt = entry.Offset;
            else if (entry.Offset < bounds.EndOffset) damage.Suspect(segment);
        }
        using var reader = new BatchReader(bounds, epochs, readBytes: 1 << 14);
        reader.Seek(Math.Max(startAt, fromOffset));
        while (reader.MoveNext())
        {
            if (reader.Header.RecordCount == 0 || reader.Header.MaxTimestamp < timestampMs || reader.Header.LastOffset < fromOffset) continue;
            if (FindInBatch(reader.Batch, reader.Header, fromOffset, timestampMs) is { IsFound: true } found) return found;
        }
        if (reader.Fault is null) return TimestampOffset.None;
        damage.SuspectIfNew(segment, reader);
        var offset = Math.Max(reader.NextOffset, fromOffset);
        return new TimestampOffset(timestampMs, offset, epochs.EpochOf(offset) ?? -1);
    }

    // Skips batches by the maximum timestamp in their header. Only a batch that may hold the record is read and decompressed.
    [SkipLocalsInit]
    private static TimestampOffset FindIn(Segment segment, long fromOffset, long timestampMs, long startAt)
    {
        var end = segment.Size;
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        segment.TryFindStart(Math.Max(startAt, segment.BaseOffset), end, out var position, out _);
        var scanner = new BatchScanner(segment.File, Math.Min(position, end), end, buffer);
        while (scanner.MoveNext())
        {
            if (scanner.Header.RecordCount == 0 || scanner.Header.MaxTimestamp < timestampMs || scanner.Header.LastOffset < fromOffset) continue;
            if (Choose(FirstAt, segment, scanner.Header, scanner.Position, fromOffset, timestampMs) is { IsFound: true } found) return found;
        }
        return TimestampOffset.None;
    }

    private static TimestampOffset FindLatestIn(Segment segment, long fromOffset)
    {
        if (segment.OffsetOfLargestTimestamp < fromOffset) return SearchLatestIn(segment, fromOffset);
        // This search can fail in two cases. The index has the batch's last offset, but the record may be earlier in the batch and below the log
        // start offset. Or the batch is indexed but not yet visible to readers.
        var found = FindIn(segment, fromOffset, segment.LargestTimestamp, segment.OffsetOfLargestTimestamp);
        return found.IsFound ? found : SearchLatestIn(segment, fromOffset);
    }

    // Reads every batch header from the log start offset on, because the time index holds only timestamps that exceed all earlier ones.
    [SkipLocalsInit]
    private static TimestampOffset SearchLatestIn(Segment segment, long fromOffset)
    {
        var end = segment.Size;
        Span<byte> buffer = stackalloc byte[BatchScanner.BufferBytes];
        segment.TryFindStart(Math.Max(fromOffset, segment.BaseOffset), end, out var position, out _);
        var scanner = new BatchScanner(segment.File, Math.Min(position, end), end, buffer);
        var latest = TimestampOffset.None;
        (RecordBatchHeader Header, int Position)? batch = null;
        while (scanner.MoveNext())
        {
            // Compaction leaves empty batches that keep their old timestamp.
            if (scanner.Header.LastOffset < fromOffset || scanner.Header.RecordCount == 0) continue;
            if (scanner.Header.MaxTimestamp <= (batch?.Header.MaxTimestamp ?? latest.TimestampMs)) continue;
            // If the log starts inside a batch, the header's timestamp may belong to a record below the start, so read the records.
            if (scanner.Header.BaseOffset >= fromOffset) batch = (scanner.Header, scanner.Position);
            else latest = Choose(Latest, segment, scanner.Header, scanner.Position, fromOffset, scanner.Header.MaxTimestamp);
        }
        return batch is { } found ? Choose(FirstAt, segment, found.Header, found.Position, fromOffset, found.Header.MaxTimestamp) : latest;
    }

    private delegate TimestampOffset RecordChoice(ReadOnlySpan<byte> records, in RecordBatchHeader header, long fromOffset, long timestampMs);

    private static TimestampOffset Choose(
        RecordChoice choice, Segment segment, in RecordBatchHeader header, int position, long fromOffset, long timestampMs)
    {
        // All records of such a batch have the append time, so the batch need not be read.
        if (header.TimestampType == TimestampType.LogAppendTime) return ChooseIn(choice, [], header, fromOffset, timestampMs);
        var bytes = BytePool.Rent(header.SizeInBytes);
        try
        {
            var batch = bytes.AsSpan(0, header.SizeInBytes);
            return segment.File.Read(position, batch) == batch.Length
                ? ChooseIn(choice, batch, header, fromOffset, timestampMs)
                : TimestampOffset.None;
        }
        finally
        {
            BytePool.Return(bytes);
        }
    }

    public static TimestampOffset FindInBatch(ReadOnlySpan<byte> batch, in RecordBatchHeader header, long fromOffset, long timestampMs) =>
        ChooseIn(FirstAt, batch, header, fromOffset, timestampMs);

    private static TimestampOffset ChooseIn(
        RecordChoice choice, ReadOnlySpan<byte> batch, in RecordBatchHeader header, long fromOffset, long timestampMs)
    {
        if (header.TimestampType == TimestampType.LogAppendTime)
        {
            return new TimestampOffset(header.MaxTimestamp, Math.Max(fromOffset, header.BaseOffset), header.LeaderEpoch);
        }
        var records = batch[RecordBatchHeader.Size..];
        if (header.Codec == CompressionCodec.None) return choice(records, header, fromOffset, timestampMs);
        var bound = Compression.DecompressedBound(records.Length);
        if (!Compression.TryDecompress(header.Codec, records, bound, out var unpacked, out _)) return TimestampOffset.None;
        using (unpacked) return choice(unpacked!.Span, header, fromOffset, timestampMs);
    }

    private static TimestampOffset FirstAt(ReadOnlySpan<byte> records, in RecordBatchHeader header, long fromOffset, long timestampMs)
    {
        var reader = new RecordReader(records);
        while (reader.TryRead(out var record))
        {
            var timestamp = header.BaseTimestamp + record.TimestampDelta;
            var offset = header.BaseOffset + record.OffsetDelta;
            if (timestamp >= timestampMs && offset >= fromOffset) return new TimestampOffset(timestamp, offset, header.LeaderEpoch);
        }
        return TimestampOffset.None;
    }

    private static TimestampOffset Latest(ReadOnlySpan<byte> records, in RecordBatchHeader header, long fromOffset, long maxTimestampMs)
    {
        var latest = TimestampOffset.None;
        var reader = new RecordReader(records);
        while (latest.TimestampMs < maxTimestampMs && reader.TryRead(out var record))
        {
            var timestamp = header.BaseTimestamp + record.TimestampDelta;
            var offset = header.BaseOffset + record.OffsetDelta;
            if (timestamp > latest.TimestampMs && offset >= fromOffset) latest = new TimestampOffset(timestamp, offset, header.LeaderEpoch);
        }
        return latest;
    }
}

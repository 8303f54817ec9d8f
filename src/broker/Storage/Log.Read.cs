using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

public sealed partial class Log
{
    /// <summary>Reads bytes of one segment, starting at the batch that holds <paramref name="offset"/>. Lock-free and thread-safe.</summary>
    /// <remarks>Each whole batch is checked first: most clients check no CRC, and none can notice a changed offset.</remarks>
    /// <param name="maxOffsetExclusive">No batch from this offset on is returned: the high watermark, the last stable or the log end offset.</param>
    /// <param name="maxBytes">The last batch may be cut to fit, as clients expect; the first one never is.</param>
    /// <param name="atLeastOneBatch">Whether a first batch above <paramref name="maxBytes"/> is returned whole, or not at all (KIP-74).</param>
    /// <returns>
    /// Null if there are no bytes. <see cref="LogReadInfo.Error"/> is then none, <see cref="ErrorCode.OffsetOutOfRange"/>,
    /// <see cref="ErrorCode.CorruptMessage"/> if the file holds no valid batch there, or <see cref="ErrorCode.NotLeaderOrFollower"/> if the
    /// log was closed meanwhile.
    /// </returns>
    public LogSlice? Read(long offset, long maxOffsetExclusive, int maxBytes, bool atLeastOneBatch, out LogReadInfo info)
    {
        info = default;
        LogSlice? slice = null;
        if (!Volatile.Read(ref _closed))
        {
            if (Failure is LogIOException failure) throw failure;
            if (!_readSinceEviction) _readSinceEviction = true;
            try
            {
                slice = ReadUnguarded(new ReadRange(offset, maxOffsetExclusive, maxBytes, atLeastOneBatch), out info);
            }
            catch (Exception error) when (error.IsDiskError())
            {
                // If the log was closed meanwhile, the error is no disk failure: a closed log refuses to open its files.
                if (!Volatile.Read(ref _closed)) throw Fail(error);
            }
        }
        // A log that was closed during the read has no readable segments. Report an error, so that this is not mistaken for the log's end.
        if (slice is null && Volatile.Read(ref _closed))
        {
            info = new LogReadInfo(ErrorCode.NotLeaderOrFollower, new LogPosition(offset, -1, -1), 0, LogStartOffset, LogEndOffset);
        }
        return slice;
    }

    /// <summary>Bytes between two offsets, counted up to <paramref name="limit"/>. The records are not read.</summary>
    public long BytesBetween(long offset, long maxOffsetExclusive, long limit = long.MaxValue)
    {
        if (offset < LogStartOffset || offset >= maxOffsetExclusive) return 0;
        var segments = Segments;
        long bytes = 0;
        for (var i = FloorSegment(segments, offset); i < segments.Length && segments[i].BaseOffset < maxOffsetExclusive && bytes < limit; i++)
        {
            var bounds = BoundsOf(segments, i);
            bytes += Math.Max(0, PositionOf(bounds, maxOffsetExclusive) - PositionOf(bounds, offset));
        }
        return bytes;
    }

    private int PositionOf(in SegmentBounds bounds, long offset)
    {
        if (offset >= bounds.EndOffset) return bounds.Size;
        if (offset <= bounds.Segment.BaseOffset || !bounds.Segment.TryAcquire()) return 0;
        try
        {
            bounds.Segment.TryLocate(offset, bounds.Size, out var position, out _);
            return position;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw Fail(error);
        }
        finally
        {
            Release(bounds.Segment);
        }
    }

    /// <summary>The aborted transactions that a READ_COMMITTED reader of these offsets has to skip.</summary>
    /// <exception cref="LogIOException">The disk failed, an index is damaged, or the log was closed or these records were deleted.</exception>
    public ImmutableArray<AbortedTransaction> AbortedTransactions(long fromOffset, long toExclusive)
    {
        var found = ImmutableArray.CreateBuilder<AbortedTransaction>();
        var segments = Segments;
        for (var i = FloorSegment(segments, fromOffset); i < segments.Length; i++)
        {
            if (!FindAborted(segments[i], fromOffset, toExclusive, found)) break;
        }
        return found.ToImmutable();
    }

    private bool FindAborted(Segment segment, long fromOffset, long toExclusive, ImmutableArray<AbortedTransaction>.Builder found)
    {
        // Fail instead of skipping the segment: omitting an aborted transaction would show its records to the consumer.
        if (!segment.TryAcquire())
        {
            throw new LogIOException(
                $"The records of {TopicPartition} from {segment.BaseOffset} on are deleted.", new ObjectDisposedException(segment.Path));
        }
        try
        {
            return segment.Transactions.Find(fromOffset, toExclusive, found);
        }
        catch (InvalidDataException error)
        {
            if (!segment.IsDamaged) Suspect(segment);
            throw new LogIOException(error.Message, error);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw Fail(error);
        }
        finally
        {
            Release(segment);
        }
    }

    private LogSlice? ReadUnguarded(ReadRange range, out LogReadInfo info)
    {
        var offset = range.Offset;
        while (true)
        {
            var truncations = Truncations;
            var segments = Segments;
            var startOffset = LogStartOffset;
            var active = BoundsOf(segments, segments.Length - 1);
            var inRange = offset >= startOffset && offset <= active.EndOffset;
            info = new LogReadInfo(
                inRange ? ErrorCode.None : ErrorCode.OffsetOutOfRange, new LogPosition(offset, -1, -1), 0, startOffset, active.EndOffset);
            var max = Math.Min(range.MaxOffset, active.EndOffset);
            if (!inRange || offset >= max) return null;
            for (var i = FloorSegment(segments, offset); ; i++)
            {
                if (i == segments.Length || segments[i].BaseOffset >= max) return null;
                var bounds = i < segments.Length - 1 ? BoundsOf(segments, i) : active;
                if (!bounds.Segment.TryAcquire())
                {
                    // Retention or the cleaner has just removed the segment, or the log is closed.
                    if (ReferenceEquals(segments, Segments)) return null;
                    break;
                }
                LogSlice? slice = null;
                try
                {
                    slice = SliceOf(bounds, range with { MaxOffset = max }, ref info);
                }
                finally
                {
                    if (slice is null) Release(bounds.Segment);
                }
                // After a concurrent truncation, other records may have replaced those that were looked for.
                if (info.Error != ErrorCode.None && WasTruncatedSince(truncations)) break;
                if (info.Error != ErrorCode.None || info.FirstBatchBytes > 0) return slice;
            }
        }
    }

    // The caller holds the segment. A returned slice takes over that hold.
    private LogSlice? SliceOf(in SegmentBounds bounds, in ReadRange range, ref LogReadInfo info)
    {
        var (segment, offset) = (bounds.Segment, range.Offset);
        if (segment.IsDamagedAt(offset))
        {
            info = info with { Error = ErrorCode.CorruptMessage };
            return null;
        }
        using var reader = new BatchReader(bounds, LeaderEpochs, Math.Clamp(range.MaxBytes, BatchScanner.BufferBytes, 1 << 18));
        if (!reader.Seek(offset) && !segment.IsDamaged) Suspect(segment);
        // Do not read a batch that will not be returned.
        if (!range.AtLeastOneBatch && reader.TryPeek(out var first) && first.LastOffset >= offset && first.SizeInBytes > range.MaxBytes)
        {
            info = info with { FirstBatchBytes = first.SizeInBytes };
            return null;
        }
        do
        {
            if (reader.MoveNext()) continue;
            if (reader.Fault is null) return null;
            NoteFault(segment, reader);
            info = info with { Error = ErrorCode.CorruptMessage };
            return null;
        }
        while (reader.Header.LastOffset < offset);
        var start = reader.Position;
        if (reader.Header.BaseOffset >= range.MaxOffset) return null;
        info = info with { Start = new(reader.Header.BaseOffset, segment.BaseOffset, start), FirstBatchBytes = reader.Header.SizeInBytes };
        // A consumer that gets only a piece of a partition's first batch takes the batch for unreadable, and fails.
        if (!range.AtLeastOneBatch && info.FirstBatchBytes > range.MaxBytes) return null;
        while (reader.NextOffset < range.MaxOffset)
        {
            if (reader.TryPeek(out var next) && next.BaseOffset >= range.MaxOffset && next.BaseOffset < bounds.EndOffset) break;
            if (reader.TryPeek(out next) && (long)reader.Next - start + next.SizeInBytes > range.MaxBytes)
                return new LogSlice(this, segment, start, Math.Max(range.MaxBytes, reader.Next - start));
            if (!reader.MoveNext()) break;
        }
        if (reader.Fault is not null)
        {
            NoteFault(segment, reader);
            info = info with { EndsAtDamage = true };
        }
        return new LogSlice(this, segment, start, reader.Next - start);
    }

    private void NoteFault(Segment segment, BatchReader reader)
    {
        if (!segment.Damage.Any(known => known.Position <= reader.Next && reader.Next <= known.ResumePosition)) Suspect(segment);
    }

    /// <summary>The end offset of the segment that holds the given offset.</summary>
    /// <returns>Null for the active segment.</returns>
    public long? NextSegmentBase(long baseOffset)
    {
        foreach (var segment in Segments)
        {
            if (segment.BaseOffset > baseOffset) return segment.BaseOffset;
        }
        return null;
    }

    private static int FloorSegment(Segment[] segments, long offset)
    {
        int low = 0, high = segments.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (segments[middle].BaseOffset <= offset) low = middle + 1;
            else high = middle - 1;
        }
        return Math.Max(high, 0);
    }

    /// <param name="MaxOffset">Exclusive.</param>
    private readonly record struct ReadRange(long Offset, long MaxOffset, int MaxBytes, bool AtLeastOneBatch);
}

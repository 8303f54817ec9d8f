using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

public sealed partial class Log
{
    /// <summary>Reads bytes of one segment, starting at the batch that holds <paramref name="offset"/>. Lock-free and thread-safe.</summary>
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
                slice = ReadUnguarded(offset, maxOffsetExclusive, maxBytes, atLeastOneBatch, out info);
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

    /// <summary>Bytes between two offsets, counted up to <paramref name="limit"/>: for a fetch that waits for <c>min.bytes</c>.</summary>
    public long BytesBetween(long offset, long maxOffsetExclusive, long limit = long.MaxValue)
    {
        long bytes = 0;
        while (offset < maxOffsetExclusive && bytes < limit)
        {
            using var slice = Read(offset, maxOffsetExclusive, int.MaxValue, atLeastOneBatch: true, out var info);
            if (slice is null) break;
            bytes += slice.Length;
            offset = NextSegmentBase(info.Start.SegmentBaseOffset) ?? maxOffsetExclusive;
        }
        return bytes;
    }

    /// <summary>The aborted transactions that a READ_COMMITTED reader of these offsets has to skip.</summary>
    /// <exception cref="LogIOException">The disk failed, or meanwhile the log was closed or these records were deleted.</exception>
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
        catch (Exception error) when (error.IsDiskError())
        {
            throw Fail(error);
        }
        finally
        {
            Release(segment);
        }
    }

    private LogSlice? ReadUnguarded(long offset, long maxOffsetExclusive, int maxBytes, bool atLeastOneBatch, out LogReadInfo info)
    {
        while (true)
        {
            var truncations = Volatile.Read(ref _truncations);
            var segments = Segments;
            var startOffset = LogStartOffset;
            // Read the size before the end offset; see Publish.
            var activeSize = segments[^1].Size;
            var endOffset = LogEndOffset;
            var inRange = offset >= startOffset && offset <= endOffset;
            info = new LogReadInfo(
                inRange ? ErrorCode.None : ErrorCode.OffsetOutOfRange, new LogPosition(offset, -1, -1), 0, startOffset, endOffset);
            var max = Math.Min(maxOffsetExclusive, endOffset);
            if (!inRange || offset >= max) return null;
            var retry = false;
            for (var i = FloorSegment(segments, offset); i < segments.Length; i++)
            {
                var segment = segments[i];
                if (segment.BaseOffset >= max) return null;
                if (!segment.TryAcquire())
                {
                    // Retention has just deleted the segment. Retry, because the segment list and perhaps the log start offset have changed.
                    retry = true;
                    break;
                }
                var limit = i < segments.Length - 1 ? segments[i + 1].BaseOffset : endOffset;
                var end = i < segments.Length - 1 ? segment.Size : activeSize;
                LogSlice? slice = null;
                try
                {
                    slice = SliceOf(segment, offset, max, max >= limit, end, maxBytes, atLeastOneBatch, ref info);
                    if (slice is not null) return slice;
                    if (info.FirstBatchBytes > 0) return null;
                    if (info.Error != ErrorCode.None)
                    {
                        // Retry after a concurrent truncation: other records may have replaced those that were looked for.
                        retry = truncations != Volatile.Read(ref _truncations);
                        break;
                    }
                }
                finally
                {
                    if (slice is null) Release(segment);
                }
            }
            if (!retry || ReferenceEquals(segments, Segments)) return null;
        }
    }

    // The caller holds the segment. A returned slice takes over that hold.
    private LogSlice? SliceOf(
        Segment segment, long offset, long max, bool all, int end, int maxBytes, bool atLeastOneBatch, ref LogReadInfo info)
    {
        if (!segment.TryLocate(offset, end, out var position, out var header))
        {
            // Report damage, because continuing in the next segment would skip records. Bytes that a concurrent truncation removed are no damage.
            if (position < end && segment.Size >= end) info = info with { Error = ErrorCode.CorruptMessage };
            return null;
        }
        if (header.BaseOffset >= max) return null;
        if (!all) segment.TryLocate(max, end, out end, out _);
        info = info with
        {
            Start = new LogPosition(header.BaseOffset, segment.BaseOffset, position),
            FirstBatchBytes = header.SizeInBytes,
        };
        // A consumer that gets only a piece of a partition's first batch takes the batch for unreadable, and fails.
        if (header.SizeInBytes > maxBytes && !atLeastOneBatch) return null;
        return new LogSlice(this, segment, position, Math.Min(end - position, Math.Max(maxBytes, header.SizeInBytes)));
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
}

using System.Collections.Immutable;
using Milena.Model;

namespace Milena.Storage;

/// <summary>Reads the batches and aborted transactions of a log by their offsets. Lock-free and thread-safe.</summary>
internal sealed class LogReader(
    LogFolder folder,
    LogSegments segments,
    LogOffsets offsets,
    LeaderEpochs epochs,
    DamageDetector damage,
    PageCacheEvictor evictor)
{
    private const int MaxBufferBytes = 1 << 18;

    /// <summary>A slice keeps a buffer up to this size, so that the checked bytes are not read again.</summary>
    private const int MaxRetainedBufferBytes = 1 << 16;

    /// <summary>
    /// The read-ahead for reads with a record limit. Such reads usually end far below their byte limit.
    /// </summary>
    private const int RecordLimitedBufferBytes = 1 << 15;

    /// <inheritdoc cref="Log.Read"/>
    public LogSlice? Read(
        long offset, long maxOffsetExclusive, int maxBytes, bool atLeastOneBatch, out LogReadInfo info) =>
        Read(new ReadRange(offset, maxOffsetExclusive, maxBytes, atLeastOneBatch), out info);

    /// <inheritdoc cref="Log.ReadForFetch"/>
    public LogSlice? ReadForFetch(
        long offset, long maxOffsetExclusive, int maxBytes, bool atLeastOneBatch, out LogReadInfo info)
    {
        var range = new ReadRange(offset, maxOffsetExclusive, maxBytes, atLeastOneBatch)
        {
            SharesChecks = maxBytes > RecentChecks.MinBytes,
        };
        return Read(range, out info);
    }

    /// <inheritdoc cref="Log.ReadWholeBatches"/>
    public LogSlice? ReadWholeBatches(
        long offset,
        long maxOffsetExclusive,
        int maxBytes,
        long? maxRecords,
        bool atLeastOneBatch,
        out LogReadInfo info) =>
        Read(new ReadRange(
            offset, maxOffsetExclusive, maxBytes, atLeastOneBatch, MayCutLastBatch: false, maxRecords), out info);

    /// <inheritdoc cref="Log.Measure"/>
    public LogExtent? Measure(long offset, long maxOffsetExclusive, LogExtent? previous)
    {
        if (folder.IsClosed || folder.Failure is not null || offset < offsets.Start)
        {
            return null;
        }

        var allSegments = segments.All;
        var bounds = segments.BoundsOf(allSegments, LogSegments.FindFloorIndex(allSegments, offset));
        if (maxOffsetExclusive > bounds.EndOffset || bounds.Segment.IsDamagedAt(offset) || !bounds.Segment.TryAcquire())
        {
            return null;
        }

        try
        {
            return LogExtent.Measure(bounds, offset, maxOffsetExclusive, previous);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            if (folder.IsClosed)
            {
                return null;
            }

            throw folder.Fail(error);
        }
        finally
        {
            segments.Release(bounds.Segment);
        }
    }

    private LogSlice? Read(in ReadRange range, out LogReadInfo info)
    {
        info = default;
        LogSlice? slice = null;
        if (!folder.IsClosed)
        {
            if (folder.Failure is { } failure)
            {
                throw failure;
            }

            evictor.OnRead();
            try
            {
                slice = ReadFromSegments(range, out info);
            }
            catch (Exception error) when (error.IsDiskError())
            {
                // If the log was closed meanwhile, the error is no disk failure: a closed log does not open its files.
                if (!folder.IsClosed)
                {
                    throw folder.Fail(error);
                }
            }
        }
        // A log that was closed during the read has no readable segments. Report an error, so that this is not mistaken
        // for the log's end.
        if (slice is null && folder.IsClosed)
        {
            info = CreateEmptyReadInfo(ErrorCode.NotLeaderOrFollower, range.Offset, offsets.Start, offsets.End);
        }
        return slice;
    }

    private static LogReadInfo CreateEmptyReadInfo(ErrorCode error, long offset, long logStartOffset, long logEndOffset)
    {
        var start = new LogPosition(offset, SegmentBaseOffset: -1, Position: -1);
        return new LogReadInfo(error, start, FirstBatchBytes: 0, logStartOffset, logEndOffset);
    }

    public long BytesBetween(long offset, long maxOffsetExclusive, long limit)
    {
        if (offset < offsets.Start || offset >= maxOffsetExclusive)
        {
            return 0;
        }

        var allSegments = segments.All;
        long bytes = 0;
        for (var i = LogSegments.FindFloorIndex(allSegments, offset); i < allSegments.Length && bytes < limit; i++)
        {
            if (allSegments[i].BaseOffset >= maxOffsetExclusive)
            {
                break;
            }

            var bounds = segments.BoundsOf(allSegments, i);
            bytes += Math.Max(0, FindPosition(bounds, maxOffsetExclusive) - FindPosition(bounds, offset));
        }
        return bytes;
    }

    private int FindPosition(in SegmentBounds bounds, long offset)
    {
        if (offset >= bounds.EndOffset)
        {
            return bounds.Size;
        }

        if (offset <= bounds.Segment.BaseOffset || !bounds.Segment.TryAcquire())
        {
            return 0;
        }

        try
        {
            bounds.Segment.TryLocate(offset, bounds.Size, out var position, out _);
            return position;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw folder.Fail(error);
        }
        finally
        {
            segments.Release(bounds.Segment);
        }
    }

    public ImmutableArray<AbortedTransaction> AbortedTransactions(long fromOffset, long toExclusive)
    {
        var found = ImmutableArray.CreateBuilder<AbortedTransaction>();
        var allSegments = segments.All;
        for (var i = LogSegments.FindFloorIndex(allSegments, fromOffset); i < allSegments.Length; i++)
        {
            var mayHaveMore = CollectAbortedTransactions(allSegments[i], fromOffset, toExclusive, found);
            if (!mayHaveMore)
            {
                break;
            }
        }
        return found.ToImmutable();
    }

    private bool CollectAbortedTransactions(
        Segment segment, long fromOffset, long toExclusive, ImmutableArray<AbortedTransaction>.Builder found)
    {
        // Fail instead of skipping the segment: omitting an aborted transaction would show its records to the consumer.
        if (!segment.TryAcquire())
        {
            throw new LogIOException(
                $"The records of {folder.TopicPartition} from {segment.BaseOffset} on are deleted.",
                new ObjectDisposedException(segment.Path));
        }
        try
        {
            return segment.Transactions.Find(fromOffset, toExclusive, found);
        }
        catch (InvalidDataException error)
        {
            if (!segment.IsDamaged)
            {
                damage.MarkSuspect(segment);
            }

            throw new LogIOException(error.Message, error);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw folder.Fail(error);
        }
        finally
        {
            segments.Release(segment);
        }
    }

    private LogSlice? ReadFromSegments(ReadRange range, out LogReadInfo info)
    {
        var offset = range.Offset;

        // The read starts again whenever a concurrent change of the segments invalidates it.
        while (true)
        {
            var truncations = segments.Truncations;
            var allSegments = segments.All;
            var startOffset = offsets.Start;
            var active = segments.BoundsOf(allSegments, allSegments.Length - 1);
            var inRange = offset >= startOffset && offset <= active.EndOffset;
            var error = inRange ? ErrorCode.None : ErrorCode.OffsetOutOfRange;
            info = CreateEmptyReadInfo(error, offset, startOffset, active.EndOffset);
            var maxOffset = Math.Min(range.MaxOffset, active.EndOffset);
            if (!inRange || offset >= maxOffset)
            {
                return null;
            }

            for (var i = LogSegments.FindFloorIndex(allSegments, offset); ; i++)
            {
                if (i == allSegments.Length || allSegments[i].BaseOffset >= maxOffset)
                {
                    return null;
                }

                var bounds = i < allSegments.Length - 1 ? segments.BoundsOf(allSegments, i) : active;
                if (!bounds.Segment.TryAcquire())
                {
                    // Retention or the cleaner has just removed the segment, or the log is closed.
                    if (ReferenceEquals(allSegments, segments.All))
                    {
                        return null;
                    }

                    break;
                }
                LogSlice? slice = null;
                try
                {
                    slice = ReadSliceFromSegment(bounds, range with { MaxOffset = maxOffset }, ref info);
                }
                finally
                {
                    if (slice is null)
                    {
                        segments.Release(bounds.Segment);
                    }
                }
                // After a concurrent truncation, other records may have replaced those that were looked for.
                if (info.Error != ErrorCode.None && segments.WasTruncatedSince(truncations))
                {
                    break;
                }

                if (info.Error != ErrorCode.None || info.FirstBatchBytes > 0)
                {
                    return slice;
                }
            }
        }
    }

    // The caller holds the segment. A returned slice takes over that hold.
    private LogSlice? ReadSliceFromSegment(in SegmentBounds bounds, in ReadRange range, ref LogReadInfo info)
    {
        var segment = bounds.Segment;
        var offset = range.Offset;
        if (segment.IsDamagedAt(offset))
        {
            info = info with { Error = ErrorCode.CorruptMessage };
            return null;
        }
        var maxBufferBytes = range.MaxRecords is null ? MaxBufferBytes : RecordLimitedBufferBytes;
        using var reader =
            new BatchReader(bounds, epochs, Math.Clamp(range.MaxBytes, BatchScanner.BufferBytes, maxBufferBytes));
        var positions = segment.ReadPositions;

        // Take the period before any byte is read, so that it notices each change of the bytes that are checked here.
        var checks = range.SharesChecks ? RecentChecks.Of(segment) : null;
        MoveNearOffset(reader, segment, range, checks);

        // Do not read a batch that will not be returned.
        if (!range.AtLeastOneBatch && reader.TryPeek(out var first))
        {
            if (first.LastOffset >= offset && first.SizeInBytes > range.MaxBytes)
            {
                info = info with { FirstBatchBytes = first.SizeInBytes };
                return null;
            }
        }

        if (!TryMoveToOffset(reader, offset))
        {
            if (reader.Fault is not null)
            {
                damage.MarkSuspectIfDamageIsNew(segment, reader);
                info = info with { Error = ErrorCode.CorruptMessage };
            }

            return null;
        }

        var start = reader.Position;
        if (reader.Header.BaseOffset >= range.MaxOffset)
        {
            return null;
        }

        info = info with
        {
            Start = new(reader.Header.BaseOffset, segment.BaseOffset, start),
            FirstBatchBytes = reader.Header.SizeInBytes,
        };
        // Never return part of the first batch: a consumer would treat that batch as unreadable, and fail.
        if (!range.AtLeastOneBatch && info.FirstBatchBytes > range.MaxBytes)
        {
            return null;
        }

        var length = MeasureOrSkipTrusted(reader, bounds, range)
            ?? VerifyAndMeasureSlice(reader, bounds, range, ref info);
        if (range.SharesChecks && !TryShareChecks(reader, segment, checks, start, length))
        {
            info = info with { EndsAtDamage = false, FirstBatchBytes = 0 };
            return ReadSliceFromSegment(bounds, range with { SharesChecks = false }, ref info);
        }

        positions.Add(reader.NextOffset, reader.NextPosition);

        // Only the first slice of a response keeps its buffer. That bounds the memory that a slow consumer of many
        // partitions holds.
        var buffered = range.AtLeastOneBatch ? reader.TryTakeBuffer(start, length, MaxRetainedBufferBytes) : null;
        return new LogSlice(segments, segment, start, length, buffered)
        {
            WasCached = reader.Trusted.Contains(start, length),
        };
    }

    /// <summary>Moves to the offset's batch or an earlier one, and sets the range that the reader trusts.</summary>
    private void MoveNearOffset(BatchReader reader, Segment segment, in ReadRange range, RecentChecks? checks)
    {
        if (segment.ReadPositions.Find(range.Offset) is { } position)
        {
            reader.Trusted = checks?.FindRange(position) ?? default;
            var needsBatch = range.AtLeastOneBatch && reader.Trusted == default;
            if (reader.TryResume(range.Offset, position, needsBatch))
            {
                return;
            }
        }

        var isIndexValid = reader.Seek(range.Offset);
        if (!isIndexValid && !segment.IsDamaged)
        {
            damage.MarkSuspect(segment);
        }

        reader.Trusted = checks?.FindRange(reader.NextPosition) ?? default;
    }

    /// <summary>Passes over the trusted batches after the reader's current one, without reading them.</summary>
    /// <returns>Bytes from the start of the current batch; null if the slice goes on after those batches.</returns>
    private static int? MeasureOrSkipTrusted(BatchReader reader, in SegmentBounds bounds, in ReadRange range)
    {
        var trusted = reader.Trusted;
        if (reader.NextPosition >= trusted.EndPosition)
        {
            return null;
        }

        var end = (int)Math.Min(bounds.Size, (long)reader.Position + range.MaxBytes);
        if (trusted.EndOffset > range.MaxOffset)
        {
            // A batch that begins below the limit belongs to the slice.
            var isFound = bounds.Segment.TryLocate(range.MaxOffset, bounds.Size, out var position, out var header);
            var beginsBelowLimit = isFound && header.BaseOffset < range.MaxOffset;
            end = Math.Min(end, beginsBelowLimit ? position + header.SizeInBytes : position);
        }

        if (end < trusted.EndPosition)
        {
            return Math.Max(end, reader.NextPosition) - reader.Position;
        }

        reader.SkipTrusted();
        return null;
    }

    /// <summary>Confirms the checks that a read has relied on, and offers its own to later reads.</summary>
    /// <returns>False if the read must be repeated without trust.</returns>
    private bool TryShareChecks(BatchReader reader, Segment segment, RecentChecks? checks, int start, int length)
    {
        var trustedBytes = Math.Clamp(reader.Trusted.EndPosition - start, 0, length);
        if (trustedBytes == 0 && length < RecentChecks.MinBytes)
        {
            return true;
        }

        if (checks is null)
        {
            RecentChecks.Begin(segment, start, folder.Environment.Clock);
            return true;
        }

        var isConfirmed = checks.TryConfirm(new(start, reader.NextPosition, reader.NextOffset), trustedBytes);
        return isConfirmed || trustedBytes == 0;
    }

    /// <summary>Moves to the first batch that ends at or above the offset.</summary>
    /// <returns>False at the segment's end or at a fault.</returns>
    private static bool TryMoveToOffset(BatchReader reader, long offset)
    {
        while (reader.MoveNext())
        {
            if (reader.Header.LastOffset >= offset)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Checks the batches after the reader's current one, up to the first limit or damaged batch.</summary>
    /// <returns>Bytes from the start of the current batch.</returns>
    private int VerifyAndMeasureSlice(
        BatchReader reader, in SegmentBounds bounds, in ReadRange range, ref LogReadInfo info)
    {
        var start = reader.Position;
        var recordsLeft = range.MaxRecords ?? long.MaxValue;
        while (reader.NextOffset < range.MaxOffset)
        {
            // The first batch may begin before the offset.
            if (!reader.Header.IsControl)
            {
                recordsLeft -= Math.Min(reader.Header.RecordCount, reader.NextOffset - range.Offset);
            }

            if (recordsLeft <= 0)
            {
                break;
            }

            if (reader.TryPeek(out var next)
                && next.BaseOffset >= range.MaxOffset
                && next.BaseOffset < bounds.EndOffset)
            {
                break;
            }

            if (reader.TryPeek(out next) && (long)reader.NextPosition - start + next.SizeInBytes > range.MaxBytes)
            {
                if (!range.MayCutLastBatch)
                {
                    break;
                }

                return Math.Max(range.MaxBytes, reader.NextPosition - start);
            }
            if (!reader.MoveNext())
            {
                break;
            }
        }
        if (reader.Fault is not null)
        {
            damage.MarkSuspectIfDamageIsNew(bounds.Segment, reader);
            info = info with { EndsAtDamage = true };
        }
        return reader.NextPosition - start;
    }

    /// <param name="MaxOffset">Exclusive.</param>
    private readonly record struct ReadRange(
        long Offset,
        long MaxOffset,
        int MaxBytes,
        bool AtLeastOneBatch,
        bool MayCutLastBatch = true,
        long? MaxRecords = null)
    {
        /// <summary>Whether the read uses and adds to <see cref="RecentChecks"/>.</summary>
        public bool SharesChecks { get; init; }
    }
}

using System.Buffers.Binary;
using Milena.Model;

namespace Milena.Storage;

/// <summary>A segment, with the position and offset limits that its batches must stay within.</summary>
/// <param name="Size">The position at which reading ends.</param>
/// <param name="EndOffset">The next segment's base offset, or the log end offset.</param>
/// <param name="MayEndEarly">
/// Whether offsets may be missing between the last batch and <paramref name="EndOffset"/>.
/// </param>
internal readonly record struct SegmentBounds(Segment Segment, int Size, long EndOffset, bool MayEndEarly);

/// <param name="Start">Where the range begins in the buffer.</param>
internal readonly record struct BufferedRange(PooledBytes Buffer, int Start);

/// <summary>
/// Iterates over the batches of a segment, and stops with a <see cref="Fault"/> at the first one that is not intact.
/// </summary>
/// <remarks>
/// A batch's CRC covers neither its base offset nor its leader epoch. The offset is checked against the batches on both
/// sides, and the epoch against the log's list of epochs. A changed offset stays unnoticed only if the batch still fits
/// into a gap that compaction has left.
/// </remarks>
/// <param name="epochs">Null while the list is being rebuilt: epochs must then only ascend.</param>
/// <param name="readBytes">How much is read at once.</param>
internal sealed class BatchReader(
    SegmentBounds bounds, LeaderEpochs? epochs, int readBytes = 1 << 18, CleanerThrottle? throttle = null) : IDisposable
{
    /// <summary>
    /// A longer batch is loaded only if a valid header follows it or its CRC is right, so that a corrupt length field
    /// cannot cause a huge allocation.
    /// </summary>
    private const int MaxTrustedBytes = 16 << 20;

    /// <summary>
    /// An offset gap of at least this size between segments is not damage: a follower starts a new segment when a gap
    /// does not fit into a segment's 31-bit relative offsets.
    /// </summary>
    private const long MinGapBetweenSegments = 1 << 30;

    private PooledBytes? _buffer;
    private int _bufferedFrom;
    private int _bufferedBytes;
    private RecordBatchHeader _header;

    public ref readonly RecordBatchHeader Header => ref _header;

    /// <summary>The bytes of the current batch; valid until the next call.</summary>
    public Span<byte> Batch
    {
        get
        {
            var bytes = LoadBytes(Position, _header.SizeInBytes, readBytes);
            if (bytes.IsEmpty)
            {
                throw new IOException($"'{bounds.Segment.Path}' became shorter while it was read.");
            }

            return bytes;
        }
    }

    public int Position { get; private set; }

    /// <summary>The position after the last intact batch.</summary>
    public int NextPosition { get; private set; }

    /// <summary>The offset after the last intact batch.</summary>
    public long NextOffset { get; private set; } = bounds.Segment.BaseOffset;

    /// <summary>The leader epoch of the last intact batch.</summary>
    public int Epoch { get; set; } = int.MinValue;

    /// <summary>
    /// The leader epoch of the next segment's first batch, against which this segment's last batch is checked.
    /// </summary>
    public int? FollowingEpoch { get; init; }

    /// <summary>Of the batches in this range, only the headers are read and checked.</summary>
    public IntactRange Trusted { get; set; }

    /// <summary>No batch begins at or after this position. Only recovery meets padding.</summary>
    public int PaddingStart { get; init; } = bounds.Size;

    public bool IsLast => NextPosition >= PaddingStart || NextOffset == bounds.EndOffset;

    /// <summary>Describes the damage at <see cref="NextPosition"/>; null if none has been found.</summary>
    public string? Fault { get; private set; }

    public string FaultWithLocation => $"{Fault} at position {NextPosition} of {Path.GetFileName(bounds.Segment.Path)}";

    /// <summary>
    /// Moves close to the batch that holds an offset. Earlier batches are skipped by their headers alone, as long as
    /// their offsets are contiguous.
    /// </summary>
    /// <returns>False if the segment's index is wrong.</returns>
    public bool Seek(long offset)
    {
        var isIndexValid = bounds.Segment.TryFindStart(offset, bounds.Size, out var position, out var baseOffset);
        NextPosition = position;
        NextOffset = baseOffset;
        while (TryPeek(out var header) && header.LastOffset < offset && IsContiguousWithNeighbours(header))
        {
            NextPosition += header.SizeInBytes;
            NextOffset = header.NextOffset;
        }
        return isIndexValid;
    }

    /// <summary>
    /// Moves to the position at which an earlier read has ended, if a batch with that base offset is there.
    /// </summary>
    /// <param name="needsBatch">
    /// True if the caller will read the batch anyway, so that header and batch can be loaded with one read.
    /// </param>
    public bool TryResume(long offset, int position, bool needsBatch)
    {
        if (needsBatch)
        {
            LoadBytes(position, RecordBatchHeader.Size, readBytes);
        }

        if (!TryReadHeader(position, out var header) || header.BaseOffset != offset)
        {
            return false;
        }

        NextPosition = position;
        NextOffset = offset;
        return true;
    }

    /// <summary>Reads the header of the next batch, without checking the batch.</summary>
    public bool TryPeek(out RecordBatchHeader header) => TryReadHeader(NextPosition, out header);

    public bool MoveNext()
    {
        if (Fault is not null || NextOffset >= bounds.EndOffset)
        {
            return false;
        }

        if (NextPosition >= PaddingStart)
        {
            var isGapAllowed = bounds.MayEndEarly || bounds.EndOffset - NextOffset >= MinGapBetweenSegments;
            if (!isGapAllowed)
            {
                Fault = "a gap before the next segment";
            }

            return false;
        }
        Fault = FindFaultAt(NextPosition, out _header);
        if (Fault is not null)
        {
            return false;
        }

        Position = NextPosition;
        NextPosition += _header.SizeInBytes;
        NextOffset = _header.NextOffset;
        Epoch = _header.LeaderEpoch;
        return true;
    }

    /// <summary>Continues after the last batch of <see cref="Trusted"/>.</summary>
    public void SkipTrusted()
    {
        NextPosition = Trusted.EndPosition;
        NextOffset = Trusted.EndOffset;
    }

    /// <summary>Continues after a fault, at the next intact batch or at the segment's end.</summary>
    /// <param name="searchEnd">No batch begins at or after this position.</param>
    public DamagedRange SkipDamage(int searchEnd = int.MaxValue)
    {
        var resumeOffset = bounds.EndOffset;
        var resumePosition = bounds.Size;
        if (TryFindIntactBatch(searchEnd, out var position, out var header))
        {
            resumeOffset = header.BaseOffset;
            resumePosition = position;
        }

        var damage = new DamagedRange(NextOffset, resumeOffset, FaultWithLocation)
        {
            Position = NextPosition,
            ResumePosition = resumePosition,
        };
        Fault = null;
        NextPosition = damage.ResumePosition;
        NextOffset = damage.To;
        return damage;
    }

    /// <summary>
    /// Gives the buffer to the caller, if it holds that range of the file and is no larger than
    /// <paramref name="maxCapacity"/>.
    /// </summary>
    public BufferedRange? TryTakeBuffer(int position, int length, int maxCapacity)
    {
        if (_buffer is not { } buffer || buffer.Capacity > maxCapacity || !IsBuffered(position, length))
        {
            return null;
        }

        _buffer = null;
        _bufferedBytes = 0;
        return new BufferedRange(buffer, position - _bufferedFrom);
    }

    public void Dispose() => _buffer?.Dispose();

    private bool IsBuffered(int position, int bytes) =>
        position >= _bufferedFrom && position - _bufferedFrom <= _bufferedBytes - bytes;

    /// <param name="header">The header of the batch at <see cref="NextPosition"/>.</param>
    private bool IsContiguousWithNeighbours(in RecordBatchHeader header) =>
        header.BaseOffset == NextOffset
        && TryReadHeader(NextPosition + header.SizeInBytes, out var following)
        && following.BaseOffset == header.NextOffset;

    private bool TryFindIntactBatch(int searchEnd, out int position, out RecordBatchHeader header)
    {
        // First trust the damaged batch's length, because its records may hold bytes that look like a batch.
        if (TryPeek(out var damaged))
        {
            position = NextPosition + damaged.SizeInBytes;
            if (FindFaultAt(position, out header) is null && header.BaseOffset <= damaged.NextOffset)
            {
                return true;
            }
        }

        // Then try every position at which a header would have the current magic byte.
        for (position = NextPosition + 1; position < searchEnd; position++)
        {
            if (LoadBytes(position, RecordBatchHeader.Size, readBytes).IsEmpty)
            {
                break;
            }

            var candidates = _buffer!.Span[(position - _bufferedFrom + RecordBatchHeader.MagicAt).._bufferedBytes];
            var distance = candidates.IndexOf(RecordBatchHeader.CurrentMagic);
            if (distance < 0)
            {
                position += candidates.Length - 1;
                continue;
            }

            position += distance;
            if (FindFaultAt(position, out header) is null && !MayBeRecordValue(position, header))
            {
                return true;
            }
        }
        header = default;
        return false;
    }

    /// <summary>
    /// Whether an apparently intact batch may really be the value of a record inside the damaged batch. Such a value is
    /// followed by the rest of its record, not by the next batch's offset, preallocated space or padding.
    /// </summary>
    private bool MayBeRecordValue(int position, in RecordBatchHeader header)
    {
        if (header.BaseOffset == NextOffset)
        {
            return true;
        }

        var end = position + header.SizeInBytes;
        if (end >= PaddingStart || TryReadHeader(end, out _))
        {
            return false;
        }

        var followingBytes = LoadBytes(end, RecordBatchHeader.Size, readBytes);
        var isPreallocatedSpace = !followingBytes.IsEmpty && !followingBytes.ContainsAnyExcept((byte)0);
        var isPadding = SegmentPadding.Matches(followingBytes, end);
        var isDamagedHeader =
            BinaryPrimitives.TryReadInt64BigEndian(followingBytes, out var offset) && offset == header.NextOffset;
        return !isPreallocatedSpace && !isPadding && !isDamagedHeader;
    }

    private string? FindFaultAt(int position, out RecordBatchHeader header)
    {
        if (!TryReadHeader(position, out header))
        {
            return "bytes that are no whole batch";
        }

        if (header.BaseOffset < NextOffset
            || !bounds.Segment.CanHold(header.LastOffset)
            || header.NextOffset > bounds.EndOffset)
        {
            return $"a batch with the offset {header.BaseOffset}";
        }

        // Epochs descend after a crash if a truncation did not reach the disk, and the old leader's records reappear
        // after the new leader's.
        if (epochs is null && header.LeaderEpoch < Epoch)
        {
            return $"a batch of the earlier leader epoch {header.LeaderEpoch}";
        }

        if (epochs?.EpochOf(header.LastOffset) is { } epoch && epoch != header.LeaderEpoch)
        {
            return $"a batch of leader epoch {header.LeaderEpoch} in epoch {epoch}";
        }

        if (CheckAgainstFollowingBatch(position + header.SizeInBytes, header) is { } fault)
        {
            return fault;
        }

        if (Trusted.Contains(position, header.SizeInBytes))
        {
            return null;
        }

        var batch = LoadBytes(position, header.SizeInBytes, readBytes);
        if (batch.IsEmpty)
        {
            return "a batch that ends too early";
        }

        return RecordBatchHeader.ComputeCrc(batch) == header.Crc ? null : "a batch with a wrong CRC";
    }

    /// <summary>
    /// Detects an offset or epoch that corruption has increased. Such a value is still consistent with the previous
    /// batch, but conflicts with the following batch.
    /// </summary>
    private string? CheckAgainstFollowingBatch(int end, in RecordBatchHeader header)
    {
        var isAfterGap = header.BaseOffset > NextOffset;
        var beginsEpoch = epochs is null && header.LeaderEpoch > Epoch;
        var isLong = header.SizeInBytes > MaxTrustedBytes;
        if (!isAfterGap && !beginsEpoch && !isLong)
        {
            return null;
        }

        if (end >= PaddingStart)
        {
            return beginsEpoch ? CheckForRaisedEpoch(header, FollowingEpoch) : null;
        }

        if (!TryReadHeader(end, out var following))
        {
            // Unused space or an unfinished write can follow an intact batch.
            var mayHaveWrongLength = isLong && header.NextOffset < bounds.EndOffset;
            return mayHaveWrongLength && !HasRightCrc(end, header) ? "a batch with a wrong length" : null;
        }

        var overlapsFollowing = following.BaseOffset < header.NextOffset;
        var wouldFitWithoutGap = following.BaseOffset > NextOffset + header.LastOffsetDelta;
        if (isAfterGap && overlapsFollowing && wouldFitWithoutGap)
        {
            return $"a batch with the offset {header.BaseOffset}";
        }

        return beginsEpoch ? CheckForRaisedEpoch(header, following.LeaderEpoch) : null;
    }

    /// <summary>Checks the batch that ends at a position piece by piece, without loading all of it.</summary>
    private bool HasRightCrc(int end, in RecordBatchHeader header)
    {
        const int PieceBytes = 1 << 18;

        uint crc = 0;
        var position = end - header.SizeInBytes + RecordBatchHeader.AttributesAt;
        while (position < end)
        {
            var piece = LoadBytes(position, Math.Min(PieceBytes, end - position), readAhead: 0);
            if (piece.IsEmpty)
            {
                return false;
            }

            crc = Crc32C.Append(crc, piece);
            position += piece.Length;
        }

        return crc == header.Crc;
    }

    private string? CheckForRaisedEpoch(in RecordBatchHeader header, int? followingEpoch)
    {
        if (followingEpoch is { } epoch && epoch < header.LeaderEpoch && epoch >= Math.Max(Epoch, 0))
        {
            return $"a batch of leader epoch {header.LeaderEpoch} before one of epoch {epoch}";
        }

        return null;
    }

    private bool TryReadHeader(int position, out RecordBatchHeader header)
    {
        var bytes = LoadBytes(position, RecordBatchHeader.Size, BatchScanner.BufferBytes);
        return RecordBatchHeader.TryRead(bytes, out header) == ErrorCode.None
            && header.LastOffsetDelta >= 0
            && header.SizeInBytes <= bounds.Size - position;
    }

    /// <returns>Empty if the segment or its file ends earlier.</returns>
    private Span<byte> LoadBytes(int position, int bytes, int readAhead)
    {
        if (bytes > bounds.Size - position)
        {
            return [];
        }

        if (!IsBuffered(position, bytes))
        {
            var bytesToRead = Math.Min(Math.Max(bytes, readAhead), bounds.Size - position);
            _buffer ??= new PooledBytes(bytesToRead);
            _buffer.Clear();
            _buffer.Free(bytesToRead);
            _buffer.Advance(bytesToRead);
            throttle?.WaitForQuota(bytesToRead);
            _bufferedFrom = position;
            _bufferedBytes = bounds.Segment.ReadIfPresent(position, _buffer.Span);
        }

        if (!IsBuffered(position, bytes))
        {
            return [];
        }

        return _buffer!.Span.Slice(position - _bufferedFrom, bytes);
    }
}

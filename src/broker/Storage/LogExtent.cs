using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// The size of the batches between two offsets of one segment. It holds neither records nor the file.
/// </summary>
/// <remarks>
/// A waiting fetch asks for its size after each append. An extent keeps its positions, so that only new headers are
/// read.
/// </remarks>
public sealed record LogExtent
{
    /// <summary>Beyond this many new batches, a lookup in the index is cheaper than a read of each header.</summary>
    private const int MaxHeaderReads = 8;

    public int Bytes => EndPosition - StartPosition;

    public int FirstBatchBytes { get; private init; }

    /// <summary>Identifies the segment's content: a truncation or compaction replaces this table.</summary>
    private ReadPositions? Positions { get; init; }

    private long StartOffset { get; init; }

    private int StartPosition { get; init; }

    private int EndPosition { get; init; }

    /// <summary>The offset at <see cref="EndPosition"/>, if a batch's header has confirmed it.</summary>
    private long? EndOffset { get; init; }

    /// <summary>Measures the batches between two offsets. The caller must have acquired the segment.</summary>
    /// <returns>Null if no batch is found at the offset.</returns>
    internal static LogExtent? Measure(in SegmentBounds bounds, long offset, long endOffset, LogExtent? previous)
    {
        var canContinue = previous?.StartOffset == offset && previous.Positions == bounds.Segment.ReadPositions;
        var extent = canContinue ? previous : FindFirstBatch(bounds, offset);
        return extent?.ExtendTo(bounds, endOffset);
    }

    private static LogExtent? FindFirstBatch(in SegmentBounds bounds, long offset)
    {
        var positions = bounds.Segment.ReadPositions;
        var position = positions.Find(offset) ?? 0;
        var isResumed = TryReadHeader(bounds, position, out var header) && header.BaseOffset == offset;
        if (!isResumed && !bounds.Segment.TryLocate(offset, bounds.Size, out position, out header))
        {
            return null;
        }

        return new LogExtent
        {
            Positions = positions,
            StartOffset = offset,
            StartPosition = position,
            EndPosition = position,
            FirstBatchBytes = header.SizeInBytes,
        };
    }

    private LogExtent ExtendTo(in SegmentBounds bounds, long endOffset)
    {
        if (endOffset >= bounds.EndOffset)
        {
            if (EndPosition == bounds.Size)
            {
                return this;
            }

            return this with { EndPosition = bounds.Size, EndOffset = null };
        }

        if (endOffset == EndOffset)
        {
            return this;
        }

        return this with { EndPosition = FindEndPosition(bounds, endOffset), EndOffset = endOffset };
    }

    private int FindEndPosition(in SegmentBounds bounds, long endOffset)
    {
        var position = EndPosition;
        for (var reads = 0; reads < MaxHeaderReads && TryReadHeader(bounds, position, out var header); reads++)
        {
            if (header.BaseOffset >= endOffset)
            {
                return position;
            }

            position += header.SizeInBytes;
            if (header.NextOffset >= endOffset)
            {
                return position;
            }
        }
        bounds.Segment.TryLocate(endOffset, bounds.Size, out position, out _);
        return position;
    }

    private static bool TryReadHeader(in SegmentBounds bounds, int position, out RecordBatchHeader header)
    {
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        var length = bounds.Segment.ReadIfPresent(position, bytes);
        return RecordBatchHeader.TryRead(bytes[..length], out header) == ErrorCode.None
            && header.SizeInBytes <= bounds.Size - position;
    }
}

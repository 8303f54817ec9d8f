using Milena.Model;

namespace Milena.Storage;

/// <summary>Tells a write that a crash has left unfinished from a whole batch that has changed.</summary>
/// <remarks>
/// An unfinished write lacks its end or some sectors. In their place the file ends, or still has zeros or padding.
/// Damage that looks the same counts as an unfinished write.
/// </remarks>
internal static class TornWrites
{
    private const int SectorBytes = 512;

    /// <summary>An uncompressed batch usually ends in one zero, which counts its last record's headers.</summary>
    private static ReadOnlySpan<byte> UnusedEnd => [0, 0];

    /// <param name="position">Where the bad batch begins.</param>
    /// <param name="hasLaterBatches">Whether an intact batch follows, so that the file has not ended early.</param>
    public static bool IsAt(Segment segment, int position, bool hasLaterBatches, LogSettings settings)
    {
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        if (segment.Size - position < bytes.Length || segment.ReadIfPresent(position, bytes) < bytes.Length)
        {
            return true;
        }

        var hasHeader = RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None;
        var length = hasHeader ? header.SizeInBytes : RecordBatchHeader.Size;
        if (length > segment.Size - position)
        {
            return !hasLaterBatches || HasUnwrittenSector(segment, position, position + RecordBatchHeader.Size);
        }

        var end = position + length;
        var lastBytes = bytes[..UnusedEnd.Length];
        segment.ReadIfPresent(end - lastBytes.Length, lastBytes);
        // A value can end in zeros, so all of its last sector must be unwritten.
        var lastSectorEnd = (int)Math.Min(segment.Size, ((end - 1L) / SectorBytes * SectorBytes) + SectorBytes);
        return SegmentPadding.Matches(lastBytes[^1..], end - 1)
            || (settings.Preallocate && lastBytes.SequenceEqual(UnusedEnd))
            || HasUnwrittenSector(segment, position, hasHeader ? lastSectorEnd : end);
    }

    /// <summary>Looks only at those bytes of a sector that lie in the range.</summary>
    private static bool HasUnwrittenSector(Segment segment, int position, int end)
    {
        Span<byte> sector = stackalloc byte[SectorBytes];
        while (position < end)
        {
            var bytes = sector[..Math.Min(SectorBytes - (position % SectorBytes), end - position)];
            segment.ReadIfPresent(position, bytes);
            if (!bytes.ContainsAnyExcept((byte)0) || SegmentPadding.Matches(bytes, position))
            {
                return true;
            }

            position += bytes.Length;
        }

        return false;
    }
}

namespace Milena.Storage;

/// <summary>Finds the unused space of a preallocated segment.</summary>
/// <remarks>
/// A record can consist of zeros, so only more zeros than fit into a batch count as unused space. A power cut can leave
/// a hole of that length. A search finds the batches behind it only if the file system tells where the file has data,
/// because reading all unused space would delay every recovery.
/// </remarks>
internal static class UnusedSpace
{
    private const int ReadBytes = 16 << 10;
    private const int MinBytes = 1 << 20;

    /// <returns>
    /// A position from which unused space follows, but for the zeros at a batch's end. The segment's size if there is
    /// none.
    /// </returns>
    public static int FindStart(Segment segment, int position, LogSettings settings)
    {
        if (!settings.Preallocate)
        {
            return segment.Size;
        }

        while (FindEndOfWrittenPiece(segment, position, settings) is { } end)
        {
            position = end;
        }

        return position;
    }

    public static bool BeginsAt(Segment segment, int position, LogSettings settings) =>
        settings.Preallocate && FindEndOfWrittenPiece(segment, position, settings) is null;

    /// <summary>
    /// Shortens a segment whose end is about to be saved, so that its unused space does not fill the disk. Reads all of
    /// that space, and removes only zeros.
    /// </summary>
    /// <param name="minSize">The segment keeps at least this many bytes.</param>
    public static void Trim(Segment segment, int minSize, LogSettings settings)
    {
        if (!settings.Preallocate)
        {
            return;
        }

        var writtenEnd = segment.Size;
        while (writtenEnd > minSize)
        {
            var pieceStart = Math.Max(minSize, writtenEnd - ReadBytes);
            if (!HasOnlyZeros(segment, pieceStart, writtenEnd))
            {
                break;
            }

            writtenEnd = pieceStart;
        }

        var possibleBatchEnd = (long)writtenEnd + GetMaxZerosInBatch(settings);
        if (possibleBatchEnd < segment.Size)
        {
            segment.Publish((int)possibleBatchEnd);
            segment.CutToSize();
        }
    }

    /// <summary>Reads pieces until one has more than zeros.</summary>
    /// <returns>Null if the rest of the segment is unused.</returns>
    private static int? FindEndOfWrittenPiece(Segment segment, int start, LogSettings settings)
    {
        var position = start;
        while (position < segment.Size)
        {
            var pieceEnd = position + Math.Min(ReadBytes, segment.Size - position);
            if (!HasOnlyZeros(segment, position, pieceEnd))
            {
                return pieceEnd;
            }

            var mayBeWithinBatch = pieceEnd - start <= GetMaxZerosInBatch(settings);
            var nextPosition = mayBeWithinBatch ? pieceEnd : segment.File.FindData(pieceEnd);
            position = (int)Math.Min(nextPosition ?? segment.Size, segment.Size);
        }

        return null;
    }

    private static int GetMaxZerosInBatch(LogSettings settings) => Math.Max(settings.MaxMessageBytes, MinBytes);

    private static bool HasOnlyZeros(Segment segment, int start, int end)
    {
        Span<byte> piece = stackalloc byte[end - start];
        var bytesRead = segment.ReadIfPresent(start, piece);
        return !piece[..bytesRead].ContainsAnyExcept((byte)0);
    }
}

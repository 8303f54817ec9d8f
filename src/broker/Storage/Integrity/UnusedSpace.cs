namespace Milena.Storage;

/// <summary>Finds and trims the unused space of a preallocated segment.</summary>
/// <remarks>
/// A record can consist of zeros, so only more zeros than fit into a batch count as unused space. A power cut can leave
/// a hole of that length. The search looks behind it only where <see cref="IDiskFile.FindData"/> reports data, because
/// reading all unused space would delay every recovery.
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

        var unusedStart = position;
        while (position < segment.Size)
        {
            if (FindEndOfWrittenPiece(segment, position, settings) is { } end)
            {
                unusedStart = end;
                position = end;
            }
            else
            {
                position = SkipLongZeros(segment, position, settings);
            }
        }

        return unusedStart;
    }

    /// <summary>Also true at a long hole. Recovery cuts the log there, so the batch before it is the last.</summary>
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
    /// <returns>Null if the zeros are longer than a batch, or reach the segment's end.</returns>
    private static int? FindEndOfWrittenPiece(Segment segment, int start, LogSettings settings)
    {
        var position = start;
        while (position < segment.Size && position - start <= GetMaxZerosInBatch(settings))
        {
            var pieceEnd = position + Math.Min(ReadBytes, segment.Size - position);
            if (!HasOnlyZeros(segment, position, pieceEnd))
            {
                return pieceEnd;
            }

            position = pieceEnd;
        }

        return null;
    }

    /// <param name="start">A position at which <see cref="FindEndOfWrittenPiece"/> has found only zeros.</param>
    /// <returns>The next position that may have data; the segment's size if none is known.</returns>
    private static int SkipLongZeros(Segment segment, int start, LogSettings settings)
    {
        var knownZerosEnd = (long)start + GetMaxZerosInBatch(settings);
        var nextData = segment.File.FindData(knownZerosEnd) ?? segment.Size;
        return (int)Math.Min(nextData, segment.Size);
    }

    private static int GetMaxZerosInBatch(LogSettings settings) => Math.Max(settings.MaxMessageBytes, MinBytes);

    private static bool HasOnlyZeros(Segment segment, int start, int end)
    {
        Span<byte> piece = stackalloc byte[end - start];
        var bytesRead = segment.ReadIfPresent(start, piece);
        return !piece[..bytesRead].ContainsAnyExcept((byte)0);
    }
}

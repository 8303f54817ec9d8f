namespace Milena.Storage;

/// <summary>Finds the unused space of a preallocated segment, without reading all of it.</summary>
/// <remarks>
/// A record can consist of zeros, so only more zeros than fit into a batch count as unused space. A power cut can leave
/// a hole of that length, and the batches behind it are then missed.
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

    /// <summary>Reads pieces until one has more than zeros.</summary>
    /// <returns>Null if the zeros are longer than a batch, or reach the segment's end.</returns>
    private static int? FindEndOfWrittenPiece(Segment segment, int start, LogSettings settings)
    {
        var maxZeros = Math.Max(settings.MaxMessageBytes, MinBytes);
        Span<byte> buffer = stackalloc byte[ReadBytes];
        var position = start;
        while (position < segment.Size && position - start <= maxZeros)
        {
            var piece = buffer[..Math.Min(ReadBytes, segment.Size - position)];
            var bytesRead = segment.ReadIfPresent(position, piece);
            position += piece.Length;
            if (piece[..bytesRead].ContainsAnyExcept((byte)0))
            {
                return position;
            }
        }

        return null;
    }
}

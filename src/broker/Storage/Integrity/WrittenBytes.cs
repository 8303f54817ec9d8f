namespace Milena.Storage;

/// <summary>Tells the batches of a preallocated segment from its unused space, without reading all of that.</summary>
/// <remarks>
/// A record can consist of zeros, so only more zeros than fit into a batch count as unused space. A power cut can leave
/// a hole of that length, and the batches behind it are then missed.
/// </remarks>
internal static class WrittenBytes
{
    private const int ReadBytes = 16 << 10;
    private const int MinUnusedBytes = 1 << 20;

    /// <returns>A position in the unused space after <paramref name="start"/>; otherwise the segment's size.</returns>
    public static int FindEnd(Segment segment, int start, LogSettings settings) =>
        settings.Preallocate ? FindLongZeros(segment, start, settings).End : segment.Size;

    /// <summary>Whether the unused space of a preallocated segment begins at a position.</summary>
    public static bool EndAt(Segment segment, int position, LogSettings settings) =>
        settings.Preallocate && FindLongZeros(segment, position, settings).Start == position;

    /// <returns>Zeros that are longer than a batch, or reach the segment's end. More zeros may surround them.</returns>
    private static (int Start, int End) FindLongZeros(Segment segment, int start, LogSettings settings)
    {
        var unusedBytes = Math.Max(settings.MaxMessageBytes, MinUnusedBytes);
        Span<byte> buffer = stackalloc byte[ReadBytes];
        var zerosStart = start;
        var position = start;
        while (position < segment.Size && position - zerosStart <= unusedBytes)
        {
            var bytes = buffer[..Math.Min(ReadBytes, segment.Size - position)];
            var bytesRead = segment.ReadIfPresent(position, bytes);
            position += bytes.Length;
            if (bytes[..bytesRead].ContainsAnyExcept((byte)0))
            {
                zerosStart = position;
            }
        }

        return (zerosStart, position);
    }
}

namespace Milena.Storage;

/// <summary>Bounds a search for batches, so that it does not read all unused space of a preallocated segment.</summary>
internal static class WrittenBytes
{
    private const int ReadBytes = 16 << 10;
    private const int MinUnusedBytes = 1 << 20;
    private const int MaxUnusedBytes = 16 << 20;

    /// <returns>
    /// A position in the first long run of zeros after <paramref name="start"/>. Only a power cut that has left a hole
    /// of that length can have left batches beyond it.
    /// </returns>
    public static int FindEnd(Segment segment, int start, LogSettings settings)
    {
        if (!settings.Preallocate)
        {
            return segment.Size;
        }

        // A record can consist of zeros, so only more zeros than fit into a batch count as unused space.
        var unusedBytes = Math.Clamp(settings.MaxMessageBytes, MinUnusedBytes, MaxUnusedBytes);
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

        return position;
    }
}

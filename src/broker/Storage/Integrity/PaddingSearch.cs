using Milena.Model;

namespace Milena.Storage;

/// <summary>Finds the <see cref="SegmentPadding"/> that a crash has left in a segment.</summary>
internal static class PaddingSearch
{
    private const int ReadBytes = 4096;

    /// <returns>
    /// The position from which the file has only padding; its size if there is none. The last batch may end after that
    /// position, because its last bytes can equal the padding.
    /// </returns>
    public static int FindStart(Segment segment)
    {
        Span<byte> buffer = stackalloc byte[ReadBytes];
        var start = segment.Size;
        while (start > 0)
        {
            var position = Math.Max(0, start - ReadBytes);
            var bytes = buffer[..(start - position)];
            if (segment.ReadIfPresent(position, bytes) < bytes.Length)
            {
                break;
            }

            start -= SegmentPadding.CountAtEnd(bytes, position);
            if (start > position)
            {
                break;
            }
        }

        return start;
    }
}

namespace Milena.Model;

/// <summary>The bytes that a broker writes after a segment's last batch, for later batches to overwrite.</summary>
/// <remarks>
/// The padding is a repeated text, and the file position alone decides each byte. Zeros would not do: a damaged block
/// often reads as zeros, and recovery must tell it from a block that was never overwritten. No part of the text is a
/// batch header, because it lacks the magic byte. So Kafka cuts it off as a torn write.
/// </remarks>
internal static class SegmentPadding
{
    /// <summary>The length of the text.</summary>
    public const int Period = 16;

    private static ReadOnlySpan<byte> Text => "~milena~padding~"u8;

    /// <summary>Creates the padding of a file's beginning.</summary>
    public static byte[] Create(int length)
    {
        var bytes = new byte[length];
        for (var position = 0; position < length; position++)
        {
            bytes[position] = Text[position % Period];
        }

        return bytes;
    }

    /// <summary>Whether there are bytes, and all are padding.</summary>
    /// <param name="position">The file position of the first byte.</param>
    public static bool Matches(ReadOnlySpan<byte> bytes, long position) =>
        !bytes.IsEmpty && CountAtEnd(bytes, position) == bytes.Length;

    /// <summary>Counts the bytes of padding at the end.</summary>
    /// <inheritdoc cref="Matches" path="/param"/>
    public static int CountAtEnd(ReadOnlySpan<byte> bytes, long position)
    {
        var index = bytes.Length - 1;
        while (index >= 0 && bytes[index] == Text[(int)((position + index) % Period)])
        {
            index--;
        }

        return bytes.Length - 1 - index;
    }
}

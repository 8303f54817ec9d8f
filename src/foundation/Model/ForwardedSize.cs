using Header = System.Collections.Generic.KeyValuePair<string, byte[]?>;

namespace Milena.Model;

/// <summary>
/// The rule by which a record that one topic has taken fits another. Its key, value and own headers are never cut. The
/// context, which is the headers that say where and why it has failed, gives way.
/// </summary>
internal static class ForwardedSize
{
    private const int MinHeadroomBytes = 64 << 10;

    /// <summary>Keeps a topic's name whole.</summary>
    private const int ShortValueBytes = 256;

    /// <summary>
    /// The <c>max.message.bytes</c> of a new topic for another topic's records. It has space for the context, and for a
    /// weaker compression than the first producer's.
    /// </summary>
    public static int AddHeadroom(int sourceMaxBytes) =>
        int.CreateSaturating((long)sourceMaxBytes + Math.Max(MinHeadroomBytes, sourceMaxBytes / 4));

    /// <summary>The contexts to try in turn: the whole one, one with short values, and none.</summary>
    public static IEnumerable<IReadOnlyList<Header>> ShrinkContext(IReadOnlyList<Header> context)
    {
        yield return context;
        if (context.Any(header => header.Value?.Length > ShortValueBytes))
        {
            yield return [.. context.Select(ShortenText)];
        }

        if (context.Count > 0)
        {
            yield return [];
        }
    }

    /// <summary>The size of a batch with only this record, which is what <c>max.message.bytes</c> limits.</summary>
    public static int MeasureBatch(
        byte[]? key, byte[]? value, IReadOnlyList<Header> headers, CompressionCodec codec = CompressionCodec.None)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        builder.Add(0, key, value, headers);
        return builder.Build().Length;
    }

    public static Header ShortenText(Header header)
    {
        if (header.Value is not { Length: > ShortValueBytes } text)
        {
            return header;
        }

        var length = ShortValueBytes;
        while (length > 0 && IsUtf8Continuation(text[length]))
        {
            length--;
        }

        return new(header.Key, text[..length]);
    }

    private static bool IsUtf8Continuation(byte value) => (value & 0xC0) == 0x80;
}

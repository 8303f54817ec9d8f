using System.Buffers;

namespace Milena.Sql.Execution;

/// <summary>A record key followed by its window, as Kafka Streams writes them.</summary>
/// <param name="Start">In milliseconds since 1970.</param>
internal readonly record struct WindowedKey(byte[] Key, long Start, long End)
{
    /// <exception cref="FormatException">The bytes are too few to hold a window.</exception>
    public static WindowedKey Read(byte[] bytes, Parsing.WindowClause window)
    {
        var keyWindow = KeyWindow.Read(bytes, window);
        return new WindowedKey(bytes[..^KeyWindow.LengthOf(window)], keyWindow.Start, keyWindow.End);
    }

    public byte[] Write(Parsing.WindowClause window)
    {
        var bytes = new ArrayBufferWriter<byte>();
        bytes.Write(Key);
        new KeyWindow(Start, End, window.IsSession).Write(bytes);
        return bytes.WrittenSpan.ToArray();
    }
}

using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace Milena.Connectors.Syslog;

/// <summary>
/// Splits a stream into messages, with both framings of RFC 6587: a length before the message, or a line end after it.
/// </summary>
internal static class Framing
{
    /// <summary>Longer messages are split.</summary>
    public const int MaxBytes = 256 << 10;

    /// <summary>The maximum length of a prefix: the digits and the space after them.</summary>
    private const int MaxPrefixLength = 8;

    /// <param name="buffer">On return, the bytes that remain.</param>
    /// <param name="isEnd">Whether the stream has ended. The remaining bytes are then a message.</param>
    /// <returns>False where more bytes are needed.</returns>
    public static bool TryRead(ref ReadOnlySequence<byte> buffer, bool isEnd, out ReadOnlySequence<byte> message)
    {
        message = default;
        if (buffer.IsEmpty)
        {
            return false;
        }

        if (TryReadLength(buffer, isEnd, out var prefix, out var length))
        {
            if (prefix == 0)
            {
                // Wait for more bytes: these may turn out to be a length prefix.
                return false;
            }

            var messageLength = Math.Min(length, MaxBytes);
            if (buffer.Length < prefix + messageLength && !isEnd)
            {
                return false;
            }

            message = buffer.Slice(prefix, Math.Min(messageLength, buffer.Length - prefix));
            buffer = buffer.Slice(message.End);
            return true;
        }

        var end = buffer.PositionOf((byte)'\n') ?? buffer.PositionOf((byte)0);
        if (end is { } terminator && buffer.Slice(0, terminator).Length <= MaxBytes)
        {
            message = buffer.Slice(0, terminator);
            buffer = buffer.Slice(buffer.GetPosition(1, terminator));
            return true;
        }

        if (buffer.Length < MaxBytes && !isEnd)
        {
            return false;
        }

        message = buffer.Slice(0, Math.Min(buffer.Length, MaxBytes));
        buffer = buffer.Slice(message.End);
        return true;
    }

    /// <summary>Whether a message is the first line of an HTTP request.</summary>
    public static bool IsHttpRequestLine(ReadOnlySequence<byte> message)
    {
        var words = Encoding.Latin1.GetString(message).Split(' ', 3);
        if (words is not [_, ['/', ..], ..])
        {
            return false;
        }

        // A request line with a very long path is split at the size limit, so its HTTP version is in the next message.
        return message.Length == MaxBytes || words[^1] == "HTTP/1.1\r";
    }

    /// <summary>
    /// Reads a length prefix: a number followed by a space and the start of the priority. The number alone is not
    /// enough, because lines may start with one too.
    /// </summary>
    /// <param name="prefix">The size of the length prefix, or 0 if more bytes are needed to decide.</param>
    /// <returns>False if the buffer does not start with a length prefix.</returns>
    private static bool TryReadLength(ReadOnlySequence<byte> buffer, bool isEnd, out int prefix, out int length)
    {
        Span<byte> start = stackalloc byte[(int)Math.Min(buffer.Length, MaxPrefixLength + 1)];
        buffer.Slice(0, start.Length).CopyTo(start);
        prefix = 0;
        length = 0;
        if (start[0] is < (byte)'1' or > (byte)'9')
        {
            return false;
        }

        _ = Utf8Parser.TryParse(start, out length, out var digits);
        if (digits + 1 < start.Length)
        {
            prefix = digits + 1;
            return digits > 0 && start[digits] == ' ' && start[digits + 1] == '<';
        }

        var couldBecomePrefix = digits == start.Length || start[digits] == ' ';
        return !isEnd && start.Length <= MaxPrefixLength && couldBecomePrefix;
    }
}

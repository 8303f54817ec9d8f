using System.Buffers.Binary;
using System.Text;

namespace Milena.Sql.Server.Postgres;

/// <summary>A message from the client. Its fields are read sequentially.</summary>
/// <remarks>
/// <code>
/// type    1 byte    absent in the first message of a connection
/// length  4 bytes   big-endian; counts itself and the body
/// body    length - 4 bytes
/// </code>
/// </remarks>
internal sealed class Message(char type, ReadOnlyMemory<byte> body) : IDisposable
{
    private const int InitialBufferBytes = 64 << 10;

    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private ReadOnlyMemory<byte> _unread = body;

    public char Type => type;

    /// <summary>The reason why the body was skipped; null if it was read.</summary>
    public SqlException? Rejection { get; private init; }

    /// <exception cref="EndOfStreamException">The client has closed the connection.</exception>
    /// <exception cref="FatalException">The length is invalid, or above the limit.</exception>
    public static async Task<Message> ReadAsync(
        Stream input, long maxBytes, CancellationToken cancellation, bool hasType = true)
    {
        var header = new byte[hasType ? 5 : 4];
        await input.ReadExactlyAsync(header, cancellation);
        var length = BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(^4)) - 4L;
        if (length < 0 || length > maxBytes)
        {
            throw new FatalException(
                States.ProtocolViolation, $"invalid message length: a message may have {maxBytes} bytes");
        }

        // Grow the buffer as data arrives, so that a client cannot force a large allocation just by declaring a large
        // length.
        var body = Array.Empty<byte>();
        while (body.Length < length)
        {
            var read = body.Length;
            var size = (int)Math.Min(length, Math.Max(InitialBufferBytes, 4L * read));
            try
            {
                // Reserve memory for the new bytes and for the strings that will be decoded from them.
                StatementBudget.Step((1L + sizeof(char)) * (size - read));
            }
            catch (SqlException e)
            {
                await SkipBytesAsync(input, length - read, cancellation);
                return new Message((char)header[0], default) { Rejection = e };
            }

            Array.Resize(ref body, size);
            await input.ReadExactlyAsync(body.AsMemory(read), cancellation);
        }

        return new Message(hasType ? (char)header[0] : '\0', body);
    }

    /// <exception cref="SqlException">The bytes are not UTF-8.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return StrictUtf8.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            throw SqlError.Of(SqlError.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"");
        }
    }

    /// <summary>
    /// Releases the body, which an idle connection would otherwise keep alive through its last message.
    /// </summary>
    public void Dispose() => _unread = default;

    public char ReadChar() => (char)ReadBytes(1).Span[0];

    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16BigEndian(ReadBytes(2).Span);

    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(ReadBytes(4).Span);

    /// <summary>Reads a null-terminated string.</summary>
    public string ReadString()
    {
        var length = _unread.Span.IndexOf((byte)0);
        var text = Decode(ReadBytes(length).Span);
        ReadBytes(1);
        return text;
    }

    /// <summary>Reads a length-prefixed value. A length of -1 means null.</summary>
    public ReadOnlyMemory<byte>? ReadValue()
    {
        var length = ReadInt32();
        if (length == -1)
        {
            return null;
        }

        return ReadBytes(length);
    }

    /// <summary>Reads a list that is prefixed with a 16-bit count.</summary>
    public T[] ReadList<T>(Func<T> read) => [.. Enumerable.Range(0, ReadUInt16()).Select(_ => read())];

    public ReadOnlyMemory<byte> ReadRemainingBytes() => ReadBytes(_unread.Length);

    private static async Task SkipBytesAsync(Stream input, long count, CancellationToken cancellation)
    {
        var buffer = new byte[8 << 10];
        for (var left = count; left > 0; left -= buffer.Length)
        {
            await input.ReadExactlyAsync(buffer.AsMemory(0, (int)Math.Min(left, buffer.Length)), cancellation);
        }
    }

    private ReadOnlyMemory<byte> ReadBytes(int count)
    {
        if (count < 0 || count > _unread.Length)
        {
            throw SqlError.Of(States.ProtocolViolation, "invalid message format");
        }

        var bytes = _unread[..count];
        _unread = _unread[count..];
        return bytes;
    }
}

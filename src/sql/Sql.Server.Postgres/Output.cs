using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Milena.Sql.Server.Postgres;

/// <summary>Collects the messages for a client until they are flushed. Numbers are big-endian.</summary>
internal sealed class Output(Stream stream, CancellationToken closing)
{
    private const int FlushBytes = 32 << 10;

    private byte[] _buffer = new byte[1024];
    private int _length;

    /// <summary>
    /// The end of the last complete message. If writing a message fails, the partial data after this position is
    /// discarded.
    /// </summary>
    private int _completedLength;

    public bool IsFull => _completedLength >= FlushBytes;

    /// <summary>False after a failed flush, because the client may have received a partial message.</summary>
    public bool IsIntact { get; private set; } = true;

    /// <summary>Gets the severity and text of each report, for a client that does not read these messages.</summary>
    public Action<string, string>? OnReport { get; init; }

    /// <summary>Starts a message, with a placeholder for the length that <see cref="End"/> fills in.</summary>
    public Output Begin(char type)
    {
        _length = _completedLength;
        return Byte((byte)type).Int32(0);
    }

    public void End()
    {
        BinaryPrimitives.WriteInt32BigEndian(_buffer.AsSpan(_completedLength + 1), _length - _completedLength - 1);
        _completedLength = _length;
    }

    /// <summary>Writes a message without a body.</summary>
    public void Send(char type) => Begin(type).End();

    /// <summary>Writes an ErrorResponse, or a NoticeResponse for the severities WARNING and NOTICE.</summary>
    public void Report(string severity, string state, string message, string? hint = null, int? position = null)
    {
        OnReport?.Invoke(severity, message);
        var type = severity is "ERROR" or "FATAL" ? 'E' : 'N';
        // Each field is a string whose first character identifies it. A zero byte ends the list.
        Begin(type).Text("S" + severity).Text("V" + severity).Text("C" + state).Text("M" + message);
        if (position is not null)
        {
            Text(string.Create(CultureInfo.InvariantCulture, $"P{position}"));
        }

        if (hint is not null)
        {
            Text("H" + hint);
        }

        Byte(0).End();
    }

    public Output Byte(byte value)
    {
        ReserveBytes(1)[0] = value;
        return this;
    }

    public Output Int16(int value)
    {
        BinaryPrimitives.WriteInt16BigEndian(ReserveBytes(2), unchecked((short)value));
        return this;
    }

    public Output Int32(int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(ReserveBytes(4), value);
        return this;
    }

    public Output Int64(long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(ReserveBytes(8), value);
        return this;
    }

    public Output Bytes(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(ReserveBytes(bytes.Length));
        return this;
    }

    public Output Utf8(string text)
    {
        Encoding.UTF8.GetBytes(text, ReserveBytes(Encoding.UTF8.GetByteCount(text)));
        return this;
    }

    /// <summary>Writes a null-terminated string. Embedded NUL characters are replaced with U+FFFD.</summary>
    public Output Text(string text) => Utf8(text.Replace('\0', '\uFFFD')).Byte(0);

    /// <summary>Writes a length-prefixed value. Null is written as the length -1.</summary>
    public void Value(object? value, Action<object> write)
    {
        Int32(-1);
        var start = _length;
        if (value is not null)
        {
            write(value);
            BinaryPrimitives.WriteInt32BigEndian(_buffer.AsSpan(start - 4), _length - start);
        }
    }

    /// <remarks>
    /// Canceling a statement does not interrupt a flush, because after a partial write the client could not find the
    /// start of the next message.
    /// </remarks>
    public async ValueTask FlushAsync()
    {
        if (_completedLength == 0)
        {
            return;
        }

        IsIntact = false;
        await stream.WriteAsync(_buffer.AsMemory(0, _completedLength), closing);
        _length = 0;
        _completedLength = 0;
        IsIntact = true;
        if (_buffer.Length > 4 * FlushBytes)
        {
            // Release the memory that a large message needed.
            _buffer = new byte[2 * FlushBytes];
        }
    }

    private Span<byte> ReserveBytes(int count)
    {
        if (_buffer.Length - _length < count)
        {
            var requiredSize = checked(_length + count);
            var doubledSize = (int)Math.Min(2L * _buffer.Length, Array.MaxLength);
            Array.Resize(ref _buffer, Math.Max(requiredSize, doubledSize));
        }

        _length += count;
        return _buffer.AsSpan(_length - count, count);
    }
}

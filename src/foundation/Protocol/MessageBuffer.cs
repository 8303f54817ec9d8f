using Milena.Platform;

namespace Milena.Protocol;

/// <summary>File data to insert at a position in an encoded message when the message is sent.</summary>
public readonly record struct Attachment(int Position, IRecordsSource Source);

/// <summary>An encoded message in a pooled array, and the file bytes that are inserted when it is sent.</summary>
public sealed class MessageBuffer : IDisposable
{
    private const int InitialBytes = 512;

    private byte[] _array = BytePool.Rent(InitialBytes);
    private List<Attachment>? _attachments;
    private int _attachedBytes;

    public int Position { get; internal set; }

    /// <summary>The encoded bytes, without the attachments.</summary>
    public ReadOnlyMemory<byte> Written => _array.AsMemory(0, Position);

    public IReadOnlyList<Attachment> Attachments => _attachments ?? (IReadOnlyList<Attachment>)[];

    /// <summary>The length of the whole message, attachments included.</summary>
    public int TotalLength => Position + _attachedBytes;

    /// <summary>Encodes a message into an array of its own.</summary>
    /// <param name="prefix">An int16 to write before the message, such as its version.</param>
    public static byte[] Encode(IMessage message, short version, short? prefix = null)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        if (prefix is not null)
        {
            writer.WriteInt16(prefix.Value);
        }

        message.Write(ref writer, version);
        return buffer.ToArray();
    }

    public void Dispose()
    {
        var array = _array;
        _array = [];
        if (array.Length > 0)
        {
            BytePool.Return(array);
        }
    }

    /// <summary>Copies the whole message, including the content of its attachments, into a new array.</summary>
    public byte[] ToArray()
    {
        var message = new byte[TotalLength];
        var readPosition = 0;
        var writePosition = 0;
        foreach (var attachment in Attachments)
        {
            Written.Span[readPosition..attachment.Position].CopyTo(message.AsSpan(writePosition));
            writePosition += attachment.Position - readPosition;
            readPosition = attachment.Position;
            attachment.Source.Read(0, message.AsSpan(writePosition, attachment.Source.Length));
            writePosition += attachment.Source.Length;
        }

        Written.Span[readPosition..].CopyTo(message.AsSpan(writePosition));
        return message;
    }

    internal Span<byte> Reserve(int bytes)
    {
        if (_array.Length - Position < bytes)
        {
            var larger = BytePool.Rent(Math.Max(Position + bytes, 2 * _array.Length));
            _array.AsSpan(0, Position).CopyTo(larger);
            BytePool.Return(_array);
            _array = larger;
        }

        var span = _array.AsSpan(Position, bytes);
        Position += bytes;
        return span;
    }

    internal Span<byte> GetWrittenFrom(int start) => _array.AsSpan(start, Position - start);

    internal void Attach(IRecordsSource source)
    {
        _attachments ??= [];
        _attachments.Add(new Attachment(Position, source));
        _attachedBytes += source.Length;
    }
}

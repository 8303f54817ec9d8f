using System.Buffers;
using System.Buffers.Binary;

namespace Milena.Schemas;

/// <summary>
/// Writes Protobuf's binary encoding into its own buffer, because the length of a message must be filled in before its
/// content.
/// </summary>
internal sealed class ProtoEncoder : IDisposable
{
    private const int MaxVarintBytes = 10;

    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(1024);
    private int _length;

    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, _length);

    public void WriteTag(int number, ProtoWire wire) => WriteVarint(((ulong)number << 3) | (ulong)wire);

    public void WriteVarint(ulong value) => _length += EncodeVarint(value, ReserveBytes(MaxVarintBytes));

    /// <summary>Writes a scalar as a varint, or as 32 or 64 fixed bits, according to the wire type.</summary>
    public void WriteBits(ProtoWire wire, ulong bits)
    {
        if (wire == ProtoWire.Varint)
        {
            WriteVarint(bits);
        }
        else if (wire == ProtoWire.Fixed32)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(ReserveBytes(sizeof(uint)), (uint)bits);
            _length += sizeof(uint);
        }
        else
        {
            BinaryPrimitives.WriteUInt64LittleEndian(ReserveBytes(sizeof(ulong)), bits);
            _length += sizeof(ulong);
        }
    }

    public void WriteContent(ReadOnlySpan<byte> content)
    {
        WriteVarint((ulong)content.Length);
        WriteRaw(content);
    }

    public void WriteRaw(ReadOnlySpan<byte> content)
    {
        content.CopyTo(ReserveBytes(content.Length));
        _length += content.Length;
    }

    /// <summary>Starts a length-delimited value.</summary>
    /// <returns>The position to pass to <see cref="EndDelimited"/>.</returns>
    public int BeginDelimited()
    {
        // Leave one byte for the length prefix, which is usually enough. EndDelimited makes more room if needed.
        ReserveBytes(1);
        _length++;
        return _length;
    }

    public void EndDelimited(int start)
    {
        var length = _length - start;
        var prefixBytes = 1;
        for (var rest = length >> 7; rest > 0; rest >>= 7)
        {
            prefixBytes++;
        }

        if (prefixBytes > 1)
        {
            // Only one byte was left for the length, so the content has to move.
            ReserveBytes(prefixBytes - 1);
            _buffer.AsSpan(start, length).CopyTo(_buffer.AsSpan(start + prefixBytes - 1));
        }

        // Write the prefix in place. Rewinding and calling WriteVarint could reallocate the buffer, and a reallocation
        // copies only the bytes before the current position, so the content would be lost.
        EncodeVarint((ulong)length, _buffer.AsSpan(start - 1, prefixBytes));
        _length += prefixBytes - 1;
    }

    /// <summary>Keeps the first bytes, up to this length, and discards the rest.</summary>
    public void Truncate(int length) => _length = length;

    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);

    /// <returns>The number of bytes written.</returns>
    private static int EncodeVarint(ulong value, Span<byte> destination)
    {
        var length = 0;
        for (; value >= 0x80; value >>= 7)
        {
            destination[length++] = (byte)(value | 0x80);
        }

        destination[length++] = (byte)value;
        return length;
    }

    private Span<byte> ReserveBytes(int length)
    {
        if (_buffer.Length - _length < length)
        {
            if ((long)_length + length > Array.MaxLength)
            {
                throw new FormatException("The data would have more than 2 GiB.");
            }

            var capacity = Math.Max(2L * _buffer.Length, (long)_length + length);
            var larger = ArrayPool<byte>.Shared.Rent((int)Math.Min(Array.MaxLength, capacity));
            Written.CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        return _buffer.AsSpan(_length);
    }
}

using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Milena.Schemas;

/// <summary>
/// Writes the primitives of Avro's binary encoding. It writes into a span of the destination, so call
/// <see cref="Flush"/> to complete the data.
/// </summary>
/// <remarks>
/// Pass it by reference. Arrays and maps are blocks: <see cref="BeginItems"/>, the items, <see cref="EndItems"/>.
/// </remarks>
internal ref struct AvroEncoder(IBufferWriter<byte> destination)
{
    private const int MaxVarintBytes = 10;

    private readonly IBufferWriter<byte> _destination = destination;
    private Span<byte> _buffer;
    private int _bufferedBytes;
    private int _zeroLengthValues;

    /// <summary>Commits the bytes written since the last flush to the destination.</summary>
    public void Flush()
    {
        _destination.Advance(_bufferedBytes);
        _buffer = [];
        _bufferedBytes = 0;
    }

    /// <summary>
    /// Writes nothing, but counts a zero-length value. Call it also for records without fields and for fixeds of size
    /// 0.
    /// </summary>
    /// <exception cref="FormatException">There are more zero-length values than a reader accepts.</exception>
    public void WriteNull()
    {
        _zeroLengthValues++;
        if (_zeroLengthValues > AvroDecoder.MaxNulls)
        {
            throw new FormatException(AvroDecoder.TooManyNulls);
        }
    }

    public void WriteBoolean(bool value)
    {
        ReserveBytes(1)[0] = value ? (byte)1 : (byte)0;
        _bufferedBytes++;
    }

    /// <summary>Writes an int or a long. Both are zigzag varints.</summary>
    public void WriteLong(long value)
    {
        var zigzag = (ulong)((value << 1) ^ (value >> 63));
        var span = ReserveBytes(MaxVarintBytes);
        var length = 0;
        for (; zigzag >= 0x80; zigzag >>= 7)
        {
            span[length++] = (byte)(zigzag | 0x80);
        }

        span[length++] = (byte)zigzag;
        _bufferedBytes += length;
    }

    public void WriteFloat(float value)
    {
        BinaryPrimitives.WriteSingleLittleEndian(ReserveBytes(sizeof(float)), value);
        _bufferedBytes += sizeof(float);
    }

    public void WriteDouble(double value)
    {
        BinaryPrimitives.WriteDoubleLittleEndian(ReserveBytes(sizeof(double)), value);
        _bufferedBytes += sizeof(double);
    }

    /// <summary>Bytes, or a string in UTF-8.</summary>
    public void WriteBytes(ReadOnlySpan<byte> value)
    {
        WriteLong(value.Length);
        WriteFixed(value);
    }

    public void WriteString(ReadOnlySpan<char> value)
    {
        var length = Encoding.UTF8.GetByteCount(value);
        WriteLong(length);
        Encoding.UTF8.GetBytes(value, ReserveBytes(length));
        _bufferedBytes += length;
    }

    /// <summary>Writes bytes without a length prefix: a fixed, or data that is already encoded.</summary>
    public void WriteFixed(ReadOnlySpan<byte> value)
    {
        value.CopyTo(ReserveBytes(value.Length));
        _bufferedBytes += value.Length;
    }

    /// <summary>The branch of a union, whose value follows.</summary>
    public void WriteBranch(int index)
    {
        WriteLong(index);
        // A null in a union takes the byte of its branch index, so it does not count against the limit.
        _zeroLengthValues--;
    }

    /// <summary>Starts a block of an array or map; a map's items are a string and a value.</summary>
    public void BeginItems(int count)
    {
        if (count > 0)
        {
            WriteLong(count);
        }
    }

    /// <summary>Ends an array or map after its last block.</summary>
    public void EndItems() => WriteLong(0);

    private Span<byte> ReserveBytes(int length)
    {
        if (_buffer.Length - _bufferedBytes < length)
        {
            Flush();
            _buffer = _destination.GetSpan(length);
        }

        return _buffer[_bufferedBytes..];
    }
}

using System.Buffers.Binary;
using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>
/// Reads the primitives of Avro's binary encoding in place. Lengths and counts are checked against the remaining bytes.
/// </summary>
/// <remarks>
/// Pass it by reference, because a copy has its own position. The <c>Try…</c> methods return false for damaged data;
/// the others throw <see cref="FormatException"/>.
/// </remarks>
internal ref struct AvroDecoder(ReadOnlySpan<byte> data)
{
    /// <summary>
    /// The limit for zero-length values in one datum, not counting those in unions. A few bytes could claim 2^60 of
    /// them.
    /// </summary>
    public const int MaxNulls = 1_000_000;

    public const string TooManyNulls = "The data has more than 1000000 values that take no bytes.";

    /// <summary>The shift of a varint's tenth and last byte, which has room for only one bit.</summary>
    private const int LastVarintShift = 63;

    private readonly ReadOnlySpan<byte> _data = data;
    private int _position;
    private int _zeroLengthValues;

    public readonly int Remaining => _data.Length - _position;

    /// <summary>
    /// Reads no bytes, but counts a zero-length value. Call it also for records without fields and for fixeds of size
    /// 0.
    /// </summary>
    public bool TryReadNull()
    {
        _zeroLengthValues++;
        return _zeroLengthValues <= MaxNulls;
    }

    public bool TryReadBoolean(out bool value)
    {
        if (_position >= _data.Length)
        {
            value = false;
            return false;
        }

        var encoded = _data[_position++];
        value = encoded == 1;
        return encoded <= 1;
    }

    /// <summary>Reads a zigzag varint: seven bits per byte, lowest first. A set high bit means more bytes.</summary>
    public bool TryReadLong(out long value)
    {
        ulong zigzag = 0;
        for (var shift = 0; shift <= LastVarintShift && _position < _data.Length; shift += 7)
        {
            var next = _data[_position++];
            zigzag |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                value = (long)(zigzag >> 1) ^ -(long)(zigzag & 1);
                return shift < LastVarintShift || next <= 1;
            }
        }

        value = 0;
        return false;
    }

    public bool TryReadInt(out int value)
    {
        var isRead = TryReadLong(out var longValue);
        value = (int)longValue;
        return isRead && value == longValue;
    }

    /// <summary>Reads bytes that have no length prefix, such as a fixed.</summary>
    public bool TryReadFixed(long length, out ReadOnlySpan<byte> value)
    {
        if (length < 0 || length > Remaining)
        {
            value = [];
            return false;
        }

        value = _data.Slice(_position, (int)length);
        _position += (int)length;
        return true;
    }

    public bool TryReadBytes(out ReadOnlySpan<byte> value)
    {
        value = [];
        return TryReadLong(out var length) && TryReadFixed(length, out value);
    }

    /// <summary>Reads a string as validated UTF-8.</summary>
    public bool TryReadString(out ReadOnlySpan<byte> value) => TryReadBytes(out value) && Utf8.IsValid(value);

    /// <summary>The index of an enum's symbol.</summary>
    /// <param name="count">The number of symbols.</param>
    public bool TryReadSymbol(int count, out int index) => TryReadInt(out index) && (uint)index < (uint)count;

    /// <summary>The index of a union's branch, whose value follows.</summary>
    /// <param name="count">The number of branches.</param>
    public bool TryReadBranch(int count, out int index)
    {
        // A null in a union takes the byte of its branch index, so it does not count against the limit.
        _zeroLengthValues--;
        return TryReadSymbol(count, out index);
    }

    /// <summary>The number of items in the next block of an array or map; 0 at its end.</summary>
    /// <remarks>
    /// Do not allocate for the whole count in advance: items may take no bytes, so any count up to
    /// <see cref="MaxNulls"/> is accepted.
    /// </remarks>
    public bool TryReadBlock(out int count)
    {
        count = 0;
        if (!TryReadLong(out var signedCount))
        {
            return false;
        }

        // A negative count is followed by the block's size, for readers that skip it.
        if (signedCount < 0 && !TrySkipBlockSize())
        {
            return false;
        }

        if (signedCount == long.MinValue || Math.Abs(signedCount) > (long)Remaining + MaxNulls)
        {
            return false;
        }

        count = (int)Math.Abs(signedCount);
        return true;
    }

    public void ReadNull() => ThrowIfNotRead(TryReadNull(), TooManyNulls);

    public bool ReadBoolean()
    {
        ThrowIfNotRead(TryReadBoolean(out var value), "The data has no boolean here.");
        return value;
    }

    public int ReadInt()
    {
        ThrowIfNotRead(TryReadInt(out var value), "The data has no int here.");
        return value;
    }

    public long ReadLong()
    {
        ThrowIfNotRead(TryReadLong(out var value), "The data has no long here.");
        return value;
    }

    public float ReadFloat() => BinaryPrimitives.ReadSingleLittleEndian(ReadFixed(sizeof(float)));

    public double ReadDouble() => BinaryPrimitives.ReadDoubleLittleEndian(ReadFixed(sizeof(double)));

    public ReadOnlySpan<byte> ReadFixed(int length)
    {
        ThrowIfNotRead(TryReadFixed(length, out var value), "The data ends within a value.");
        return value;
    }

    public ReadOnlySpan<byte> ReadBytes()
    {
        ThrowIfNotRead(TryReadBytes(out var value), "The data has no bytes here whose length fits.");
        return value;
    }

    /// <inheritdoc cref="TryReadString"/>
    public ReadOnlySpan<byte> ReadString()
    {
        ThrowIfNotRead(TryReadString(out var value), "The data has no string in UTF-8 here.");
        return value;
    }

    /// <inheritdoc cref="TryReadSymbol"/>
    public int ReadSymbol(int count)
    {
        ThrowIfNotRead(TryReadSymbol(count, out var index), "The data has an index here that no symbol has.");
        return index;
    }

    /// <inheritdoc cref="TryReadBranch"/>
    public int ReadBranch(int count)
    {
        ThrowIfNotRead(
            TryReadBranch(count, out var index), "The data has an index here that no branch of the union has.");
        return index;
    }

    /// <inheritdoc cref="TryReadBlock"/>
    public int ReadBlock()
    {
        ThrowIfNotRead(TryReadBlock(out var count), "The data has no number of items here that fits.");
        return count;
    }

    private bool TrySkipBlockSize() => TryReadLong(out var size) && size >= 0 && size <= Remaining;

    private static void ThrowIfNotRead(bool isRead, string problem)
    {
        if (!isRead)
        {
            throw new FormatException(problem);
        }
    }
}

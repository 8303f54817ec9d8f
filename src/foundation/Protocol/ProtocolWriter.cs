using System.Buffers.Binary;
using System.Text;

namespace Milena.Protocol;

/// <summary>Writes Kafka's primitive types, big-endian, into a <see cref="MessageBuffer"/>.</summary>
public readonly ref struct ProtocolWriter(MessageBuffer buffer)
{
    /// <summary>
    /// The maximum string length in bytes. Peers reject longer strings, even in the compact encoding.
    /// </summary>
    public const int MaxStringBytes = short.MaxValue;

    private const int MaxVarintBytes = 5;

    public static InvalidOperationException CannotCarry(string field, short version) =>
        new($"{field} is set, but version {version} cannot carry it.");

    public void WriteBool(bool value) => buffer.Reserve(1)[0] = value ? (byte)1 : (byte)0;

    public void WriteInt8(sbyte value) => buffer.Reserve(1)[0] = (byte)value;

    public void WriteInt16(short value) => BinaryPrimitives.WriteInt16BigEndian(buffer.Reserve(sizeof(short)), value);

    public void WriteUInt16(ushort value) =>
        BinaryPrimitives.WriteUInt16BigEndian(buffer.Reserve(sizeof(ushort)), value);

    public void WriteInt32(int value) => BinaryPrimitives.WriteInt32BigEndian(buffer.Reserve(sizeof(int)), value);

    public void WriteUInt32(uint value) => WriteInt32((int)value);

    public void WriteInt64(long value) => BinaryPrimitives.WriteInt64BigEndian(buffer.Reserve(sizeof(long)), value);

    public void WriteFloat64(double value) =>
        BinaryPrimitives.WriteDoubleBigEndian(buffer.Reserve(sizeof(double)), value);

    public void WriteUuid(Guid value) => value.TryWriteBytes(buffer.Reserve(16), bigEndian: true, out _);

    public void WriteUnsignedVarint(uint value)
    {
        Span<byte> bytes = stackalloc byte[MaxVarintBytes];
        var length = EncodeVarint(value, bytes);
        bytes[..length].CopyTo(buffer.Reserve(length));
    }

    public void WriteString(bool compact, bool nullable, string? value)
    {
        if (value is null)
        {
            WriteNull(compact, nullable, sizeof(short));
            return;
        }

        var length = Encoding.UTF8.GetByteCount(value);
        if (length > MaxStringBytes)
        {
            throw new InvalidOperationException($"A string of {length} bytes is longer than {MaxStringBytes}.");
        }

        if (compact)
        {
            WriteUnsignedVarint((uint)length + 1);
        }
        else
        {
            WriteInt16((short)length);
        }

        Encoding.UTF8.GetBytes(value, buffer.Reserve(length));
    }

    public void WriteBytes(bool compact, bool nullable, ReadOnlyMemory<byte>? value)
    {
        if (value is not { } bytes)
        {
            WriteNull(compact, nullable, sizeof(int));
            return;
        }

        WriteLength(compact, bytes.Length);
        bytes.Span.CopyTo(buffer.Reserve(bytes.Length));
    }

    /// <summary>
    /// Writes a records field. File-backed records are attached by reference instead of being copied.
    /// </summary>
    public void WriteRecords(bool compact, bool nullable, Records value)
    {
        if (value.IsNull)
        {
            WriteNull(compact, nullable, sizeof(int));
            return;
        }

        WriteLength(compact, value.Length);
        if (value.Source is { } source)
        {
            buffer.Attach(source);
        }
        else
        {
            value.Memory.Span.CopyTo(buffer.Reserve(value.Length));
        }
    }

    public void WriteArrayLength(bool compact, bool nullable, int? length)
    {
        if (length is { } count)
        {
            WriteLength(compact, count);
        }
        else
        {
            WriteNull(compact, nullable, sizeof(int));
        }
    }

    public void WriteIsNull(bool isNull) => WriteInt8(isNull ? (sbyte)-1 : (sbyte)1);

    /// <returns>Where the tagged field's data begins; give it to <see cref="EndTag"/>.</returns>
    public int BeginTag(uint tag)
    {
        WriteUnsignedVarint(tag);
        return buffer.Position;
    }

    /// <summary>Finishes a tagged field by shifting its data and inserting the size in front of it.</summary>
    public void EndTag(int start)
    {
        var size = buffer.Position - start;
        var prefix = GetVarintSize((uint)size);
        buffer.Reserve(prefix);
        var data = buffer.GetWrittenFrom(start);
        data[..size].CopyTo(data[prefix..]);
        EncodeVarint((uint)size, data);
    }

    private void WriteLength(bool compact, int length)
    {
        if (compact)
        {
            WriteUnsignedVarint((uint)length + 1);
        }
        else
        {
            WriteInt32(length);
        }
    }

    private void WriteNull(bool compact, bool nullable, int lengthBytes)
    {
        if (!nullable)
        {
            throw new InvalidOperationException("A field is null that may not be in this version.");
        }

        if (compact)
        {
            WriteUnsignedVarint(0);
        }
        else
        {
            // Null is encoded as a length of -1.
            buffer.Reserve(lengthBytes).Fill(0xFF);
        }
    }

    private static int GetVarintSize(uint value)
    {
        var bytes = 1;
        while (value >= 0x80)
        {
            value >>= 7;
            bytes++;
        }

        return bytes;
    }

    private static int EncodeVarint(uint value, Span<byte> destination)
    {
        var position = 0;
        while (value >= 0x80)
        {
            destination[position++] = (byte)(value | 0x80);
            value >>= 7;
        }

        destination[position++] = (byte)value;
        return position;
    }
}

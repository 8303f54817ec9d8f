using System.Buffers.Binary;
using System.Text;

namespace Milena.Protocol;

/// <summary>Reads Kafka's primitive types from untrusted bytes. Never throws and never reads past the end.</summary>
/// <remarks>
/// The first error sets <see cref="Failed"/>, after which every read returns a default. Callers check once, at the end.
/// </remarks>
public ref struct ProtocolReader(ReadOnlyMemory<byte> memory)
{
    /// <summary>The maximum length of an array, as in Kafka 4.4.</summary>
    public const int MaxElements = 1_000_000;

    /// <summary>The maximum number of tagged fields in a struct, as in Kafka 4.4.</summary>
    public const int MaxTags = 10_000;

    private const int ReplacementCharBytes = 3;
    private const int NullLength = -1;
    private const int InvalidLength = -2;

    private readonly ReadOnlySpan<byte> _span = memory.Span;

    public int Position { get; private set; }

    public bool Failed { get; private set; }

    public readonly bool IsAtEnd => !Failed && Position == _span.Length;

    private readonly int Remaining => _span.Length - Position;

    public bool ReadBool() => ReadSpan(1) is { Length: 1 } bytes && bytes[0] != 0;

    public sbyte ReadInt8() => ReadSpan(1) is { Length: 1 } bytes ? (sbyte)bytes[0] : (sbyte)0;

    public short ReadInt16() =>
        ReadSpan(sizeof(short)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadInt16BigEndian(bytes) : (short)0;

    public ushort ReadUInt16() =>
        ReadSpan(sizeof(ushort)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadUInt16BigEndian(bytes) : (ushort)0;

    public int ReadInt32() =>
        ReadSpan(sizeof(int)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadInt32BigEndian(bytes) : 0;

    public uint ReadUInt32() => (uint)ReadInt32();

    public long ReadInt64() =>
        ReadSpan(sizeof(long)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadInt64BigEndian(bytes) : 0;

    public double ReadFloat64() =>
        ReadSpan(sizeof(double)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadDoubleBigEndian(bytes) : 0;

    public Guid ReadUuid() => ReadSpan(16) is { Length: > 0 } bytes ? new Guid(bytes, bigEndian: true) : Guid.Empty;

    public uint ReadUnsignedVarint()
    {
        var value = 0u;
        // A 32-bit varint has at most five bytes of seven bits each.
        for (var shift = 0; shift < 35; shift += 7)
        {
            var bytes = ReadSpan(1);
            if (bytes.Length == 0)
            {
                return 0;
            }

            value |= (uint)(bytes[0] & 0x7F) << shift;
            if (bytes[0] < 0x80)
            {
                // The fifth byte has space for four bits only.
                var overflows = shift == 28 && bytes[0] > 0x0F;
                if (overflows)
                {
                    break;
                }

                return value;
            }
        }

        Fail();
        return 0;
    }

    public string ReadString(bool compact) => ReadNullableString(compact, nullable: false) ?? "";

    public string? ReadNullableString(bool compact, bool nullable)
    {
        var length = compact ? ReadCompactLength() : ReadInt16();
        if (length < 0)
        {
            ValidateNull(length, nullable);
            return null;
        }

        var bytes = ReadSpan(length);
        if (length > ProtocolWriter.MaxStringBytes)
        {
            Fail();
        }

        return Failed ? null : DecodeString(bytes);
    }

    /// <summary>
    /// Replaces invalid UTF-8 with U+FFFD, as Java does. Fails if the replacements make the string exceed the length
    /// limit, because any message that was read must also be writable.
    /// </summary>
    private string? DecodeString(ReadOnlySpan<byte> bytes)
    {
        var text = Encoding.UTF8.GetString(bytes);
        if (bytes.Length > ProtocolWriter.MaxStringBytes / ReplacementCharBytes
            && Encoding.UTF8.GetByteCount(text) > ProtocolWriter.MaxStringBytes)
        {
            Fail();
            return null;
        }

        return text;
    }

    public ReadOnlyMemory<byte> ReadBytes(bool compact) =>
        ReadNullableBytes(compact, nullable: false) ?? ReadOnlyMemory<byte>.Empty;

    public ReadOnlyMemory<byte>? ReadNullableBytes(bool compact, bool nullable)
    {
        var length = compact ? ReadCompactLength() : ReadInt32();
        if (length < 0)
        {
            ValidateNull(length, nullable);
            return null;
        }

        var start = Position;
        ReadSpan(length);
        return Failed ? null : memory.Slice(start, length);
    }

    public Records ReadRecords(bool compact, bool nullable) =>
        ReadNullableBytes(compact, nullable) is { } bytes ? new Records(bytes) : default;

    /// <param name="minElementBytes">
    /// The least size of one element. A length that cannot fit in the remaining bytes is refused before anything is
    /// allocated.
    /// </param>
    /// <returns>-1 for null.</returns>
    public int ReadArrayLength(bool compact, bool nullable, int minElementBytes)
    {
        var length = compact ? ReadCompactLength() : ReadInt32();
        if (length < 0)
        {
            ValidateNull(length, nullable);
            return NullLength;
        }

        if (length > MaxElements || (long)length * minElementBytes > Remaining)
        {
            Fail();
            return 0;
        }

        return length;
    }

    /// <summary>Reads the marker byte of a nullable struct: 1 if the struct is present, -1 if it is null.</summary>
    public bool ReadIsNull()
    {
        switch (ReadInt8())
        {
            case 1:
                return false;
            case -1:
                return true;
            default:
                Fail();
                return true;
        }
    }

    public int ReadTagCount()
    {
        var count = ReadUnsignedVarint();
        if (count > MaxTags)
        {
            Fail();
            return 0;
        }

        return (int)count;
    }

    /// <summary>Reads the tag and size of a tagged field; tags come in ascending order.</summary>
    public int ReadTag(ref int previous, out int end)
    {
        var tag = ReadUnsignedVarint();
        var size = ReadUnsignedVarint();
        end = Position;
        var isValidTag = tag <= int.MaxValue && (int)tag > previous;
        if (Failed || !isValidTag || size > Remaining)
        {
            Fail();
            return -1;
        }

        previous = (int)tag;
        end = Position + (int)size;
        return previous;
    }

    /// <summary>Verifies that reading a tagged field consumed exactly its declared size.</summary>
    public void EndTag(int end)
    {
        if (Position != end)
        {
            Fail();
        }
    }

    public void SkipTo(int end)
    {
        if (!Failed)
        {
            Position = end;
        }
    }

    public void SkipTaggedFields()
    {
        var count = ReadTagCount();
        var previous = -1;
        for (var index = 0; index < count && !Failed; index++)
        {
            ReadTag(ref previous, out var end);
            SkipTo(end);
        }
    }

    /// <summary>The wire has the length plus one, so that 0 becomes <see cref="NullLength"/>.</summary>
    private int ReadCompactLength()
    {
        var length = ReadUnsignedVarint();
        return Failed || length > int.MaxValue ? InvalidLength : (int)length - 1;
    }

    private void ValidateNull(int length, bool nullable)
    {
        if (length != NullLength || !nullable)
        {
            Fail();
        }
    }

    private ReadOnlySpan<byte> ReadSpan(int bytes)
    {
        if (Failed || bytes > Remaining)
        {
            Fail();
            return default;
        }

        var taken = _span.Slice(Position, bytes);
        Position += bytes;
        return taken;
    }

    private void Fail() => Failed = true;
}

using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>
/// Reads the numbers and strings of MySQL's protocol. Reading past the end throws <see cref="InvalidDataException"/>.
/// </summary>
internal sealed class ByteReader(ReadOnlyMemory<byte> bytes)
{
    public ReadOnlyMemory<byte> Remaining { get; private set; } = bytes;

    public bool IsAtEnd => Remaining.IsEmpty;

    public ReadOnlyMemory<byte> ReadBytes(long length)
    {
        if (length < 0 || length > Remaining.Length)
        {
            throw new InvalidDataException($"{length} bytes are announced, and {Remaining.Length} are left.");
        }

        var taken = Remaining[..(int)length];
        Remaining = Remaining[(int)length..];
        return taken;
    }

    public byte ReadByte() => ReadBytes(1).Span[0];

    /// <summary>
    /// Reads an unsigned little-endian integer. An 8-byte value above the range of long becomes negative.
    /// </summary>
    public long ReadLittleEndian(int length)
    {
        var span = ReadBytes(length);
        var value = 0L;
        for (var i = length - 1; i >= 0; i--)
        {
            value = (value << 8) | span.Span[i];
        }

        return value;
    }

    /// <summary>A little-endian number in two's complement.</summary>
    public long ReadSigned(int length)
    {
        // The right shift extends the sign.
        var unusedBits = 64 - (8 * length);
        return (ReadLittleEndian(length) << unusedBits) >> unusedBits;
    }

    public long ReadBigEndian(int length)
    {
        var value = 0L;
        foreach (var octet in ReadBytes(length).Span)
        {
            value = (value << 8) | octet;
        }

        return value;
    }

    /// <summary>
    /// Reads a length-encoded integer, whose first byte determines its size. Returns -1 for SQL NULL.
    /// </summary>
    public long ReadPackedInt() => ReadByte() switch
    {
        251 => -1,
        252 => ReadLittleEndian(2),
        253 => ReadLittleEndian(3),
        254 => ReadLittleEndian(8),
        var small => small,
    };

    public string ReadString(long length) => Encoding.UTF8.GetString(ReadBytes(length).Span);

    /// <summary>A string up to a zero byte, or up to the end.</summary>
    public string ReadNullTerminated()
    {
        var end = Remaining.Span.IndexOf((byte)0);
        return end < 0 ? ReadString(Remaining.Length) : ReadString(end + 1)[..^1];
    }
}

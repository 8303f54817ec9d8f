using System.Buffers.Binary;

namespace Milena.Schemas;

/// <summary>Reads Protobuf's binary encoding in place. Methods return false for damaged data.</summary>
internal ref struct ProtoDecoder(ReadOnlySpan<byte> data, int at = 0)
{
    /// <summary>The maximum nesting of messages, the same as in other libraries.</summary>
    public const int MaxDepth = 100;

    /// <summary>A varint has up to ten bytes with seven bits each.</summary>
    private const int MaxVarintBits = 70;

    private readonly ReadOnlySpan<byte> _data = data;

    public int Position { get; private set; } = at;

    public readonly bool IsAtEnd => Position == _data.Length;

    /// <summary>
    /// Reads a tag: a varint with the wire type in its lowest three bits, and the field number above.
    /// </summary>
    public bool TryReadTag(out int number, out ProtoWire wire)
    {
        var isRead = TryReadVarint(out var tag);
        number = (int)(tag >> 3);
        wire = (ProtoWire)(tag & 7);
        var isValidTag = tag <= uint.MaxValue && number > 0 && wire <= ProtoWire.Fixed32;
        return isRead && isValidTag;
    }

    public bool TryReadVarint(out ulong value)
    {
        value = 0;
        for (var shift = 0; shift < MaxVarintBits && Position < _data.Length; shift += 7)
        {
            var next = _data[Position++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads a scalar: a varint, or 32 or 64 fixed bits.</summary>
    public bool TryReadBits(ProtoWire wire, out ulong bits)
    {
        bits = 0;
        if (wire == ProtoWire.Varint)
        {
            return TryReadVarint(out bits);
        }

        var length = wire == ProtoWire.Fixed32 ? sizeof(uint) : sizeof(ulong);
        if (_data.Length - Position < length)
        {
            return false;
        }

        if (wire == ProtoWire.Fixed32)
        {
            bits = BinaryPrimitives.ReadUInt32LittleEndian(_data[Position..]);
        }
        else
        {
            bits = BinaryPrimitives.ReadUInt64LittleEndian(_data[Position..]);
        }

        Position += length;
        return true;
    }

    /// <summary>Reads the content of a length-delimited field, or the content between the tags of a group.</summary>
    /// <param name="depth">The depth of the message that holds the field.</param>
    public bool TryReadContent(int number, ProtoWire wire, int depth, out ReadOnlySpan<byte> content)
    {
        content = [];
        if (wire == ProtoWire.StartGroup)
        {
            var start = Position;
            if (!TrySkipGroup(number, depth + 1, out var end))
            {
                return false;
            }

            content = _data[start..end];
            return true;
        }

        if (!TryReadVarint(out var length) || length > (ulong)(_data.Length - Position))
        {
            return false;
        }

        content = _data.Slice(Position, (int)length);
        Position += (int)length;
        return true;
    }

    /// <summary>Skips the value of a field of any wire type, after its tag has been read.</summary>
    /// <param name="depth">The depth of the message that holds the field.</param>
    public bool TrySkip(int number, ProtoWire wire, int depth) => wire switch
    {
        ProtoWire.Length or ProtoWire.StartGroup => TryReadContent(number, wire, depth, out _),
        ProtoWire.EndGroup => false,
        _ => TryReadBits(wire, out _),
    };

    private bool TrySkipGroup(int number, int depth, out int end)
    {
        end = Position;
        while (depth <= MaxDepth && TryReadTag(out var innerNumber, out var wire))
        {
            if (wire == ProtoWire.EndGroup)
            {
                return innerNumber == number;
            }

            if (!TrySkip(innerNumber, wire, depth))
            {
                return false;
            }

            end = Position;
        }

        return false;
    }
}

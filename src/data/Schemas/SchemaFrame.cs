using System.Buffers;
using System.Buffers.Binary;

namespace Milena.Schemas;

/// <summary>
/// Identifies the schema of a record's key or value: the registry's id or the schema's GUID, and for Protobuf the message in the file.
/// </summary>
/// <remarks>
/// Bytes: 0 and the id as a big-endian i32, or 1 and the GUID in the order of its text. For Protobuf, the path to the message follows as zig-zag
/// varints: the number of steps, then each step's index among the messages of its level. The first message of a file is a single 0. An id is
/// written before the data. A GUID is written into a header, and the data then has no prefix. Source: the documentation of Confluent's
/// serializers, "Wire format".
/// </remarks>
/// <param name="Id">Null if the frame has a GUID.</param>
/// <param name="Guid">Null if the frame has an id.</param>
/// <param name="MessageIndexes">Empty for Avro and JSON Schema.</param>
public sealed record SchemaFrame(int? Id, Guid? Guid, IReadOnlyList<int> MessageIndexes)
{
    /// <summary>The record header that identifies the key's schema.</summary>
    public const string KeyHeader = "__key_schema_id";

    /// <summary>The record header that identifies the value's schema.</summary>
    public const string ValueHeader = "__value_schema_id";

    private const int MaxMessageIndexes = 100;

    /// <summary>A frame that names the schema by its id. The indexes are for Protobuf only.</summary>
    public static SchemaFrame OfId(int id, params IReadOnlyList<int> messageIndexes) => new(id, null, messageIndexes);

    /// <summary>A frame that names the schema by its GUID. The indexes are for Protobuf only.</summary>
    public static SchemaFrame OfGuid(Guid guid, params IReadOnlyList<int> messageIndexes) => new(null, guid, messageIndexes);

    /// <summary>Reads a frame from the start of a key or value, or from a header's value.</summary>
    /// <param name="length">The length of the frame. The data follows it.</param>
    /// <returns>False if the bytes do not start with a frame: they were not written with a registry.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, SchemaFormat format, out SchemaFrame? frame, out int length)
    {
        frame = null;
        length = 0;
        if (bytes is [0, _, _, _, _, ..])
        {
            frame = OfId(BinaryPrimitives.ReadInt32BigEndian(bytes[1..]));
            length = 5;
        }
        else if (bytes.Length >= 17 && bytes[0] == 1)
        {
            frame = OfGuid(new Guid(bytes.Slice(1, 16), bigEndian: true));
            length = 17;
        }

        if (frame == null || format != SchemaFormat.Protobuf)
        {
            return frame != null;
        }

        if (!TryReadIndexes(bytes, ref length, out var indexes))
        {
            frame = null;
            length = 0;
            return false;
        }

        frame = frame with { MessageIndexes = indexes };
        return true;
    }

    /// <summary>Writes the frame's bytes, which stand before the data or in a header.</summary>
    public void Write(IBufferWriter<byte> to)
    {
        var span = to.GetSpan(17);
        if (Guid is { } guid)
        {
            span[0] = 1;
            guid.TryWriteBytes(span[1..], bigEndian: true, out _);
            to.Advance(17);
        }
        else
        {
            span[0] = 0;
            BinaryPrimitives.WriteInt32BigEndian(span[1..], Id ?? throw new InvalidOperationException("The frame has neither an id nor a GUID."));
            to.Advance(5);
        }

        if (MessageIndexes is [0])
        {
            WriteVarint(to, 0);
        }
        else if (MessageIndexes.Count > 0)
        {
            WriteVarint(to, MessageIndexes.Count);
            foreach (var index in MessageIndexes)
            {
                WriteVarint(to, index);
            }
        }
    }

    private static bool TryReadIndexes(ReadOnlySpan<byte> bytes, ref int at, out IReadOnlyList<int> indexes)
    {
        indexes = [0];
        if (!TryReadVarint(bytes, ref at, out var count) || count is < 0 or > MaxMessageIndexes)
        {
            return false;
        }

        if (count == 0)
        {
            return true;
        }

        var read = new int[count];
        for (var i = 0; i < count; i++)
        {
            if (!TryReadVarint(bytes, ref at, out read[i]) || read[i] < 0)
            {
                return false;
            }
        }

        indexes = read;
        return true;
    }

    private static bool TryReadVarint(ReadOnlySpan<byte> bytes, ref int at, out int value)
    {
        uint raw = 0;
        for (var shift = 0; shift < 35 && at < bytes.Length; shift += 7)
        {
            var next = bytes[at++];
            raw |= (uint)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                value = (int)(raw >> 1) ^ -(int)(raw & 1);
                return true;
            }
        }

        value = 0;
        return false;
    }

    private static void WriteVarint(IBufferWriter<byte> to, int value)
    {
        var raw = (uint)((value << 1) ^ (value >> 31));
        var span = to.GetSpan(5);
        var length = 0;
        for (; raw >= 0x80; raw >>= 7)
        {
            span[length++] = (byte)(raw | 0x80);
        }

        span[length++] = (byte)raw;
        to.Advance(length);
    }
}

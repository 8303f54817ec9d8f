using System.Buffers;
using System.Buffers.Binary;

namespace Milena.Schemas;

/// <summary>
/// Identifies the schema of a record's key or value: the registry's id or the schema's GUID, and for Protobuf the
/// message in the file.
/// </summary>
/// <remarks>
/// <code>
/// Bytes     Field            Content
/// 1         magic byte       0 before an id, 1 before a GUID
/// 4 or 16   id or GUID       a big-endian i32, or the GUID in the order of its text
/// varint    index count      Protobuf only: the number of steps on the path to the message
/// varints   message indexes  Protobuf only: each step's index among the messages of its level
/// </code>
/// Varints are zigzag-encoded. The path to the first message of a file is a single 0. An id is written before the data.
/// A GUID is written into a header, and the data then has no prefix. Source: the documentation of Confluent's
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

    private const byte IdMagicByte = 0;
    private const byte GuidMagicByte = 1;
    private const int IdFrameBytes = 5;
    private const int GuidFrameBytes = 17;
    private const int MaxVarintBytes = 5;
    private const int MaxMessageIndexes = 100;

    /// <summary>A frame that names the schema by its id. The indexes are for Protobuf only.</summary>
    public static SchemaFrame OfId(int id, params IReadOnlyList<int> messageIndexes) => new(id, null, messageIndexes);

    /// <summary>A frame that names the schema by its GUID. The indexes are for Protobuf only.</summary>
    public static SchemaFrame OfGuid(Guid guid, params IReadOnlyList<int> messageIndexes) =>
        new(null, guid, messageIndexes);

    /// <summary>Reads a frame from the start of a key or value, or from a header's value.</summary>
    /// <param name="length">The length of the frame. The data follows it.</param>
    /// <returns>False if the bytes do not start with a frame: they were not written with a registry.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, SchemaFormat format, out SchemaFrame? frame, out int length)
    {
        frame = null;
        length = 0;
        if (bytes.Length >= IdFrameBytes && bytes[0] == IdMagicByte)
        {
            frame = OfId(BinaryPrimitives.ReadInt32BigEndian(bytes[1..]));
            length = IdFrameBytes;
        }
        else if (bytes.Length >= GuidFrameBytes && bytes[0] == GuidMagicByte)
        {
            frame = OfGuid(new Guid(bytes[1..GuidFrameBytes], bigEndian: true));
            length = GuidFrameBytes;
        }
        else
        {
            return false;
        }

        if (format != SchemaFormat.Protobuf)
        {
            return true;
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

    /// <summary>Writes the frame, either as a prefix of the data or as a header's value.</summary>
    public void Write(IBufferWriter<byte> to)
    {
        var span = to.GetSpan(GuidFrameBytes);
        if (Guid is { } guid)
        {
            span[0] = GuidMagicByte;
            guid.TryWriteBytes(span[1..], bigEndian: true, out _);
            to.Advance(GuidFrameBytes);
        }
        else
        {
            var id = Id ?? throw new InvalidOperationException("The frame has neither an id nor a GUID.");
            span[0] = IdMagicByte;
            BinaryPrimitives.WriteInt32BigEndian(span[1..], id);
            to.Advance(IdFrameBytes);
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

    private static bool TryReadIndexes(ReadOnlySpan<byte> bytes, ref int position, out IReadOnlyList<int> indexes)
    {
        indexes = [0];
        if (!TryReadVarint(bytes, ref position, out var count) || count is < 0 or > MaxMessageIndexes)
        {
            return false;
        }

        if (count == 0)
        {
            return true;
        }

        var values = new int[count];
        for (var i = 0; i < count; i++)
        {
            if (!TryReadVarint(bytes, ref position, out values[i]) || values[i] < 0)
            {
                return false;
            }
        }

        indexes = values;
        return true;
    }

    private static bool TryReadVarint(ReadOnlySpan<byte> bytes, ref int position, out int value)
    {
        uint zigzag = 0;
        for (var shift = 0; shift < 7 * MaxVarintBytes && position < bytes.Length; shift += 7)
        {
            var next = bytes[position++];
            zigzag |= (uint)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                value = (int)(zigzag >> 1) ^ -(int)(zigzag & 1);
                return true;
            }
        }

        value = 0;
        return false;
    }

    private static void WriteVarint(IBufferWriter<byte> to, int value)
    {
        var zigzag = (uint)((value << 1) ^ (value >> 31));
        var span = to.GetSpan(MaxVarintBytes);
        var length = 0;
        for (; zigzag >= 0x80; zigzag >>= 7)
        {
            span[length++] = (byte)(zigzag | 0x80);
        }

        span[length++] = (byte)zigzag;
        to.Advance(length);
    }
}

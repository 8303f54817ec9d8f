using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>Reads MessagePack as JSON. Source of the format: github.com/msgpack/msgpack, spec.md.</summary>
/// <remarks>
/// The first byte of a value gives its type. In a range with several sizes, each type doubles the size.
/// <code>
/// 00-7f  positive fixint                   ca-cb  float of 4 or 8 bytes
/// 80-8f  map, count in the low 4 bits      cc-cf  unsigned integer of 1 to 8 bytes
/// 90-9f  array, count in the low 4 bits    d0-d3  signed integer of 1 to 8 bytes
/// a0-bf  string, length in the low 5 bits  d4-d8  extension of 1 to 16 bytes
/// c0     nil                               d9-db  string, length in 1 to 4 bytes
/// c2-c3  false, true                       dc-dd  array, count in 2 or 4 bytes
/// c4-c6  binary, length in 1 to 4 bytes    de-df  map, count in 2 or 4 bytes
/// c7-c9  extension, length likewise        e0-ff  negative fixint
/// </code>
/// </remarks>
internal static class MessagePackReader
{
    /// <param name="anyValue">Whether a single number or string is accepted too.</param>
    /// <returns>Null if the bytes are not valid MessagePack.</returns>
    public static string? ToJson(ReadOnlySpan<byte> data, bool anyValue)
    {
        if (data.IsEmpty)
        {
            return null;
        }

        var isMapOrArray = data[0] is (>= 0x80 and <= 0x9f) or (>= 0xdc and <= 0xdf);
        return anyValue || isMapOrArray ? PackedReader.ToJson(data, TryCopyValue) : null;
    }

    private static bool TryCopyValue(ref PackedReader reader, Utf8JsonWriter json, int depth)
    {
        if (depth > PackedReader.MaxDepth || !reader.TryTakeNumber(1, out var type))
        {
            return false;
        }

        switch (type)
        {
            case <= 0x7f:
                json.WriteNumberValue(type);
                return true;
            case <= 0x8f:
                return TryCopyMap(ref reader, json, type & 15, depth);
            case <= 0x9f:
                return TryCopyArray(ref reader, json, type & 15, depth);
            case <= 0xbf:
                return reader.TryWriteText((long)(type & 31), json);
            case 0xc0:
                json.WriteNullValue();
                return true;
            case 0xc2 or 0xc3:
                json.WriteBooleanValue(type == 0xc3);
                return true;
            case >= 0xc4 and <= 0xc6:
                return reader.TryTakeNumber(1 << (int)(type - 0xc4), out var length)
                    && reader.TryWriteBytes((long)length, json);
            case >= 0xc7 and <= 0xc9:
                // Skip the extension's one-byte type, which precedes its data.
                return reader.TryTakeNumber(1 << (int)(type - 0xc7), out var extensionLength)
                    && reader.TryTake(1, out _)
                    && reader.TryWriteBytes((long)extensionLength, json);
            case 0xca or 0xcb:
                return reader.TryWriteDecimal(type == 0xca ? 4 : 8, json);
            case >= 0xcc and <= 0xcf when reader.TryTakeNumber(1 << (int)(type - 0xcc), out var number):
                json.WriteNumberValue(number);
                return true;
            case >= 0xd0 and <= 0xd3 when reader.TryTakeNumber(1 << (int)(type - 0xd0), out var signed):
                json.WriteNumberValue(
                    type switch
                    {
                        0xd0 => (sbyte)signed,
                        0xd1 => (short)signed,
                        0xd2 => (int)signed,
                        _ => (long)signed,
                    });
                return true;
            case >= 0xd4 and <= 0xd8:
                return reader.TryTake(1, out _) && reader.TryWriteBytes(1L << (int)(type - 0xd4), json);
            case >= 0xd9 and <= 0xdb:
                return reader.TryTakeNumber(1 << (int)(type - 0xd9), out var textLength)
                    && reader.TryWriteText((long)textLength, json);
            case 0xdc or 0xdd:
                return reader.TryTakeNumber(type == 0xdc ? 2 : 4, out var items)
                    && TryCopyArray(ref reader, json, items, depth);
            case 0xde or 0xdf:
                return reader.TryTakeNumber(type == 0xde ? 2 : 4, out var members)
                    && TryCopyMap(ref reader, json, members, depth);
            case >= 0xe0:
                json.WriteNumberValue((sbyte)type);
                return true;
            default:
                return false;
        }
    }

    private static bool TryCopyArray(ref PackedReader reader, Utf8JsonWriter json, ulong count, int depth)
    {
        json.WriteStartArray();
        for (ulong i = 0; i < count; i++)
        {
            if (!TryCopyValue(ref reader, json, depth + 1))
            {
                return false;
            }
        }

        json.WriteEndArray();
        return true;
    }

    private static bool TryCopyMap(ref PackedReader reader, Utf8JsonWriter json, ulong count, int depth)
    {
        json.WriteStartObject();
        for (ulong i = 0; i < count; i++)
        {
            if (!TryCopyMapKey(ref reader, json) || !TryCopyValue(ref reader, json, depth + 1))
            {
                return false;
            }
        }

        json.WriteEndObject();
        return true;
    }

    /// <summary>Reads a map key. Only strings and numbers can become JSON names.</summary>
    private static bool TryCopyMapKey(ref PackedReader reader, Utf8JsonWriter json)
    {
        if (!reader.TryTakeNumber(1, out var type))
        {
            return false;
        }

        if (type <= 0x7f)
        {
            json.WritePropertyName(type.ToString(System.Globalization.CultureInfo.InvariantCulture));
            return true;
        }

        if (type is >= 0xa0 and <= 0xbf)
        {
            return reader.TryWriteText((long)(type & 31), json, isName: true);
        }

        return type is >= 0xd9 and <= 0xdb
            && reader.TryTakeNumber(1 << (int)(type - 0xd9), out var length)
            && reader.TryWriteText((long)length, json, isName: true);
    }
}

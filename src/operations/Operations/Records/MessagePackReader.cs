using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>Reads MessagePack as JSON. Source of the format: github.com/msgpack/msgpack, spec.md.</summary>
internal static class MessagePackReader
{
    /// <param name="anyValue">Whether a single number or string is accepted too.</param>
    /// <returns>Null where the bytes are no MessagePack.</returns>
    public static string? ToJson(ReadOnlySpan<byte> data, bool anyValue) =>
        data.Length > 0 && (anyValue || data[0] is (>= 0x80 and <= 0x9f) or (>= 0xdc and <= 0xdf)) ? PackedReader.ToJson(data, Read) : null;

    private static bool Read(ref PackedReader from, Utf8JsonWriter json, int depth)
    {
        if (depth > PackedReader.MaxDepth || !from.TryTakeNumber(1, out var type))
        {
            return false;
        }

        switch (type)
        {
            case <= 0x7f:
                json.WriteNumberValue(type);
                return true;
            case <= 0x8f:
                return ReadMap(ref from, json, type & 15, depth);
            case <= 0x9f:
                return ReadArray(ref from, json, type & 15, depth);
            case <= 0xbf:
                return from.TryWriteText((long)(type & 31), json);
            case 0xc0:
                json.WriteNullValue();
                return true;
            case 0xc2 or 0xc3:
                json.WriteBooleanValue(type == 0xc3);
                return true;
            case >= 0xc4 and <= 0xc6:
                return from.TryTakeNumber(1 << (int)(type - 0xc4), out var length) && from.TryWriteBytes((long)length, json);
            case >= 0xc7 and <= 0xc9:
                // An extension has a type of its own before its bytes.
                return from.TryTakeNumber(1 << (int)(type - 0xc7), out var extension)
                    && from.TryTake(1, out _)
                    && from.TryWriteBytes((long)extension, json);
            case 0xca or 0xcb:
                return from.TryWriteDecimal(type == 0xca ? 4 : 8, json);
            case >= 0xcc and <= 0xcf when from.TryTakeNumber(1 << (int)(type - 0xcc), out var number):
                json.WriteNumberValue(number);
                return true;
            case >= 0xd0 and <= 0xd3 when from.TryTakeNumber(1 << (int)(type - 0xd0), out var signed):
                json.WriteNumberValue(type switch { 0xd0 => (sbyte)signed, 0xd1 => (short)signed, 0xd2 => (int)signed, _ => (long)signed });
                return true;
            case >= 0xd4 and <= 0xd8:
                return from.TryTake(1, out _) && from.TryWriteBytes(1L << (int)(type - 0xd4), json);
            case >= 0xd9 and <= 0xdb:
                return from.TryTakeNumber(1 << (int)(type - 0xd9), out var text) && from.TryWriteText((long)text, json);
            case 0xdc or 0xdd:
                return from.TryTakeNumber(type == 0xdc ? 2 : 4, out var items) && ReadArray(ref from, json, items, depth);
            case 0xde or 0xdf:
                return from.TryTakeNumber(type == 0xde ? 2 : 4, out var members) && ReadMap(ref from, json, members, depth);
            default:
                return type >= 0xe0 && WriteNegative(json, (sbyte)type);
        }
    }

    private static bool WriteNegative(Utf8JsonWriter json, sbyte number)
    {
        json.WriteNumberValue(number);
        return true;
    }

    private static bool ReadArray(ref PackedReader from, Utf8JsonWriter json, ulong count, int depth)
    {
        json.WriteStartArray();
        for (ulong i = 0; i < count; i++)
        {
            if (!Read(ref from, json, depth + 1))
            {
                return false;
            }
        }

        json.WriteEndArray();
        return true;
    }

    private static bool ReadMap(ref PackedReader from, Utf8JsonWriter json, ulong count, int depth)
    {
        json.WriteStartObject();
        for (ulong i = 0; i < count; i++)
        {
            if (!ReadName(ref from, json) || !Read(ref from, json, depth + 1))
            {
                return false;
            }
        }

        json.WriteEndObject();
        return true;
    }

    /// <summary>Reads a map key. Only strings and numbers can become JSON names.</summary>
    private static bool ReadName(ref PackedReader from, Utf8JsonWriter json)
    {
        if (!from.TryTakeNumber(1, out var type))
        {
            return false;
        }

        if (type <= 0x7f)
        {
            json.WritePropertyName(type.ToString(System.Globalization.CultureInfo.InvariantCulture));
            return true;
        }

        var length = type & 31;
        return (type is >= 0xa0 and <= 0xbf || (type is >= 0xd9 and <= 0xdb && from.TryTakeNumber(1 << (int)(type - 0xd9), out length)))
            && from.TryWriteText((long)length, json, isName: true);
    }
}

using System.Globalization;
using System.Text.Json;

namespace Milena.Operations.Records;

/// <summary>Reads CBOR as JSON. Source of the format: RFC 8949, section 3.</summary>
internal static class CborReader
{
    private const byte Break = 0xff;

    /// <param name="anyValue">Whether a single number or string is accepted too.</param>
    /// <returns>Null if the bytes are not CBOR, or have strings of indefinite length, which are rare.</returns>
    public static string? ToJson(ReadOnlySpan<byte> data, bool anyValue) =>
        data.Length > 0 && (anyValue || data[0] >> 5 is 4 or 5) ? PackedReader.ToJson(data, Read) : null;

    private static bool Read(ref PackedReader from, Utf8JsonWriter json, int depth)
    {
        if (depth > PackedReader.MaxDepth || !TryReadHead(ref from, out var major, out var minor, out var number))
        {
            return false;
        }

        var isEndless = minor == 31;
        switch (major)
        {
            case 0 when !isEndless:
                json.WriteNumberValue(number);
                return true;
            case 1 when !isEndless:
                json.WriteRawValue((-1 - (Int128)number).ToString(CultureInfo.InvariantCulture));
                return true;
            case 2 when !isEndless:
                return number <= int.MaxValue && from.TryWriteBytes((long)number, json);
            case 3 when !isEndless:
                return number <= int.MaxValue && from.TryWriteText((long)number, json);
            case 4:
                json.WriteStartArray();
                return ReadItems(ref from, json, isEndless ? null : number, isMap: false, depth) && End(json.WriteEndArray);
            case 5:
                json.WriteStartObject();
                return ReadItems(ref from, json, isEndless ? null : number, isMap: true, depth) && End(json.WriteEndObject);
            case 6 when !isEndless:
                // Ignore the tag: the value alone is enough for display.
                return Read(ref from, json, depth + 1);
            case 7:
                return ReadSimple(minor, number, json);
            default:
                return false;
        }
    }

    /// <param name="number">The value, length or count that follows the type; for decimal numbers their bits.</param>
    private static bool TryReadHead(ref PackedReader from, out int major, out int minor, out ulong number)
    {
        (major, minor, number) = (0, 0, 0);
        if (!from.TryTakeNumber(1, out var head))
        {
            return false;
        }

        (major, minor) = ((int)head >> 5, (int)head & 31);
        number = (ulong)minor;
        return minor is < 24 or 31 || (minor < 28 && from.TryTakeNumber(1 << (minor - 24), out number));
    }

    private static bool ReadItems(ref PackedReader from, Utf8JsonWriter json, ulong? count, bool isMap, int depth)
    {
        for (ulong i = 0; count is null || i < count; i++)
        {
            if (from.Left == 0)
            {
                return false;
            }

            if (count is null && from.Next == Break)
            {
                return from.TryTake(1, out _);
            }

            if ((isMap && !ReadName(ref from, json)) || !Read(ref from, json, depth + 1))
            {
                return false;
            }
        }

        return true;
    }

    private static bool ReadName(ref PackedReader from, Utf8JsonWriter json)
    {
        if (!TryReadHead(ref from, out var major, out var minor, out var number) || minor == 31)
        {
            return false;
        }

        if (major == 3)
        {
            return number <= int.MaxValue && from.TryWriteText((long)number, json, isName: true);
        }

        json.WritePropertyName((major == 0 ? number : -1 - (Int128)number).ToString(CultureInfo.InvariantCulture));
        return major <= 1;
    }

    private static bool ReadSimple(int minor, ulong number, Utf8JsonWriter json)
    {
        switch (minor)
        {
            case 20 or 21:
                json.WriteBooleanValue(minor == 21);
                return true;
            case 22 or 23:
                json.WriteNullValue();
                return true;
            case 25 or 26 or 27:
                var value = minor switch
                {
                    25 => (double)BitConverter.UInt16BitsToHalf((ushort)number),
                    26 => BitConverter.UInt32BitsToSingle((uint)number),
                    _ => BitConverter.UInt64BitsToDouble(number),
                };
                if (double.IsFinite(value))
                {
                    json.WriteNumberValue(value);
                }
                else
                {
                    json.WriteStringValue(value.ToString(CultureInfo.InvariantCulture));
                }

                return true;
            default:
                return false;
        }
    }

    private static bool End(Action write)
    {
        write();
        return true;
    }
}

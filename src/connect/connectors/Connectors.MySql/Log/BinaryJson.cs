using System.Globalization;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>Writes MySQL's binary JSON as the server writes it in the results of queries.</summary>
internal static class BinaryJson
{
    /// <summary>MySQL's limit for the nesting depth of JSON.</summary>
    private const int MaxDepth = 100;

    // The types of JSON values.
    private const byte SmallObject = 0;
    private const byte LargeObject = 1;
    private const byte SmallArray = 2;
    private const byte LargeArray = 3;
    private const byte Literal = 4;
    private const byte Int16 = 5;
    private const byte UInt16 = 6;
    private const byte Int32 = 7;
    private const byte UInt32 = 8;
    private const byte Int64 = 9;
    private const byte UInt64 = 10;
    private const byte Double = 11;
    private const byte String = 12;
    private const byte Opaque = 15;

    // The SQL types of opaque values.
    private const byte SqlTimestamp = 7;
    private const byte SqlDate = 10;
    private const byte SqlTime = 11;
    private const byte SqlDateTime = 12;
    private const byte SqlDecimal = 246;
    private const byte SqlVarString = 253;

    private const int Base64LineLength = 76;

    public static string ToText(ReadOnlyMemory<byte> stored)
    {
        // A column that is NOT NULL and was given no value is empty.
        if (stored.IsEmpty)
        {
            return "null";
        }

        var text = new StringBuilder();
        WriteValue(text, type: stored.Span[0], data: stored[1..], depth: 0);
        return text.ToString();
    }

    private static void WriteValue(StringBuilder text, byte type, ReadOnlyMemory<byte> data, int depth)
    {
        var reader = new ByteReader(data);
        switch (type)
        {
            case SmallObject or SmallArray when depth <= MaxDepth:
                WriteContainer(text, isObject: type == SmallObject, width: 2, data, depth);
                break;
            case LargeObject or LargeArray when depth <= MaxDepth:
                WriteContainer(text, isObject: type == LargeObject, width: 4, data, depth);
                break;
            case Literal:
                text.Append(reader.ReadByte() switch { 0 => "null", 1 => "true", _ => "false" });
                break;
            case Int16 or Int32 or Int64:
                text.Append(reader.ReadSigned(GetIntegerSize(type)).ToString(CultureInfo.InvariantCulture));
                break;
            case UInt16 or UInt32 or UInt64:
                text.Append((ulong)reader.ReadLittleEndian(GetIntegerSize(type)));
                break;
            case Double:
                text.Append(FormatDouble(BitConverter.Int64BitsToDouble(reader.ReadLittleEndian(8))));
                break;
            case String:
                WriteString(text, reader.ReadString(ReadVarint(reader)));
                break;
            case Opaque:
                var sqlType = reader.ReadByte();
                var content = reader.ReadBytes(ReadVarint(reader));
                text.Append(FormatOpaqueValue(sqlType, new ByteReader(content)));
                break;
            default:
                throw new InvalidDataException($"A JSON value has the type {type} at the depth {depth}.");
        }
    }

    private static int GetIntegerSize(byte type) => type switch
    {
        Int16 or UInt16 => sizeof(short),
        Int32 or UInt32 => sizeof(int),
        _ => sizeof(long),
    };

    private static void WriteContainer(
        StringBuilder text, bool isObject, int width, ReadOnlyMemory<byte> data, int depth)
    {
        // Bytes                Field
        // width                count
        // width                size in bytes
        // count * (width + 2)  offset and length of each key (objects only)
        // count * (1 + width)  type and offset of each value; a small value replaces its offset
        var values = new ByteReader(data);
        var count = values.ReadLittleEndian(width);
        _ = values.ReadLittleEndian(width);
        var keyEntryBytes = isObject ? count * (width + 2) : 0;
        var keys = new ByteReader(values.ReadBytes(keyEntryBytes));
        text.Append(isObject ? '{' : '[');
        for (var i = 0; i < count; i++)
        {
            if (i > 0)
            {
                text.Append(", ");
            }

            if (isObject)
            {
                var key = new ByteReader(SliceFrom(keys.ReadLittleEndian(width)));
                var keyLength = keys.ReadLittleEndian(2);
                WriteString(text, key.ReadString(keyLength)).Append(": ");
            }

            var type = values.ReadByte();
            var isInline = type is Literal or Int16 or UInt16 || (width == 4 && type is Int32 or UInt32);
            var value = isInline ? values.ReadBytes(width) : SliceFrom(values.ReadLittleEndian(width));
            WriteValue(text, type, value, depth + 1);
        }

        text.Append(isObject ? '}' : ']');

        ReadOnlyMemory<byte> SliceFrom(long offset)
        {
            if (offset > data.Length)
            {
                throw new InvalidDataException("An offset in a JSON value is past its end.");
            }

            return data[(int)offset..];
        }
    }

    /// <summary>Seven bits in each byte, the lowest first.</summary>
    private static long ReadVarint(ByteReader reader)
    {
        var length = 0L;
        for (var shift = 0; ; shift += 7)
        {
            var value = reader.ReadByte();
            length |= (value & 0x7FL) << shift;
            if (value < 0x80)
            {
                return length;
            }
        }
    }

    /// <summary>
    /// Formats a double with the fewest digits that round-trip. Like the server, it uses an exponent below 1e-15 and
    /// for integers from 1e15 on.
    /// </summary>
    private static string FormatDouble(double value)
    {
        var parts = Math.Abs(value).ToString("R", CultureInfo.InvariantCulture).Split('E');
        var mantissa = parts[0];
        var exponent = parts.Length > 1 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0;
        var digits = mantissa.Replace(".", "", StringComparison.Ordinal);
        var leadingZeros = digits.Length - digits.TrimStart('0').Length;
        var point = mantissa.Split('.')[0].Length + exponent - leadingZeros;
        var text = value == 0 ? "0.0" : PlaceDecimalPoint(digits.Trim('0'), point);
        return double.IsNegative(value) ? $"-{text}" : text;
    }

    /// <param name="point">The index of the decimal point, which may lie outside the digits.</param>
    private static string PlaceDecimalPoint(string digits, int point)
    {
        var isTiny = point < -14;
        var isHugeInteger = point > 15 && digits.Length <= point;
        if (isTiny || isHugeInteger)
        {
            var separator = digits.Length > 1 ? "." : "";
            return string.Create(CultureInfo.InvariantCulture, $"{digits[0]}{separator}{digits[1..]}e{point - 1}");
        }

        if (point <= 0)
        {
            return $"0.{new string('0', -point)}{digits}";
        }

        return point < digits.Length ? digits.Insert(point, ".") : $"{digits.PadRight(point, '0')}.0";
    }

    /// <summary>Formats a value that keeps its SQL type within JSON.</summary>
    private static string FormatOpaqueValue(byte type, ByteReader reader) => type switch
    {
        SqlDecimal => StoredValues.ReadDecimal(reader, precision: reader.ReadByte(), scale: reader.ReadByte()),
        SqlDate => $"\"{StoredValues.FormatDateTime(reader.ReadLittleEndian(8), digits: 0)[..10]}\"",
        SqlTime => $"\"{StoredValues.FormatTime(reader.ReadLittleEndian(8), digits: 6)}\"",
        SqlTimestamp or SqlDateTime => $"\"{StoredValues.FormatDateTime(reader.ReadLittleEndian(8), digits: 6)}\"",
        SqlVarString => WriteString(new StringBuilder(), reader.ReadString(reader.Remaining.Length)).ToString(),
        _ => $"\"base64:type{type}:{FormatBase64Lines(reader.Remaining.Span)}\"",
    };

    private static string FormatBase64Lines(ReadOnlySpan<byte> bytes)
    {
        var lines = Convert.ToBase64String(bytes).Chunk(Base64LineLength).Select(line => new string(line));
        return string.Join("\\n", lines);
    }

    private static StringBuilder WriteString(StringBuilder text, string value)
    {
        text.Append('"');
        foreach (var character in value)
        {
            var escape = "\"\\\b\f\n\r\t".IndexOf(character, StringComparison.Ordinal);
            if (escape >= 0)
            {
                text.Append('\\').Append("\"\\bfnrt"[escape]);
            }
            else if (character < ' ')
            {
                text.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}");
            }
            else
            {
                text.Append(character);
            }
        }

        return text.Append('"');
    }
}

using System.Globalization;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>Writes MySQL's binary JSON as the server writes it in the results of queries.</summary>
internal static class BinaryJson
{
    /// <summary>The server's own limit.</summary>
    private const int MaxDepth = 100;

    private const byte Literal = 4, Int16 = 5, UInt16 = 6, Int32 = 7, UInt32 = 8, Int64 = 9, UInt64 = 10, Double = 11, String = 12, Opaque = 15;

    public static string ToText(ReadOnlyMemory<byte> stored)
    {
        // A column that is NOT NULL and was given no value is empty.
        if (stored.IsEmpty)
        {
            return "null";
        }

        var text = new StringBuilder();
        Write(text, stored.Span[0], stored[1..], 0);
        return text.ToString();
    }

    private static void Write(StringBuilder text, byte type, ReadOnlyMemory<byte> data, int depth)
    {
        var reader = new ByteReader(data);
        _ = type switch
        {
            // The types 0 to 3 are a small object, a large object, a small array and a large array.
            < Literal when depth <= MaxDepth => WriteContainer(text, isObject: type < 2, width: type % 2 == 0 ? 2 : 4, data, depth),
            Literal => text.Append(reader.Byte() switch { 0 => "null", 1 => "true", _ => "false" }),
            Int16 or Int32 or Int64 => text.Append(reader.Signed(1 << ((type - 3) / 2)).ToString(CultureInfo.InvariantCulture)),
            UInt16 or UInt32 or UInt64 => text.Append((ulong)reader.Little(1 << ((type - 4) / 2))),
            Double => text.Append(Number(BitConverter.Int64BitsToDouble(reader.Little(8)))),
            String => WriteString(text, reader.Text(Length(reader))),
            Opaque => text.Append(OfSqlType(reader.Byte(), new ByteReader(reader.Take(Length(reader))))),
            _ => throw new InvalidDataException($"A JSON value has the type {type} at the depth {depth}."),
        };
    }

    /// <summary>
    /// The count and the size, then offset and length of each key, then type and offset of each value. Small values replace their offset.
    /// </summary>
    private static StringBuilder WriteContainer(StringBuilder text, bool isObject, int width, ReadOnlyMemory<byte> data, int depth)
    {
        var values = new ByteReader(data);
        var count = values.Little(width);
        _ = values.Little(width); // The size in bytes.
        var keys = new ByteReader(values.Take(isObject ? count * (width + 2) : 0));
        text.Append(isObject ? '{' : '[');
        for (var i = 0; i < count; i++)
        {
            text.Append(i > 0 ? ", " : "");
            if (isObject)
            {
                WriteString(text, new ByteReader(From(keys.Little(width))).Text(keys.Little(2))).Append(": ");
            }

            var type = values.Byte();
            var isInline = type is Literal or Int16 or UInt16 || (width == 4 && type is Int32 or UInt32);
            Write(text, type, isInline ? values.Take(width) : From(values.Little(width)), depth + 1);
        }

        return text.Append(isObject ? '}' : ']');

        ReadOnlyMemory<byte> From(long offset)
        {
            if (offset > data.Length)
            {
                throw new InvalidDataException("An offset in a JSON value is past its end.");
            }

            return data[(int)offset..];
        }
    }

    /// <summary>Seven bits in each byte, the lowest first.</summary>
    private static long Length(ByteReader reader)
    {
        var length = 0L;
        for (var shift = 0; ; shift += 7)
        {
            var value = reader.Byte();
            length |= (value & 0x7FL) << shift;
            if (value < 0x80)
            {
                return length;
            }
        }
    }

    /// <summary>The shortest digits. The server uses an exponent below 1e-15, and for whole numbers from 1e15 on.</summary>
    private static string Number(double value)
    {
        var parts = Math.Abs(value).ToString("R", CultureInfo.InvariantCulture).Split('E');
        var point = parts[0].Split('.')[0].Length + (parts.Length > 1 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0);
        var all = parts[0].Replace(".", "", StringComparison.Ordinal);
        var digits = all.Trim('0');
        point = point - (all.Length - all.TrimStart('0').Length);
        var text = value == 0 ? "0.0"
            : point < -14 || (point > 15 && digits.Length <= point)
                ? string.Create(CultureInfo.InvariantCulture, $"{digits[0]}{(digits.Length > 1 ? "." : "")}{digits[1..]}e{point - 1}")
            : point <= 0 ? $"0.{new string('0', -point)}{digits}"
            : point < digits.Length ? digits.Insert(point, ".")
            : $"{digits.PadRight(point, '0')}.0";
        return double.IsNegative(value) ? $"-{text}" : text;
    }

    /// <summary>A value that keeps its type of SQL within JSON.</summary>
    private static string OfSqlType(byte type, ByteReader reader) => type switch
    {
        246 => StoredValues.Decimal(reader, reader.Byte(), reader.Byte()),
        10 => $"\"{StoredValues.DateAndTime(reader.Little(8), 0)[..10]}\"",
        11 => $"\"{StoredValues.Time(reader.Little(8), 6)}\"",
        7 or 12 => $"\"{StoredValues.DateAndTime(reader.Little(8), 6)}\"",
        253 => WriteString(new StringBuilder(), reader.Text(reader.Rest.Length)).ToString(),
        _ => $"\"base64:type{type}:{string.Join("\\n", Convert.ToBase64String(reader.Rest.Span).Chunk(76).Select(line => new string(line)))}\"",
    };

    private static StringBuilder WriteString(StringBuilder text, string value)
    {
        text.Append('"');
        foreach (var letter in value)
        {
            var escape = "\"\\\b\f\n\r\t".IndexOf(letter, StringComparison.Ordinal);
            _ = escape >= 0 ? text.Append('\\').Append("\"\\bfnrt"[escape])
                : letter < ' ' ? text.Append(CultureInfo.InvariantCulture, $"\\u{(int)letter:x4}")
                : text.Append(letter);
        }

        return text.Append('"');
    }
}

using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace Milena.Sql.Formats;

/// <summary>
/// Reads and writes the most common JSON rows without a general parser: simple values in the order of the columns,
/// without escapes. This fast path declines all other input, including invalid records, and <see cref="JsonFormat"/>
/// then falls back to its general reader or writer.
/// </summary>
internal sealed class FlatJson
{
    /// <summary>Any number of this many digits fits into a long.</summary>
    private const int MaxDigits = 18;

    /// <summary>The length of <c>long.MinValue</c> as text, which also covers "null", "true" and "false".</summary>
    private const int MaxScalarBytes = 20;

    /// <summary>The printable ASCII characters that need no escaping in JSON.</summary>
    private static readonly string Unescaped = string.Concat(
        Enumerable.Range(' ', '~' - ' ' + 1).Select(code => (char)code).Except("\"\\"));
    private static readonly SearchValues<char> PlainChars = SearchValues.Create(Unescaped);
    private static readonly SearchValues<byte> PlainBytes = SearchValues.Create(Encoding.ASCII.GetBytes(Unescaped));
    private static readonly object BoxedTrue = true;
    private static readonly object BoxedFalse = false;

    private readonly Field[] _fields;

    private FlatJson(Field[] fields) => _fields = fields;

    private enum Kind
    {
        String,
        Boolean,
        Integer,
        Bigint,
        Double,
        Other,
    }

    /// <returns>Null if the names of the columns need escapes, or differ only in case.</returns>
    public static FlatJson? Of(IReadOnlyList<Column> columns, Func<string, bool>? isNeeded)
    {
        if (columns.Count == 0 || columns.Any(column => column.Name.AsSpan().ContainsAnyExcept(PlainChars)))
        {
            return null;
        }

        var distinctNames = columns.DistinctBy(column => column.Name, StringComparer.OrdinalIgnoreCase).Count();
        if (distinctNames < columns.Count)
        {
            return null;
        }

        var fields = columns.Select(column => new Field(
            Label: Encoding.ASCII.GetBytes($"\"{column.Name}\":"),
            IgnoresCase: !column.Name.Any(char.IsAsciiLetterLower),
            Kind: GetKind(column.Type),
            IsNeeded: isNeeded?.Invoke(column.Name) ?? true));
        return new FlatJson([.. fields]);
    }

    /// <returns>Null if the fast path cannot read this JSON.</returns>
    public object?[]? TryRead(ReadOnlySpan<byte> json)
    {
        var row = new object?[_fields.Length];
        for (var i = 0; i < _fields.Length; i++)
        {
            var field = _fields[i];
            var separator = i == 0 ? '{' : ',';
            if (json.IsEmpty || json[0] != separator)
            {
                return null;
            }

            json = SkipOneSpace(json[1..]);
            if (!StartsWithLabel(json, field))
            {
                return null;
            }

            json = SkipOneSpace(json[field.Label.Length..]);
            var length = ReadValue(json, field, out var value);
            if (length == 0)
            {
                return null;
            }

            row[i] = value;
            json = json[length..];
        }

        return json is [(byte)'}'] ? row : null;
    }

    /// <returns>False, without writing anything, if the fast path cannot write this row.</returns>
    public bool TryWrite(object?[] row, IBufferWriter<byte> destination)
    {
        // One byte for the closing brace, and one before each field for the opening brace or a comma.
        var maxBytes = 1L;
        for (var i = 0; i < _fields.Length; i++)
        {
            if (!CanWriteValue(row[i]))
            {
                return false;
            }

            var textLength = (row[i] as string)?.Length ?? 0;
            maxBytes += 1L + _fields[i].Label.Length + MaxScalarBytes + textLength;
        }

        var json = destination.GetSpan(checked((int)maxBytes));
        var position = 0;
        for (var i = 0; i < _fields.Length; i++)
        {
            json[position++] = (byte)(i == 0 ? '{' : ',');
            position += WriteBytes(_fields[i].Label, json[position..]);
            position += WriteValue(row[i], json[position..]);
        }

        json[position++] = (byte)'}';
        destination.Advance(position);
        return true;
    }

    private static Kind GetKind(SqlType type) => type switch
    {
        _ when type == SqlType.String => Kind.String,
        _ when type == SqlType.Boolean => Kind.Boolean,
        _ when type == SqlType.Integer || type == SqlType.Date => Kind.Integer,
        _ when type == SqlType.Bigint || type == SqlType.Timestamp => Kind.Bigint,
        _ when type == SqlType.Double => Kind.Double,
        _ => Kind.Other,
    };

    private static bool CanWriteValue(object? value) => value switch
    {
        null or long or int or bool => true,
        string text => !text.AsSpan().ContainsAnyExcept(PlainChars),
        _ => false,
    };

    private static bool StartsWithLabel(ReadOnlySpan<byte> json, Field field)
    {
        var label = field.Label;
        if (json.StartsWith(label))
        {
            return true;
        }

        return field.IgnoresCase && json.Length >= label.Length && Ascii.EqualsIgnoreCase(json[..label.Length], label);
    }

    private static ReadOnlySpan<byte> SkipOneSpace(ReadOnlySpan<byte> json) =>
        json is [(byte)' ', .. var rest] ? rest : json;

    /// <returns>The length of the value; 0 to decline. The caller checks that a separator follows.</returns>
    private static int ReadValue(ReadOnlySpan<byte> json, Field field, out object? value)
    {
        value = null;
        if (json.StartsWith("null"u8))
        {
            return "null".Length;
        }

        switch (field.Kind)
        {
            case Kind.String when json is [(byte)'"', .. var afterQuote]:
                var textLength = FindClosingQuote(afterQuote);
                if (textLength < 0)
                {
                    return 0;
                }

                value = field.IsNeeded ? Encoding.UTF8.GetString(afterQuote[..textLength]) : null;
                return textLength + 2;
            case Kind.Boolean when json.StartsWith("true"u8):
                value = BoxedTrue;
                return "true".Length;
            case Kind.Boolean when json.StartsWith("false"u8):
                value = BoxedFalse;
                return "false".Length;
            case Kind.Bigint:
                var bigintLength = ReadInteger(json, out var bigint);
                if (bigintLength == 0)
                {
                    return 0;
                }

                value = field.IsNeeded ? bigint : null;
                return bigintLength;
            case Kind.Integer:
                var integerLength = ReadInteger(json, out var integer);
                if (integerLength == 0 || integer != (int)integer)
                {
                    return 0;
                }

                value = field.IsNeeded ? (int)integer : null;
                return integerLength;
            case Kind.Double:
                return ReadDouble(json, field, out value);
            default:
                return 0;
        }
    }

    /// <returns>The length of the integer part and the fraction; 0 to decline.</returns>
    private static int ReadDouble(ReadOnlySpan<byte> json, Field field, out object? value)
    {
        value = null;
        var length = ReadInteger(json, out _);
        if (length == 0)
        {
            return 0;
        }

        if (json[length..] is [(byte)'.', .. var fraction])
        {
            var fractionDigits = fraction.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
            if (fractionDigits > 0)
            {
                length += 1 + fractionDigits;
            }
        }

        if (field.IsNeeded && Utf8Parser.TryParse(json[..length], out double parsed, out _))
        {
            value = parsed;
        }

        return length;
    }

    /// <returns>The index of the closing quote; -1 if the fast path cannot read the string.</returns>
    private static int FindClosingQuote(ReadOnlySpan<byte> json)
    {
        var end = json.IndexOfAnyExcept(PlainBytes);
        if (end < 0 || json[end] == '"')
        {
            return end;
        }

        end = json.IndexOfAny((byte)'"', (byte)'\\');
        if (end < 0 || json[end] != '"')
        {
            return -1;
        }

        var text = json[..end];
        var hasControlCharacter = text.ContainsAnyInRange((byte)0, (byte)(' ' - 1));
        return !hasControlCharacter && Utf8.IsValid(text) ? end : -1;
    }

    /// <returns>The length of the sign and the digits; 0 to decline.</returns>
    private static int ReadInteger(ReadOnlySpan<byte> json, out long number)
    {
        var isNegative = json is [(byte)'-', ..];
        var firstDigit = isNegative ? 1 : 0;
        var end = firstDigit;
        number = 0;
        while (end < json.Length && char.IsAsciiDigit((char)json[end]) && end - firstDigit < MaxDigits)
        {
            number = (number * 10) + (json[end] - '0');
            end++;
        }

        if (isNegative)
        {
            number = -number;
        }

        var digitCount = end - firstDigit;
        var hasLeadingZero = digitCount > 1 && json[firstDigit] == '0';
        return digitCount == 0 || hasLeadingZero ? 0 : end;
    }

    private static int WriteValue(object? value, Span<byte> json)
    {
        switch (value)
        {
            case string text:
                Ascii.FromUtf16(text, json[1..], out _);
                json[0] = (byte)'"';
                json[text.Length + 1] = (byte)'"';
                return text.Length + 2;
            case long or int:
                var number = value is long bigint ? bigint : (int)value;
                Utf8Formatter.TryFormat(number, json, out var length);
                return length;
            case null:
                return WriteBytes("null"u8, json);
            default:
                return WriteBytes((bool)value ? "true"u8 : "false"u8, json);
        }
    }

    private static int WriteBytes(ReadOnlySpan<byte> bytes, Span<byte> json)
    {
        bytes.CopyTo(json);
        return bytes.Length;
    }

    /// <param name="Label">The name in quotes, and a colon.</param>
    /// <param name="IgnoresCase">Whether the name is in upper case, as unquoted names are stored.</param>
    private sealed record Field(byte[] Label, bool IgnoresCase, Kind Kind, bool IsNeeded);
}

using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace Milena.Sql.Formats;

/// <summary>
/// Reads and writes the most common JSON rows without a general parser: simple values in the order of the columns, without escapes. It declines
/// anything else, including every invalid record, so <see cref="JsonFormat"/> alone decides what such JSON means.
/// </summary>
internal sealed class FlatJson
{
    /// <summary>Any number of this many digits fits into a long.</summary>
    private const int MaxDigits = 18;

    /// <summary>The longest text of a long, and longer than null and false.</summary>
    private const int MaxScalarBytes = 20;

    private static readonly string Unescaped = string.Concat(Enumerable.Range(' ', '~' - ' ' + 1).Select(code => (char)code).Except("\"\\"));
    private static readonly SearchValues<char> PlainChars = SearchValues.Create(Unescaped);
    private static readonly SearchValues<byte> PlainBytes = SearchValues.Create(Encoding.ASCII.GetBytes(Unescaped));
    private static readonly object True = true;
    private static readonly object False = false;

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
    public static FlatJson? Of(IReadOnlyList<Column> columns, Func<string, bool>? isNeeded) =>
        columns.Count == 0 || columns.Any(column => column.Name.AsSpan().ContainsAnyExcept(PlainChars))
        || columns.DistinctBy(column => column.Name, StringComparer.OrdinalIgnoreCase).Count() < columns.Count
            ? null
            : new([.. columns.Select(column => new Field(
                Encoding.ASCII.GetBytes($"\"{column.Name}\":"),
                IgnoresCase: !column.Name.Any(char.IsAsciiLetterLower),
                KindOf(column.Type),
                isNeeded?.Invoke(column.Name) ?? true))]);

    /// <returns>Null if it declines.</returns>
    public object?[]? TryRead(ReadOnlySpan<byte> json)
    {
        var row = new object?[_fields.Length];
        for (var i = 0; i < _fields.Length; i++)
        {
            var field = _fields[i];
            if (json.IsEmpty || json[0] != (i == 0 ? '{' : ','))
            {
                return null;
            }

            json = AfterSpace(json[1..]);
            if (!json.StartsWith(field.Label)
                && !(field.IgnoresCase && json.Length >= field.Label.Length && Ascii.EqualsIgnoreCase(json[..field.Label.Length], field.Label)))
            {
                return null;
            }

            json = AfterSpace(json[field.Label.Length..]);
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

    /// <returns>False if it declines. Nothing is written then.</returns>
    public bool TryWrite(object?[] row, IBufferWriter<byte> destination)
    {
        var maxBytes = 1L;
        for (var i = 0; i < _fields.Length; i++)
        {
            if (row[i] is not (null or long or int or bool) && (row[i] is not string text || text.AsSpan().ContainsAnyExcept(PlainChars)))
            {
                return false;
            }

            maxBytes += 1L + _fields[i].Label.Length + MaxScalarBytes + ((row[i] as string)?.Length ?? 0);
        }

        var json = destination.GetSpan(checked((int)maxBytes));
        var at = 0;
        for (var i = 0; i < _fields.Length; i++)
        {
            json[at++] = (byte)(i == 0 ? '{' : ',');
            at += Copy(_fields[i].Label, json[at..]);
            at += WriteValue(row[i], json[at..]);
        }

        json[at++] = (byte)'}';
        destination.Advance(at);
        return true;
    }

    private static Kind KindOf(SqlType type) =>
        type == SqlType.String ? Kind.String
        : type == SqlType.Boolean ? Kind.Boolean
        : type == SqlType.Integer || type == SqlType.Date ? Kind.Integer
        : type == SqlType.Bigint || type == SqlType.Timestamp ? Kind.Bigint
        : type == SqlType.Double ? Kind.Double
        : Kind.Other;

    private static ReadOnlySpan<byte> AfterSpace(ReadOnlySpan<byte> json) => json is [(byte)' ', .. var rest] ? rest : json;

    /// <returns>The length of the value; 0 to decline. The caller checks that a separator follows.</returns>
    private static int ReadValue(ReadOnlySpan<byte> json, Field field, out object? value)
    {
        value = null;
        switch (field.Kind)
        {
            case var _ when json.StartsWith("null"u8):
                return "null".Length;
            case Kind.String when json is [(byte)'"', .. var rest] && TextLength(rest) is >= 0 and var length:
                value = field.IsNeeded ? Encoding.UTF8.GetString(rest[..length]) : null;
                return length + 2;
            case Kind.Boolean when json.StartsWith("true"u8):
                value = True;
                return "true".Length;
            case Kind.Boolean when json.StartsWith("false"u8):
                value = False;
                return "false".Length;
            case Kind.Bigint when ReadWhole(json, out var number) is > 0 and var length:
                value = field.IsNeeded ? number : null;
                return length;
            case Kind.Integer when ReadWhole(json, out var number) is > 0 and var length && number == (int)number:
                value = field.IsNeeded ? (int)number : null;
                return length;
            case Kind.Double when ReadWhole(json, out _) is > 0 and var whole:
                var digits = json[whole..] is [(byte)'.', .. var fraction] ? fraction.IndexOfAnyExceptInRange((byte)'0', (byte)'9') : 0;
                var end = digits > 0 ? whole + 1 + digits : whole;
                value = field.IsNeeded && Utf8Parser.TryParse(json[..end], out double parsed, out _) ? parsed : null;
                return end;
            default:
                return 0;
        }
    }

    /// <returns>The bytes before the closing quote; -1 to decline.</returns>
    private static int TextLength(ReadOnlySpan<byte> json)
    {
        var end = json.IndexOfAnyExcept(PlainBytes);
        if (end < 0 || json[end] == '"')
        {
            return end;
        }

        end = json.IndexOfAny((byte)'"', (byte)'\\');
        return end >= 0 && json[end] == '"' && !json[..end].ContainsAnyInRange((byte)0, (byte)(' ' - 1)) && Utf8.IsValid(json[..end]) ? end : -1;
    }

    /// <returns>The length of the sign and the digits; 0 to decline.</returns>
    private static int ReadWhole(ReadOnlySpan<byte> json, out long number)
    {
        var first = json is [(byte)'-', ..] ? 1 : 0;
        var end = first;
        for (number = 0; end < json.Length && char.IsAsciiDigit((char)json[end]) && end - first < MaxDigits; end++)
        {
            number = (number * 10) + (json[end] - '0');
        }

        number = first == 0 ? number : -number;
        return end == first || (json[first] == '0' && end > first + 1) ? 0 : end;
    }

    private static int WriteValue(object? value, Span<byte> json)
    {
        switch (value)
        {
            case string text:
                Ascii.FromUtf16(text, json[1..], out _);
                json[0] = json[text.Length + 1] = (byte)'"';
                return text.Length + 2;
            case long or int:
                Utf8Formatter.TryFormat(value is long large ? large : (int)value, json, out var length);
                return length;
            default:
                return Copy(value is null ? "null"u8 : (bool)value ? "true"u8 : "false"u8, json);
        }
    }

    private static int Copy(ReadOnlySpan<byte> bytes, Span<byte> json)
    {
        bytes.CopyTo(json);
        return bytes.Length;
    }

    /// <param name="Label">The name in quotes, and a colon.</param>
    /// <param name="IgnoresCase">Whether the name is in upper case, as unquoted names are stored.</param>
    private sealed record Field(byte[] Label, bool IgnoresCase, Kind Kind, bool IsNeeded);
}

using System.Globalization;
using System.Numerics;
using System.Text;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// Infers the type of a string by the rules of Kafka's header converter: the smallest type that holds a number, times
/// in ISO 8601, lists and maps.
/// </summary>
internal sealed class ValueTextReader
{
    /// <summary>More deeply nested lists and maps stay strings, to prevent a stack overflow.</summary>
    private const int MaxDepth = 100;

    /// <summary>Longer numbers stay strings, because the cost of parsing grows faster than their length.</summary>
    private const int MaxNumberLength = 1000;

    /// <summary>The parser of each time format, with the length of its text. The longest comes first.</summary>
    private static readonly (int Length, Func<string, SchemaAndValue?> Read)[] TimeParsers =
    [
        (24, ParseTimestamp),
        (13, ParseTimeOfDay),
        (10, ParseDate),
    ];

    private static readonly SchemaType[] WideningOrder =
        [SchemaType.Int8, SchemaType.Int16, SchemaType.Int32, SchemaType.Int64, SchemaType.Float32, SchemaType.Float64];

    private readonly string _text;
    private int _position;

    private ValueTextReader(string text) => _text = text;

    public static SchemaAndValue Read(string text)
    {
        var trimmed = text.Trim();
        if (trimmed.Length > 0 && trimmed[0] is '[' or '{')
        {
            var reader = new ValueTextReader(trimmed);
            if (reader.TryReadNext(depth: 0, out var collection) && reader._position == trimmed.Length)
            {
                return collection;
            }
        }
        else if (TryReadWord(trimmed, out var scalar))
        {
            return scalar;
        }

        return new SchemaAndValue(Schema.String, text);
    }

    private static bool TryReadWord(string word, out SchemaAndValue value)
    {
        value = default;
        switch (word)
        {
            case "":
                return false;
            case "null":
                return true;
            case "true" or "false":
                value = new SchemaAndValue(Schema.Boolean, word == "true");
                return true;
        }

        var startsWithDigit = char.IsAsciiDigit(word[0]);
        if (startsWithDigit && ReadTime(word) is { } time)
        {
            value = time;
            return true;
        }

        var startsLikeNumber = startsWithDigit || word[0] is '+' or '-';
        return startsLikeNumber && word.Length <= MaxNumberLength && TryReadNumber(word, out value);
    }

    private static SchemaAndValue? ParseTimestamp(string text)
    {
        var asUtc = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;
        if (!DateTime.TryParseExact(
            text, JavaText.TimestampFormat, CultureInfo.InvariantCulture, asUtc, out var moment))
        {
            return null;
        }

        return new SchemaAndValue(LogicalTypes.TimestampSchema, moment);
    }

    private static SchemaAndValue? ParseTimeOfDay(string text)
    {
        if (!TimesOfDay.TryParseExact(text, [JavaText.TimeFormat], out var time))
        {
            return null;
        }

        return new SchemaAndValue(LogicalTypes.TimeSchema, time);
    }

    private static SchemaAndValue? ParseDate(string text)
    {
        if (!DateOnly.TryParseExact(
            text, JavaText.DateFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var date))
        {
            return null;
        }

        return new SchemaAndValue(LogicalTypes.DateSchema, date);
    }

    private static SchemaAndValue? ReadTime(string text) =>
        TimeParsers.Where(time => time.Length == text.Length).Select(time => time.Read(text)).FirstOrDefault();

    private static bool TryReadNumber(string word, out SchemaAndValue value)
    {
        value = default;
        if (!BigDecimal.TryParse(word, out var number))
        {
            return false;
        }

        // 5.0 and 5E1 are whole numbers as well.
        var isInteger = number.Scale <= 0 || (number.Unscaled % BigInteger.Pow(10, number.Scale)).IsZero;
        BigInteger? asInteger = isInteger ? number.WithScale(0).Unscaled : null;
        var asFloat = float.Parse(word, CultureInfo.InvariantCulture);
        var asDouble = double.Parse(word, CultureInfo.InvariantCulture);
        value = asInteger switch
        {
            { } integer when integer >= sbyte.MinValue && integer <= sbyte.MaxValue =>
                new SchemaAndValue(Schema.Int8, (sbyte)integer),
            { } integer when integer >= short.MinValue && integer <= short.MaxValue =>
                new SchemaAndValue(Schema.Int16, (short)integer),
            { } integer when integer >= int.MinValue && integer <= int.MaxValue =>
                new SchemaAndValue(Schema.Int32, (int)integer),
            { } integer when integer >= long.MinValue && integer <= long.MaxValue =>
                new SchemaAndValue(Schema.Int64, (long)integer),
            _ when number.Scale != 0 && float.IsFinite(asFloat) => new SchemaAndValue(Schema.Float32, asFloat),
            _ when number.Scale != 0 && double.IsFinite(asDouble) => new SchemaAndValue(Schema.Float64, asDouble),
            _ => new SchemaAndValue(LogicalTypes.DecimalSchema(number.Scale), number),
        };
        return true;
    }

    /// <summary>The schema that fits the values of both schemas; null if there is none.</summary>
    private static Schema? MergeSchemas(Schema left, Schema right)
    {
        if (left.Equals(right))
        {
            return left;
        }

        var leftRank = Array.IndexOf(WideningOrder, left.Type);
        var rightRank = Array.IndexOf(WideningOrder, right.Type);
        var areNumbers = leftRank >= 0 && rightRank >= 0;
        var hasLogicalType = left.Name is not null || right.Name is not null;
        if (!areNumbers || hasLogicalType)
        {
            return null;
        }

        return leftRank > rightRank ? left : right;
    }

    /// <summary>Finds the common schema of a list's items, and converts the items to it.</summary>
    /// <returns>Null if they have no common schema.</returns>
    private static Schema? ConvertToCommonSchema(IReadOnlyList<SchemaAndValue> items, out List<object?> values)
    {
        var schemas = items.Select(item => item.Schema).OfType<Schema>().ToList();
        var common = schemas.FirstOrDefault();
        for (var i = 1; i < schemas.Count && common is not null; i++)
        {
            common = MergeSchemas(common, schemas[i]);
        }

        values = [.. items.Select(item => item.Value)];
        if (common is null)
        {
            return null;
        }

        for (var i = 0; i < items.Count; i++)
        {
            if (values[i] is { } value && items[i].Schema!.Type != common.Type)
            {
                values[i] = WidenNumber(value, common.Type);
            }
        }

        var hasNulls = schemas.Count < items.Count;
        return hasNulls ? common.Optional() : common;
    }

    private static object WidenNumber(object value, SchemaType type) => type switch
    {
        SchemaType.Int16 => (object)Convert.ToInt16(value, CultureInfo.InvariantCulture),
        SchemaType.Int32 => Convert.ToInt32(value, CultureInfo.InvariantCulture),
        SchemaType.Int64 => Convert.ToInt64(value, CultureInfo.InvariantCulture),
        SchemaType.Float32 => Convert.ToSingle(value, CultureInfo.InvariantCulture),
        _ => Convert.ToDouble(value, CultureInfo.InvariantCulture),
    };

    private bool TryReadNext(int depth, out SchemaAndValue value)
    {
        value = default;
        SkipSpaces();
        if (_position == _text.Length || depth > MaxDepth)
        {
            return false;
        }

        return _text[_position] switch
        {
            '"' => TryReadQuoted(out value),
            '[' => TryReadList(depth, out value),
            '{' => TryReadMap(depth, out value),
            _ => TryReadTimeAhead(out value) || TryReadWord(ReadNextWord(), out value),
        };
    }

    private bool TryReadQuoted(out SchemaAndValue value)
    {
        var content = new StringBuilder();
        for (_position++; _position < _text.Length && _text[_position] != '"'; _position++)
        {
            if (_text[_position] == '\\' && _position + 1 < _text.Length && _text[_position + 1] is '"' or '\\' or ':')
            {
                _position++;
            }

            content.Append(_text[_position]);
        }

        var text = content.ToString();
        value = ReadTime(text) ?? new SchemaAndValue(Schema.String, text);
        return TryConsume('"');
    }

    private bool TryReadList(int depth, out SchemaAndValue value)
    {
        value = default;
        List<SchemaAndValue> items = [];
        _position++;
        while (!TryConsume(']'))
        {
            if (!TryReadNext(depth + 1, out var item) || !TryEndItem(']'))
            {
                return false;
            }

            items.Add(item);
        }

        var schema = ConvertToCommonSchema(items, out var values);
        value = new SchemaAndValue(new Schema(SchemaType.Array) { ValueSchema = schema }, values);
        return true;
    }

    private bool TryReadMap(int depth, out SchemaAndValue value)
    {
        value = default;
        List<SchemaAndValue> keys = [];
        List<SchemaAndValue> items = [];
        _position++;
        while (!TryConsume('}'))
        {
            if (!TryReadNext(depth + 1, out var key) || key.Value is null || !TryConsume(':'))
            {
                return false;
            }

            if (!TryReadNext(depth + 1, out var item) || !TryEndItem('}'))
            {
                return false;
            }

            keys.Add(key);
            items.Add(item);
        }

        var keySchema = ConvertToCommonSchema(keys, out var names);
        var valueSchema = ConvertToCommonSchema(items, out var values);
        var map = new Dictionary<object, object?>();
        for (var i = 0; i < names.Count; i++)
        {
            map[names[i]!] = values[i];
        }

        value = new SchemaAndValue(
            new Schema(SchemaType.Map) { KeySchema = keySchema, ValueSchema = valueSchema }, map);
        return true;
    }

    /// <summary>Times are tried first, because they contain colons, which otherwise end a word.</summary>
    private bool TryReadTimeAhead(out SchemaAndValue value)
    {
        foreach (var (length, read) in TimeParsers)
        {
            if (char.IsAsciiDigit(_text[_position])
                && _position + length <= _text.Length
                && read(_text.Substring(_position, length)) is { } time)
            {
                _position += length;
                value = time;
                return true;
            }
        }

        value = default;
        return false;
    }

    private string ReadNextWord()
    {
        var end = _text.AsSpan(_position).IndexOfAny(",:[]{}\"");
        var word = end < 0 ? _text[_position..] : _text.Substring(_position, end);
        _position += word.Length;
        return word.Trim();
    }

    /// <summary>
    /// Consumes the comma after an item. The last item may be followed by the closing bracket instead.
    /// </summary>
    private bool TryEndItem(char closingBracket) => TryConsume(',') || IsNext(closingBracket);

    private bool TryConsume(char expected)
    {
        if (!IsNext(expected))
        {
            return false;
        }

        _position++;
        return true;
    }

    private bool IsNext(char expected)
    {
        SkipSpaces();
        return _position < _text.Length && _text[_position] == expected;
    }

    private void SkipSpaces()
    {
        while (_position < _text.Length && char.IsWhiteSpace(_text[_position]))
        {
            _position++;
        }
    }
}

using System.Globalization;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>
/// Infers the type of a string by the rules of Kafka's header converter: the smallest type that holds a number, times in ISO 8601, lists and maps.
/// </summary>
internal sealed class ValueTextReader
{
    /// <summary>Deeper lists and maps stay strings, because each level costs stack.</summary>
    private const int MaxDepth = 100;

    /// <summary>Longer numbers stay strings, because the cost of parsing grows faster than their length.</summary>
    private const int MaxNumberLength = 1000;

    private static readonly (int Length, Func<string, SchemaAndValue?> Read)[] Times =
    [
        (
            24,
            text => DateTime.TryParseExact(
                    text, JavaText.TimestampFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal,
                    out var moment)
                ? new SchemaAndValue(LogicalTypes.TimestampSchema, moment)
                : null),
        (
            13,
            text => TimeOnly.TryParseExact(text, JavaText.TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
                ? new SchemaAndValue(LogicalTypes.TimeSchema, time)
                : null),
        (
            10,
            text => DateOnly.TryParseExact(text, JavaText.DateFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var date)
                ? new SchemaAndValue(LogicalTypes.DateSchema, date)
                : null),
    ];

    private static readonly SchemaType[] Widening =
        [SchemaType.Int8, SchemaType.Int16, SchemaType.Int32, SchemaType.Int64, SchemaType.Float32, SchemaType.Float64];

    private readonly string _text;
    private int _at;

    private ValueTextReader(string text) => _text = text;

    public static SchemaAndValue Read(string text)
    {
        var trimmed = text.Trim();
        if (trimmed.Length > 0 && trimmed[0] is '[' or '{')
        {
            var reader = new ValueTextReader(trimmed);
            return reader.TryReadNext(0, out var found) && reader._at == trimmed.Length ? found : new SchemaAndValue(Schema.String, text);
        }

        return TryReadWord(trimmed, out var word) ? word : new SchemaAndValue(Schema.String, text);
    }

    private static bool TryReadWord(string word, out SchemaAndValue value)
    {
        value = word switch
        {
            "true" => new SchemaAndValue(Schema.Boolean, true),
            "false" => new SchemaAndValue(Schema.Boolean, false),
            _ => default,
        };
        if (value.Schema is not null || word == "null")
        {
            return true;
        }

        if (word.Length > 0 && char.IsAsciiDigit(word[0]) && ReadTime(word) is { } time)
        {
            value = time;
            return true;
        }

        return word.Length is > 0 and <= MaxNumberLength && (char.IsAsciiDigit(word[0]) || word[0] is '+' or '-') && TryReadNumber(word, out value);
    }

    private static SchemaAndValue? ReadTime(string text) =>
        Times.Where(time => time.Length == text.Length).Select(time => time.Read(text)).FirstOrDefault();

    private static bool TryReadNumber(string word, out SchemaAndValue value)
    {
        value = default;
        if (!BigDecimal.TryParse(word, out var number))
        {
            return false;
        }

        // 5.0 and 5E1 are whole numbers as well.
        var whole = number.Scale <= 0 || (number.Unscaled % System.Numerics.BigInteger.Pow(10, number.Scale)).IsZero
            ? number.WithScale(0).Unscaled
            : (System.Numerics.BigInteger?)null;
        var single = float.Parse(word, CultureInfo.InvariantCulture);
        var precise = double.Parse(word, CultureInfo.InvariantCulture);
        value = whole switch
        {
            { } integer when integer >= sbyte.MinValue && integer <= sbyte.MaxValue => new SchemaAndValue(Schema.Int8, (sbyte)integer),
            { } integer when integer >= short.MinValue && integer <= short.MaxValue => new SchemaAndValue(Schema.Int16, (short)integer),
            { } integer when integer >= int.MinValue && integer <= int.MaxValue => new SchemaAndValue(Schema.Int32, (int)integer),
            { } integer when integer >= long.MinValue && integer <= long.MaxValue => new SchemaAndValue(Schema.Int64, (long)integer),
            _ when number.Scale != 0 && float.IsFinite(single) => new SchemaAndValue(Schema.Float32, single),
            _ when number.Scale != 0 && double.IsFinite(precise) => new SchemaAndValue(Schema.Float64, precise),
            _ => new SchemaAndValue(LogicalTypes.DecimalSchema(number.Scale), number),
        };
        return true;
    }

    /// <summary>The schema that fits the values of both schemas; null if there is none.</summary>
    private static Schema? Merge(Schema left, Schema right)
    {
        if (left.Equals(right))
        {
            return left;
        }

        var first = Array.IndexOf(Widening, left.Type);
        var second = Array.IndexOf(Widening, right.Type);
        return first < 0 || second < 0 || left.Name is not null || right.Name is not null ? null : first > second ? left : right;
    }

    /// <summary>Finds the common schema of a list's items, and converts the items to it.</summary>
    /// <returns>Null if they have no common schema.</returns>
    private static Schema? Align(IReadOnlyList<SchemaAndValue> items, out List<object?> values)
    {
        var known = items.Select(item => item.Schema).OfType<Schema>().ToList();
        var common = known.Count == 0 ? null : known.Aggregate((Schema?)known[0], (left, right) => left is null ? null : Merge(left, right));
        values =
        [
            .. items.Select(
                item => common is null || item.Value is null || item.Schema!.Type == common.Type ? item.Value : Widen(item.Value, common.Type))
        ];
        return common is not null && known.Count < items.Count ? common.Optional() : common;
    }

    private static object Widen(object value, SchemaType type) => type switch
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
        if (_at == _text.Length || depth > MaxDepth)
        {
            return false;
        }

        return _text[_at] switch
        {
            '"' => TryReadQuoted(out value),
            '[' => TryReadList(depth, out value),
            '{' => TryReadMap(depth, out value),
            _ => TryReadTimeAhead(out value) || TryReadWord(NextWord(), out value),
        };
    }

    private bool TryReadQuoted(out SchemaAndValue value)
    {
        var content = new StringBuilder();
        for (_at++; _at < _text.Length && _text[_at] != '"'; _at++)
        {
            if (_text[_at] == '\\' && _at + 1 < _text.Length && _text[_at + 1] is '"' or '\\' or ':')
            {
                _at++;
            }

            content.Append(_text[_at]);
        }

        var text = content.ToString();
        value = ReadTime(text) ?? new SchemaAndValue(Schema.String, text);
        return TryTake('"');
    }

    private bool TryReadList(int depth, out SchemaAndValue value)
    {
        value = default;
        List<SchemaAndValue> items = [];
        for (_at++; !TryTake(']');)
        {
            if (!TryReadNext(depth + 1, out var item) || !(TryTake(',') || IsNext(']')))
            {
                return false;
            }

            items.Add(item);
        }

        var schema = Align(items, out var values);
        value = new SchemaAndValue(new Schema(SchemaType.Array) { ValueSchema = schema }, values);
        return true;
    }

    private bool TryReadMap(int depth, out SchemaAndValue value)
    {
        value = default;
        List<SchemaAndValue> keys = [];
        List<SchemaAndValue> items = [];
        for (_at++; !TryTake('}');)
        {
            if (!TryReadNext(depth + 1, out var key) || key.Value is null || !TryTake(':') || !TryReadNext(depth + 1, out var item)
                || !(TryTake(',') || IsNext('}')))
            {
                return false;
            }

            keys.Add(key);
            items.Add(item);
        }

        var keySchema = Align(keys, out var names);
        var valueSchema = Align(items, out var values);
        var map = new Dictionary<object, object?>();
        for (var i = 0; i < names.Count; i++)
        {
            map[names[i]!] = values[i];
        }

        value = new SchemaAndValue(new Schema(SchemaType.Map) { KeySchema = keySchema, ValueSchema = valueSchema }, map);
        return true;
    }

    /// <summary>Times are tried first, because they contain colons, which otherwise end a word.</summary>
    private bool TryReadTimeAhead(out SchemaAndValue value)
    {
        foreach (var (length, read) in Times)
        {
            if (char.IsAsciiDigit(_text[_at]) && _at + length <= _text.Length && read(_text.Substring(_at, length)) is { } time)
            {
                _at += length;
                value = time;
                return true;
            }
        }

        value = default;
        return false;
    }

    private string NextWord()
    {
        var end = _text.AsSpan(_at).IndexOfAny(",:[]{}\"");
        var word = end < 0 ? _text[_at..] : _text.Substring(_at, end);
        _at += word.Length;
        return word.Trim();
    }

    private bool TryTake(char expected)
    {
        if (!IsNext(expected))
        {
            return false;
        }

        _at++;
        return true;
    }

    private bool IsNext(char expected)
    {
        SkipSpaces();
        return _at < _text.Length && _text[_at] == expected;
    }

    private void SkipSpaces()
    {
        while (_at < _text.Length && char.IsWhiteSpace(_text[_at]))
        {
            _at++;
        }
    }
}

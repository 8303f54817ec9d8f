using System.Globalization;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>
/// The expression inside <c>${…}</c>: a property of the offset, and the functions applied to it. A subset of FreeMarker's language.
/// </summary>
internal sealed class Expression
{
    private const string Namespace = "offset.";

    private readonly List<Func<object, object>> _steps = [];
    private string? _otherwise;

    private Expression(string name) => Name = name;

    /// <summary>The name of the property.</summary>
    public string Name { get; }

    /// <summary>Whether the result is escaped already.</summary>
    public bool IsEscaped { get; private set; }

    /// <exception cref="ConfigException">The expression is invalid or not supported.</exception>
    public static Expression Parse(string text)
    {
        var rest = text.Trim();
        while (rest is ['(', .., ')'])
        {
            rest = rest[1..^1].Trim();
        }

        var end = rest.AsSpan().IndexOfAny("?![+-( ");
        var name = end < 0 ? rest : rest[..end];
        name = name.StartsWith(Namespace, StringComparison.Ordinal) ? name[Namespace.Length..] : name;
        if (name.Length == 0 || !name.All(character => char.IsLetterOrDigit(character) || character is '_' or '.' or '@' or '$'))
        {
            throw Unknown(text);
        }

        var expression = new Expression(name);
        rest = end < 0 ? "" : rest[end..].TrimStart();
        while (rest.Length > 0)
        {
            rest = expression.AddStep(rest, text).TrimStart();
        }

        return expression;
    }

    /// <returns>Null where there is no such property yet.</returns>
    public string? Fill(IReadOnlyDictionary<string, string?> offset)
    {
        if (offset.GetValueOrDefault(Name) is not { } value)
        {
            return _otherwise;
        }

        var result = _steps.Aggregate((object)value, (current, step) => step(current));
        return result is DateTimeOffset time ? Moments.Write(time) : Convert.ToString(result, CultureInfo.InvariantCulture);
    }

    private static ConfigException Unknown(string text) =>
        new(
            $"'${{{text}}}' is not known here. Known are ${{offset.NAME}}, ${{offset.NAME!'otherwise'}}, + and - with a number, and ?datetime.iso, "
            + "?long, ?number, ?string['yyyy-MM-dd'], ?url, ?json_string, ?trim, ?upper_case and ?lower_case.");

    private static DateTimeOffset TimeOf(object value) =>
        value as DateTimeOffset?
            ?? (Moments.TryRead((string)value, TimeZoneInfo.Utc, out var time)
                ? time
                : throw new ConnectException($"The offset has '{value}', which is no time."));

    private static decimal NumberOf(object value) => value switch
    {
        decimal number => number,
        DateTimeOffset time => time.ToUnixTimeMilliseconds(),
        _ when decimal.TryParse((string)value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) => number,
        _ => throw new ConnectException($"The offset has '{value}', which is no number."),
    };

    /// <returns>The rest of the expression after this step.</returns>
    private string AddStep(string rest, string whole)
    {
        switch (rest[0])
        {
            case '!':
                _otherwise = ReadQuoted(rest[1..].TrimStart(), out var after);
                return after;
            case '+' or '-':
                var digits = rest[1..].TrimStart();
                var length = digits.AsSpan().IndexOfAnyExceptInRange('0', '9') is >= 0 and var found ? found : digits.Length;
                var number = length is > 0 and < 19
                    ? decimal.Parse(digits[..length], CultureInfo.InvariantCulture) * (rest[0] == '-' ? -1 : 1)
                    : throw Unknown(whole);
                _steps.Add(value => NumberOf(value) + number);
                return digits[length..];
            case '?':
                var end = rest.AsSpan(1).IndexOfAnyExcept("abcdefghijklmnopqrstuvwxyz_.") is >= 0 and var found2 ? found2 + 1 : rest.Length;
                return AddFunction(rest[1..end], rest[end..], whole);
            default:
                throw Unknown(whole);
        }
    }

    private string AddFunction(string function, string rest, string whole)
    {
        switch (function.Split('.')[0])
        {
            case "datetime" or "date" or "time":
                _steps.Add(value => TimeOf(value));
                break;
            case "iso_utc" or "iso_utc_ms":
                _steps.Add(value => Moments.Write(TimeOf(value)));
                break;
            case "long" or "int" or "number" or "c":
                _steps.Add(value => NumberOf(value));
                break;
            case "string" when rest is ['[' or '(', ..]:
                var pattern = ReadQuoted(rest[1..].TrimStart(), out var after);
                var format = Moments.ToFormats(pattern, isForUtc: true)[0];
                _steps.Add(value => TimeOf(value).UtcDateTime.ToString(format.Length == 1 ? $"%{format}" : format, CultureInfo.InvariantCulture));
                if (after.TrimStart() is not [']' or ')', ..] closed)
                {
                    throw Unknown(whole);
                }

                return closed[1..];
            case "string":
                break;
            case "url":
                _steps.Add(value => Uri.EscapeDataString(value.ToString()!));
                IsEscaped = true;
                break;
            case "json_string":
                _steps.Add(value => JsonEncodedText.Encode(value.ToString()!).Value);
                IsEscaped = true;
                break;
            case "trim":
                _steps.Add(value => value.ToString()!.Trim());
                break;
            case "upper_case":
                _steps.Add(value => value.ToString()!.ToUpperInvariant());
                break;
            case "lower_case":
                _steps.Add(value => value.ToString()!.ToLowerInvariant());
                break;
            default:
                throw Unknown(whole);
        }

        return rest;
    }

    /// <summary>Reads a quoted string, or a number.</summary>
    private static string ReadQuoted(string text, out string after)
    {
        if (text is ['\'' or '"', ..] && text.IndexOf(text[0], 1) is > 0 and var close)
        {
            after = text[(close + 1)..];
            return text[1..close];
        }

        var length = text.AsSpan().IndexOfAnyExceptInRange('0', '9') is >= 0 and var found ? found : text.Length;
        after = text[length..];
        return text[..length];
    }
}

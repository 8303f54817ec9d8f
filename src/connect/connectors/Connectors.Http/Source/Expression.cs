using System.Globalization;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>
/// The expression inside <c>${…}</c>: a property of the offset, and the functions applied to it. A subset of
/// FreeMarker's language.
/// </summary>
internal sealed class Expression
{
    private const string Namespace = "offset.";
    private const int MaxDigits = 18;

    private readonly List<Func<object, object>> _steps = [];
    private string? _defaultValue;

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
        if (name.StartsWith(Namespace, StringComparison.Ordinal))
        {
            name = name[Namespace.Length..];
        }

        if (name.Length == 0
            || !name.All(character => char.IsLetterOrDigit(character) || character is '_' or '.' or '@' or '$'))
        {
            throw CreateSyntaxError(text);
        }

        var expression = new Expression(name);
        rest = end < 0 ? "" : rest[end..].TrimStart();
        while (rest.Length > 0)
        {
            rest = expression.AddStep(rest, text).TrimStart();
        }

        return expression;
    }

    /// <returns>The result. If the offset lacks the property, the expression's default value, or else null.</returns>
    public string? Evaluate(IReadOnlyDictionary<string, string?> offset)
    {
        if (offset.GetValueOrDefault(Name) is not { } value)
        {
            return _defaultValue;
        }

        object result = value;
        foreach (var step in _steps)
        {
            result = step(result);
        }

        return result is DateTimeOffset time
            ? Moments.Write(time)
            : Convert.ToString(result, CultureInfo.InvariantCulture);
    }

    private static ConfigException CreateSyntaxError(string text) =>
        new(
            $"'${{{text}}}' is not known here. Known are ${{offset.NAME}}, ${{offset.NAME!'otherwise'}}, + and - with a number, and ?datetime.iso, "
            + "?long, ?number, ?string['yyyy-MM-dd'], ?url, ?json_string, ?trim, ?upper_case and ?lower_case.");

    private static DateTimeOffset ConvertToTime(object value)
    {
        if (value is DateTimeOffset time)
        {
            return time;
        }

        if (!Moments.TryRead((string)value, TimeZoneInfo.Utc, out var parsed))
        {
            throw new ConnectException($"The offset has '{value}', which is no time.");
        }

        return parsed;
    }

    private static decimal ConvertToNumber(object value) => value switch
    {
        decimal number => number,
        DateTimeOffset time => time.ToUnixTimeMilliseconds(),
        _ when decimal.TryParse((string)value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) =>
            number,
        _ => throw new ConnectException($"The offset has '{value}', which is no number."),
    };

    /// <returns>The rest of the expression after this step.</returns>
    private string AddStep(string rest, string expressionText)
    {
        switch (rest[0])
        {
            case '!':
                _defaultValue = ReadLiteral(rest[1..].TrimStart(), out var after);
                return after;
            case '+' or '-':
                var digits = rest[1..].TrimStart();
                var length = CountLeadingDigits(digits);
                if (length is 0 or > MaxDigits)
                {
                    throw CreateSyntaxError(expressionText);
                }

                var sign = rest[0] == '-' ? -1 : 1;
                var number = decimal.Parse(digits[..length], CultureInfo.InvariantCulture) * sign;
                _steps.Add(value => ConvertToNumber(value) + number);
                return digits[length..];
            case '?':
                var nameLength = rest.AsSpan(1).IndexOfAnyExcept("abcdefghijklmnopqrstuvwxyz_.");
                var end = nameLength < 0 ? rest.Length : nameLength + 1;
                return AddFunction(rest[1..end], rest[end..], expressionText);
            default:
                throw CreateSyntaxError(expressionText);
        }
    }

    private string AddFunction(string function, string rest, string expressionText)
    {
        switch (function.Split('.')[0])
        {
            case "datetime" or "date" or "time":
                _steps.Add(value => ConvertToTime(value));
                break;
            case "iso_utc" or "iso_utc_ms":
                _steps.Add(value => Moments.Write(ConvertToTime(value)));
                break;
            case "long" or "int" or "number" or "c":
                _steps.Add(value => ConvertToNumber(value));
                break;
            case "string" when rest is ['[' or '(', ..]:
                var pattern = ReadLiteral(rest[1..].TrimStart(), out var after);
                var format = Moments.ToFormats(pattern, isForUtc: true)[0];
                if (format.Length == 1)
                {
                    // .NET would read a single letter as a standard format.
                    format = $"%{format}";
                }

                _steps.Add(value => ConvertToTime(value).UtcDateTime.ToString(format, CultureInfo.InvariantCulture));
                if (after.TrimStart() is not [']' or ')', ..] closed)
                {
                    throw CreateSyntaxError(expressionText);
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
                throw CreateSyntaxError(expressionText);
        }

        return rest;
    }

    /// <summary>Reads a quoted string, or a number.</summary>
    private static string ReadLiteral(string text, out string after)
    {
        var closingQuote = text is ['\'' or '"', ..] ? text.IndexOf(text[0], 1) : -1;
        if (closingQuote > 0)
        {
            after = text[(closingQuote + 1)..];
            return text[1..closingQuote];
        }

        var length = CountLeadingDigits(text);
        after = text[length..];
        return text[..length];
    }

    private static int CountLeadingDigits(string text)
    {
        var end = text.AsSpan().IndexOfAnyExceptInRange('0', '9');
        return end < 0 ? text.Length : end;
    }
}

using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>
/// A string with placeholders for properties of the offset: <c>since=${offset.timestamp}</c>. Values are escaped, so
/// that they cannot change its structure.
/// </summary>
internal sealed class Template
{
    private readonly List<Part> _parts = [];

    private Template(string text) => Text = text;

    public string Text { get; }

    /// <summary>The names of the properties that the placeholders refer to.</summary>
    public IEnumerable<string> Names => _parts.Select(part => part.Expression?.Name).OfType<string>();

    public bool HasPlaceholders => _parts.Any(part => part.Expression is not null);

    /// <exception cref="ConfigException">An expression is wrong.</exception>
    public static Template Parse(string text)
    {
        if (text.Contains("<#", StringComparison.Ordinal))
        {
            throw new ConfigException(
                $"Directives such as <#if> are not known here. For a value that may be missing, write ${{offset.NAME!'otherwise'}}.");
        }

        var template = new Template(text);
        var position = 0;
        var isInQuotes = false;
        while (position < text.Length)
        {
            var begin = text.IndexOf("${", position, StringComparison.Ordinal);
            var literal = begin < 0 ? text[position..] : text[position..begin];
            isInQuotes = IsInQuotesAfter(literal, isInQuotes);
            if (literal.Length > 0)
            {
                template._parts.Add(new Part(literal, Expression: null, IsInQuotes: false));
            }

            if (begin < 0)
            {
                break;
            }

            var end = FindClosingBrace(text, begin + 2);
            template._parts.Add(new Part("", Expression.Parse(text[(begin + 2)..end]), isInQuotes));
            position = end + 1;
        }

        return template;
    }

    /// <summary>Splits a string at separators outside expressions.</summary>
    public static IEnumerable<string> Split(string text, char separator)
    {
        var start = 0;
        for (var i = 0; i < text.Length; i++)
        {
            if (text.AsSpan(i).StartsWith("${", StringComparison.Ordinal))
            {
                i = FindClosingBrace(text, i + 2);
            }
            else if (text[i] == separator)
            {
                yield return text[start..i];
                start = i + 1;
            }
        }

        yield return text[start..];
    }

    /// <param name="escape">Escapes each value before it is inserted.</param>
    /// <returns>The filled-in text, or null if the offset lacks a required property.</returns>
    public string? Fill(IReadOnlyDictionary<string, string?> offset, Func<string, string> escape) =>
        Fill(offset, (value, _) => escape(value));

    /// <summary>
    /// Fills in a JSON template. Inside quotes, a value is escaped. Outside quotes, numbers, booleans and null are
    /// inserted unchanged, and any other value becomes a JSON string.
    /// </summary>
    /// <inheritdoc cref="Fill(IReadOnlyDictionary{string, string?}, Func{string, string})"/>
    public string? FillJson(IReadOnlyDictionary<string, string?> offset) => Fill(offset, EscapeJson);

    /// <summary>Names the properties that the offset lacks, for an error message.</summary>
    public string ListMissingProperties(IReadOnlyDictionary<string, string?> offset)
    {
        var expressions = _parts.Select(part => part.Expression).OfType<Expression>();
        var missing = expressions.Where(expression => expression.Evaluate(offset) is null);
        return string.Join(", ", missing.Select(expression => expression.Name));
    }

    private static string EscapeJson(string value, bool isInQuotes)
    {
        if (isInQuotes)
        {
            return JsonEncodedText.Encode(value).Value;
        }

        return IsUnquotedJsonLiteral(value) ? value : JsonSerializer.Serialize(value);
    }

    private static bool IsUnquotedJsonLiteral(string value)
    {
        try
        {
            var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(value));
            return reader.Read()
                && reader.TokenType is JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False
                    or JsonTokenType.Null
                && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool IsInQuotesAfter(string literal, bool isInQuotes)
    {
        for (var i = 0; i < literal.Length; i++)
        {
            if (literal[i] == '\\' && isInQuotes)
            {
                i++;
            }
            else if (literal[i] == '"')
            {
                isInQuotes = !isInQuotes;
            }
        }

        return isInQuotes;
    }

    private static int FindClosingBrace(string text, int position)
    {
        var quote = '\0';
        for (var i = position; i < text.Length; i++)
        {
            if (quote != '\0')
            {
                if (text[i] == quote)
                {
                    quote = '\0';
                }
            }
            else if (text[i] is '\'' or '"')
            {
                quote = text[i];
            }
            else if (text[i] == '}')
            {
                return i;
            }
        }

        throw new ConfigException($"'{text[(position - 2)..]}' has no closing brace.");
    }

    private string? Fill(IReadOnlyDictionary<string, string?> offset, Func<string, bool, string> escape)
    {
        var result = new StringBuilder();
        foreach (var (literal, expression, isInQuotes) in _parts)
        {
            if (expression is null)
            {
                result.Append(literal);
                continue;
            }

            if (expression.Evaluate(offset) is not { } value)
            {
                return null;
            }

            result.Append(expression.IsEscaped ? value : escape(value, isInQuotes));
        }

        return result.ToString();
    }

    private sealed record Part(string Literal, Expression? Expression, bool IsInQuotes);
}

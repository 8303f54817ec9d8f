using System.Globalization;
using System.Text;

namespace Milena.Schemas.Rules;

internal enum JsonataTokenKind
{
    End,

    /// <summary>A field name, with or without backticks.</summary>
    Name,

    /// <summary>A variable. The token's text omits the dollar sign.</summary>
    Variable,
    Text,
    Number,
    Pattern,

    /// <summary>An operator or a punctuation mark.</summary>
    Sign,
}

/// <param name="Value">The value of a literal; null for other tokens.</param>
internal readonly record struct JsonataToken(JsonataTokenKind Kind, string Text, int At, object? Value = null);

/// <summary>
/// Splits a JSONata expression into tokens. It reads one at a time, because only the parser knows what a slash means:
/// division after a value, and otherwise the start of a regular expression.
/// </summary>
internal sealed class JsonataLexer(string text)
{
    private static readonly string[] TwoCharacterOperators = ["..", ":=", "!=", ">=", "<=", "**", "~>", "?:", "??"];

    private int _position;

    /// <param name="afterValue">Whether the previous token ended a value.</param>
    public JsonataToken Next(bool afterValue)
    {
        SkipWhitespaceAndComments();
        var start = _position;
        if (start == text.Length)
        {
            return new JsonataToken(JsonataTokenKind.End, "the end", start);
        }

        var first = text[start];
        if (first == '/' && !afterValue)
        {
            return ReadPattern(start);
        }

        if (first is '"' or '\'')
        {
            return new JsonataToken(JsonataTokenKind.Text, "a string", start, ReadText(first));
        }

        if (first == '`')
        {
            var end = text.IndexOf('`', start + 1);
            _position = end + 1;
            if (end < 0)
            {
                throw CreateSyntaxError(start, "a name in backticks has no end");
            }

            return new JsonataToken(JsonataTokenKind.Name, text[(start + 1)..end], start);
        }

        if (char.IsAsciiDigit(first))
        {
            return ReadNumber(start);
        }

        if (Array.Find(TwoCharacterOperators, sign => string.CompareOrdinal(text, start, sign, 0, 2) == 0)
            is { } operatorText)
        {
            _position += 2;
            return new JsonataToken(JsonataTokenKind.Sign, operatorText, start);
        }

        if (".[]{}(),@#;:?+-*/%|=<>^&~!".Contains(first, StringComparison.Ordinal))
        {
            _position++;
            return new JsonataToken(JsonataTokenKind.Sign, first.ToString(), start);
        }

        while (_position < text.Length
            && !char.IsWhiteSpace(text[_position])
            && !".[]{}(),@#;:?+-*/%|=<>^&~!`\"'".Contains(text[_position], StringComparison.Ordinal))
        {
            _position++;
        }

        var name = text[start.._position];
        if (name[0] == '$')
        {
            return new JsonataToken(JsonataTokenKind.Variable, name[1..], start);
        }

        var isOperator = afterValue && name is "and" or "or" or "in";
        return new JsonataToken(isOperator ? JsonataTokenKind.Sign : JsonataTokenKind.Name, name, start);
    }

    /// <summary>Reads a signature, which has a notation of its own.</summary>
    /// <param name="start">The position of its opening angle bracket.</param>
    public JsonataSignature ReadSignature(int start)
    {
        _position = JsonataSignature.FindClosingBracket(text, start) + 1;
        return new JsonataSignature(
            string.Concat(text[(start + 1)..(_position - 1)].Where(character => !char.IsWhiteSpace(character))));
    }

    private void SkipWhitespaceAndComments()
    {
        while (_position < text.Length
            && (char.IsWhiteSpace(text[_position]) || string.CompareOrdinal(text, _position, "/*", 0, 2) == 0))
        {
            if (text[_position] != '/')
            {
                _position++;
                continue;
            }

            var end = text.IndexOf("*/", _position + 2, StringComparison.Ordinal);
            if (end < 0)
            {
                throw CreateSyntaxError(_position, "a comment has no end");
            }

            _position = end + 2;
        }
    }

    private JsonataToken ReadNumber(int start)
    {
        var isInteger = true;
        while (_position < text.Length)
        {
            var next = _position + 1 < text.Length ? text[_position + 1] : '\0';
            var isDigit = char.IsAsciiDigit(text[_position]);
            var startsExponent = text[_position] is 'e' or 'E';
            var startsFraction = text[_position] == '.' && isInteger && char.IsAsciiDigit(next);
            if (!isDigit && !startsExponent && !startsFraction)
            {
                break;
            }

            isInteger &= isDigit;
            var isSignedExponent = startsExponent && next is '+' or '-';
            _position += isSignedExponent ? 2 : 1;
        }

        var digits = text[start.._position];
        if (!double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || !double.IsFinite(number))
        {
            throw CreateSyntaxError(start, $"'{digits}' is no number");
        }

        var value = long.TryParse(digits, out var whole) ? whole : JsonataValues.NormalizeNumber(number);
        return new JsonataToken(JsonataTokenKind.Number, digits, start, value);
    }

    private JsonataToken ReadPattern(int start)
    {
        var depth = 0;
        for (_position++; _position < text.Length; _position++)
        {
            if (text[_position] == '/' && depth == 0)
            {
                var pattern = text[(start + 1).._position++];
                // The flags are the run of 'i' and 'm' characters after the closing slash.
                var flags = text[_position..^text.AsSpan(_position).TrimStart("im").Length];
                _position += flags.Length;
                if (pattern.Length == 0)
                {
                    throw CreateSyntaxError(start, "a pattern is empty");
                }

                return new JsonataToken(JsonataTokenKind.Pattern, pattern, start, JsonataPatterns.Read(pattern, flags));
            }

            depth += text[_position] switch { '(' or '[' or '{' => 1, ')' or ']' or '}' => -1, _ => 0 };
            if (text[_position] == '\\')
            {
                _position++;
            }
        }

        throw CreateSyntaxError(start, "a pattern has no end");
    }

    private string ReadText(char quote)
    {
        var start = _position;
        var value = new StringBuilder();
        for (_position++; _position < text.Length; _position++)
        {
            if (text[_position] == quote)
            {
                _position++;
                return value.ToString();
            }

            if (text[_position] != '\\')
            {
                value.Append(text[_position]);
                continue;
            }

            _position++;
            var escape = _position < text.Length ? text[_position] : '\0';
            value.Append(escape switch
            {
                '"' or '\'' or '\\' or '/' => escape,
                'b' => '\b',
                'f' => '\f',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'u' when _position + 4 < text.Length
                    && ushort.TryParse(
                        text.AsSpan(_position + 1, 4),
                        NumberStyles.AllowHexSpecifier,
                        CultureInfo.InvariantCulture,
                        out var code) =>
                        (char)code,
                _ => throw CreateSyntaxError(_position, $"'\\{escape}' is no escape"),
            });
            if (escape == 'u')
            {
                _position += 4;
            }
        }

        throw CreateSyntaxError(start, "a string has no end");
    }

    private static JsonataException CreateSyntaxError(int at, string problem) =>
        new($"The expression is no JSONata: {problem}, at character {at + 1}.");
}

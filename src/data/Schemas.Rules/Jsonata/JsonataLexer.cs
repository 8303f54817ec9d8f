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
    private static readonly string[] Signs = ["..", ":=", "!=", ">=", "<=", "**", "~>", "?:", "??"];

    private int _at;

    /// <param name="afterValue">Whether the previous token ended a value.</param>
    public JsonataToken Next(bool afterValue)
    {
        SkipSpace();
        var start = _at;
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
            _at = end + 1;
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

        if (Array.Find(Signs, sign => string.CompareOrdinal(text, start, sign, 0, 2) == 0) is { } operatorText)
        {
            _at += 2;
            return new JsonataToken(JsonataTokenKind.Sign, operatorText, start);
        }

        if (".[]{}(),@#;:?+-*/%|=<>^&~!".Contains(first, StringComparison.Ordinal))
        {
            _at++;
            return new JsonataToken(JsonataTokenKind.Sign, first.ToString(), start);
        }

        while (_at < text.Length
            && !char.IsWhiteSpace(text[_at])
            && !".[]{}(),@#;:?+-*/%|=<>^&~!`\"'".Contains(text[_at], StringComparison.Ordinal))
        {
            _at++;
        }

        var name = text[start.._at];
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
        _at = JsonataSignature.FindClosingBracket(text, start) + 1;
        return new JsonataSignature(
            string.Concat(text[(start + 1)..(_at - 1)].Where(character => !char.IsWhiteSpace(character))));
    }

    private void SkipSpace()
    {
        while (_at < text.Length && (char.IsWhiteSpace(text[_at]) || string.CompareOrdinal(text, _at, "/*", 0, 2) == 0))
        {
            if (text[_at] != '/')
            {
                _at++;
                continue;
            }

            var end = text.IndexOf("*/", _at + 2, StringComparison.Ordinal);
            if (end < 0)
            {
                throw CreateSyntaxError(_at, "a comment has no end");
            }

            _at = end + 2;
        }
    }

    private JsonataToken ReadNumber(int start)
    {
        var isInteger = true;
        while (_at < text.Length)
        {
            var next = _at + 1 < text.Length ? text[_at + 1] : '\0';
            var isDigit = char.IsAsciiDigit(text[_at]);
            var startsExponent = text[_at] is 'e' or 'E';
            var startsFraction = text[_at] == '.' && isInteger && char.IsAsciiDigit(next);
            if (!isDigit && !startsExponent && !startsFraction)
            {
                break;
            }

            isInteger &= isDigit;
            var isSignedExponent = startsExponent && next is '+' or '-';
            _at += isSignedExponent ? 2 : 1;
        }

        var digits = text[start.._at];
        if (!double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || !double.IsFinite(number))
        {
            throw CreateSyntaxError(start, $"'{digits}' is no number");
        }

        var value = long.TryParse(digits, out var whole) ? whole : JsonataValues.Simplify(number);
        return new JsonataToken(JsonataTokenKind.Number, digits, start, value);
    }

    private JsonataToken ReadPattern(int start)
    {
        var depth = 0;
        for (_at++; _at < text.Length; _at++)
        {
            if (text[_at] == '/' && depth == 0)
            {
                var pattern = text[(start + 1).._at++];
                // The flags are the run of 'i' and 'm' characters after the closing slash.
                var flags = text[_at..^text.AsSpan(_at).TrimStart("im").Length];
                _at += flags.Length;
                if (pattern.Length == 0)
                {
                    throw CreateSyntaxError(start, "a pattern is empty");
                }

                return new JsonataToken(JsonataTokenKind.Pattern, pattern, start, JsonataPatterns.Read(pattern, flags));
            }

            depth += text[_at] switch { '(' or '[' or '{' => 1, ')' or ']' or '}' => -1, _ => 0 };
            if (text[_at] == '\\')
            {
                _at++;
            }
        }

        throw CreateSyntaxError(start, "a pattern has no end");
    }

    private string ReadText(char quote)
    {
        var start = _at;
        var value = new StringBuilder();
        for (_at++; _at < text.Length; _at++)
        {
            if (text[_at] == quote)
            {
                _at++;
                return value.ToString();
            }

            if (text[_at] != '\\')
            {
                value.Append(text[_at]);
                continue;
            }

            _at++;
            var escape = _at < text.Length ? text[_at] : '\0';
            value.Append(escape switch
            {
                '"' or '\'' or '\\' or '/' => escape,
                'b' => '\b',
                'f' => '\f',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'u' when _at + 4 < text.Length
                    && ushort.TryParse(
                        text.AsSpan(_at + 1, 4),
                        NumberStyles.AllowHexSpecifier,
                        CultureInfo.InvariantCulture,
                        out var code) =>
                        (char)code,
                _ => throw CreateSyntaxError(_at, $"'\\{escape}' is no escape"),
            });
            if (escape == 'u')
            {
                _at += 4;
            }
        }

        throw CreateSyntaxError(start, "a string has no end");
    }

    private static JsonataException CreateSyntaxError(int at, string problem) =>
        new($"The expression is no JSONata: {problem}, at character {at + 1}.");
}

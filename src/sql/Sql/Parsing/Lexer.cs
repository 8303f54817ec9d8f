using System.Text;

namespace Milena.Sql.Parsing;

/// <summary>Splits statements into tokens: words, quoted names, strings, numbers and symbols.</summary>
internal sealed class Lexer(string text)
{
    private static readonly string[] Symbols =
    [
        "->", "=>", ":=", "<>", "!=", "<=", ">=", "||", "=", "<", ">", "+", "-", "*", "/", "%", "(", ")", "[", "]", ",", ".", ";", "{", "}", "?",
        // Operators of other databases: the parser says what to write instead.
        "::", "!~", "~", "^",
    ];

    private int _at;

    /// <exception cref="SqlException">A string or comment is not terminated, or a character is not valid.</exception>
    public static List<Token> Read(string text)
    {
        // A literal is copied into a builder, and from there into its token.
        StatementBudget.Step(2 * Sizes.Of(text));
        var lexer = new Lexer(text);
        var tokens = new List<Token>();
        do
        {
            StatementBudget.Step(Sizes.Token);
            tokens.Add(lexer.Next());
        }
        while (tokens[^1].Kind != TokenKind.End);
        return tokens;
    }

    /// <summary>As <see cref="Read"/>, but reads only as far as the tokens are taken, and reserves nothing.</summary>
    public static IEnumerable<Token> Scan(string text)
    {
        var lexer = new Lexer(text);
        for (var token = lexer.Next(); token.Kind != TokenKind.End; token = lexer.Next())
        {
            yield return token;
        }
    }

    /// <summary>Line and column of a place, both from 1.</summary>
    public static (int Line, int Column) PlaceOf(string text, int position)
    {
        var before = text.AsSpan(0, position);
        return (before.Count('\n') + 1, position - before.LastIndexOf('\n'));
    }

    private Token Next()
    {
        SkipBlanks();
        if (_at == text.Length)
        {
            return new Token(TokenKind.End, "", _at, _at);
        }

        var start = _at;
        var first = text[_at];
        if (first is '\'' or '"' or '`')
        {
            var value = Quoted(first);
            return new Token(first == '\'' ? TokenKind.Text : TokenKind.QuotedName, value, start, _at);
        }

        if (char.IsAsciiDigit(first) || (first == '.' && _at + 1 < text.Length && char.IsAsciiDigit(text[_at + 1])))
        {
            return Number();
        }

        if (char.IsLetter(first) || first is '_' or '@')
        {
            return new Token(TokenKind.Word, Word().ToUpperInvariant(), start, _at);
        }

        var symbol = Symbols.FirstOrDefault(symbol => string.CompareOrdinal(text, _at, symbol, 0, symbol.Length) == 0)
            ?? throw SyntaxError($"'{first}' has no meaning here");
        _at += symbol.Length;
        return new Token(TokenKind.Symbol, symbol, start, _at);
    }

    private void SkipBlanks()
    {
        while (_at < text.Length)
        {
            if (char.IsWhiteSpace(text[_at]) || text[_at] == '\uFEFF')
            {
                _at++;
            }
            else if (string.CompareOrdinal(text, _at, "--", 0, 2) == 0)
            {
                var end = text.IndexOf('\n', _at);
                _at = end < 0 ? text.Length : end + 1;
            }
            else if (string.CompareOrdinal(text, _at, "/*", 0, 2) == 0)
            {
                var end = text.IndexOf("*/", _at + 2, StringComparison.Ordinal);
                if (end < 0)
                {
                    throw SyntaxError("the comment has no end");
                }

                _at = end + 2;
            }
            else
            {
                return;
            }
        }
    }

    /// <summary>Reads a quoted string or name. A quote inside it is written twice.</summary>
    private string Quoted(char quote)
    {
        var value = new StringBuilder();
        for (var i = _at + 1; i < text.Length; i++)
        {
            if (text[i] != quote)
            {
                value.Append(text[i]);
            }
            else if (i + 1 < text.Length && text[i + 1] == quote)
            {
                value.Append(quote);
                i++;
            }
            else
            {
                _at = i + 1;
                return value.ToString();
            }
        }

        throw SyntaxError($"the text that begins with {quote} has no end");
    }

    private Token Number()
    {
        var start = _at;
        var kind = TokenKind.Integer;
        SkipDigits();
        if (_at < text.Length && text[_at] == '.')
        {
            kind = TokenKind.Decimal;
            _at++;
            SkipDigits();
        }

        if (_at < text.Length && text[_at] is 'e' or 'E')
        {
            var digits = _at + 1 < text.Length && text[_at + 1] is '+' or '-' ? _at + 2 : _at + 1;
            if (digits < text.Length && char.IsAsciiDigit(text[digits]))
            {
                kind = TokenKind.Double;
                _at = digits;
                SkipDigits();
            }
        }

        if (kind == TokenKind.Integer && _at < text.Length && (char.IsLetter(text[_at]) || text[_at] == '_'))
        {
            // Names may begin with digits.
            Word();
            return new Token(TokenKind.Word, text[start.._at].ToUpperInvariant(), start, _at);
        }

        return new Token(kind, text[start.._at], start, _at);
    }

    private void SkipDigits()
    {
        while (_at < text.Length && char.IsAsciiDigit(text[_at]))
        {
            _at++;
        }
    }

    private string Word()
    {
        var start = _at;
        while (_at < text.Length && (char.IsLetterOrDigit(text[_at]) || text[_at] is '_' or '@' or '$'))
        {
            _at++;
        }

        return text[start.._at];
    }

    private SqlException SyntaxError(string problem)
    {
        var (line, column) = PlaceOf(text, _at);
        return new SqlException($"line {line}, column {column}: {problem}.") { Position = _at + 1 };
    }
}

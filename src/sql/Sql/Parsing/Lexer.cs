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

    /// <summary>The line and the column are both counted from 1.</summary>
    public static (int Line, int Column) PlaceOf(string text, int position)
    {
        var before = text.AsSpan(0, position);
        return (before.Count('\n') + 1, position - before.LastIndexOf('\n'));
    }

    /// <returns>The null character beyond the end of the text.</returns>
    private char PeekCharacter(int ahead = 0) => _at + ahead < text.Length ? text[_at + ahead] : '\0';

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
            var kind = first == '\'' ? TokenKind.Text : TokenKind.QuotedName;
            return new Token(kind, value, start, _at);
        }

        var startsFraction = first == '.' && char.IsAsciiDigit(PeekCharacter(1));
        if (char.IsAsciiDigit(first) || startsFraction)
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
        if (PeekCharacter() == '.')
        {
            kind = TokenKind.Decimal;
            _at++;
            SkipDigits();
        }

        if (PeekCharacter() is 'e' or 'E')
        {
            var hasSign = PeekCharacter(1) is '+' or '-';
            var prefixLength = hasSign ? 2 : 1;
            if (char.IsAsciiDigit(PeekCharacter(prefixLength)))
            {
                kind = TokenKind.Double;
                _at += prefixLength;
                SkipDigits();
            }
        }

        var continuesAsName = char.IsLetter(PeekCharacter()) || PeekCharacter() == '_';
        if (kind == TokenKind.Integer && continuesAsName)
        {
            // Names may begin with digits.
            Word();
            return new Token(TokenKind.Word, text[start.._at].ToUpperInvariant(), start, _at);
        }

        return new Token(kind, text[start.._at], start, _at);
    }

    private void SkipDigits()
    {
        while (char.IsAsciiDigit(PeekCharacter()))
        {
            _at++;
        }
    }

    private string Word()
    {
        var start = _at;
        while (char.IsLetterOrDigit(PeekCharacter()) || PeekCharacter() is '_' or '@' or '$')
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

using System.Text;

namespace Milena.Sql.Parsing;

/// <summary>Splits statements into tokens: words, quoted names, strings, numbers and symbols.</summary>
internal sealed class Lexer(string text)
{
    private static readonly string[] Symbols =
    [
        "->", "=>", ":=", "<>", "!=", "<=", ">=", "||", "=", "<", ">", "+", "-", "*", "/", "%", "(", ")", "[", "]",
        ",", ".", ";", "{", "}", "?",
        // Unsupported operators of other databases. They are tokenized so that the parser can suggest an alternative.
        "::", "!~", "~", "^",
    ];

    private int _position;

    /// <exception cref="SqlException">A string or comment is not terminated, or a character is not valid.</exception>
    public static List<Token> Read(string text)
    {
        // Reserve twice the text's size, because a literal is copied into a builder and then into its token.
        StatementBudget.Step(2 * Sizes.Of(text));
        var lexer = new Lexer(text);
        var tokens = new List<Token>();
        do
        {
            StatementBudget.Step(Sizes.Token);
            tokens.Add(lexer.ReadToken());
        }
        while (tokens[^1].Kind != TokenKind.End);
        return tokens;
    }

    /// <summary>Like <see cref="Read"/>, but tokenizes lazily and reserves no memory.</summary>
    public static IEnumerable<Token> Scan(string text)
    {
        var lexer = new Lexer(text);
        for (var token = lexer.ReadToken(); token.Kind != TokenKind.End; token = lexer.ReadToken())
        {
            yield return token;
        }
    }

    /// <summary>The line and the column are both counted from 1.</summary>
    public static (int Line, int Column) GetLineAndColumn(string text, int position)
    {
        var before = text.AsSpan(0, position);
        return (before.Count('\n') + 1, position - before.LastIndexOf('\n'));
    }

    /// <returns>The character, or '\0' if the position is past the end of the text.</returns>
    private char PeekCharacter(int ahead = 0) => _position + ahead < text.Length ? text[_position + ahead] : '\0';

    private Token ReadToken()
    {
        SkipWhitespaceAndComments();
        if (_position == text.Length)
        {
            return new Token(TokenKind.End, "", _position, _position);
        }

        var start = _position;
        var first = text[_position];
        if (first is '\'' or '"' or '`')
        {
            var value = ReadQuoted(first);
            var kind = first == '\'' ? TokenKind.Text : TokenKind.QuotedName;
            return new Token(kind, value, start, _position);
        }

        var startsFraction = first == '.' && char.IsAsciiDigit(PeekCharacter(1));
        if (char.IsAsciiDigit(first) || startsFraction)
        {
            return ReadNumber();
        }

        if (char.IsLetter(first) || first is '_' or '@')
        {
            return new Token(TokenKind.Word, ReadWord().ToUpperInvariant(), start, _position);
        }

        var symbol = Symbols.FirstOrDefault(
            symbol => string.CompareOrdinal(text, _position, symbol, 0, symbol.Length) == 0)
            ?? throw CreateSyntaxError($"'{first}' has no meaning here");
        _position += symbol.Length;
        return new Token(TokenKind.Symbol, symbol, start, _position);
    }

    private void SkipWhitespaceAndComments()
    {
        while (_position < text.Length)
        {
            if (char.IsWhiteSpace(text[_position]) || text[_position] == '\uFEFF')
            {
                _position++;
            }
            else if (string.CompareOrdinal(text, _position, "--", 0, 2) == 0)
            {
                var end = text.IndexOf('\n', _position);
                _position = end < 0 ? text.Length : end + 1;
            }
            else if (string.CompareOrdinal(text, _position, "/*", 0, 2) == 0)
            {
                var end = text.IndexOf("*/", _position + 2, StringComparison.Ordinal);
                if (end < 0)
                {
                    throw CreateSyntaxError("the comment has no end");
                }

                _position = end + 2;
            }
            else
            {
                return;
            }
        }
    }

    /// <summary>Reads a quoted string or name. A quote inside it is written twice.</summary>
    private string ReadQuoted(char quote)
    {
        var value = new StringBuilder();
        for (var i = _position + 1; i < text.Length; i++)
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
                _position = i + 1;
                return value.ToString();
            }
        }

        throw CreateSyntaxError($"the text that begins with {quote} has no end");
    }

    private Token ReadNumber()
    {
        var start = _position;
        var kind = TokenKind.Integer;
        SkipDigits();
        if (PeekCharacter() == '.')
        {
            kind = TokenKind.Decimal;
            _position++;
            SkipDigits();
        }

        if (PeekCharacter() is 'e' or 'E')
        {
            var hasSign = PeekCharacter(1) is '+' or '-';
            var prefixLength = hasSign ? 2 : 1;
            if (char.IsAsciiDigit(PeekCharacter(prefixLength)))
            {
                kind = TokenKind.Double;
                _position += prefixLength;
                SkipDigits();
            }
        }

        var continuesAsName = char.IsLetter(PeekCharacter()) || PeekCharacter() == '_';
        if (kind == TokenKind.Integer && continuesAsName)
        {
            // Names may begin with digits.
            ReadWord();
            return new Token(TokenKind.Word, text[start.._position].ToUpperInvariant(), start, _position);
        }

        return new Token(kind, text[start.._position], start, _position);
    }

    private void SkipDigits()
    {
        while (char.IsAsciiDigit(PeekCharacter()))
        {
            _position++;
        }
    }

    private string ReadWord()
    {
        var start = _position;
        while (char.IsLetterOrDigit(PeekCharacter()) || PeekCharacter() is '_' or '@' or '$')
        {
            _position++;
        }

        return text[start.._position];
    }

    private SqlException CreateSyntaxError(string problem)
    {
        var (line, column) = GetLineAndColumn(text, _position);
        return new SqlException($"line {line}, column {column}: {problem}.") { Position = _position + 1 };
    }
}

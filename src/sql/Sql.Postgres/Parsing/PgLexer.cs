using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Splits statements in PostgreSQL's dialect into tokens.</summary>
internal sealed class PgLexer(string text)
{
    private const string OperatorCharacters = "+-*/<>=~!@#%^&|`?";

    /// <summary>PostgreSQL's limit.</summary>
    private const int MaxOperatorLength = 63;

    private int _position;

    /// <exception cref="SqlException">A string or comment is not terminated, or a character is not valid.</exception>
    public static List<Token> Read(string text)
    {
        // Reserve twice the size of the text, because a literal is copied into a builder and then into its token.
        StatementBudget.Step(2 * Sizes.Of(text));
        var tokens = new List<Token>();
        foreach (var token in Scan(text))
        {
            StatementBudget.Step(Sizes.Token);
            tokens.Add(token);
        }

        return tokens;
    }

    /// <summary>
    /// Like <see cref="Read"/>, but yields tokens lazily and does not charge the statement's memory budget.
    /// </summary>
    public static IEnumerable<Token> Scan(string text)
    {
        var lexer = new PgLexer(text);
        Token token;
        do
        {
            token = lexer.ReadToken();
            yield return token;
        }
        while (token.Kind != TokenKind.End);
    }

    public static bool IsOperator(Token token) =>
        token.Kind == TokenKind.Symbol && OperatorCharacters.Contains(token.Text[0], StringComparison.Ordinal);

    private static bool IsWordStart(char first) => char.IsAsciiLetter(first) || first is '_' or > '\x7F';

    private char Peek(int count = 0) => _position + count < text.Length ? text[_position + count] : '\0';

    private bool IsAt(string prefix) => text.AsSpan(_position).StartsWith(prefix, StringComparison.Ordinal);

    private bool IsAtComment() => IsAt("--") || IsAt("/*");

    private Token ReadToken()
    {
        SkipWhitespaceAndComments();
        var start = _position;
        var (kind, value) = Peek() switch
        {
            _ when _position == text.Length => (TokenKind.End, ""),
            '\'' => (TokenKind.Text, ReadQuoted(hasEscapes: false)),
            'e' or 'E' or 'n' or 'N' when Peek(1) == '\'' => (TokenKind.Text, ReadPrefixedString()),
            '"' => (TokenKind.QuotedName, ReadQuotedName()),
            '$' when char.IsAsciiDigit(Peek(1)) => (TokenKind.Parameter, ReadParameterNumber()),
            '$' => (TokenKind.Text, ReadDollarQuoted()),
            >= '0' and <= '9' => ReadNumber(),
            '.' when char.IsAsciiDigit(Peek(1)) => ReadNumber(),
            var first when IsWordStart(first) => (TokenKind.Word, ReadWord()),
            _ => (TokenKind.Symbol, ReadSymbol()),
        };
        return new Token(kind, value, start, _position);
    }

    private string ReadPrefixedString()
    {
        var hasEscapes = Peek() is 'e' or 'E';
        _position++;
        return ReadQuoted(hasEscapes);
    }

    private string ReadQuotedName()
    {
        var name = ReadQuoted(hasEscapes: false);
        if (name.Length == 0)
        {
            throw CreateSyntaxError("zero-length delimited identifier");
        }

        return name;
    }

    private string ReadParameterNumber()
    {
        _position++;
        var start = _position;
        SkipDigits();
        return text[start.._position];
    }

    private void SkipWhitespaceAndComments()
    {
        while (true)
        {
            if (Peek() is ' ' or (>= '\t' and <= '\r') or '\uFEFF')
            {
                _position++;
            }
            else if (IsAt("--"))
            {
                var commentLength = text.AsSpan(_position).IndexOfAny('\n', '\r');
                _position = commentLength < 0 ? text.Length : _position + commentLength;
            }
            else if (IsAt("/*"))
            {
                SkipBlockComment();
            }
            else
            {
                return;
            }
        }
    }

    /// <summary>Comments may be nested.</summary>
    private void SkipBlockComment()
    {
        var depth = 0;
        do
        {
            if (_position >= text.Length)
            {
                throw CreateSyntaxError("unterminated /* comment");
            }

            if (IsAt("/*"))
            {
                depth++;
                _position += 2;
            }
            else if (IsAt("*/"))
            {
                depth--;
                _position += 2;
            }
            else
            {
                _position++;
            }
        }
        while (depth > 0);
    }

    private string ReadQuoted(bool hasEscapes)
    {
        var quote = text[_position++];
        var value = new StringBuilder();
        while (true)
        {
            if (_position >= text.Length)
            {
                throw CreateSyntaxError(quote == '"' ? "unterminated quoted identifier" : "unterminated quoted string");
            }

            if (hasEscapes && Peek() == '\\')
            {
                value.Append(ReadEscapeSequence());
            }
            else if (Peek() != quote)
            {
                value.Append(Peek());
                _position++;
            }
            else if (Peek(1) == quote)
            {
                value.Append(quote);
                _position += 2;
            }
            else
            {
                _position++;
                if (quote == '"' || !TryContinueString())
                {
                    return value.ToString();
                }
            }
        }
    }

    /// <summary>Two strings are joined if only white space with a line break separates them.</summary>
    private bool TryContinueString()
    {
        var blanks = text.AsSpan(_position).IndexOfAnyExcept(" \t\r\n");
        if (blanks < 0 || Peek(blanks) != '\'' || !text.AsSpan(_position, blanks).Contains('\n'))
        {
            return false;
        }

        _position += blanks + 1;
        return true;
    }

    private static bool IsOctalDigit(char character) => character is >= '0' and <= '7';

    private bool TryReadByteEscape(out byte value)
    {
        if (IsAt(@"\x") && char.IsAsciiHexDigit(Peek(2)))
        {
            _position += 2;
            value = ReadByte(char.IsAsciiHexDigit, maxDigits: 2, radix: 16);
            return true;
        }

        if (Peek() == '\\' && IsOctalDigit(Peek(1)))
        {
            _position++;
            value = ReadByte(IsOctalDigit, maxDigits: 3, radix: 8);
            return true;
        }

        value = 0;
        return false;
    }

    private byte ReadByte(Func<char, bool> isDigit, int maxDigits, int radix)
    {
        var start = _position;
        while (_position - start < maxDigits && isDigit(Peek()))
        {
            _position++;
        }

        return (byte)Convert.ToInt32(text[start.._position], radix);
    }

    private string ReadEscapeSequence()
    {
        // Octal and hexadecimal escapes denote UTF-8 bytes. Consecutive ones are decoded together, because a character
        // may span several bytes.
        var bytes = new List<byte>();
        while (TryReadByteEscape(out var value))
        {
            bytes.Add(value);
        }

        if (bytes.Count > 0)
        {
            if (!Utf8.IsValid([.. bytes]) || bytes.Contains(0))
            {
                throw SqlError.Of(SqlError.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"");
            }

            return Encoding.UTF8.GetString([.. bytes]);
        }

        var escaped = Peek(1);
        _position += 2;
        return escaped switch
        {
            'b' => "\b",
            'f' => "\f",
            'n' => "\n",
            'r' => "\r",
            't' => "\t",
            'u' => ReadUnicodeEscape(digits: 4),
            'U' => ReadUnicodeEscape(digits: 8),
            _ => escaped.ToString(),
        };
    }

    private string ReadUnicodeEscape(int digits)
    {
        var codePoint = ReadHexDigits(digits);
        var isHighSurrogate = codePoint is >= 0xD800 and < 0xDC00;
        if (isHighSurrogate && IsAt("\\u"))
        {
            _position += 2;
            codePoint = Rune.TryCreate((char)codePoint, (char)ReadHexDigits(4), out var pair) ? pair.Value : 0;
        }

        if (codePoint <= 0 || !Rune.IsValid(codePoint))
        {
            throw CreateSyntaxError("invalid Unicode escape value");
        }

        return char.ConvertFromUtf32(codePoint);
    }

    private int ReadHexDigits(int digits)
    {
        _position += digits;
        if (_position > text.Length
            || !int.TryParse(
                text.AsSpan(_position - digits, digits), NumberStyles.AllowHexSpecifier, null, out var number))
        {
            throw SqlError.Of(SqlError.InvalidEscapeSequence, "invalid Unicode escape");
        }

        return number;
    }

    private string ReadDollarQuoted()
    {
        var length = 1;
        while (IsWordStart(Peek(length)) || char.IsAsciiDigit(Peek(length)))
        {
            length++;
        }

        if (Peek(length) != '$')
        {
            throw CreateSyntaxError("syntax error at or near \"$\"");
        }

        var tag = text.Substring(_position, length + 1);
        var start = _position + tag.Length;
        var end = text.IndexOf(tag, start, StringComparison.Ordinal);
        if (end < 0)
        {
            throw CreateSyntaxError("unterminated dollar-quoted string");
        }

        _position = end + tag.Length;
        return text[start..end];
    }

    private (TokenKind, string) ReadNumber()
    {
        var start = _position;
        var integerEnd = SkipDigits();
        if (Peek() == '.')
        {
            _position++;
            SkipDigits();
        }

        var exponentStart = Peek(1) is '+' or '-' ? 2 : 1;
        if (Peek() is 'e' or 'E' && char.IsAsciiDigit(Peek(exponentStart)))
        {
            _position += exponentStart;
            SkipDigits();
        }

        if (IsWordStart(Peek()))
        {
            throw CreateSyntaxError(
                $"trailing junk after numeric literal at or near \"{text[start..(_position + 1)]}\"");
        }

        var kind = _position == integerEnd ? TokenKind.Integer : TokenKind.Decimal;
        return (kind, text[start.._position]);
    }

    private int SkipDigits()
    {
        while (char.IsAsciiDigit(Peek()))
        {
            _position++;
        }

        return _position;
    }

    private string ReadWord()
    {
        var start = _position;
        while (IsWordStart(Peek()) || char.IsAsciiDigit(Peek()) || Peek() == '$')
        {
            _position++;
        }

        return text[start.._position].ToUpperInvariant();
    }

    private string ReadSymbol()
    {
        var start = _position;
        if (IsAt("::") || IsAt(":="))
        {
            _position += 2;
            return text[start.._position];
        }

        if ("()[],.;:".Contains(Peek(), StringComparison.Ordinal))
        {
            _position++;
            return text[start.._position];
        }

        while (_position - start < MaxOperatorLength
            && OperatorCharacters.Contains(Peek(), StringComparison.Ordinal)
            && !IsAtComment())
        {
            _position++;
        }

        // A multi-character operator may end in + or - only if it contains a character that standard SQL operators do
        // not use. This makes a<-1 parse as a < -1.
        while (_position - start > 1
            && text[_position - 1] is '+' or '-'
            && !text.AsSpan(start, _position - start).ContainsAny("~!@#%^&|`?"))
        {
            _position--;
        }

        return text[start.._position] switch
        {
            "" => throw CreateSyntaxError($"syntax error at or near \"{Peek()}\""),
            "!=" => "<>",
            var symbol => symbol,
        };
    }

    private SqlException CreateSyntaxError(string message) =>
        new(message) { State = SqlError.SyntaxError, Position = Math.Min(_position, text.Length) + 1 };
}

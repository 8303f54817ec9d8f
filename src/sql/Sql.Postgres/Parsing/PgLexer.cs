using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Parsing;

/// <summary>Splits statements in PostgreSQL's dialect into tokens.</summary>
internal sealed class PgLexer(string text)
{
    private const string OperatorSigns = "+-*/<>=~!@#%^&|`?";

    /// <summary>PostgreSQL's limit.</summary>
    private const int MaxOperatorLength = 63;

    private int _at;

    /// <exception cref="SqlException">A string or comment is not terminated, or a character is not valid.</exception>
    public static List<Token> Read(string text)
    {
        // A literal is copied into a builder, and from there into its token.
        StatementBudget.Step(2 * Sizes.Of(text));
        var tokens = new List<Token>();
        foreach (var token in Scan(text))
        {
            StatementBudget.Step(Sizes.Token);
            tokens.Add(token);
        }

        return tokens;
    }

    /// <summary>As <see cref="Read"/>, but keeps no tokens and reserves nothing.</summary>
    public static IEnumerable<Token> Scan(string text)
    {
        var lexer = new PgLexer(text);
        Token token;
        do
        {
            token = lexer.Next();
            yield return token;
        }
        while (token.Kind != TokenKind.End);
    }

    public static bool IsOperator(Token token) => token.Kind == TokenKind.Symbol && OperatorSigns.Contains(token.Text[0], StringComparison.Ordinal);

    private static bool BeginsWord(char first) => char.IsAsciiLetter(first) || first is '_' or > '\x7F';

    private char Ahead(int count = 0) => _at + count < text.Length ? text[_at + count] : '\0';

    private bool IsAt(string prefix) => text.AsSpan(_at).StartsWith(prefix, StringComparison.Ordinal);

    private bool IsAtComment() => IsAt("--") || IsAt("/*");

    private Token Next()
    {
        SkipBlanks();
        var start = _at;
        var (kind, value) = Ahead() switch
        {
            _ when _at == text.Length => (TokenKind.End, ""),
            '\'' => (TokenKind.Text, Quoted(hasEscapes: false)),
            'e' or 'E' or 'n' or 'N' when Ahead(1) == '\'' => (TokenKind.Text, ReadPrefixedString()),
            '"' => (TokenKind.QuotedName, ReadQuotedName()),
            '$' when char.IsAsciiDigit(Ahead(1)) => (TokenKind.Parameter, ReadParameterNumber()),
            '$' => (TokenKind.Text, DollarQuoted()),
            >= '0' and <= '9' => Number(),
            '.' when char.IsAsciiDigit(Ahead(1)) => Number(),
            var first when BeginsWord(first) => (TokenKind.Word, Word()),
            _ => (TokenKind.Symbol, Symbol()),
        };
        return new Token(kind, value, start, _at);
    }

    private string ReadPrefixedString()
    {
        var hasEscapes = Ahead() is 'e' or 'E';
        _at++;
        return Quoted(hasEscapes);
    }

    private string ReadQuotedName()
    {
        var name = Quoted(hasEscapes: false);
        if (name.Length == 0)
        {
            throw SyntaxError("zero-length delimited identifier");
        }

        return name;
    }

    private string ReadParameterNumber()
    {
        _at++;
        var start = _at;
        SkipDigits();
        return text[start.._at];
    }

    private void SkipBlanks()
    {
        while (true)
        {
            if (Ahead() is ' ' or (>= '\t' and <= '\r') or '\uFEFF')
            {
                _at++;
            }
            else if (IsAt("--"))
            {
                var commentLength = text.AsSpan(_at).IndexOfAny('\n', '\r');
                _at = commentLength < 0 ? text.Length : _at + commentLength;
            }
            else if (IsAt("/*"))
            {
                SkipComment();
            }
            else
            {
                return;
            }
        }
    }

    /// <summary>Comments may be nested.</summary>
    private void SkipComment()
    {
        var depth = 0;
        do
        {
            if (_at >= text.Length)
            {
                throw SyntaxError("unterminated /* comment");
            }

            if (IsAt("/*"))
            {
                depth++;
                _at += 2;
            }
            else if (IsAt("*/"))
            {
                depth--;
                _at += 2;
            }
            else
            {
                _at++;
            }
        }
        while (depth > 0);
    }

    private string Quoted(bool hasEscapes)
    {
        var quote = text[_at++];
        var value = new StringBuilder();
        while (true)
        {
            if (_at >= text.Length)
            {
                throw SyntaxError(quote == '"' ? "unterminated quoted identifier" : "unterminated quoted string");
            }

            if (hasEscapes && Ahead() == '\\')
            {
                value.Append(Escaped());
            }
            else if (Ahead() != quote)
            {
                value.Append(Ahead());
                _at++;
            }
            else if (Ahead(1) == quote)
            {
                value.Append(quote);
                _at += 2;
            }
            else
            {
                _at++;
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
        var blanks = text.AsSpan(_at).IndexOfAnyExcept(" \t\r\n");
        if (blanks < 0 || Ahead(blanks) != '\'' || !text.AsSpan(_at, blanks).Contains('\n'))
        {
            return false;
        }

        _at += blanks + 1;
        return true;
    }

    private static bool IsOctalDigit(char character) => character is >= '0' and <= '7';

    private bool TryReadByteEscape(out byte value)
    {
        if (IsAt(@"\x") && char.IsAsciiHexDigit(Ahead(2)))
        {
            _at += 2;
            value = ReadByte(char.IsAsciiHexDigit, maxDigits: 2, radix: 16);
            return true;
        }

        if (Ahead() == '\\' && IsOctalDigit(Ahead(1)))
        {
            _at++;
            value = ReadByte(IsOctalDigit, maxDigits: 3, radix: 8);
            return true;
        }

        value = 0;
        return false;
    }

    private byte ReadByte(Func<char, bool> isDigit, int maxDigits, int radix)
    {
        var start = _at;
        while (_at - start < maxDigits && isDigit(Ahead()))
        {
            _at++;
        }

        return (byte)Convert.ToInt32(text[start.._at], radix);
    }

    private string Escaped()
    {
        // Octal and hexadecimal escapes stand for bytes, of which several may make one character.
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

        var sign = Ahead(1);
        _at += 2;
        return sign switch
        {
            'b' => "\b",
            'f' => "\f",
            'n' => "\n",
            'r' => "\r",
            't' => "\t",
            'u' => CodePoint(digits: 4),
            'U' => CodePoint(digits: 8),
            _ => sign.ToString(),
        };
    }

    private string CodePoint(int digits)
    {
        var point = Hex(digits);
        var isHighSurrogate = point is >= 0xD800 and < 0xDC00;
        if (isHighSurrogate && IsAt("\\u"))
        {
            _at += 2;
            point = Rune.TryCreate((char)point, (char)Hex(4), out var pair) ? pair.Value : 0;
        }

        if (point <= 0 || !Rune.IsValid(point))
        {
            throw SyntaxError("invalid Unicode escape value");
        }

        return char.ConvertFromUtf32(point);
    }

    private int Hex(int digits)
    {
        _at += digits;
        if (_at > text.Length || !int.TryParse(text.AsSpan(_at - digits, digits), NumberStyles.AllowHexSpecifier, null, out var number))
        {
            throw SqlError.Of(SqlError.InvalidEscapeSequence, "invalid Unicode escape");
        }

        return number;
    }

    private string DollarQuoted()
    {
        var length = 1;
        while (BeginsWord(Ahead(length)) || char.IsAsciiDigit(Ahead(length)))
        {
            length++;
        }

        if (Ahead(length) != '$')
        {
            throw SyntaxError("syntax error at or near \"$\"");
        }

        var tag = text.Substring(_at, length + 1);
        var start = _at + tag.Length;
        var end = text.IndexOf(tag, start, StringComparison.Ordinal);
        if (end < 0)
        {
            throw SyntaxError("unterminated dollar-quoted string");
        }

        _at = end + tag.Length;
        return text[start..end];
    }

    private (TokenKind, string) Number()
    {
        var start = _at;
        var integerEnd = SkipDigits();
        if (Ahead() == '.')
        {
            _at++;
            SkipDigits();
        }

        var exponentStart = Ahead(1) is '+' or '-' ? 2 : 1;
        if (Ahead() is 'e' or 'E' && char.IsAsciiDigit(Ahead(exponentStart)))
        {
            _at += exponentStart;
            SkipDigits();
        }

        if (BeginsWord(Ahead()))
        {
            throw SyntaxError($"trailing junk after numeric literal at or near \"{text[start..(_at + 1)]}\"");
        }

        var kind = _at == integerEnd ? TokenKind.Integer : TokenKind.Decimal;
        return (kind, text[start.._at]);
    }

    private int SkipDigits()
    {
        while (char.IsAsciiDigit(Ahead()))
        {
            _at++;
        }

        return _at;
    }

    private string Word()
    {
        var start = _at;
        while (BeginsWord(Ahead()) || char.IsAsciiDigit(Ahead()) || Ahead() == '$')
        {
            _at++;
        }

        return text[start.._at].ToUpperInvariant();
    }

    private string Symbol()
    {
        var start = _at;
        if (IsAt("::") || IsAt(":="))
        {
            _at += 2;
            return text[start.._at];
        }

        if ("()[],.;:".Contains(Ahead(), StringComparison.Ordinal))
        {
            _at++;
            return text[start.._at];
        }

        while (_at - start < MaxOperatorLength && OperatorSigns.Contains(Ahead(), StringComparison.Ordinal) && !IsAtComment())
        {
            _at++;
        }

        // An operator of the SQL standard's signs does not end with + or -, so that a<-1 compares with a negative number.
        while (_at - start > 1 && text[_at - 1] is '+' or '-' && !text.AsSpan(start, _at - start).ContainsAny("~!@#%^&|`?"))
        {
            _at--;
        }

        return text[start.._at] switch
        {
            "" => throw SyntaxError($"syntax error at or near \"{Ahead()}\""),
            "!=" => "<>",
            var symbol => symbol,
        };
    }

    private SqlException SyntaxError(string message) => new(message) { State = SqlError.SyntaxError, Position = Math.Min(_at, text.Length) + 1 };
}

using System.Globalization;
using System.Text;

namespace Milena.Schemas.Rules;

internal enum CelTokenKind
{
    End,
    Name,

    /// <summary>The name of a field in backticks, which may have any characters.</summary>
    QuotedName,

    /// <summary>A number, a string or bytes, with its value.</summary>
    Literal,

    /// <summary>An operator or a punctuation mark.</summary>
    Sign,
}

/// <param name="At">The token's position in the expression.</param>
internal readonly record struct CelToken(CelTokenKind Kind, string Text, int At, object? Value = null);

/// <summary>Splits a CEL expression into tokens: names, literals and operators.</summary>
internal sealed class CelLexer(string text)
{
    private static readonly string[] TwoCharacterOperators = ["&&", "||", "==", "!=", "<=", ">="];

    private int _position;

    public static List<CelToken> Read(string text)
    {
        var lexer = new CelLexer(text);
        var tokens = new List<CelToken>();
        do
        {
            tokens.Add(lexer.ReadToken());
        }
        while (tokens[^1].Kind != CelTokenKind.End);
        return tokens;
    }

    private char Peek(int ahead = 0) => _position + ahead < text.Length ? text[_position + ahead] : '\0';

    private CelToken ReadToken()
    {
        while (char.IsWhiteSpace(Peek()) || (Peek() == '/' && Peek(1) == '/'))
        {
            // A comment ends with its line.
            var end = Peek() == '/' ? text.IndexOf('\n', _position) : _position;
            _position = end < 0 ? text.Length : end + 1;
        }

        var start = _position;
        if (start == text.Length)
        {
            return new CelToken(CelTokenKind.End, "the end", start);
        }

        if (PeekStringPrefix() is { } prefix)
        {
            return new CelToken(CelTokenKind.Literal, "a string", start, ReadString(prefix));
        }

        if (char.IsAsciiLetter(Peek()) || Peek() == '_')
        {
            while (char.IsAsciiLetterOrDigit(Peek()) || Peek() == '_')
            {
                _position++;
            }

            return new CelToken(CelTokenKind.Name, text[start.._position], start);
        }

        if (Peek() == '`')
        {
            var end = text.IndexOf('`', start + 1);
            if (end < 0)
            {
                throw CreateSyntaxError(start, "a name in backticks has no end");
            }

            _position = end + 1;
            return new CelToken(CelTokenKind.QuotedName, text[(start + 1)..end], start);
        }

        if (char.IsAsciiDigit(Peek()) || (Peek() == '.' && char.IsAsciiDigit(Peek(1))))
        {
            return ReadNumber(start);
        }

        var sign = Array.Find(TwoCharacterOperators, item => string.CompareOrdinal(text, start, item, 0, 2) == 0)
            ?? text[start].ToString();
        _position += sign.Length;
        return new CelToken(CelTokenKind.Sign, sign, start);
    }

    private CelToken ReadNumber(int start)
    {
        if (Peek() == '0' && Peek(1) is 'x' or 'X')
        {
            _position += 2;
            while (char.IsAsciiHexDigit(Peek()))
            {
                _position++;
            }

            return CreateIntegerToken(start, text[(start + 2).._position], NumberStyles.AllowHexSpecifier);
        }

        var isInteger = true;
        while (char.IsAsciiDigit(Peek()) || (Peek() == '.' && char.IsAsciiDigit(Peek(1))) || Peek() is 'e' or 'E')
        {
            isInteger &= char.IsAsciiDigit(Peek());
            var isSignedExponent = Peek() is 'e' or 'E' && Peek(1) is '+' or '-';
            _position += isSignedExponent ? 2 : 1;
        }

        var digits = text[start.._position];
        if (isInteger)
        {
            return CreateIntegerToken(start, digits, NumberStyles.None);
        }

        const NumberStyles style = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        if (!double.TryParse(digits, style, CultureInfo.InvariantCulture, out var number))
        {
            throw CreateSyntaxError(start, $"'{digits}' is no number");
        }

        return new CelToken(CelTokenKind.Literal, digits, start, number);
    }

    /// <summary>
    /// Reads an int, or a uint if it has the suffix u. The digits of the smallest int overflow without their minus
    /// sign, so they yield a marker that the parser resolves.
    /// </summary>
    private CelToken CreateIntegerToken(int start, string digits, NumberStyles style)
    {
        if (!ulong.TryParse(digits, style, CultureInfo.InvariantCulture, out var number))
        {
            throw CreateSyntaxError(start, $"'{text[start.._position]}' is no number of 64 bits");
        }

        if (Peek() is 'u' or 'U')
        {
            _position++;
            return new CelToken(CelTokenKind.Literal, digits, start, number);
        }

        return number switch
        {
            <= long.MaxValue => new CelToken(CelTokenKind.Literal, digits, start, (long)number),
            1UL << 63 => new CelToken(CelTokenKind.Literal, digits, start, CelParser.MinInt64MagnitudeMarker),
            _ => throw CreateSyntaxError(start, $"'{digits}' is no int of 64 bits"),
        };
    }

    /// <summary>
    /// The letters before a string's opening quote: b for bytes, r for a raw string. Null if no string begins here.
    /// </summary>
    private string? PeekStringPrefix()
    {
        var length = 0;
        while (length < 2 && Peek(length) is 'b' or 'B' or 'r' or 'R')
        {
            length++;
        }

        return Peek(length) is '"' or '\'' ? text.Substring(_position, length).ToLowerInvariant() : null;
    }

    private object ReadString(string prefix)
    {
        var start = _position;
        _position += prefix.Length;
        var isTripleQuoted = Peek(1) == Peek() && Peek(2) == Peek();
        var quote = new string(Peek(), isTripleQuoted ? 3 : 1);
        _position += quote.Length;
        var isBytes = prefix.Contains('b', StringComparison.Ordinal);
        var isRaw = prefix.Contains('r', StringComparison.Ordinal);
        var characters = new StringBuilder();
        var bytes = new List<byte>();
        while (string.CompareOrdinal(text, _position, quote, 0, quote.Length) != 0)
        {
            if (_position >= text.Length || (quote.Length == 1 && Peek() is '\n' or '\r'))
            {
                throw CreateSyntaxError(start, "a string has no end");
            }

            if (Peek() == '\\' && !isRaw)
            {
                var (code, isByte) = ReadEscape();
                if (isBytes && isByte)
                {
                    if (code > byte.MaxValue)
                    {
                        throw CreateSyntaxError(_position, "an escape is larger than a byte");
                    }

                    bytes.Add((byte)code);
                }
                else
                {
                    if (!Rune.TryCreate(code, out var rune))
                    {
                        throw CreateSyntaxError(_position, "an escape is no character");
                    }

                    Add(rune);
                }
            }
            else
            {
                Rune.DecodeFromUtf16(text.AsSpan(_position), out var rune, out var length);
                _position += length;
                Add(rune);
            }
        }

        _position += quote.Length;
        return isBytes ? bytes.ToArray() : characters.ToString();

        void Add(Rune rune)
        {
            if (isBytes)
            {
                Span<byte> utf8 = stackalloc byte[4];
                bytes.AddRange(utf8[..rune.EncodeToUtf8(utf8)]);
            }
            else
            {
                characters.Append(rune.ToString());
            }
        }
    }

    /// <returns>
    /// The escaped value, and whether it is a hex or octal escape, which is one byte in a bytes literal.
    /// </returns>
    private (int Code, bool IsByte) ReadEscape()
    {
        var at = _position;
        var letter = Peek(1);
        _position += 2;
        return letter switch
        {
            'a' => ('\a', IsByte: false),
            'b' => ('\b', IsByte: false),
            'f' => ('\f', IsByte: false),
            'n' => ('\n', IsByte: false),
            'r' => ('\r', IsByte: false),
            't' => ('\t', IsByte: false),
            'v' => ('\v', IsByte: false),
            '\\' or '\'' or '"' or '`' or '?' => (letter, IsByte: false),
            'x' or 'X' => (ReadDigits(count: 2, radix: 16), IsByte: true),
            'u' => (ReadDigits(count: 4, radix: 16), IsByte: false),
            'U' => (ReadDigits(count: 8, radix: 16), IsByte: false),
            // Three octal digits, of which the first has already been read.
            >= '0' and <= '3' => ((letter - '0') * 64 + ReadDigits(count: 2, radix: 8), IsByte: true),
            _ => throw CreateSyntaxError(at, $"'\\{letter}' is no escape"),
        };

        int ReadDigits(int count, int radix)
        {
            var digits = text.AsSpan(_position, Math.Min(count, text.Length - _position));
            var value = 0L;
            foreach (var digit in digits)
            {
                var number = char.IsAsciiHexDigit(digit) ? Convert.ToInt32(digit.ToString(), 16) : radix;
                if (number >= radix)
                {
                    throw CreateSyntaxError(at, "an escape has too few digits");
                }

                value = value * radix + number;
            }

            _position += count;
            if (digits.Length != count || value > 0x10FFFF)
            {
                throw CreateSyntaxError(at, "an escape is no character");
            }

            return (int)value;
        }
    }

    private static CelException CreateSyntaxError(int at, string problem) =>
        new($"The expression is no CEL: {problem}, at character {at + 1}.");
}

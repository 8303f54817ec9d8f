using System.Buffers.Text;
using System.Globalization;

namespace Milena.Connectors.Files;

/// <summary>The number formats in which a text can be read without losing digits.</summary>
[Flags]
internal enum NumberShapes
{
    None = 0,

    /// <summary>A whole number. It also fits the other formats, unless a double cannot hold it exactly.</summary>
    Whole = 1,

    /// <summary>Such as 1234.5 and 1,234.5.</summary>
    Point = 2,

    /// <summary>Such as 1234,5 and 1.234,5.</summary>
    Comma = 4,
}

/// <summary>Parses numbers with a decimal point or comma, and with or without thousands separators.</summary>
internal static class NumberNotation
{
    private const int MaxLetters = 48;

    /// <summary>A double keeps any number with up to this many significant digits.</summary>
    private const int MaxExactDigits = 15;

    /// <summary>A double holds every whole number up to this one exactly.</summary>
    private const long MaxExactInteger = 1L << 53;

    /// <summary>
    /// Finds the formats in which the text is a number. Digits with leading zeros fit none, because they are codes, such as postal codes.
    /// </summary>
    public static NumberShapes ShapesOf(ReadOnlySpan<byte> text)
    {
        var digits = text is [(byte)'-', .. var rest] ? rest : text;
        if (digits.Length is 0 or > MaxLetters)
        {
            return NumberShapes.None;
        }

        if (!digits.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            return (digits[0] != '0' || digits.Length == 1) && TryParseWhole(text, out var whole)
                ? NumberShapes.Whole | (whole is >= -MaxExactInteger and <= MaxExactInteger ? NumberShapes.Point | NumberShapes.Comma : 0)
                : NumberShapes.None;
        }

        return (IsNumber(text, '.') ? NumberShapes.Point : 0) | (IsNumber(text, ',') ? NumberShapes.Comma : 0);
    }

    /// <summary>The formats in which a number has decimals or an exponent.</summary>
    public static NumberShapes FractionsOf(ReadOnlySpan<byte> number) =>
        (number.ContainsAny(".eE"u8) ? NumberShapes.Point : 0) | (number.ContainsAny(",eE"u8) ? NumberShapes.Comma : 0);

    /// <summary>Whether spaces stand between the groups of a number's digits.</summary>
    public static bool HasSpaces(ReadOnlySpan<byte> number) =>
        number.Contains((byte)' ') || number.IndexOf("\u00A0"u8) >= 0 || number.IndexOf("\u202F"u8) >= 0;

    /// <summary>Rewrites the minus of typesetters (U+2212, U+2013) and the trailing minus of accounting programs as a leading hyphen.</summary>
    public static ReadOnlySpan<byte> WithPlainMinus(ReadOnlySpan<byte> text) => text switch
    {
        [0xE2, 0x88, 0x92, ..] or [0xE2, 0x80, 0x93, ..] => (byte[])[(byte)'-', .. text[3..]],
        [>= (byte)'0' and <= (byte)'9', .., (byte)'-'] => (byte[])[(byte)'-', .. text[..^1]],
        _ => text,
    };

    /// <summary>Whether a text is a number with a currency sign, a percent sign or an accountant's parentheses.</summary>
    public static bool IsAmount(ReadOnlySpan<byte> text) => ShapesOf(text.Trim("$€£¥%()- \u00A0"u8)) != 0;

    public static bool TryParseWhole(ReadOnlySpan<byte> text, out long number) =>
        Utf8Parser.TryParse(text, out number, out var used) && used == text.Length;

    /// <param name="point">The decimal sign: a point or a comma.</param>
    public static bool TryParse(ReadOnlySpan<byte> text, char point, out double number)
    {
        Span<byte> plain = stackalloc byte[MaxLetters];
        number = 0;
        return text.Length <= MaxLetters && TryNormalize(text, point, plain, out var length, out _)
            && double.TryParse(plain[..length], NumberStyles.Float, CultureInfo.InvariantCulture, out number) && double.IsFinite(number);
    }

    /// <summary>Rewrites a number with a decimal point and without thousands separators.</summary>
    /// <returns>False if the text is not a number with this decimal sign.</returns>
    public static bool TryNormalize(ReadOnlySpan<byte> text, char point, Span<byte> plain, out int length, out int significant)
    {
        length = 0;
        significant = 0;
        var hasPoint = false;
        var hasExponent = false;
        byte mark = 0;
        var sinceMark = 0;
        for (var i = 0; i < text.Length; i++)
        {
            var letter = text[i];
            if (letter is >= (byte)'0' and <= (byte)'9')
            {
                significant += hasExponent || (significant == 0 && letter == '0') ? 0 : 1;
                sinceMark++;
                plain[length++] = letter;
            }
            else if (letter == point && !hasPoint && !hasExponent)
            {
                if (mark != 0 && sinceMark != 3)
                {
                    return false;
                }

                hasPoint = true;
                mark = 0;
                sinceMark = 0;
                plain[length++] = (byte)'.';
            }
            else if (letter is (byte)'e' or (byte)'E' && !hasExponent && mark == 0 && length > 0
                && plain[length - 1] is >= (byte)'0' and <= (byte)'9')
            {
                hasExponent = true;
                sinceMark = 0;
                plain[length++] = letter;
            }
            else if (letter is (byte)'-' or (byte)'+'
                && (hasExponent ? sinceMark == 0 && plain[length - 1] is (byte)'e' or (byte)'E' : i == 0 && letter == '-'))
            {
                plain[length++] = letter;
            }
            else if (!hasPoint && !hasExponent && SkipMark(text, point, ref i) is var found and not 0
                && (mark == 0 ? sinceMark is >= 1 and <= 3 : found == mark && sinceMark == 3))
            {
                mark = found;
                sinceMark = 0;
            }
            else
            {
                return false;
            }
        }

        return length > 0 && sinceMark > 0 && (mark == 0 || sinceMark == 3);
    }

    private static bool IsNumber(ReadOnlySpan<byte> text, char point)
    {
        Span<byte> plain = stackalloc byte[MaxLetters + 1];
        if (!TryNormalize(text, point, plain, out var length, out var significant))
        {
            return false;
        }

        ReadOnlySpan<byte> number = plain[..length];
        var digits = number[0] == '-' ? number[1..] : number;
        if (digits is [(byte)'0', >= (byte)'0' and <= (byte)'9', ..]
            || !double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) || !double.IsFinite(value))
        {
            return false;
        }

        // Up to 17 digits are accepted if a double prints the same digits: programs write doubles that way.
        return significant <= MaxExactDigits || (significant <= 17 && IsWrittenAs(value, number));
    }

    private static bool IsWrittenAs(double value, ReadOnlySpan<byte> text)
    {
        Span<byte> written = stackalloc byte[32];
        return value.TryFormat(written, out var length, default, CultureInfo.InvariantCulture)
            && DigitsOf(text).SequenceEqual(DigitsOf(written[..length]));
    }

    /// <summary>The part before the exponent. Exponents are not compared, because 1e-07 and 1E-7 are the same number.</summary>
    private static ReadOnlySpan<byte> DigitsOf(ReadOnlySpan<byte> number)
    {
        var end = number.IndexOfAny((byte)'e', (byte)'E');
        return end >= 0 ? number[..end] : number;
    }

    /// <summary>Skips a thousands separator: a point, a comma, one of three kinds of space, or one of two kinds of apostrophe.</summary>
    /// <returns>The last byte of the separator; 0 if there is none.</returns>
    private static byte SkipMark(ReadOnlySpan<byte> text, char point, ref int at)
    {
        var rest = text[at..];
        if (rest[0] is (byte)' ' or (byte)'\'' || rest[0] == (point == '.' ? ',' : '.'))
        {
            return rest[0];
        }

        var length = rest.StartsWith("\u00A0"u8) ? 2 : rest.StartsWith("\u202F"u8) || rest.StartsWith("\u2019"u8) ? 3 : 0;
        at += Math.Max(length - 1, 0);
        return length == 0 ? (byte)0 : rest[length - 1];
    }
}

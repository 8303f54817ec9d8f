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
    private const int MaxLength = 48;
    private const int DigitsPerGroup = 3;
    private const int MaxRoundTripDigits = 17;

    /// <summary>A double keeps any number with up to this many significant digits.</summary>
    private const int MaxExactDigits = 15;

    /// <summary>A double holds every whole number up to this one exactly.</summary>
    private const long MaxExactInteger = 1L << 53;

    /// <summary>
    /// Finds the formats in which the text is a number. Digits with leading zeros fit none, because they are codes,
    /// such as postal codes.
    /// </summary>
    public static NumberShapes GetShapes(ReadOnlySpan<byte> text)
    {
        var digits = text is [(byte)'-', .. var rest] ? rest : text;
        if (digits.Length is 0 or > MaxLength)
        {
            return NumberShapes.None;
        }

        if (!digits.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            var hasLeadingZero = digits[0] == '0' && digits.Length > 1;
            if (hasLeadingZero || !TryParseWhole(text, out var whole))
            {
                return NumberShapes.None;
            }

            var fitsDouble = whole is >= -MaxExactInteger and <= MaxExactInteger;
            return NumberShapes.Whole | CombineShapes(fitsPoint: fitsDouble, fitsComma: fitsDouble);
        }

        return CombineShapes(fitsPoint: IsNumber(text, '.'), fitsComma: IsNumber(text, ','));
    }

    /// <summary>The formats in which a number has decimals or an exponent.</summary>
    public static NumberShapes GetFractionalShapes(ReadOnlySpan<byte> number) =>
        CombineShapes(fitsPoint: number.ContainsAny(".eE"u8), fitsComma: number.ContainsAny(",eE"u8));

    /// <summary>Whether spaces stand between the groups of a number's digits.</summary>
    public static bool HasSpaces(ReadOnlySpan<byte> number) =>
        number.Contains((byte)' ') || number.IndexOf("\u00A0"u8) >= 0 || number.IndexOf("\u202F"u8) >= 0;

    /// <summary>
    /// Rewrites a typographic minus (U+2212, U+2013), or the trailing minus that accounting programs write, as a
    /// leading hyphen.
    /// </summary>
    public static ReadOnlySpan<byte> NormalizeMinus(ReadOnlySpan<byte> text) => text switch
    {
        [0xE2, 0x88, 0x92, ..] or [0xE2, 0x80, 0x93, ..] => (byte[])[(byte)'-', .. text[3..]],
        [>= (byte)'0' and <= (byte)'9', .., (byte)'-'] => (byte[])[(byte)'-', .. text[..^1]],
        _ => text,
    };

    /// <summary>
    /// Whether a text is a number with a currency sign, a percent sign or an accountant's parentheses.
    /// </summary>
    public static bool IsAmount(ReadOnlySpan<byte> text) => GetShapes(text.Trim("$€£¥%()- \u00A0"u8)) != 0;

    public static bool TryParseWhole(ReadOnlySpan<byte> text, out long number) =>
        Utf8Parser.TryParse(text, out number, out var used) && used == text.Length;

    /// <param name="point">The decimal sign: a point or a comma.</param>
    public static bool TryParse(ReadOnlySpan<byte> text, char point, out double number)
    {
        Span<byte> normalized = stackalloc byte[MaxLength];
        number = 0;
        if (text.Length > MaxLength || !TryNormalize(text, point, normalized, out var length, out _))
        {
            return false;
        }

        return double.TryParse(normalized[..length], NumberStyles.Float, CultureInfo.InvariantCulture, out number)
            && double.IsFinite(number);
    }

    /// <summary>Rewrites a number with a decimal point and without thousands separators.</summary>
    /// <returns>False if the text is not a number with this decimal sign.</returns>
    public static bool TryNormalize(
        ReadOnlySpan<byte> text, char point, Span<byte> normalized, out int length, out int significantDigits)
    {
        length = 0;
        significantDigits = 0;
        var hasPoint = false;
        var hasExponent = false;
        byte groupSeparator = 0;
        var groupLength = 0;
        for (var i = 0; i < text.Length; i++)
        {
            var character = text[i];
            var isInIntegerPart = !hasPoint && !hasExponent;
            if (char.IsAsciiDigit((char)character))
            {
                var isLeadingZero = significantDigits == 0 && character == '0';
                if (!hasExponent && !isLeadingZero)
                {
                    significantDigits++;
                }

                groupLength++;
                normalized[length++] = character;
            }
            else if (character == point && isInIntegerPart)
            {
                if (!IsGroupComplete(groupSeparator, groupLength))
                {
                    return false;
                }

                hasPoint = true;
                groupSeparator = 0;
                groupLength = 0;
                normalized[length++] = (byte)'.';
            }
            else if (character is (byte)'e' or (byte)'E')
            {
                var followsDigit = length > 0 && char.IsAsciiDigit((char)normalized[length - 1]);
                if (hasExponent || groupSeparator != 0 || !followsDigit)
                {
                    return false;
                }

                hasExponent = true;
                groupLength = 0;
                normalized[length++] = character;
            }
            else if (character is (byte)'-' or (byte)'+')
            {
                var isLeadingMinus = i == 0 && character == '-';
                var isExponentSign = hasExponent && normalized[length - 1] is (byte)'e' or (byte)'E';
                if (!isLeadingMinus && !isExponentSign)
                {
                    return false;
                }

                normalized[length++] = character;
            }
            else
            {
                var separator = SkipGroupSeparator(text, point, ref i);
                if (!isInIntegerPart || separator == 0 || !CanEndGroup(separator, groupSeparator, groupLength))
                {
                    return false;
                }

                groupSeparator = separator;
                groupLength = 0;
            }
        }

        return length > 0 && groupLength > 0 && IsGroupComplete(groupSeparator, groupLength);
    }

    private static bool IsGroupComplete(byte groupSeparator, int groupLength) =>
        groupSeparator == 0 || groupLength == DigitsPerGroup;

    /// <param name="previousSeparator">0 for the first group, which may be shorter than the others.</param>
    private static bool CanEndGroup(byte separator, byte previousSeparator, int groupLength)
    {
        if (previousSeparator == 0)
        {
            return groupLength is >= 1 and <= DigitsPerGroup;
        }

        return separator == previousSeparator && groupLength == DigitsPerGroup;
    }

    private static NumberShapes CombineShapes(bool fitsPoint, bool fitsComma)
    {
        var point = fitsPoint ? NumberShapes.Point : NumberShapes.None;
        var comma = fitsComma ? NumberShapes.Comma : NumberShapes.None;
        return point | comma;
    }

    private static bool IsNumber(ReadOnlySpan<byte> text, char point)
    {
        Span<byte> normalized = stackalloc byte[MaxLength + 1];
        if (!TryNormalize(text, point, normalized, out var length, out var significant))
        {
            return false;
        }

        ReadOnlySpan<byte> number = normalized[..length];
        var digits = number[0] == '-' ? number[1..] : number;
        var hasLeadingZero = digits is [(byte)'0', >= (byte)'0' and <= (byte)'9', ..];
        if (hasLeadingZero
            || !double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var value)
            || !double.IsFinite(value))
        {
            return false;
        }

        // Up to 17 digits are accepted if a double prints the same digits: programs write doubles that way.
        return significant <= MaxExactDigits
            || (significant <= MaxRoundTripDigits && FormatsWithSameDigits(value, number));
    }

    private static bool FormatsWithSameDigits(double value, ReadOnlySpan<byte> text)
    {
        Span<byte> written = stackalloc byte[32];
        return value.TryFormat(written, out var length, default, CultureInfo.InvariantCulture)
            && GetMantissa(text).SequenceEqual(GetMantissa(written[..length]));
    }

    /// <summary>
    /// The part before the exponent. Exponents are not compared, because 1e-07 and 1E-7 are the same number.
    /// </summary>
    private static ReadOnlySpan<byte> GetMantissa(ReadOnlySpan<byte> number)
    {
        var end = number.IndexOfAny((byte)'e', (byte)'E');
        return end >= 0 ? number[..end] : number;
    }

    /// <summary>
    /// Skips a thousands separator: a point, a comma, one of three kinds of space, or one of two kinds of apostrophe.
    /// </summary>
    /// <returns>The last byte of the separator; 0 if there is none.</returns>
    private static byte SkipGroupSeparator(ReadOnlySpan<byte> text, char point, ref int index)
    {
        var rest = text[index..];
        var otherSign = point == '.' ? ',' : '.';
        if (rest[0] is (byte)' ' or (byte)'\'' || rest[0] == otherSign)
        {
            return rest[0];
        }

        // The caller's loop steps over the last byte.
        if (rest.StartsWith("\u00A0"u8))
        {
            index += 1;
            return text[index];
        }

        if (rest.StartsWith("\u202F"u8) || rest.StartsWith("\u2019"u8))
        {
            index += 2;
            return text[index];
        }

        return 0;
    }
}

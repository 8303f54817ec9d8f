using System.Globalization;
using System.Numerics;

namespace Milena.Connect.Api;

/// <summary>
/// A decimal number of any size: databases have more digits than <see cref="decimal"/>. Its value is
/// <paramref name="Unscaled"/> divided by ten to the power of <paramref name="Scale"/>.
/// </summary>
/// <remarks>As in Java, 1.0 and 1.00 are not equal: the scale is part of the number.</remarks>
public readonly record struct BigDecimal(BigInteger Unscaled, int Scale)
{
    private const int MaxScale = 10_000;

    /// <summary>Converts without loss, and keeps the scale: 9.00 stays 9.00.</summary>
    public static implicit operator BigDecimal(decimal value)
    {
        // A decimal consists of a 96-bit integer (low, middle and high word) and a word whose top bit is the sign.
        Span<int> bits = stackalloc int[4];
        decimal.GetBits(value, bits);
        var unscaled = new BigInteger((uint)bits[0]) | (new BigInteger((uint)bits[1]) << 32)
            | (new BigInteger((uint)bits[2]) << 64);
        var isNegative = bits[3] < 0;
        return new BigDecimal(isNegative ? -unscaled : unscaled, value.Scale);
    }

    /// <summary>Converts to .NET's decimal.</summary>
    /// <exception cref="OverflowException">It has more digits than a <see cref="decimal"/>.</exception>
    public static explicit operator decimal(BigDecimal value) =>
        decimal.Parse(
            value.ToString(),
            NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture);

    /// <summary>Reads a number, in any culture.</summary>
    /// <exception cref="FormatException">The string is not a number such as -12.50 or 1.2E3.</exception>
    public static BigDecimal Parse(string text)
    {
        if (!TryParse(text, out var value))
        {
            throw new FormatException($"'{text}' is no decimal number.");
        }

        return value;
    }

    /// <summary>
    /// Reads a number such as <c>-12.50</c> or <c>1E+3</c>, in any culture. Returns false for other text, and for an
    /// exponent beyond the limit.
    /// </summary>
    public static bool TryParse(string text, out BigDecimal value)
    {
        value = default;
        var exponentAt = text.IndexOfAny(['e', 'E']);
        var exponent = 0;
        if (exponentAt >= 0 && !TryParseExponent(text.AsSpan(exponentAt + 1), out exponent))
        {
            return false;
        }

        var mantissa = exponentAt >= 0 ? text[..exponentAt] : text;
        var pointAt = mantissa.IndexOf('.');
        var decimals = pointAt < 0 ? 0 : mantissa.Length - pointAt - 1;
        var hasMisplacedSign = mantissa.AsSpan().LastIndexOfAny('+', '-') > 0;
        if (decimals > MaxScale || hasMisplacedSign)
        {
            return false;
        }

        var digits = pointAt < 0 ? mantissa : mantissa.Remove(pointAt, 1);
        if (!BigInteger.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var unscaled))
        {
            return false;
        }

        value = new BigDecimal(unscaled, decimals - exponent);
        return true;
    }

    /// <summary>The same number with another scale.</summary>
    /// <exception cref="DataException">Digits would be lost.</exception>
    public BigDecimal WithScale(int scale)
    {
        if (scale >= Scale)
        {
            return new BigDecimal(Unscaled * BigInteger.Pow(10, scale - Scale), scale);
        }

        var (quotient, remainder) = BigInteger.DivRem(Unscaled, BigInteger.Pow(10, Scale - scale));
        if (!remainder.IsZero)
        {
            throw new DataException($"{this} has more than {scale} decimals.");
        }

        return new BigDecimal(quotient, scale);
    }

    /// <summary>All digits, without an exponent.</summary>
    public override string ToString()
    {
        if (Scale <= 0)
        {
            return (Unscaled * BigInteger.Pow(10, -Scale)).ToString(CultureInfo.InvariantCulture);
        }

        var digits = BigInteger.Abs(Unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(Scale + 1, '0');
        var sign = Unscaled.Sign < 0 ? "-" : "";
        return $"{sign}{digits[..^Scale]}.{digits[^Scale..]}";
    }

    private static bool TryParseExponent(ReadOnlySpan<char> text, out int exponent) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out exponent)
        && exponent is >= -MaxScale and <= MaxScale;
}

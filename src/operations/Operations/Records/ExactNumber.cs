using System.Globalization;
using System.Numerics;

namespace Milena.Operations.Records;

/// <summary>
/// An arbitrary-precision decimal: <paramref name="Unscaled"/> divided by 10 to the power of
/// <paramref name="Scale"/>.
/// </summary>
/// <remarks>
/// Databases and schemas have decimals of 38 digits and more, which <see cref="decimal"/> rounds or refuses.
/// </remarks>
internal readonly record struct ExactNumber(BigInteger Unscaled, int Scale = 0)
{
    /// <summary>Limits the work that a record or a condition can cause.</summary>
    private const int MaxDigits = 2000;

    /// <summary>The number of extra decimal places computed for a quotient, beyond those of the dividend.</summary>
    private const int QuotientPlaces = 40;

    /// <returns>Null if the scale or the size exceeds the limit. The size check allows 4 bits per digit.</returns>
    public static ExactNumber? Of(BigInteger unscaled, long scale) =>
        Math.Abs(scale) <= MaxDigits && unscaled.GetBitLength() <= 4 * MaxDigits
            ? new ExactNumber(unscaled, (int)scale)
            : null;

    /// <summary>Reads a number as JSON and SQL write it.</summary>
    /// <returns>Null if the text is not a number, or is too long.</returns>
    public static ExactNumber? Parse(ReadOnlySpan<char> text)
    {
        var exponent = 0;
        text = text.Trim();
        if (text.Length > MaxDigits)
        {
            return null;
        }

        var exponentAt = text.IndexOfAny('e', 'E');
        if (exponentAt >= 0)
        {
            if (!int.TryParse(
                text[(exponentAt + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out exponent))
            {
                return null;
            }

            text = text[..exponentAt];
        }

        var point = text.IndexOf('.');
        var places = point < 0 ? [] : text[(point + 1)..];
        if (places.ContainsAnyExceptInRange('0', '9'))
        {
            return null;
        }

        var digits = point < 0 ? text : string.Concat(text[..point], places);
        if (!BigInteger.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var unscaled))
        {
            return null;
        }

        return Of(unscaled, (long)places.Length - exponent);
    }

    /// <returns>A negative number, zero or a positive number, as for <c>CompareTo</c>.</returns>
    public int Compare(ExactNumber other)
    {
        var scale = Math.Max(Scale, other.Scale);
        return Rescale(scale).CompareTo(other.Rescale(scale));
    }

    /// <param name="sign">One of <c>+ - * / %</c>.</param>
    /// <returns>Null for a division by zero, and for a result that is too long.</returns>
    public ExactNumber? Compute(string sign, ExactNumber other)
    {
        var scale = Math.Max(Scale, other.Scale);
        return sign switch
        {
            "+" => Of(Rescale(scale) + other.Rescale(scale), scale),
            "-" => Of(Rescale(scale) - other.Rescale(scale), scale),
            "*" => Of(Unscaled * other.Unscaled, Scale + other.Scale),
            _ when other.Unscaled.IsZero => null,
            "%" => Of(Rescale(scale) % other.Rescale(scale), scale),
            _ => Divide(Rescale(scale), other.Rescale(scale), Math.Max(0, Scale) + QuotientPlaces),
        };
    }

    public ExactNumber Abs() => this with { Unscaled = BigInteger.Abs(Unscaled) };

    public ExactNumber Floor() => RoundToInteger((fraction, _) => Math.Min(fraction.Sign, 0));

    public ExactNumber Ceiling() => RoundToInteger((fraction, _) => Math.Max(fraction.Sign, 0));

    /// <summary>Halves are rounded away from zero, as in SQL.</summary>
    public ExactNumber Round() =>
        RoundToInteger((fraction, unit) => 2 * BigInteger.Abs(fraction) >= unit ? fraction.Sign : 0);

    public override string ToString()
    {
        var scale = Math.Max(0, Scale);
        var digits = BigInteger.Abs(Rescale(scale)).ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
        var sign = Unscaled.Sign < 0 ? "-" : "";
        var point = scale > 0 ? "." : "";
        return $"{sign}{digits[..^scale]}{point}{digits[^scale..]}";
    }

    private static ExactNumber? Divide(BigInteger dividend, BigInteger divisor, int scale)
    {
        var quotient = dividend * BigInteger.Pow(10, scale) / divisor;
        for (; scale > 0 && (quotient % 10).IsZero; scale--)
        {
            quotient /= 10;
        }

        return Of(quotient, scale);
    }

    /// <summary>Returns the unscaled value at an equal or higher scale.</summary>
    private BigInteger Rescale(int scale) => scale == Scale ? Unscaled : Unscaled * BigInteger.Pow(10, scale - Scale);

    /// <param name="getAdjustment">
    /// Takes the unscaled fraction and the unscaled value of 1, and returns the adjustment to the integer part.
    /// </param>
    private ExactNumber RoundToInteger(Func<BigInteger, BigInteger, int> getAdjustment)
    {
        var scale = Math.Max(0, Scale);
        var unit = BigInteger.Pow(10, scale);
        var (whole, fraction) = BigInteger.DivRem(Rescale(scale), unit);
        return new ExactNumber(whole + getAdjustment(fraction, unit));
    }
}

using System.Globalization;
using System.Numerics;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// Arithmetic on numerics with PostgreSQL's rules. Results are exact, except that a quotient is rounded to at least 16
/// significant digits.
/// </summary>
/// <remarks>Operands may be ints, longs, or the decimal values that <see cref="Decimals"/> supports.</remarks>
internal static class PgNumbers
{
    public const int MinSignificantDigits = 16;

    /// <summary>PostgreSQL stores a numeric in base 10,000.</summary>
    public const int DigitsPerGroup = 4;

    private const double BitsPerDigit = 3.32;

    public static object Add(object left, object right)
    {
        // Fast path: use System.Decimal. It rounds a result that does not fit by reducing the scale, so the sum is
        // exact if the scale is unchanged.
        if (left is decimal x && right is decimal y && AreBothBelow(x, y, 1e28m))
        {
            var sum = x + y;
            if (sum.Scale == Math.Max(x.Scale, y.Scale))
            {
                return sum;
            }
        }

        var scale = Math.Max(ScaleOf(left), ScaleOf(right));
        return FromUnscaled(Decimals.Unscaled(left, scale) + Decimals.Unscaled(right, scale), scale);
    }

    public static object Subtract(object left, object right) => Add(left, Decimals.Negate(ToNumeric(right)));

    public static object Multiply(object left, object right)
    {
        if (left is decimal x && right is decimal y && AreBothBelow(x, y, 1e14m))
        {
            var product = x * y;
            if (product.Scale == x.Scale + y.Scale)
            {
                return product;
            }
        }

        var first = Decimals.Decompose(left);
        var second = Decimals.Decompose(right);
        return FromUnscaled(first.Unscaled * second.Unscaled, first.Scale + second.Scale);
    }

    public static object Divide(object left, object right)
    {
        // Estimate the quotient's magnitude from the leading digits, to choose a scale with enough significant digits.
        var dividend = GetLeadingGroup(left);
        var divisor = GetLeadingGroup(right);
        var quotientWeight = dividend.Weight - divisor.Weight;
        if (dividend.Group <= divisor.Group)
        {
            quotientWeight--;
        }

        var scaleForPrecision = MinSignificantDigits - (DigitsPerGroup * quotientWeight);
        var operandScale = Math.Max(ScaleOf(left), ScaleOf(right));
        var scale = Math.Min(Math.Max(scaleForPrecision, operandScale), Decimals.MaxDigits);
        return DivideToScale(left, right, scale, Rounding.HalfAway);
    }

    public static object DivideToScale(object left, object right, int scale, Rounding rounding)
    {
        var (dividend, divisor) = AlignForDivision(left, right, out _);
        return FromUnscaled(
            Decimals.Divide(dividend * Decimals.PowerOfTen(scale) * divisor.Sign, BigInteger.Abs(divisor), rounding),
            scale);
    }

    public static object Remainder(object left, object right)
    {
        var (dividend, divisor) = AlignForDivision(left, right, out var scale);
        return FromUnscaled(dividend % divisor, scale);
    }

    /// <summary>
    /// Rounds or zero-pads to the given number of decimal places. Negative places round to tens, hundreds, and so on.
    /// </summary>
    public static object Round(object value, int places, Rounding rounding = Rounding.HalfAway)
    {
        var scale = Math.Clamp(places, 0, Decimals.MaxDigits);
        return FromUnscaled(Decimals.Unscaled(Decimals.Round(value, places, rounding), scale), scale);
    }

    public static int ScaleOf(object value) =>
        value switch { decimal narrow => narrow.Scale, WideDecimal wide => wide.Scale, _ => 0 };

    public static int SignOf(object value) =>
        value is decimal narrow ? Math.Sign(narrow) : Decimals.Decompose(value).Unscaled.Sign;

    /// <summary>Converts an int or long to a numeric; other values are returned unchanged.</summary>
    public static object ToNumeric(object value) =>
        value switch { int number => (decimal)number, long number => (decimal)number, _ => value };

    public static object FromUnscaled(BigInteger unscaled, int scale)
    {
        if (scale > Decimals.MaxDigits || unscaled.GetBitLength() >= (Decimals.MaxDigits + scale) * BitsPerDigit)
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }

        return Decimals.Of(unscaled, scale);
    }

    /// <param name="digits">How many significant digits are kept.</param>
    public static object FromDouble(double value, int digits)
    {
        if (!double.IsFinite(value))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "a numeric cannot be NaN or infinite");
        }

        var text = value == 0 ? "0" : value.ToString($"G{digits}", CultureInfo.InvariantCulture);
        return Decimals.Parse(text);
    }

    /// <summary>
    /// Returns the leading nonzero base-10,000 digit (Group) and its power of 10,000 (Weight). PostgreSQL derives the
    /// scale of a result from these two values.
    /// </summary>
    public static (int Weight, int Group) GetLeadingGroup(object value)
    {
        var (unscaled, scale) = Decimals.Decompose(value);
        if (unscaled.IsZero)
        {
            return (0, 0);
        }

        var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture);
        var exponent = digits.Length - scale - 1;

        // Divide the exponent by 4. A shift and a mask are used because, unlike / and %, they round a negative exponent
        // down.
        var weight = exponent >> 2;
        var groupDigits = digits.PadRight(DigitsPerGroup, '0').AsSpan(0, (exponent & 3) + 1);
        return (weight, int.Parse(groupDigits, CultureInfo.InvariantCulture));
    }

    private static bool AreBothBelow(decimal x, decimal y, decimal limit) => Math.Abs(x) < limit && Math.Abs(y) < limit;

    private static (BigInteger Dividend, BigInteger Divisor) AlignForDivision(object left, object right, out int scale)
    {
        scale = Math.Max(ScaleOf(left), ScaleOf(right));
        if (SignOf(right) == 0)
        {
            throw SqlError.Of(SqlError.DivisionByZero, "division by zero");
        }

        return (Decimals.Unscaled(left, scale), Decimals.Unscaled(right, scale));
    }
}

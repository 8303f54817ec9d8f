using System.Globalization;
using System.Numerics;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// Calculates with numerics as PostgreSQL does: exactly, and a quotient with at least 16 significant digits.
/// </summary>
/// <remarks>Methods take the values of <see cref="Decimals"/>, ints and longs.</remarks>
internal static class PgNumbers
{
    public const int MinSignificantDigits = 16;

    /// <summary>PostgreSQL stores a numeric in base 10,000.</summary>
    public const int DigitsPerGroup = 4;

    private const double BitsPerDigit = 3.32;

    public static object Add(object left, object right)
    {
        // Fast path. .NET's decimal rounds a result that it cannot hold, which shows as a smaller scale.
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
    /// Rounds to a number of places, and pads to them with zeros. A negative number rounds before the point.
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

    /// <summary>Makes a numeric of an int or long.</summary>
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
    /// The first group of four digits that is not zero, and its place from the point. PostgreSQL chooses scales by
    /// these.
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

        // Unlike / and %, the shift and the mask round a negative exponent down.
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

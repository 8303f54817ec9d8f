using System.Numerics;

namespace Milena.Sql.Postgres.Types;

/// <summary>Roots, powers and logarithms of numerics, with at least 16 significant digits as in PostgreSQL.</summary>
/// <remarks>
/// Calculations use fixed-point integers with <see cref="GuardDigits"/> more decimal places than the result. Variables
/// named <c>one</c> hold 1 in that representation. Callers must check that arguments are in the function's domain.
/// </remarks>
internal static class PgPowers
{
    private const int GuardDigits = 20;

    public static object Sqrt(object value)
    {
        var scale = ChooseResultScale((2 * PgNumbers.GetLeadingGroup(value).Weight) + 1, value);
        return RoundToScale(
            IntegerSqrt(Decimals.Unscaled(value, 2 * (scale + GuardDigits))), scale + GuardDigits, scale);
    }

    public static object Exp(object value)
    {
        var digits = CheckDecimalExponent(Decimals.ToDouble(value) / Math.Log(10));
        var scale = ChooseResultScale(digits, value);
        var places = scale + Math.Max(digits, 0) + GuardDigits;
        return RoundToScale(Exp(Decimals.Unscaled(value, places), Decimals.PowerOfTen(places)), places, scale);
    }

    public static object Ln(object value)
    {
        var scale = ChooseResultScale(EstimateLnExponent(value), value);
        return RoundToScale(Ln(value, scale + GuardDigits), scale + GuardDigits, scale);
    }

    public static object Log(object logBase, object value)
    {
        var scale = ChooseResultScale(EstimateLnExponent(value) - EstimateLnExponent(logBase), logBase, value);
        var places = scale + GuardDigits + (2 * Math.Abs(EstimateLnExponent(logBase)));
        return RoundToScale(Ln(value, places) * Decimals.PowerOfTen(places) / Ln(logBase, places), places, scale);
    }

    public static object Power(object value, object exponent)
    {
        var (unscaled, valueScale) = Decimals.Decompose(value);
        var integerExponent = Decimals.Unscaled(exponent, 0);
        var isIntegerExponent = Decimals.Compare(Decimals.Of(integerExponent, 0), exponent) == 0;
        if (unscaled.IsZero)
        {
            return PgNumbers.Round(PgNumbers.SignOf(exponent) == 0 ? 1m : 0m, 16);
        }

        var digits = CheckDecimalExponent(
            Decimals.ToDouble(exponent) * (BigInteger.Log10(BigInteger.Abs(unscaled)) - valueScale));
        var scale = isIntegerExponent
            ? ChooseResultScale(Math.Min(digits, 0), value)
            : ChooseResultScale(digits, value, exponent);
        var places = scale + Math.Max(digits, 0) + GuardDigits + (int)(integerExponent.GetBitLength() / 3);

        // |x|^y = exp(y ln |x|)
        var one = Decimals.PowerOfTen(places);
        var logarithm = Ln(Decimals.Of(BigInteger.Abs(unscaled), valueScale), places);
        var magnitude = Exp(logarithm * Decimals.Unscaled(exponent, places) / one, one);

        // The series may yield …4999 where the exact result is a tie. Rounding off half of the guard digits first
        // restores the tie, so that the final rounding is correct.
        magnitude = Decimals.Divide(
            magnitude, Decimals.PowerOfTen(places - scale - (GuardDigits / 2)), Rounding.HalfAway);
        var isNegative = unscaled.Sign < 0 && !integerExponent.IsEven;
        return RoundToScale(isNegative ? -magnitude : magnitude, scale + (GuardDigits / 2), scale);
    }

    private static int ChooseResultScale(int resultExponent, params object[] operands) =>
        Math.Clamp(
            Math.Max(PgNumbers.MinSignificantDigits - resultExponent, operands.Max(PgNumbers.ScaleOf)),
            0,
            Decimals.MaxDigits);

    private static int CheckDecimalExponent(double log10)
    {
        if (double.IsNaN(log10) || Math.Abs(log10) >= Decimals.MaxDigits)
        {
            throw SqlError.Of(SqlError.NumericValueOutOfRange, "value overflows numeric format");
        }

        return (int)log10;
    }

    /// <summary>Estimates the decimal exponent of ln(value). Near 1, it uses the approximation ln(x) ≈ x − 1.</summary>
    private static int EstimateLnExponent(object value)
    {
        if (Decimals.ToDouble(value) is >= 0.9 and <= 1.1)
        {
            var (weight, group) = PgNumbers.GetLeadingGroup(PgNumbers.Subtract(value, 1m));
            return group == 0 ? 0 : (PgNumbers.DigitsPerGroup * weight) + (int)Math.Log10(group);
        }

        var (unscaled, scale) = Decimals.Decompose(value);
        return (int)Math.Log10(Math.Abs(BigInteger.Log(unscaled) - (scale * Math.Log(10))));
    }

    private static object RoundToScale(BigInteger number, int places, int scale) =>
        PgNumbers.FromUnscaled(Decimals.Divide(number, Decimals.PowerOfTen(places - scale), Rounding.HalfAway), scale);

    /// <summary>The square root, rounded down, by Newton's method.</summary>
    public static BigInteger IntegerSqrt(BigInteger number)
    {
        var root = BigInteger.One << (int)((number.GetBitLength() / 2) + 1);
        while (!root.IsZero)
        {
            var next = (root + (number / root)) / 2;
            if (next >= root)
            {
                break;
            }

            root = next;
        }

        return root;
    }

    /// <summary>
    /// Computes exp(x) as exp(x / 2^n) squared n times, because the Taylor series converges quickly for a small
    /// argument.
    /// </summary>
    private static BigInteger Exp(BigInteger exponent, BigInteger one)
    {
        var halvings = (int)BigInteger.Abs(exponent / one).GetBitLength() + 2;
        var reducedExponent = exponent >> halvings;
        var term = one;
        var sum = one;
        for (var n = 1; !term.IsZero; n++)
        {
            term = term * reducedExponent / one / n;
            sum += term;
        }

        for (var i = 0; i < halvings; i++)
        {
            sum = sum * sum / one;
        }

        return sum;
    }

    /// <summary>
    /// Computes ln(value) after factoring out powers of 2 and 10, so that the series is evaluated between 1 and 2.
    /// </summary>
    private static BigInteger Ln(object value, int places)
    {
        var (unscaled, scale) = Decimals.Decompose(value);
        var one = Decimals.PowerOfTen(places);
        if (unscaled == Decimals.PowerOfTen(scale))
        {
            return 0;
        }

        // value = mantissa × 2^binaryExponent / 10^scale, and 10 = 2³ × 5/4.
        var binaryExponent = (int)unscaled.GetBitLength() - 1;
        var mantissa = (unscaled * one) >> binaryExponent;
        var lnTwo = SumLnSeries(2 * one, one);
        var lnTen = (3 * lnTwo) + SumLnSeries(one * 5 / 4, one);
        return SumLnSeries(mantissa, one) + (binaryExponent * lnTwo) - (scale * lnTen);
    }

    /// <summary>ln x = 2 (z + z³/3 + z⁵/5 + …) with z = (x − 1) / (x + 1).</summary>
    private static BigInteger SumLnSeries(BigInteger number, BigInteger one)
    {
        var term = (number - one) * one / (number + one);
        var sum = BigInteger.Zero;
        var square = term * term / one;
        for (var n = 1; !term.IsZero; n += 2)
        {
            sum += term / n;
            term = term * square / one;
        }

        return 2 * sum;
    }
}

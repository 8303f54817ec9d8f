using System.Numerics;

namespace Milena.Sql.Postgres.Types;

/// <summary>Roots, powers and logarithms of numerics, with at least 16 significant digits as in PostgreSQL.</summary>
/// <remarks>They are calculated with integers that have <see cref="Spare"/> more digits than the result. Callers check the domains.</remarks>
internal static class PgPowers
{
    private const int Spare = 20;

    public static object Sqrt(object value)
    {
        var scale = ScaleFor((2 * PgNumbers.LeadOf(value).Weight) + 1, value);
        return Rounded(IntegerSqrt(Decimals.Unscaled(value, 2 * (scale + Spare))), scale + Spare, scale);
    }

    public static object Exp(object value)
    {
        var digits = DigitsOf(Decimals.ToDouble(value) / Math.Log(10));
        var scale = ScaleFor(digits, value);
        var places = ScaleFor(digits, value) + Math.Max(digits, 0) + Spare;
        return Rounded(Exp(Decimals.Unscaled(value, places), Decimals.Power(places)), places, scale);
    }

    public static object Ln(object value)
    {
        var scale = ScaleFor(DigitsOfLn(value), value);
        return Rounded(Ln(value, scale + Spare), scale + Spare, scale);
    }

    public static object Log(object root, object value)
    {
        var scale = ScaleFor(DigitsOfLn(value) - DigitsOfLn(root), root, value);
        var places = scale + Spare + (2 * Math.Abs(DigitsOfLn(root)));
        return Rounded(Ln(value, places) * Decimals.Power(places) / Ln(root, places), places, scale);
    }

    public static object Power(object value, object exponent)
    {
        var (unscaled, own) = Decimals.PartsOf(value);
        var whole = Decimals.Unscaled(exponent, 0);
        var isWhole = Decimals.Compare(Decimals.Of(whole, 0), exponent) == 0;
        if (unscaled.IsZero)
        {
            return PgNumbers.Round(PgNumbers.SignOf(exponent) == 0 ? 1m : 0m, 16);
        }

        var digits = DigitsOf(Decimals.ToDouble(exponent) * (BigInteger.Log10(BigInteger.Abs(unscaled)) - own));
        var scale = isWhole ? ScaleFor(Math.Min(digits, 0), value) : ScaleFor(digits, value, exponent);
        var places = scale + Math.Max(digits, 0) + Spare + (int)(whole.GetBitLength() / 3);
        var integer = Decimals.Power(places);
        var size = Exp(Ln(Decimals.Of(BigInteger.Abs(unscaled), own), places) * Decimals.Unscaled(exponent, places) / integer, integer);
        // Round twice, so that an exact half which the series has missed in its last digits is still a half.
        size = Decimals.Divide(size, Decimals.Power(places - scale - (Spare / 2)), Rounding.HalfAway);
        return Rounded(unscaled.Sign < 0 && !whole.IsEven ? -size : size, scale + (Spare / 2), scale);
    }

    private static int ScaleFor(int digits, params object[] values) =>
        Math.Clamp(Math.Max(16 - digits, values.Max(PgNumbers.ScaleOf)), 0, Decimals.MaxDigits);

    private static int DigitsOf(double log10) =>
        Math.Abs(log10) < Decimals.MaxDigits ? (int)log10 : throw SqlError.Of(SqlError.NumericValueOutOfRange, "value overflows numeric format");

    /// <summary>The place of the logarithm's first digit. Near 1, the logarithm is about the distance from 1.</summary>
    private static int DigitsOfLn(object value)
    {
        if (Decimals.ToDouble(value) is >= 0.9 and <= 1.1)
        {
            var (weight, group) = PgNumbers.LeadOf(PgNumbers.Subtract(value, 1m));
            return group == 0 ? 0 : (4 * weight) + (int)Math.Log10(group);
        }

        var (unscaled, scale) = Decimals.PartsOf(value);
        return (int)Math.Log10(Math.Abs(BigInteger.Log(unscaled) - (scale * Math.Log(10))));
    }

    private static object Rounded(BigInteger number, int places, int scale) =>
        PgNumbers.Of(Decimals.Divide(number, Decimals.Power(places - scale), Rounding.HalfAway), scale);

    /// <summary>The square root, rounded down, by Newton's method.</summary>
    public static BigInteger IntegerSqrt(BigInteger number)
    {
        var root = BigInteger.One << (int)((number.GetBitLength() / 2) + 1);
        while (!root.IsZero && (root + (number / root)) / 2 is var next && next < root)
        {
            root = next;
        }

        return root;
    }

    /// <summary>Halves the exponent until the series converges fast, and squares the sum as often.</summary>
    private static BigInteger Exp(BigInteger exponent, BigInteger one)
    {
        var halvings = (int)BigInteger.Abs(exponent / one).GetBitLength() + 2;
        var small = exponent >> halvings;
        var term = one;
        var sum = one;
        for (var n = 1; !term.IsZero; n++)
        {
            sum += term = term * small / one / n;
        }

        return Enumerable.Range(0, halvings).Aggregate(sum, (power, _) => power * power / one);
    }

    /// <summary>Splits off powers of 2 and 10, so that the series gets a number between 1 and 2.</summary>
    private static BigInteger Ln(object value, int places)
    {
        var (unscaled, scale) = Decimals.PartsOf(value);
        var integer = Decimals.Power(places);
        if (unscaled == Decimals.Power(scale))
        {
            return 0;
        }

        var twos = (int)unscaled.GetBitLength() - 1;
        var ofTwo = Series(2 * integer, integer);
        return Series((unscaled * integer) >> twos, integer) + (twos * ofTwo) - (scale * ((3 * ofTwo) + Series(integer * 5 / 4, integer)));
    }

    /// <summary>ln x = 2 (z + z³/3 + z⁵/5 + …) with z = (x − 1) / (x + 1).</summary>
    private static BigInteger Series(BigInteger number, BigInteger one)
    {
        var term = (number - one) * one / (number + one);
        var sum = BigInteger.Zero;
        var square = term * term / one;
        for (var n = 1; !term.IsZero; n += 2)
        {
            sum = sum + (term / n);
            term = term * square / one;
        }

        return 2 * sum;
    }
}

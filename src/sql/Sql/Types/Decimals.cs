using System.Globalization;
using System.Numerics;

namespace Milena.Sql.Types;

/// <summary>
/// A DECIMAL with more significant digits than a <see cref="decimal"/> holds. Its fraction does not end with a zero.
/// </summary>
internal sealed record WideDecimal(BigInteger Unscaled, int Scale)
{
    public override string ToString() => Decimals.Format(this, Scale);
}

/// <summary>Arithmetic on DECIMAL values, with the full precision of their SQL types.</summary>
/// <remarks>
/// A value is stored as a <see cref="decimal"/> ("narrow") if it fits exactly, and otherwise as a
/// <see cref="WideDecimal"/>. Common numbers are therefore fast, and each number has a single representation for
/// comparison and storage. The methods also accept ints and longs.
/// </remarks>
internal static class Decimals
{
    /// <summary>The limit for the digits on each side of the point, which bounds the work for one number.</summary>
    public const int MaxDigits = 1000;

    /// <summary>Any number with at most this many digits fits into a <see cref="decimal"/>.</summary>
    private const int NarrowDigits = 28;

    private static readonly BigInteger MaxNarrow = (BigInteger)decimal.MaxValue;
    private static readonly decimal[] NarrowPowers =
        [.. Enumerable.Range(0, NarrowDigits + 1).Select(digits => (decimal)BigInteger.Pow(10, digits))];
    private static readonly BigInteger[] Powers =
        [.. Enumerable.Range(0, 80).Select(digits => BigInteger.Pow(10, digits))];

    /// <summary>
    /// The number <paramref name="unscaled"/> divided by ten to the power of <paramref name="scale"/>.
    /// </summary>
    /// <exception cref="OverflowException">The scale is beyond <see cref="MaxDigits"/>.</exception>
    public static object Of(BigInteger unscaled, int scale)
    {
        if (scale is < -MaxDigits or > MaxDigits || unscaled.GetBitLength() > 8 * MaxDigits)
        {
            throw new OverflowException($"A DECIMAL has at most {MaxDigits} digits before and behind the point.");
        }

        var magnitude = BigInteger.Abs(unscaled);
        if (scale < 0)
        {
            magnitude *= PowerOfTen(-scale);
        }

        // Removing trailing zeros from the fraction may make the number fit into a decimal.
        var places = Math.Max(scale, 0);
        while (places > NarrowDigits || magnitude > MaxNarrow)
        {
            if (places == 0)
            {
                return new WideDecimal(magnitude * unscaled.Sign, places);
            }

            var (leadingDigits, lastDigit) = BigInteger.DivRem(magnitude, 10);
            if (!lastDigit.IsZero)
            {
                return new WideDecimal(magnitude * unscaled.Sign, places);
            }

            magnitude = leadingDigits;
            places--;
        }

        var bits = (UInt128)magnitude;
        return new decimal((int)bits, (int)(bits >> 32), (int)(bits >> 64), unscaled.Sign < 0, (byte)places);
    }

    /// <summary>Reads a number such as -12.50 or 1.2E3 with all its digits.</summary>
    /// <exception cref="FormatException">The text is no number.</exception>
    /// <exception cref="OverflowException">It has more than <see cref="MaxDigits"/> digits.</exception>
    public static object Parse(string text)
    {
        var exponentMark = text.AsSpan().IndexOfAny('e', 'E');
        if (exponentMark < 0 && text.Length <= NarrowDigits)
        {
            return decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        }

        var digits = (exponentMark < 0 ? text : text[..exponentMark]).Trim();
        var point = digits.IndexOf('.', StringComparison.Ordinal);
        if (digits.Length > 2 * MaxDigits)
        {
            throw new OverflowException($"{digits[..NarrowDigits]}… has more than {MaxDigits} digits.");
        }

        var withoutPoint = point < 0 ? digits : digits.Remove(point, 1);
        var exponentText = exponentMark < 0 ? "0" : text.AsSpan(exponentMark + 1).TrimEnd();
        var hasMisplacedSign = digits.AsSpan().LastIndexOfAny('+', '-') > 0;
        if (hasMisplacedSign
            || !BigInteger.TryParse(
                withoutPoint, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var unscaled)
            || !int.TryParse(
                exponentText, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var exponent))
        {
            throw new FormatException($"'{text}' is no number.");
        }

        var fractionDigits = point < 0 ? 0L : digits.Length - point - 1;
        var scale = fractionDigits - exponent;
        if (scale is < -MaxDigits or > MaxDigits)
        {
            throw new OverflowException($"{text} has more than {MaxDigits} digits.");
        }

        return Of(unscaled, (int)scale);
    }

    /// <summary>Converts a DOUBLE. .NET's own conversion would keep only 15 digits.</summary>
    /// <param name="count">
    /// How many significant digits of the exact value to keep, up to 29; null for the shortest form that round-trips.
    /// </param>
    /// <exception cref="FormatException">The value is infinite, or is not a number.</exception>
    public static object Of(double value, int? count = null)
    {
        var format = count is { } digits ? $"E{Math.Clamp(digits, 1, NarrowDigits + 1) - 1}" : "R";
        var text = value.ToString(format, CultureInfo.InvariantCulture);
        // In this range, a decimal can hold all the digits that are needed to identify a DOUBLE.
        if (Math.Abs(value) is 0 or (> 1e-10 and < 7.9e28))
        {
            return decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        }

        return Parse(text);
    }

    public static double ToDouble(object value) =>
        Convert.ToDouble(value is WideDecimal ? value.ToString() : value, CultureInfo.InvariantCulture);

    /// <summary>Returns value × 10^scale as an integer. Halves are rounded away from zero.</summary>
    public static BigInteger Unscaled(object value, int scale) => Unscaled(value, scale, Rounding.HalfAway);

    /// <summary>
    /// Formats a number without an exponent, with at least <paramref name="scale"/> digits after the decimal point.
    /// </summary>
    public static string Format(object value, int scale)
    {
        if (value is decimal narrow && narrow.Scale >= scale)
        {
            return narrow.ToString(CultureInfo.InvariantCulture);
        }

        var places = Math.Max(Math.Min(scale, MaxDigits), Decompose(value).Scale);
        var unscaled = Unscaled(value, places);
        // Reserve memory, because a short literal such as 1e999 expands to a long text that the caller copies again.
        CallGuard.Reserve((int)Growth.Usual * (places + unscaled.GetBitLength()));
        var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(places + 1, '0');
        var sign = unscaled.Sign < 0 ? "-" : "";
        var point = places > 0 ? "." : "";
        return $"{sign}{digits[..^places]}{point}{digits[^places..]}";
    }

    /// <summary>The type of a literal.</summary>
    public static DecimalType InferLiteralType(object value)
    {
        var (unscaled, scale) = Decompose(value);
        return new DecimalType(
            Math.Max(scale + 1, BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).Length), scale);
    }

    /// <summary>Rounds a number to the scale of a type.</summary>
    /// <exception cref="ArithmeticException">The number has more digits before the point than the type.</exception>
    public static object Fit(object value, DecimalType type)
    {
        var integerDigits = Math.Min(type.Precision - type.Scale, MaxDigits);
        var scale = Math.Min(type.Scale, MaxDigits);
        if (value is not WideDecimal)
        {
            var places = (byte)Math.Min(scale, NarrowDigits);
            var rounded = Math.Round(Convert.ToDecimal(value, null), places, MidpointRounding.AwayFromZero);
            if (integerDigits <= NarrowDigits && Math.Abs(rounded) >= NarrowPowers[Math.Max(integerDigits, 0)])
            {
                throw CreateOverflowError(value, type);
            }

            // Adding a zero with this scale pads the number with trailing zeros.
            return rounded + new decimal(0, 0, 0, false, places);
        }

        var unscaled = Unscaled(value, scale);
        if (BigInteger.Abs(unscaled) >= PowerOfTen(integerDigits + scale))
        {
            throw CreateOverflowError(value, type);
        }

        return Of(unscaled, scale);
    }

    /// <param name="places">The decimal places to keep. A negative number rounds to tens, hundreds, and so on.</param>
    public static object Round(object value, int places, Rounding rounding)
    {
        if (places >= Decompose(value).Scale)
        {
            return value;
        }

        var scale = Math.Max(places, -MaxDigits);
        return Of(Unscaled(value, scale, rounding), scale);
    }

    public static object Negate(object value) =>
        value is WideDecimal wide ? wide with { Unscaled = -wide.Unscaled } : -(decimal)value;

    public static int Compare(object left, object right)
    {
        if (left is decimal first && right is decimal second)
        {
            return first.CompareTo(second);
        }

        var scale = Math.Max(Decompose(left).Scale, Decompose(right).Scale);
        return Unscaled(left, scale).CompareTo(Unscaled(right, scale));
    }

    /// <param name="operation">+, -, *, / or %.</param>
    /// <param name="type">The type of the result. A quotient is rounded to its scale.</param>
    /// <exception cref="ArithmeticException">The result does not fit the type, or the divisor is zero.</exception>
    public static object Calculate(string operation, object left, object right, DecimalType type)
    {
        if (left is decimal x && right is decimal y && CanCalculateAsDecimal(operation, x, y, type))
        {
            return Fit(CalculateNarrow(operation, x, y), type);
        }

        return Fit(CalculateWide(operation, left, right, quotientScale: Math.Min(type.Scale, MaxDigits)), type);
    }

    private static decimal CalculateNarrow(string operation, decimal left, decimal right) => operation switch
    {
        "+" => left + right,
        "-" => left - right,
        "*" => left * right,
        "/" => left / right,
        _ => left % right,
    };

    private static object CalculateWide(string operation, object left, object right, int quotientScale)
    {
        var (leftUnscaled, leftScale) = Decompose(left);
        var (rightUnscaled, rightScale) = Decompose(right);
        var commonScale = Math.Max(leftScale, rightScale);
        var leftAligned = leftUnscaled * PowerOfTen(commonScale - leftScale);
        var rightAligned = rightUnscaled * PowerOfTen(commonScale - rightScale);
        switch (operation)
        {
            case "+":
                return Of(leftAligned + rightAligned, commonScale);
            case "-":
                return Of(leftAligned - rightAligned, commonScale);
            case "*":
                return Of(leftUnscaled * rightUnscaled, leftScale + rightScale);
            case "/":
                // The divisor must not be negative, so its sign moves to the dividend.
                var dividend = leftAligned * PowerOfTen(quotientScale) * rightAligned.Sign;
                return Of(Divide(dividend, BigInteger.Abs(rightAligned), Rounding.HalfAway), quotientScale);
            default:
                return Of(leftAligned % rightAligned, commonScale);
        }
    }

    /// <summary>
    /// Whether a <see cref="decimal"/> has space for the result. Otherwise its operators round silently.
    /// </summary>
    private static bool CanCalculateAsDecimal(string operation, decimal left, decimal right, DecimalType type)
    {
        if (type.Precision <= NarrowDigits)
        {
            return true;
        }

        if (operation == "/" || type.Scale >= NarrowDigits)
        {
            return false;
        }

        // A product has as many integer digits as both operands together.
        var availableDigits = NarrowDigits - 1 - type.Scale;
        var digitsPerOperand = operation == "*" ? availableDigits / 2 : availableDigits;
        var limit = NarrowPowers[digitsPerOperand];
        return Math.Abs(left) < limit && Math.Abs(right) < limit;
    }

    public static (BigInteger Unscaled, int Scale) Decompose(object value)
    {
        if (value is WideDecimal wide)
        {
            return (wide.Unscaled, wide.Scale);
        }

        var narrow = Convert.ToDecimal(value, null);
        Span<int> bits = stackalloc int[4];
        decimal.GetBits(narrow, bits);
        var magnitude = ((Int128)(uint)bits[2] << 64) | ((Int128)(uint)bits[1] << 32) | (uint)bits[0];
        var isNegative = bits[3] < 0;
        return (isNegative ? -magnitude : magnitude, narrow.Scale);
    }

    private static BigInteger Unscaled(object value, int scale, Rounding rounding)
    {
        var (unscaled, valueScale) = Decompose(value);
        if (scale >= valueScale)
        {
            return unscaled * PowerOfTen(scale - valueScale);
        }

        return Divide(unscaled, PowerOfTen(valueScale - scale), rounding);
    }

    /// <param name="divisor">Not negative.</param>
    public static BigInteger Divide(BigInteger number, BigInteger divisor, Rounding rounding)
    {
        var (quotient, remainder) = BigInteger.DivRem(number, divisor);
        var comparedToHalf = (BigInteger.Abs(remainder) * 2).CompareTo(divisor);
        var roundsAwayFromZero = rounding switch
        {
            Rounding.Floor => remainder.Sign < 0,
            Rounding.Ceiling => remainder.Sign > 0,
            Rounding.HalfUp => comparedToHalf > 0 || (comparedToHalf == 0 && remainder.Sign > 0),
            Rounding.HalfAway => comparedToHalf >= 0,
            _ => false,
        };
        return roundsAwayFromZero ? quotient + remainder.Sign : quotient;
    }

    public static BigInteger PowerOfTen(int digits) =>
        digits < Powers.Length ? Powers[Math.Max(digits, 0)] : BigInteger.Pow(10, digits);

    private static ArithmeticException CreateOverflowError(object value, DecimalType type) =>
        new($"{Format(value, 0)} does not fit into {type}.");
}

internal enum Rounding
{
    TowardZero,
    Floor,
    Ceiling,

    /// <summary>To the nearest number; ties go toward positive infinity.</summary>
    HalfUp,

    /// <summary>To the nearest number; ties go away from zero.</summary>
    HalfAway,
}

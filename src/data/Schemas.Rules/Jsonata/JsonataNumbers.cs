using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;

namespace Milena.Schemas.Rules;

/// <summary>The functions of JSONata on numbers and times.</summary>
internal static partial class JsonataNumbers
{
    private const string Digits = "0123456789abcdefghijklmnopqrstuvwxyz";

    /// <summary>
    /// Each entry has a signature (see <see cref="JsonataSignature"/>) and a function of the arguments.
    /// </summary>
    public static Dictionary<string, JsonataBuiltIn> Functions { get; } = new()
    {
        ["number"] = new("(nsb)-", static args => args[0] switch
        {
            true => 1L,
            false => 0L,
            string text => ParseNumber(text) is { } number ? JsonataValues.NormalizeNumber(number) : null,
            var number => number,
        }),
        ["abs"] = CreateNumericFunction("n-", static (x, _) => Math.Abs(x)),
        ["floor"] = CreateNumericFunction("n-", static (x, _) => Math.Floor(x)),
        ["ceil"] = CreateNumericFunction("n-", static (x, _) => Math.Ceiling(x)),
        ["sqrt"] = CreateNumericFunction("n-", static (x, _) => Math.Sqrt(x)),
        ["power"] = CreateNumericFunction("n-n", static (x, y) => Math.Pow(x, y ?? double.NaN)),
        ["round"] = CreateNumericFunction(
            "n-n?", static (x, digits) => RoundHalfToEven(x, (int)Math.Clamp(digits ?? 0, -1000, 1000))),
        ["random"] = new("", static _ => Random.Shared.NextDouble()),
        ["formatBase"] = new("n-n?", static args => FormatInBase(args[0], args[1])),
        ["sum"] = CreateAggregateFunction(static numbers => numbers.Sum()),
        ["max"] = CreateAggregateFunction(static numbers => numbers.Max()),
        ["min"] = CreateAggregateFunction(static numbers => numbers.Min()),
        ["average"] = CreateAggregateFunction(static numbers => numbers.Average()),
        ["now"] = new("", static _ => Format(DateTimeOffset.UtcNow)),
        ["millis"] = new("", static _ => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()),
        ["fromMillis"] = new(
            "n-",
            static args =>
                Format(DateTimeOffset.FromUnixTimeMilliseconds((long)JsonataValues.NumberOf(args[0])!.Value))),
        ["toMillis"] = new("s-", static args => ParseUnixMilliseconds(args[0])),
    };

    /// <summary>Formats an integer in a base from 2 to 36.</summary>
    public static string Format(BigInteger number, int radix)
    {
        if (number.Sign < 0)
        {
            return $"-{Format(-number, radix)}";
        }

        var leadingDigits = number >= radix ? Format(number / radix, radix) : "";
        return leadingDigits + Digits[(int)(number % radix)];
    }

    private static string? FormatInBase(object? number, object? numberBase)
    {
        var radix = Math.Round(JsonataValues.NumberOf(numberBase) ?? 10);
        if (radix is not (>= 2 and <= 36))
        {
            return null;
        }

        var rounded = Math.Round(JsonataValues.NumberOf(number)!.Value);
        return Format(new BigInteger(rounded), (int)radix);
    }

    private static long? ParseUnixMilliseconds(object? value)
    {
        if (value is not string text || !Time().IsMatch(text))
        {
            return null;
        }

        // .NET does not parse a year without a month.
        var withMonth = text.Length == 4 ? $"{text}-01" : text;
        var time = DateTimeOffset.Parse(withMonth, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
        return time.ToUnixTimeMilliseconds();
    }

    private static string Format(DateTimeOffset time) =>
        time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static double? ParseNumber(string text) => text switch
    {
        _ when !Number().IsMatch(text) => null,
        ['0', 'x' or 'X', .. var digits] => ParseDigits(digits, 16),
        ['0', 'o' or 'O', .. var digits] => ParseDigits(digits, 8),
        ['0', 'b' or 'B', .. var digits] => ParseDigits(digits, 2),
        _ => double.Parse(text, CultureInfo.InvariantCulture),
    };

    private static double ParseDigits(string digits, int radix) =>
        digits.Aggregate(
            0.0, (number, digit) => (number * radix) + Digits.IndexOf(digit, StringComparison.OrdinalIgnoreCase));

    private static JsonataBuiltIn CreateNumericFunction(string signature, Func<double, double?, double> apply) => new(
        signature,
        args => JsonataValues.NormalizeNumber(
            apply(JsonataValues.NumberOf(args[0])!.Value, JsonataValues.NumberOf(args.ElementAtOrDefault(1)))));

    private static JsonataBuiltIn CreateAggregateFunction(Func<IEnumerable<double?>, double?> apply) => new(
        "a<n>", args => apply(JsonataValues.ListOf(args[0]).Select(JsonataValues.NumberOf)) is { } result
            ? JsonataValues.NormalizeNumber(result) : JsonataValues.Nothing);

    /// <summary>
    /// Rounds half to even. The point is moved in the decimal text, because a multiplication would itself round.
    /// </summary>
    private static double RoundHalfToEven(double number, int digits)
    {
        var shifted = Shift(number, digits);
        return double.IsFinite(shifted) ? Shift(Math.Round(shifted), -digits) : number;

        static double Shift(double number, int digits)
        {
            var (mantissa, exponent) = JsonataText.SplitMantissaAndExponent(number);
            return double.Parse(
                string.Create(CultureInfo.InvariantCulture, $"{mantissa}e{exponent + digits}"),
                CultureInfo.InvariantCulture);
        }
    }

    /// <summary>A decimal number, or an integer with the prefix 0x, 0o or 0b.</summary>
    [GeneratedRegex(@"\A(?:-?[0-9]+(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?|0[xX][0-9a-fA-F]+|0[oO][0-7]+|0[bB][01]+)\z")]
    private static partial Regex Number();

    /// <summary>An ISO 8601 time, which may end after the year, the month, the day or the seconds.</summary>
    [GeneratedRegex(
        @"\A[0-9]{4}(?:-[0-9]{2}(?:-[0-9]{2}(?:T[0-9]{2}:[0-9]{2}:[0-9]{2}(?:\.[0-9]+)?)?(?:Z|[-+][0-9]{2}:?[0-9]{2})?)?)?\z")]
    private static partial Regex Time();
}

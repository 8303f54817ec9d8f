using System.Globalization;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>
/// A JSON number. It is exact if it has up to 28 digits, as prices and 64-bit integers do; otherwise it is the nearest
/// double.
/// </summary>
internal readonly record struct JsonNumber(double Double, decimal? Exact) : IComparable<JsonNumber>
{
    private const NumberStyles Style = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint
        | NumberStyles.AllowExponent;

    // The decimal type would round numbers that are longer or smaller than this.
    private const int MaxExactLength = 28;
    private const double MinExactMagnitude = 1e-9;

    public bool IsWhole => Exact is { } exact ? exact == decimal.Truncate(exact) : double.IsInteger(Double);

    public static JsonNumber Of(JsonElement number) => Of(number.GetRawText());

    public static JsonNumber Of(string json)
    {
        var number = double.Parse(json, Style, CultureInfo.InvariantCulture);
        var isLargeEnough = number == 0 || Math.Abs(number) >= MinExactMagnitude;
        var fitsDecimal = json.Length <= MaxExactLength && isLargeEnough;
        if (fitsDecimal && decimal.TryParse(json, Style, CultureInfo.InvariantCulture, out var exact))
        {
            return new JsonNumber(number, exact);
        }

        return new JsonNumber(number, Exact: null);
    }

    public int CompareTo(JsonNumber other)
    {
        if (Exact is { } exact && other.Exact is { } otherExact)
        {
            return exact.CompareTo(otherExact);
        }

        return Double.CompareTo(other.Double);
    }

    public bool IsMultipleOf(JsonNumber divisor)
    {
        if (Exact is { } exact && divisor.Exact is { } exactDivisor && exactDivisor != 0)
        {
            return exact % exactDivisor == 0;
        }

        var quotient = Double / divisor.Double;
        return double.IsInteger(quotient);
    }

    /// <summary>Equal values have the same string, such as 1, 1.0 and 10e-1.</summary>
    public override string ToString()
    {
        if (Exact is { } exact)
        {
            return exact.ToString("0.############################", CultureInfo.InvariantCulture);
        }

        return Double.ToString("R", CultureInfo.InvariantCulture);
    }
}

using System.Globalization;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>A JSON number. It is exact if it has up to 28 digits, as prices and 64-bit integers do; otherwise it is the nearest double.</summary>
internal readonly record struct JsonNumber(double Double, decimal? Exact) : IComparable<JsonNumber>
{
    private const NumberStyles Style = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    public bool IsWhole => Exact is { } exact ? exact == decimal.Truncate(exact) : double.IsInteger(Double);

    public static JsonNumber Of(JsonElement number) => Of(number.GetRawText());

    public static JsonNumber Of(string json)
    {
        var number = double.Parse(json, Style, CultureInfo.InvariantCulture);
        // The decimal type would round numbers that are longer or smaller than this.
        var isExact = json.Length <= 28 && (number == 0 || Math.Abs(number) >= 1e-9)
            && decimal.TryParse(json, Style, CultureInfo.InvariantCulture, out var exact) ? (decimal?)exact : null;
        return new JsonNumber(number, isExact);
    }

    public int CompareTo(JsonNumber other) =>
        Exact is { } exact && other.Exact is { } otherExact ? exact.CompareTo(otherExact) : Double.CompareTo(other.Double);

    public bool IsMultipleOf(JsonNumber divisor)
    {
        if (Exact is { } exact && divisor.Exact is { } by && by != 0)
        {
            return exact % by == 0;
        }

        var quotient = Double / divisor.Double;
        return double.IsInteger(quotient);
    }

    /// <summary>Equal values have the same string, such as 1, 1.0 and 10e-1.</summary>
    public override string ToString() => Exact is { } exact
        ? exact.ToString("0.############################", CultureInfo.InvariantCulture)
        : Double.ToString("R", CultureInfo.InvariantCulture);
}

using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace Milena.Connect.Runtime;

/// <summary>Finds JSON numbers that have more digits than a double holds.</summary>
internal static class DoubleDigits
{
    private const int SafeDigits = 15;

    /// <param name="number">The double that was read from the JSON.</param>
    public static bool IsRounded(JsonElement json, double number)
    {
        if (!double.IsFinite(number))
        {
            return true;
        }

        var text = JsonMarshal.GetRawUtf8Value(json);
        if (text.Length <= SafeDigits)
        {
            return false;
        }

        // Most long numbers are the shortest text of a double, which this finds without an allocation.
        Span<byte> shortest = stackalloc byte[32];
        if (number.TryFormat(shortest, out var length, provider: CultureInfo.InvariantCulture)
            && text.SequenceEqual(shortest[..length]))
        {
            return false;
        }

        // A producer may print a double with more digits than it needs, as in 0.10000000000000001.
        var digits = GetSignificantDigits(json.GetRawText());
        return digits.Length > SafeDigits
            && digits != GetSignificantDigits(number.ToString($"E{digits.Length - 1}", CultureInfo.InvariantCulture));
    }

    private static string GetSignificantDigits(string number) =>
        number.Split('e', 'E')[0].Replace(".", "", StringComparison.Ordinal).Trim('-', '0');
}

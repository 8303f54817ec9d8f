using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>
/// The patterns of <c>to_char</c> for numbers: digits (9, 0), the point (., D), groups (G and a comma), signs (S, MI), FM and text.
/// </summary>
internal static partial class PgNumberPattern
{
    public static string Format(object number, string pattern)
    {
        // Literal text gets a leading quote, which tells it from the keywords.
        var parts = Part().Matches(pattern)
            .Select(match => match.Groups["word"].Success ? match.Value.ToUpperInvariant() : $"\"{match.Value.Trim('"')}").ToList();
        if (parts.Find(part => part is "EEEE" or "PR" or "PL" or "SG" or "RN" or "TH" or "V" or "L" or "B" or "C") is { } missing)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"\"{missing}\" is not supported in a pattern for numbers");
        }

        var isFilled = parts.RemoveAll(part => part == "FM") == 0;
        var point = parts.FindIndex(part => part is "." or "D") is >= 0 and var found ? found : parts.Count;
        var integerPlaces = parts[..point].FindAll(IsDigit);
        var fractionPlaces = parts[point..].FindAll(IsDigit);
        var rounded = PgNumbers.Round(number, fractionPlaces.Count);
        var digits = DigitsOf(Decimals.TextOf(rounded, fractionPlaces.Count).TrimStart('-'), integerPlaces, fractionPlaces, isFilled);
        var blank = isFilled ? " " : "";

        // The sign goes directly before the first digit, unless the pattern gives it a fixed position.
        var signAt = parts.FindIndex(part => part is "S" or "MI");
        var plus = signAt >= 0 && parts[signAt] == "S" ? "+" : blank;
        var sign = PgNumbers.SignOf(rounded) < 0 ? "-" : plus;
        var isSignFloating = signAt < 0 || (parts[signAt] == "S" && signAt < parts.FindIndex(IsDigit));
        var result = new StringBuilder();
        var next = 0;
        var hasBegun = false;
        foreach (var part in parts)
        {
            var text = part switch
            {
                "9" or "0" => digits[next++] switch { ' ' => null, var digit => $"{digit}" },
                "." or "D" => fractionPlaces.Count > 0 ? "." : "",
                "," or "G" => hasBegun ? "," : null,
                "S" or "MI" => isSignFloating ? "" : sign,
                _ => part[1..],
            };
            var begins = !hasBegun && text is not null && part is "9" or "0" or "." or "D";
            result.Append(begins && isSignFloating ? sign : "").Append(text ?? blank);
            hasBegun |= begins;
        }

        return result.ToString();
    }

    private static bool IsDigit(string part) => part is "9" or "0";

    /// <summary>A character for each place of the pattern: a digit, a space where none is shown, or # if the number is too large.</summary>
    private static string DigitsOf(string number, List<string> integerPlaces, List<string> fractionPlaces, bool isFilled)
    {
        var (whole, fraction) = number.Split('.') is [var left, var right] ? (left.TrimStart('0'), right) : (number, "");
        if (whole.Length > integerPlaces.Count)
        {
            return new string('#', integerPlaces.Count + fractionPlaces.Count);
        }

        fraction = isFilled ? fraction : fraction.TrimEnd('0').PadRight(fractionPlaces.LastIndexOf("0") + 1, '0');
        whole = whole.Length + fraction.Length == 0 && integerPlaces.Count > 0 ? "0" : whole;
        return whole.PadLeft(integerPlaces.Contains("0") ? integerPlaces.Count - integerPlaces.IndexOf("0") : 0, '0').PadLeft(integerPlaces.Count)
            + fraction.PadRight(fractionPlaces.Count);
    }

    [GeneratedRegex("""(?<word>FM|MI|EEEE|PR|PL|SG|RN|TH|[90.,DGSVLBC])|"[^"]*"?|.""", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex Part();
}

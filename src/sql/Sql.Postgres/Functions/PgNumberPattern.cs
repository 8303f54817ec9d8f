using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>
/// Formats a number with a <c>to_char</c> pattern. Supports digits (9, 0), the decimal point (., D), group separators
/// (comma, G), signs (S, MI), fill mode (FM) and literal text.
/// </summary>
internal static partial class PgNumberPattern
{
    public static string Format(object number, string pattern)
    {
        var parts = ParsePattern(pattern);

        // FM ("fill mode") suppresses padding, wherever it stands.
        var isPadded = !parts.Contains("FM");
        parts.RemoveAll(part => part == "FM");
        var point = parts.FindIndex(part => part is "." or "D");
        if (point < 0)
        {
            point = parts.Count;
        }

        var integerPlaces = parts[..point].FindAll(IsDigitPlace);
        var fractionPlaces = parts[point..].FindAll(IsDigitPlace);
        var rounded = PgNumbers.Round(number, fractionPlaces.Count);
        var magnitude = Decimals.Format(rounded, fractionPlaces.Count).TrimStart('-');
        var digits = FillDigitPlaces(magnitude, integerPlaces, fractionPlaces, isPadded);
        var isNegative = PgNumbers.SignOf(rounded) < 0;
        return RenderParts(parts, digits, isNegative, isPadded, hasFraction: fractionPlaces.Count > 0);
    }

    /// <returns>
    /// The pattern's tokens. Keywords are in upper case; literal text is marked by a leading double quote.
    /// </returns>
    private static List<string> ParsePattern(string pattern)
    {
        var parts = Part().Matches(pattern)
            .Select(
                match => match.Groups["word"].Success ? match.Value.ToUpperInvariant() : $"\"{match.Value.Trim('"')}")
            .ToList();
        var unsupported = parts.Find(
            part => part is "EEEE" or "PR" or "PL" or "SG" or "RN" or "TH" or "V" or "L" or "B" or "C");
        if (unsupported is not null)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported, $"\"{unsupported}\" is not supported in a pattern for numbers");
        }

        return parts;
    }

    private static string RenderParts(
        List<string> parts, string digits, bool isNegative, bool isPadded, bool hasFraction)
    {
        var blank = isPadded ? " " : "";
        var signIndex = parts.FindIndex(part => part is "S" or "MI");
        var showsPlus = signIndex >= 0 && parts[signIndex] == "S";
        var plus = showsPlus ? "+" : blank;
        var sign = isNegative ? "-" : plus;

        // The sign goes directly before the first digit, unless the pattern gives it a fixed position.
        var hasLeadingS = showsPlus && signIndex < parts.FindIndex(IsDigitPlace);
        var isSignFloating = signIndex < 0 || hasLeadingS;
        var result = new StringBuilder();
        var nextDigit = 0;
        var hasNumberBegun = false;
        foreach (var part in parts)
        {
            // Null leaves the place blank.
            var text = part switch
            {
                "9" or "0" => FormatDigit(digits[nextDigit++]),
                "." or "D" => hasFraction ? "." : "",
                "," or "G" => hasNumberBegun ? "," : null,
                "S" or "MI" => isSignFloating ? "" : sign,
                _ => part[1..],
            };
            if (!hasNumberBegun && text is not null && part is "9" or "0" or "." or "D")
            {
                hasNumberBegun = true;
                if (isSignFloating)
                {
                    result.Append(sign);
                }
            }

            result.Append(text ?? blank);
        }

        return result.ToString();
    }

    private static string? FormatDigit(char digit) => digit == ' ' ? null : $"{digit}";

    private static bool IsDigitPlace(string part) => part is "9" or "0";

    /// <summary>
    /// Returns one character for each digit position of the pattern: a digit, a space for a suppressed digit, or # if
    /// the number is too large.
    /// </summary>
    private static string FillDigitPlaces(
        string number, List<string> integerPlaces, List<string> fractionPlaces, bool isPadded)
    {
        var whole = number;
        var fraction = "";
        if (number.Split('.') is [var left, var right])
        {
            whole = left.TrimStart('0');
            fraction = right;
        }

        if (whole.Length > integerPlaces.Count)
        {
            return new string('#', integerPlaces.Count + fractionPlaces.Count);
        }

        if (!isPadded)
        {
            // Trailing zeros remain only up to the pattern's last 0.
            fraction = fraction.TrimEnd('0').PadRight(fractionPlaces.LastIndexOf("0") + 1, '0');
        }

        if (whole.Length + fraction.Length == 0 && integerPlaces.Count > 0)
        {
            whole = "0";
        }

        var firstZeroPlace = integerPlaces.IndexOf("0");
        if (firstZeroPlace >= 0)
        {
            whole = whole.PadLeft(integerPlaces.Count - firstZeroPlace, '0');
        }

        return whole.PadLeft(integerPlaces.Count) + fraction.PadRight(fractionPlaces.Count);
    }

    /// <summary>Matches one token of a pattern: a keyword, quoted text, or any other character.</summary>
    [GeneratedRegex(
        """(?<word>FM|MI|EEEE|PR|PL|SG|RN|TH|[90.,DGSVLBC])|"[^"]*"?|.""",
        RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex Part();
}

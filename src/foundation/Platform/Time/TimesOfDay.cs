using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Platform;

/// <summary>Parses times of day, and rejects the hour 24.</summary>
/// <remarks>.NET reads 24:00 as 00:00, which turns the end of a day into its start.</remarks>
internal static partial class TimesOfDay
{
    /// <exception cref="FormatException">The text is no time of day.</exception>
    public static TimeOnly Parse(string text)
    {
        if (!TryParse(text, out var time))
        {
            throw new FormatException($"'{text}' is no time of day such as 12:30.");
        }

        return time;
    }

    public static bool TryParse(ReadOnlySpan<char> text, out TimeOnly time)
    {
        if (!TimeOnly.TryParse(text, CultureInfo.InvariantCulture, out time))
        {
            return false;
        }

        // A date may precede the hour.
        var isEndOfDay = time == TimeOnly.MinValue && Hour24().IsMatch(text);
        return !isEndOfDay;
    }

    /// <param name="formats">Each begins with the hour.</param>
    public static bool TryParseExact(ReadOnlySpan<char> text, string[] formats, out TimeOnly time) =>
        TimeOnly.TryParseExact(text, formats, CultureInfo.InvariantCulture, DateTimeStyles.None, out time)
        && !text.StartsWith("24", StringComparison.Ordinal);

    [GeneratedRegex(@"24\s*:")]
    private static partial Regex Hour24();
}

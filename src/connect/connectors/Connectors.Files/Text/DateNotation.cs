using System.Globalization;
using System.Text;
using Milena.Patterns;

namespace Milena.Connectors.Files;

/// <summary>One format of dates or times.</summary>
/// <param name="Format">In the syntax of .NET.</param>
/// <param name="HasTime">False for a date without a time.</param>
/// <param name="Order">Whether 3/4/2025 starts with the day or the month; null if the format is not ambiguous.</param>
internal sealed record DateNotation(string Format, bool HasTime, DateOrder? Order = null)
{
    public bool HasShortYear => !Format.Contains("yyyy", StringComparison.Ordinal);

    /// <summary>Translates a format of Java's <c>SimpleDateFormat</c>.</summary>
    /// <exception cref="FormatException">The format has an unknown letter, or an open quote.</exception>
    public static DateNotation FromJavaPattern(string java)
    {
        var format = new StringBuilder();
        var parts = PatternPart.Split(java, DateDialect.SimpleDateFormat);
        for (var i = 0; i < parts.Length; i++)
        {
            var (letter, count, literal, _) = parts[i];
            // As in Java, a numeric field accepts any number of digits, unless another field follows it without a
            // separator.
            var hasFixedWidth = count > 1 && i + 1 < parts.Length && parts[i + 1].IsField;
            var width = hasFixedWidth ? 2 : 1;
            format.Append(letter switch
            {
                'y' or 'u' when count == 2 => "yy",
                'y' or 'u' => "yyyy",
                'M' or 'L' when count > 2 => new string('M', Math.Min(count, 4)),
                'M' or 'L' => new string('M', width),
                'd' or 'H' or 'h' or 'm' or 's' => new string(letter, width),
                'S' => "FFFFFFF",
                'E' when count < 4 => "ddd",
                'E' => "dddd",
                'a' => "tt",
                'X' or 'Z' => "K",
                'z' => "'UTC'",
                _ when char.IsAsciiLetter(letter) =>
                    throw new FormatException($"'{letter}' is not known in the format '{java}'"),
                _ => string.Concat(literal.Select(character => $"\\{character}")),
            });
        }

        return new DateNotation(format.ToString(), parts.Any(part => part.Letter is 'H' or 'h' or 'm' or 's' or 'S'));
    }

    /// <param name="time">In UTC if the text names a zone; otherwise of unspecified kind.</param>
    public bool TryParse(ReadOnlySpan<char> text, out DateTime time) =>
        DateTime.TryParseExact(text, Format, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out time);
}

internal enum DateOrder
{
    DayFirst,
    MonthFirst,
}

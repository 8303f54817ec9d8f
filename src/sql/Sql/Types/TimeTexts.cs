using System.Globalization;

namespace Milena.Sql.Types;

/// <summary>Dates and times as statements write them, whole or in part: 2026, 2026-05, 2026-05-01T12:30, with a zone or without.</summary>
internal static class TimeTexts
{
    private static readonly string[] Dates = ["yyyy-MM-dd", "yyyy-MM", "yyyy"];
    private static readonly string[] Times = ["HH:mm:ss.FFFFFFF", "HH:mm:ss", "HH:mm", "H:mm:ss", "H:mm", "HH", "H"];

    /// <returns>Days since 1970.</returns>
    /// <exception cref="FormatException">The string is not a valid date.</exception>
    public static int ParseDate(string text) =>
        text.Contains('T', StringComparison.Ordinal)
            ? throw new FormatException($"'{text}' has a time of day, and a DATE has none.")
            : Values.DaysOf(ParseTimestamp(text));

    /// <returns>Milliseconds since midnight.</returns>
    /// <exception cref="FormatException">The string is not a valid time of day.</exception>
    public static int ParseTime(string text) =>
        TimeOnly.TryParseExact(text, Times, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            ? (int)(time.Ticks / TimeSpan.TicksPerMillisecond)
            : throw new FormatException($"'{text}' is no time such as 12:30:15.");

    /// <returns>Milliseconds since 1970.</returns>
    /// <exception cref="FormatException">The string is not a valid timestamp.</exception>
    public static long ParseTimestamp(string text)
    {
        var (dateText, rest) = text.IndexOf('T', StringComparison.Ordinal) is > 0 and var at ? (text[..at], text[(at + 1)..]) : (text, "");
        var offset = TimeSpan.Zero;
        if (rest.EndsWith('Z'))
        {
            rest = rest[..^1];
        }
        else if (rest.LastIndexOfAny(['+', '-']) is >= 0 and var sign)
        {
            var zone = rest[(sign + 1)..].Replace(":", "", StringComparison.Ordinal).PadRight(4, '0');
            offset = new TimeSpan(int.Parse(zone[..2], CultureInfo.InvariantCulture), int.Parse(zone[2..], CultureInfo.InvariantCulture), 0)
                * (rest[sign] == '-' ? -1 : 1);
            rest = rest[..sign];
        }

        if (!DateTime.TryParseExact(
            dateText, Dates, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var date))
        {
            throw new FormatException($"'{text}' is no timestamp such as 2026-05-01T12:30:15.");
        }

        return (long)(date - DateTime.UnixEpoch - offset).TotalMilliseconds + (rest.Length > 0 ? ParseTime(rest) : 0);
    }
}

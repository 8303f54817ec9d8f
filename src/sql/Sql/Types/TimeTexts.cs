using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Sql.Types;

/// <summary>Dates and times as statements write them, whole or in part: 2026, 2026-05, 2026-05-01T12:30, with a zone or without.</summary>
internal static partial class TimeTexts
{
    /// <summary>The calendar repeats after 400 years, so a year that .NET lacks is moved by whole eras.</summary>
    private const int EraYears = 400;
    private const int EraDays = 146_097;

    private static readonly string[] Dates = ["yyyy-MM-dd", "yyyy-MM", "yyyy"];
    private static readonly string[] Times = ["HH:mm:ss.FFFFFFF", "HH:mm:ss", "HH:mm", "H:mm:ss", "H:mm", "HH"];

    /// <summary>As in ISO 8601, a year before 0 or after 9999 has a sign.</summary>
    public static string OfDate(long days)
    {
        var (eras, rest) = Math.DivRem(days, EraDays);
        var date = Values.DateOf((int)rest);
        var year = date.Year + (eras * EraYears);
        return string.Create(CultureInfo.InvariantCulture, $"{(year > 9999 ? "+" : "")}{year:0000}-{date:MM-dd}");
    }

    /// <summary>Seconds are left out where they are 0, and milliseconds always. The end of the day is 24:00.</summary>
    public static string OfTime(int ms)
    {
        var seconds = Math.Abs(ms / 1000);
        var text = string.Create(CultureInfo.InvariantCulture, $"{(ms < 0 ? "-" : "")}{seconds / 3600:00}:{seconds / 60 % 60:00}:{seconds % 60:00}");
        return seconds % 60 == 0 ? text[..^3] : text;
    }

    public static string OfTimestamp(long ms) => string.Create(
        CultureInfo.InvariantCulture,
        $"{OfDate((ms / Values.MsPerDay) - (ms % Values.MsPerDay < 0 ? 1 : 0))}T{Values.TimeOf(Values.TimeOfDay(ms)):HH:mm:ss.fff}");

    /// <returns>Days since 1970.</returns>
    /// <exception cref="FormatException">The string is not a valid date.</exception>
    public static int ParseDate(string text)
    {
        if (text.Contains('T', StringComparison.Ordinal))
        {
            throw new FormatException($"'{text}' has a time of day, and a DATE has none.");
        }

        return Values.DaysOf(ParseTimestamp(text));
    }

    /// <returns>Milliseconds since midnight.</returns>
    /// <exception cref="FormatException">The string is not a valid time of day.</exception>
    public static int ParseTime(string text)
    {
        if (!TimeOnly.TryParseExact(text, Times, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time))
        {
            throw new FormatException($"'{text}' is no time such as 12:30:15.");
        }

        return (int)(time.Ticks / TimeSpan.TicksPerMillisecond);
    }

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

        var eras = 0;
        if (FarYear().Match(dateText) is { Success: true } far)
        {
            (eras, var year) = Math.DivRem(int.Parse(far.ValueSpan, CultureInfo.InvariantCulture) - 2000, EraYears);
            dateText = string.Create(CultureInfo.InvariantCulture, $"{2000 + year}{dateText[far.Length..]}");
        }

        if (!DateOnly.TryParseExact(dateText, Dates, CultureInfo.InvariantCulture, DateTimeStyles.None, out var date))
        {
            throw new FormatException($"'{text}' is no timestamp such as 2026-05-01T12:30:15.");
        }

        var days = ((Int128)eras * EraDays) + date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;
        var ms = (days * Values.MsPerDay) - (long)offset.TotalMilliseconds + (rest.Length > 0 ? ParseTime(rest) : 0);
        return ms >= long.MinValue && ms <= long.MaxValue ? (long)ms : throw new FormatException($"'{text}' is beyond the range of a TIMESTAMP.");
    }

    [GeneratedRegex("^([+-][0-9]{4,9}|0000)(?=-)")]
    private static partial Regex FarYear();
}

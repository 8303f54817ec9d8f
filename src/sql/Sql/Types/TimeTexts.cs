using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Platform;

namespace Milena.Sql.Types;

/// <summary>
/// Parses and formats dates and times. Input may be partial (2026, 2026-05, 2026-05-01T12:30) and may have a UTC
/// offset.
/// </summary>
internal static partial class TimeTexts
{
    /// <summary>
    /// The Gregorian calendar repeats every 400 years (an era). A year outside .NET's range is shifted into range by
    /// whole eras.
    /// </summary>
    private const int EraYears = 400;
    private const int EraDays = 146_097;
    private const int EraBaseYear = 2000;

    private static readonly string[] DateFormats = ["yyyy-MM-dd", "yyyy-MM", "yyyy"];
    private static readonly string[] TimeFormats = ["HH:mm:ss.FFFFFFF", "HH:mm:ss", "HH:mm", "H:mm:ss", "H:mm", "HH"];

    /// <summary>As in ISO 8601, a year before 0 or after 9999 has a sign.</summary>
    public static string FormatDate(long days)
    {
        var (eras, dayOfEra) = Math.DivRem(days, EraDays);
        var date = Values.FromEpochDays((int)dayOfEra);
        var year = date.Year + (eras * EraYears);
        var sign = year > 9999 ? "+" : "";
        return string.Create(CultureInfo.InvariantCulture, $"{sign}{year:0000}-{date:MM-dd}");
    }

    /// <summary>Formats a time as HH:mm:ss, or as HH:mm if the seconds are 0. The end of the day is 24:00.</summary>
    public static string FormatTime(int ms)
    {
        var sign = ms < 0 ? "-" : "";
        var (totalMinutes, seconds) = Math.DivRem(Math.Abs(ms / 1000), 60);
        var (hours, minutes) = Math.DivRem(totalMinutes, 60);
        if (seconds == 0)
        {
            return string.Create(CultureInfo.InvariantCulture, $"{sign}{hours:00}:{minutes:00}");
        }

        return string.Create(CultureInfo.InvariantCulture, $"{sign}{hours:00}:{minutes:00}:{seconds:00}");
    }

    public static string FormatTimestamp(long ms)
    {
        var date = FormatDate(Values.FloorToDays(ms));
        var time = Values.FromEpochMs(Values.TimeOfDay(ms));
        return string.Create(CultureInfo.InvariantCulture, $"{date}T{time:HH:mm:ss.fff}");
    }

    /// <returns>Days since 1970.</returns>
    /// <exception cref="FormatException">The string is not a valid date.</exception>
    public static int ParseDate(string text)
    {
        if (text.Contains('T', StringComparison.Ordinal))
        {
            throw new FormatException($"'{text}' has a time of day, and a DATE has none.");
        }

        return Values.MsToDays(ParseTimestamp(text));
    }

    /// <returns>Milliseconds since midnight.</returns>
    /// <exception cref="FormatException">The string is not a valid time of day.</exception>
    public static int ParseTime(string text)
    {
        if (!TimesOfDay.TryParseExact(text, TimeFormats, out var time))
        {
            throw new FormatException($"'{text}' is no time such as 12:30:15.");
        }

        return (int)(time.Ticks / TimeSpan.TicksPerMillisecond);
    }

    /// <returns>Milliseconds since 1970.</returns>
    /// <exception cref="FormatException">The string is not a valid timestamp.</exception>
    public static long ParseTimestamp(string text)
    {
        var dateText = text;
        var zonedTimeText = "";
        var separator = text.IndexOf('T', StringComparison.Ordinal);
        if (separator > 0)
        {
            dateText = text[..separator];
            zonedTimeText = text[(separator + 1)..];
        }

        var (timeText, offset) = SplitUtcOffset(zonedTimeText);
        var eras = 0;
        if (FarYear().Match(dateText) is { Success: true } farYear)
        {
            var year = int.Parse(farYear.ValueSpan, CultureInfo.InvariantCulture);
            eras = (year - EraBaseYear) / EraYears;
            var equivalentYear = year - (eras * EraYears);
            dateText = string.Create(CultureInfo.InvariantCulture, $"{equivalentYear}{dateText[farYear.Length..]}");
        }

        if (!DateOnly.TryParseExact(
            dateText, DateFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out var date))
        {
            throw new FormatException($"'{text}' is no timestamp such as 2026-05-01T12:30:15.");
        }

        var days = ((Int128)eras * EraDays) + date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;
        var timeOfDayMs = timeText.Length > 0 ? ParseTime(timeText) : 0;
        var ms = (days * Values.MsPerDay) - (long)offset.TotalMilliseconds + timeOfDayMs;
        if (ms < long.MinValue || ms > long.MaxValue)
        {
            throw new FormatException($"'{text}' is beyond the range of a TIMESTAMP.");
        }

        return (long)ms;
    }

    /// <summary>Removes a suffix such as Z, +02, +0200 or -02:30 from a time of day.</summary>
    private static (string Time, TimeSpan Offset) SplitUtcOffset(string text)
    {
        if (text.EndsWith('Z'))
        {
            return (text[..^1], TimeSpan.Zero);
        }

        var signIndex = text.LastIndexOfAny(['+', '-']);
        if (signIndex < 0)
        {
            return (text, TimeSpan.Zero);
        }

        var digits = text[(signIndex + 1)..].Replace(":", "", StringComparison.Ordinal).PadRight(4, '0');
        var hours = int.Parse(digits[..2], CultureInfo.InvariantCulture);
        var minutes = int.Parse(digits[2..], CultureInfo.InvariantCulture);
        var sign = text[signIndex] == '-' ? -1 : 1;
        return (text[..signIndex], new TimeSpan(hours, minutes, 0) * sign);
    }

    /// <summary>Matches a leading year that .NET cannot parse: a signed year, or the year 0000.</summary>
    [GeneratedRegex("^([+-][0-9]{4,9}|0000)(?=-)")]
    private static partial Regex FarYear();
}

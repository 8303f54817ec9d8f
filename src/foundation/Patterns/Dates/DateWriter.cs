using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Milena.Patterns;

/// <summary>Writes one time by the parts of a <see cref="DatePattern"/>.</summary>
/// <param name="time">The local time.</param>
/// <param name="zone">Gives the zone's names; null for UTC.</param>
internal readonly struct DateWriter(DateDialect dialect, DateTime time, TimeSpan offset, TimeZoneInfo? zone)
{
    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    private bool IsJoda => dialect == DateDialect.Joda;

    private bool IsSimple => dialect == DateDialect.SimpleDateFormat;

    /// <summary>In Java, a week belongs to the year in which it ends, on a Saturday. Joda-Time has the weeks of ISO 8601.</summary>
    private DateTime WeekEnd => time.Date.AddDays(Math.Min(6 - (int)time.DayOfWeek, (DateTime.MaxValue.Date - time.Date).Days));

    public StringBuilder Write(ImmutableArray<PatternPart> parts, StringBuilder text)
    {
        foreach (var (letter, count, literal, section) in parts)
        {
            _ = letter switch
            {
                '\0' => text.Append(literal),
                '[' => Write(section, text),
                _ => TextOf(letter, count) is { } name ? text.Append(name) : Append(text, NumberOf(letter, count), count),
            };
        }

        return text;
    }

    /// <summary>Appends a number with at least so many digits, and makes no string of it.</summary>
    private static StringBuilder Append(StringBuilder text, long number, int digits) => (digits, number) switch
    {
        (2, < 100) => text.Append((char)('0' + (number / 10))).Append((char)('0' + (number % 10))),
        (_, < 10) when digits < 2 => text.Append((char)('0' + number)),
        (_, < 100) when digits < 2 => Append(text, number, 2),
        _ => Append(Append(text, number / 100, digits - 2), number % 100, 2),
    };

    /// <returns>Null for a field that is written as a number.</returns>
    private string? TextOf(char letter, int count) => letter switch
    {
        'G' => IsJoda ? "AD" : Sized("AD", "Anno Domini", count),
        'M' or 'L' when count > 2 => Sized(Names.GetAbbreviatedMonthName(time.Month), Names.GetMonthName(time.Month), count),
        'E' or 'e' or 'c' when letter == 'E' || (count > 2 && !IsJoda) =>
            Sized(Names.GetAbbreviatedDayName(time.DayOfWeek), Names.GetDayName(time.DayOfWeek), count),
        'Q' or 'q' when count > 2 => QuarterText(NumberOf('Q', 1), count),
        'a' => time.Hour < 12 ? "AM" : "PM",
        'S' when !IsSimple => (time.Ticks % TimeSpan.TicksPerSecond).ToString("D7", CultureInfo.InvariantCulture).PadRight(count, '0')[..count],
        'V' => zone?.Id ?? "UTC",
        'z' => zone is null ? Sized("UTC", "Coordinated Universal Time", count)
            : zone.IsDaylightSavingTime(time - offset) ? zone.DaylightName
            : zone.StandardName,
        'O' or 'X' or 'Z' => OffsetText(letter, count),
        'x' when !IsJoda => OffsetText(letter, count),
        _ => null,
    };

    private string QuarterText(long quarter, int count) =>
        Sized($"Q{quarter}", $"{quarter}{quarter switch { 1 => "st", 2 => "nd", 3 => "rd", _ => "th" }} quarter", count);

    private string Sized(string abbreviated, string full, int count) =>
        count < 4 ? abbreviated : count == 5 && dialect == DateDialect.DateTimeFormatter ? full[..1] : full;

    private long NumberOf(char letter, int count) => letter switch
    {
        'u' or 'e' when IsSimple || IsJoda => time.DayOfWeek == DayOfWeek.Sunday ? 7 : (int)time.DayOfWeek,
        'y' or 'u' or 'Y' or 'x' when count == 2 => NumberOf(letter, 4) % 100,
        'y' or 'u' or 'Y' or 'x' => letter == 'x' ? ISOWeek.GetYear(time) : letter == 'Y' && !IsJoda ? WeekEnd.Year : time.Year,
        'C' => time.Year / 100,
        'Q' or 'q' => (time.Month + 2) / 3,
        'M' or 'L' => time.Month,
        'w' => IsJoda ? ISOWeek.GetWeekOfYear(time) : ((WeekEnd.DayOfYear - 1) / 7) + 1,
        'W' => ((time.Day - 1 + (int)time.AddDays(1 - time.Day).DayOfWeek) / 7) + 1,
        'F' => ((time.Day - 1) / 7) + 1,
        'D' => time.DayOfYear,
        'd' => time.Day,
        'e' or 'c' => (int)time.DayOfWeek + 1,
        'H' => time.Hour,
        'k' => time.Hour == 0 ? 24 : time.Hour,
        'K' => time.Hour % 12,
        'h' => time.Hour % 12 == 0 ? 12 : time.Hour % 12,
        'm' => time.Minute,
        's' => time.Second,
        'S' => time.Millisecond,
        'A' => time.TimeOfDay.Ticks / TimeSpan.TicksPerMillisecond,
        'n' => time.Ticks % TimeSpan.TicksPerSecond * 100,
        _ => time.TimeOfDay.Ticks * 100,
    };

    private string OffsetText(char letter, int count)
    {
        var sign = offset < TimeSpan.Zero ? '-' : '+';
        var hasMinutes = offset.Minutes != 0;
        return letter switch
        {
            'Z' when IsJoda && count > 1 => $"{sign}{offset:hh\\:mm}",
            'Z' when IsSimple || count < 4 => $"{sign}{offset:hhmm}",
            'O' or 'Z' when letter == 'O' || count == 4 => offset == TimeSpan.Zero
                ? "GMT"
                : $"GMT{sign}{(count == 4 ? $"{offset:hh\\:mm}" : $"{Math.Abs(offset.Hours)}{(hasMinutes ? $"{offset:\\:mm}" : "")}")}",
            'X' or 'Z' when offset == TimeSpan.Zero => "Z",
            _ when count is 3 or 5 => $"{sign}{offset:hh\\:mm}",
            _ => $"{sign}{offset:hh}{(count > 1 || (hasMinutes && !IsSimple) ? $"{offset:mm}" : "")}",
        };
    }
}

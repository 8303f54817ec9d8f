using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Milena.Patterns;

/// <summary>Formats one time according to the parts of a <see cref="DatePattern"/>.</summary>
/// <param name="time">The local time.</param>
/// <param name="zone">The time zone whose id and names are written; null for UTC.</param>
internal readonly struct DateWriter(DateDialect dialect, DateTime time, TimeSpan offset, TimeZoneInfo? zone)
{
    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;

    private bool IsJoda => dialect == DateDialect.Joda;

    private bool IsSimpleDateFormat => dialect == DateDialect.SimpleDateFormat;

    /// <summary>
    /// The Saturday that ends the week. In Java, this day determines the week year and week number. Joda-Time uses
    /// ISO 8601 weeks instead.
    /// </summary>
    private DateTime LastDayOfWeek
    {
        get
        {
            var daysToSaturday = DayOfWeek.Saturday - time.DayOfWeek;
            var daysToMaxDate = (DateTime.MaxValue.Date - time.Date).Days;
            return time.Date.AddDays(Math.Min(daysToSaturday, daysToMaxDate));
        }
    }

    public StringBuilder Write(ImmutableArray<PatternPart> parts, StringBuilder text)
    {
        foreach (var (letter, count, literal, section) in parts)
        {
            if (letter == PatternPart.LiteralMarker)
            {
                text.Append(literal);
            }
            else if (letter == PatternPart.SectionMarker)
            {
                Write(section, text);
            }
            else if (FormatTextField(letter, count) is { } name)
            {
                text.Append(name);
            }
            else
            {
                AppendNumber(text, GetNumericField(letter, count), count);
            }
        }

        return text;
    }

    /// <summary>Appends a number, padded with zeros, without allocating a string.</summary>
    private static void AppendNumber(StringBuilder text, long number, int minDigits)
    {
        // Each call appends the last two digits. The recursive call first appends the digits before them.
        if (number >= 100 || minDigits > 2)
        {
            AppendNumber(text, number / 100, minDigits - 2);
        }

        if (number >= 10 || minDigits > 1)
        {
            text.Append((char)('0' + (number / 10 % 10)));
        }

        text.Append((char)('0' + (number % 10)));
    }

    /// <returns>Null for a field that is written as a number.</returns>
    private string? FormatTextField(char letter, int count) => letter switch
    {
        'G' when IsJoda => "AD",
        'G' => ChooseTextStyle("AD", "Anno Domini", count),
        'M' or 'L' when count > 2 =>
            ChooseTextStyle(Names.GetAbbreviatedMonthName(time.Month), Names.GetMonthName(time.Month), count),
        'E' => FormatDayOfWeek(count),
        'e' or 'c' when count > 2 && !IsJoda => FormatDayOfWeek(count),
        'Q' or 'q' when count > 2 => FormatQuarter(GetNumericField('Q', 1), count),
        'a' => time.Hour < 12 ? "AM" : "PM",
        'S' when !IsSimpleDateFormat => FormatFraction(count),
        'V' => zone?.Id ?? "UTC",
        'z' => FormatZoneName(count),
        'O' or 'X' or 'Z' => FormatOffset(letter, count),
        'x' when !IsJoda => FormatOffset(letter, count),
        _ => null,
    };

    private string FormatDayOfWeek(int count) =>
        ChooseTextStyle(Names.GetAbbreviatedDayName(time.DayOfWeek), Names.GetDayName(time.DayOfWeek), count);

    private string FormatFraction(int digits)
    {
        var ticks = time.Ticks % TimeSpan.TicksPerSecond;
        return ticks.ToString("D7", CultureInfo.InvariantCulture).PadRight(digits, '0')[..digits];
    }

    private string FormatZoneName(int count)
    {
        if (zone is null)
        {
            return ChooseTextStyle("UTC", "Coordinated Universal Time", count);
        }

        return zone.IsDaylightSavingTime(time - offset) ? zone.DaylightName : zone.StandardName;
    }

    private string FormatQuarter(long quarter, int count)
    {
        var suffix = quarter switch
        {
            1 => "st",
            2 => "nd",
            3 => "rd",
            _ => "th",
        };
        return ChooseTextStyle($"Q{quarter}", $"{quarter}{suffix} quarter", count);
    }

    private string ChooseTextStyle(string abbreviated, string full, int count) => count switch
    {
        < 4 => abbreviated,
        5 when dialect == DateDialect.DateTimeFormatter => full[..1],
        _ => full,
    };

    private long GetNumericField(char letter, int count) => letter switch
    {
        'u' or 'e' when IsSimpleDateFormat || IsJoda => time.DayOfWeek == DayOfWeek.Sunday ? 7 : (int)time.DayOfWeek,
        'y' or 'u' or 'Y' or 'x' when count == 2 => GetNumericField(letter, 4) % 100,
        'x' => ISOWeek.GetYear(time),
        'Y' when !IsJoda => LastDayOfWeek.Year,
        'y' or 'u' or 'Y' => time.Year,
        'C' => time.Year / 100,
        'Q' or 'q' => (time.Month + 2) / 3,
        'M' or 'L' => time.Month,
        'w' when IsJoda => ISOWeek.GetWeekOfYear(time),
        // Week of the year, week of the month, and occurrence of this weekday in the month.
        'w' => ((LastDayOfWeek.DayOfYear - 1) / 7) + 1,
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
        'n' => time.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick,
        _ => time.TimeOfDay.Ticks * TimeSpan.NanosecondsPerTick,
    };

    private string FormatOffset(char letter, int count)
    {
        var sign = offset < TimeSpan.Zero ? '-' : '+';
        var showsMinutes = count > 1 || (offset.Minutes != 0 && !IsSimpleDateFormat);
        return letter switch
        {
            'Z' when IsJoda && count > 1 => $"{sign}{offset:hh\\:mm}",
            'Z' when IsSimpleDateFormat || count < 4 => $"{sign}{offset:hhmm}",
            'O' => FormatGmtOffset(sign, isFull: count == 4),
            'Z' when count == 4 => FormatGmtOffset(sign, isFull: true),
            'X' or 'Z' when offset == TimeSpan.Zero => "Z",
            _ when count is 3 or 5 => $"{sign}{offset:hh\\:mm}",
            _ when showsMinutes => $"{sign}{offset:hhmm}",
            _ => $"{sign}{offset:hh}",
        };
    }

    private string FormatGmtOffset(char sign, bool isFull)
    {
        if (offset == TimeSpan.Zero)
        {
            return "GMT";
        }

        if (isFull)
        {
            return $"GMT{sign}{offset:hh\\:mm}";
        }

        var minutes = offset.Minutes != 0 ? $"{offset:\\:mm}" : "";
        return $"GMT{sign}{Math.Abs(offset.Hours)}{minutes}";
    }
}

using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Types;

/// <summary>Dates and times as PostgreSQL writes and reads them with the date style <c>ISO</c>.</summary>
internal static partial class PgTimeTexts
{
    /// <summary>Matches <c>h:m[:s[.f]]</c>, with an optional AM or PM in the group "half".</summary>
    private const string TimePattern =
        @"(?<hour>[0-9]{1,2}):(?<minute>[0-9]{1,2})(?::(?<second>[0-9]{1,2}(?:\.[0-9]*)?))?(?:\s*(?<half>[ap])m\b)?";

    /// <summary>
    /// Matches an optional zone name or UTC offset. The group "east" captures the offset's hours, minutes and seconds.
    /// </summary>
    private const string ZonePattern = @"(?:\s*(?:(?<sign>[+-])(?<east>[0-9]{1,2})(?::?(?<east>[0-9]{2})){0,2}"
        + "|(?!(?:bc|ad)$)(?<zone>[a-z][a-z0-9_/+:-]*)))?";

    /// <summary>
    /// Matches, line by line: <c>2026-05-01</c>, <c>20260501</c>, <c>05/01/2026</c>, <c>May 1, 2026</c> and <c>1 May
    /// 2026</c>. The empty group "ambiguous" marks the form whose field order depends on <c>DateStyle</c>.
    /// </summary>
    private const string DatePattern = @"(?:(?<year>[0-9]{3,7})[-/.](?<month>[0-9]{1,2}|[a-z]{3,9})[-/.](?<day>[0-9]{1,2})"
        + @"|(?<year>[0-9]{4})(?<month>[0-9]{2})(?<day>[0-9]{2})"
        + @"|(?<month>[0-9]{1,2})[-/.](?<day>[0-9]{1,2})[-/.](?<year>[0-9]{4})(?<ambiguous>)"
        + @"|(?<month>[a-z]{3,9})[- ](?<day>[0-9]{1,2}),?[- ](?<year>[0-9]{4})"
        + @"|(?<day>[0-9]{1,2})[- ](?<month>[a-z]{3,9}),?[- ](?<year>[0-9]{4}))";

    public static string FormatDate(int days) =>
        PgTimes.IsInfiniteDate(days) ? FormatInfinity(days) : FormatDateWithTime(days, "");

    public static string FormatTime(long micros)
    {
        var (seconds, fraction) = Math.DivRem(micros, PgTimes.Second);
        var text = string.Create(
            CultureInfo.InvariantCulture, $"{seconds / 3600:00}:{seconds / 60 % 60:00}:{seconds % 60:00}");
        return fraction == 0
            ? text
            : string.Create(CultureInfo.InvariantCulture, $"{text}.{fraction:000000}").TrimEnd('0');
    }

    /// <param name="zone">Null for a timestamp without time zone.</param>
    /// <param name="isIso">
    /// Whether to use the ISO 8601 form of JSON, which has a T before the time and always includes the offset's
    /// minutes.
    /// </param>
    public static string FormatTimestamp(long micros, TimeZoneInfo? zone, bool isIso = false)
    {
        if (PgTimes.IsInfinite(micros))
        {
            return FormatInfinity(micros);
        }

        var offset = zone is null ? 0 : PgZones.OffsetAt(micros, zone);
        var local = micros + offset;
        var separator = isIso ? 'T' : ' ';
        var offsetText = zone is null ? "" : FormatOffset(offset, isIso);
        return FormatDateWithTime(PgTimes.DateOf(local), $"{separator}{FormatTime(PgTimes.TimeOf(local))}{offsetText}");
    }

    public static string FormatOffset(long offset, bool hasMinutes = false)
    {
        var sign = offset < 0 ? "-" : "+";
        var showsMinutes = hasMinutes || offset % PgTimes.Hour != 0;
        var length = showsMinutes ? "hh:mm".Length : "hh".Length;
        return sign + FormatTime(Math.Abs(offset))[..length];
    }

    /// <summary>Reads a date, a time or a timestamp. Parts that the type lacks are ignored.</summary>
    /// <exception cref="SqlException">The text is no such value.</exception>
    public static object Parse(string text, SqlType type, PgContext context)
    {
        var trimmed = text.Trim();
        var zone = context.Session.Zone;
        if (TryParseSpecialValue(trimmed.ToLowerInvariant(), type, context) is { } special)
        {
            return special;
        }

        var parts = Timestamp().Match(trimmed);
        if (type == SqlType.Time && !parts.Success)
        {
            parts = Time().Match(trimmed);
        }

        var lacksRequiredTime = type == SqlType.Time && !parts.Groups["hour"].Success;
        if (!parts.Success || lacksRequiredTime)
        {
            throw CreateSyntaxError(text, type);
        }

        var hasYearZero = parts.Groups["year"].Success && GetNumberOrZero(parts, "year") == 0;
        if (!TryReadTimeOfDay(parts, out var time) || hasYearZero)
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, $"\"{text}\" names a date or time that does not exist");
        }

        if (parts.Groups["zone"].Success)
        {
            zone = ParseZone(parts.Groups["zone"].Value, text, type);
        }

        if (type == SqlType.Time)
        {
            return PgTimes.BoxTime(time);
        }

        var days = ReadDate(parts, context) ?? throw CreateSyntaxError(text, type);
        if (type == SqlType.Date)
        {
            return days;
        }

        var local = (days * PgTimes.Day) + time;
        if (type != PgTypes.TimestampTz)
        {
            return PgTimes.BoxTimestamp(local);
        }

        return PgTimes.BoxTimestamp(ConvertToUtc(local, parts, zone, text));
    }

    /// <summary>
    /// The number of the month with this English name or its first three letters; -1 if there is none.
    /// </summary>
    public static int FindMonthByName(string name)
    {
        var index = Array.FindIndex(
            DateTimeFormatInfo.InvariantInfo.MonthNames,
            month => month.StartsWith(name, StringComparison.OrdinalIgnoreCase)
                && (name.Length == 3 || name.Length == month.Length));
        return index < 0 ? -1 : index + 1;
    }

    /// <returns>False if a field is out of range.</returns>
    private static bool TryReadTimeOfDay(Match parts, out long micros)
    {
        var hour = GetNumberOrZero(parts, "hour");
        var minute = GetNumberOrZero(parts, "minute");
        var secondGroup = parts.Groups["second"];
        var second = secondGroup.Success ? double.Parse(secondGroup.ValueSpan, CultureInfo.InvariantCulture) : 0;
        var meridiem = parts.Groups["half"].Value.ToLowerInvariant();
        var hourOfDay = meridiem switch
        {
            "" => hour,
            "p" => (hour % 12) + 12,
            _ => hour % 12,
        };
        micros = (hourOfDay * PgTimes.Hour) + (minute * PgTimes.Minute) + (long)Math.Round(second * PgTimes.Second);
        if (meridiem.Length > 0 && hour > 12)
        {
            return false;
        }

        return micros <= PgTimes.Day && minute <= 59 && second < 61;
    }

    /// <returns>The days since 1970; null if the month's name is unknown.</returns>
    private static int? ReadDate(Match parts, PgContext context)
    {
        var monthText = parts.Groups["month"].Value;
        var month = char.IsAsciiDigit(monthText[0]) ? GetNumberOrZero(parts, "month") : FindMonthByName(monthText);
        var year = parts.Groups["bc"].Success ? 1 - GetNumberOrZero(parts, "year") : GetNumberOrZero(parts, "year");
        var day = GetNumberOrZero(parts, "day");
        if (parts.Groups["ambiguous"].Success && context.Session.Styles.IsDayFirst)
        {
            (day, month) = (month, day);
        }

        return month < 0 ? null : PgTimes.DateOf(year, month, day);
    }

    /// <summary>
    /// Converts to UTC with the text's explicit offset or, if it has none, with <paramref name="zone"/>.
    /// </summary>
    private static long ConvertToUtc(long local, Match parts, TimeZoneInfo zone, string text)
    {
        var offset = parts.Groups["east"].Captures.Zip([PgTimes.Hour, PgTimes.Minute, PgTimes.Second])
            .Sum(part => int.Parse(part.First.ValueSpan, CultureInfo.InvariantCulture) * part.Second);
        if (offset >= 16 * PgTimes.Hour)
        {
            throw SqlError.Of("22009", $"the offset in \"{text}\" is 16 hours or more from UTC");
        }

        return parts.Groups["sign"].Value switch
        {
            "+" => local - offset,
            "-" => local + offset,
            _ => PgZones.ToUtc(local, zone),
        };
    }

    private static string FormatInfinity(long value) => value > 0 ? "infinity" : "-infinity";

    private static TimeZoneInfo ParseZone(string name, string text, SqlType type)
    {
        try
        {
            return PgZones.FindPreferringAbbreviation(name);
        }
        catch (SqlException) when (!name.Contains('/', StringComparison.Ordinal))
        {
            throw CreateSyntaxError(text, type);
        }
    }

    private static object? TryParseSpecialValue(string word, SqlType type, PgContext context)
    {
        var isFixed = word is "epoch" or "infinity" or "+infinity" or "-infinity";
        var isRelative = word is "now" or "today" or "tomorrow" or "yesterday";
        var isSpecial = type == SqlType.Time ? word == "now" : isFixed || isRelative;
        if (!isSpecial)
        {
            return null;
        }

        var now = isFixed ? 0 : PgTimes.MicrosOf(PgTimes.Timestamp(context.Session.TransactionStart));
        var local = PgZones.ToLocal(now, context.Session.Zone);
        local = word switch
        {
            "now" => local,
            "epoch" => 0,
            "infinity" or "+infinity" => long.MaxValue,
            "-infinity" => long.MinValue,
            "today" => PgTimes.DateOf(local) * PgTimes.Day,
            "tomorrow" => (PgTimes.DateOf(local) + 1) * PgTimes.Day,
            _ => (PgTimes.DateOf(local) - 1) * PgTimes.Day,
        };
        if (type == SqlType.Date)
        {
            return PgTimes.DateOf(local);
        }

        if (type == SqlType.Time)
        {
            return PgTimes.BoxTime(PgTimes.TimeOf(local));
        }

        if (type == SqlType.Timestamp || word == "epoch")
        {
            return PgTimes.BoxTimestamp(local);
        }

        var utc = word == "now" ? now : PgZones.ToUtc(local, context.Session.Zone);
        return PgTimes.BoxTimestamp(utc);
    }

    private static string FormatDateWithTime(int days, string time)
    {
        var (year, month, day) = PgTimes.SplitDate(days);
        var yearOfEra = year > 0 ? year : 1 - year;
        var era = year > 0 ? "" : " BC";
        return string.Create(CultureInfo.InvariantCulture, $"{yearOfEra:0000}-{month:00}-{day:00}{time}{era}");
    }

    private static int GetNumberOrZero(Match parts, string name) =>
        parts.Groups[name].Success ? int.Parse(parts.Groups[name].ValueSpan, CultureInfo.InvariantCulture) : 0;

    private static SqlException CreateSyntaxError(string text, SqlType type)
    {
        var typeName = type == PgTypes.TimestampTz ? PgTypes.Display(type) : PgTypes.NameOf(type);
        return SqlError.Of(SqlError.InvalidDatetimeFormat, $"invalid input syntax for type {typeName}: \"{text}\"");
    }

    [GeneratedRegex(
        $@"^{DatePattern}(?:\s+(?<bc>bc))?(?:(?:t|\s+){TimePattern})?{ZonePattern}(?:\s+(?:(?<bc>bc)|ad))?$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Timestamp();

    [GeneratedRegex($"^{TimePattern}{ZonePattern}$", RegexOptions.IgnoreCase)]
    private static partial Regex Time();
}

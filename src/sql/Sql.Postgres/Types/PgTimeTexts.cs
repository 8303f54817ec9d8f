using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Types;

/// <summary>Dates and times as PostgreSQL writes and reads them with the date style <c>ISO</c>.</summary>
internal static partial class PgTimeTexts
{
    private const string Clock = @"(?<hour>[0-9]{1,2}):(?<minute>[0-9]{1,2})(?::(?<second>[0-9]{1,2}(?:\.[0-9]*)?))?(?:\s*(?<half>[ap])m\b)?";
    private const string Zone = @"(?:\s*(?:(?<sign>[+-])(?<east>[0-9]{1,2})(?::?(?<east>[0-9]{2})){0,2}"
        + "|(?!(?:bc|ad)$)(?<zone>[a-z][a-z0-9_/+:-]*)))?";

    private const string Calendar = @"(?:(?<year>[0-9]{3,7})[-/.](?<month>[0-9]{1,2}|[a-z]{3,9})[-/.](?<day>[0-9]{1,2})"
        + @"|(?<year>[0-9]{4})(?<month>[0-9]{2})(?<day>[0-9]{2})"
        + @"|(?<month>[0-9]{1,2})[-/.](?<day>[0-9]{1,2})[-/.](?<year>[0-9]{4})(?<ambiguous>)"
        + @"|(?<month>[a-z]{3,9})[- ](?<day>[0-9]{1,2}),?[- ](?<year>[0-9]{4})"
        + @"|(?<day>[0-9]{1,2})[- ](?<month>[a-z]{3,9}),?[- ](?<year>[0-9]{4}))";

    public static string OfDate(int days) => PgTimes.IsInfiniteDate(days) ? OfInfinity(days) : WithDate(days, "");

    public static string OfTime(long micros)
    {
        var (seconds, fraction) = Math.DivRem(micros, PgTimes.Second);
        var text = string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:00}:{seconds / 60 % 60:00}:{seconds % 60:00}");
        return fraction == 0 ? text : string.Create(CultureInfo.InvariantCulture, $"{text}.{fraction:000000}").TrimEnd('0');
    }

    /// <param name="zone">Null for a timestamp without time zone.</param>
    /// <param name="isIso">Whether it is written as in JSON: with a T, and always with the minutes of the offset.</param>
    public static string OfTimestamp(long micros, TimeZoneInfo? zone, bool isIso = false)
    {
        if (PgTimes.IsInfinite(micros))
        {
            return OfInfinity(micros);
        }

        var offset = zone is null ? 0 : PgZones.OffsetAt(micros, zone);
        return WithDate(
            PgTimes.DateOf(micros + offset),
            $"{(isIso ? 'T' : ' ')}{OfTime(PgTimes.TimeOf(micros + offset))}{(zone is null ? "" : OfOffset(offset, isIso))}");
    }

    public static string OfOffset(long offset, bool hasMinutes = false) =>
        (offset < 0 ? "-" : "+") + OfTime(Math.Abs(offset))[..(offset % PgTimes.Hour == 0 && !hasMinutes ? 2 : 5)];

    /// <summary>Reads a date, a time or a timestamp. Parts that the type lacks are ignored.</summary>
    /// <exception cref="SqlException">The text is no such value.</exception>
    public static object Parse(string text, SqlType type, PgContext context)
    {
        var plain = text.Trim();
        var zone = context.Session.Zone;
        if (Special(plain.ToLowerInvariant(), type, context) is { } special)
        {
            return special;
        }

        var parts = Timestamp().Match(plain);
        parts = type == SqlType.Time && !parts.Success ? Time().Match(plain) : parts;
        if (!parts.Success || (type == SqlType.Time && !parts.Groups["hour"].Success))
        {
            throw Invalid(text, type);
        }

        var hour = Number(parts, "hour");
        var half = parts.Groups["half"].Value.ToLowerInvariant();
        var second = parts.Groups["second"].Success ? double.Parse(parts.Groups["second"].ValueSpan, CultureInfo.InvariantCulture) : 0;
        var hourOfDay = half switch { "" => hour, "p" => (hour % 12) + 12, _ => hour % 12 };
        var time = (hourOfDay * PgTimes.Hour) + (Number(parts, "minute") * PgTimes.Minute) + (long)Math.Round(second * PgTimes.Second);
        if (time > PgTimes.Day || Number(parts, "minute") > 59 || second >= 61 || (half.Length > 0 && hour > 12)
            || (parts.Groups["year"].Success && Number(parts, "year") == 0))
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, $"\"{text}\" names a date or time that does not exist");
        }

        zone = parts.Groups["zone"].Success ? ZoneOf(parts.Groups["zone"].Value, text, type) : zone;
        if (type == SqlType.Time)
        {
            return PgTimes.Time(time);
        }

        var month = char.IsAsciiDigit(parts.Groups["month"].Value[0]) ? Number(parts, "month") : MonthOf(parts.Groups["month"].Value);
        var year = parts.Groups["bc"].Success ? 1 - Number(parts, "year") : Number(parts, "year");
        var day = Number(parts, "day");
        if (parts.Groups["ambiguous"].Success && context.Session.Styles.IsDayFirst)
        {
            (day, month) = (month, day);
        }

        if (month < 0)
        {
            throw Invalid(text, type);
        }

        var days = PgTimes.DateOf(year, month, day);
        var local = (days * PgTimes.Day) + time;
        if (type != PgTypes.TimestampTz)
        {
            return type == SqlType.Date ? days : PgTimes.Timestamp(local);
        }

        var east = parts.Groups["east"].Captures.Zip([PgTimes.Hour, PgTimes.Minute, PgTimes.Second])
            .Sum(part => int.Parse(part.First.ValueSpan, CultureInfo.InvariantCulture) * part.Second);
        return east >= 16 * PgTimes.Hour ? throw SqlError.Of("22009", $"the offset in \"{text}\" is 16 hours or more from UTC")
            : PgTimes.Timestamp(parts.Groups["sign"].Value switch { "+" => local - east, "-" => local + east, _ => PgZones.ToUtc(local, zone) });
    }

    /// <summary>The number of the month with this English name or its first three letters; -1 if there is none.</summary>
    public static int MonthOf(string name)
    {
        var index = Array.FindIndex(
            DateTimeFormatInfo.InvariantInfo.MonthNames,
            month => month.StartsWith(name, StringComparison.OrdinalIgnoreCase) && (name.Length == 3 || name.Length == month.Length));
        return index < 0 ? -1 : index + 1;
    }

    private static string OfInfinity(long value) => value > 0 ? "infinity" : "-infinity";

    private static TimeZoneInfo ZoneOf(string name, string text, SqlType type)
    {
        try
        {
            return PgZones.OfTime(name);
        }
        catch (SqlException) when (!name.Contains('/', StringComparison.Ordinal))
        {
            throw Invalid(text, type);
        }
    }

    private static object? Special(string word, SqlType type, PgContext context)
    {
        if (word is not ("now" or "today" or "tomorrow" or "yesterday" or "epoch" or "infinity" or "+infinity" or "-infinity")
            || (type == SqlType.Time && word != "now"))
        {
            return null;
        }

        var isFixed = word is "epoch" or "infinity" or "+infinity" or "-infinity";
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
        return type == SqlType.Date ? PgTimes.DateOf(local)
            : type == SqlType.Time ? PgTimes.Time(PgTimes.TimeOf(local))
            : type == SqlType.Timestamp || word == "epoch" ? PgTimes.Timestamp(local)
            : PgTimes.Timestamp(word == "now" ? now : PgZones.ToUtc(local, context.Session.Zone));
    }

    private static string WithDate(int days, string time)
    {
        var (year, month, day) = PgTimes.PartsOf(days);
        return string.Create(CultureInfo.InvariantCulture, $"{(year > 0 ? year : 1 - year):0000}-{month:00}-{day:00}{time}{(year > 0 ? "" : " BC")}");
    }

    private static int Number(Match parts, string name) =>
        parts.Groups[name].Success ? int.Parse(parts.Groups[name].ValueSpan, CultureInfo.InvariantCulture) : 0;

    private static SqlException Invalid(string text, SqlType type) => SqlError.Of(
        SqlError.InvalidDatetimeFormat,
        $"invalid input syntax for type {(type == PgTypes.TimestampTz ? PgTypes.Display(type) : PgTypes.NameOf(type))}: \"{text}\"");

    [GeneratedRegex($@"^{Calendar}(?:\s+(?<bc>bc))?(?:(?:t|\s+){Clock})?{Zone}(?:\s+(?:(?<bc>bc)|ad))?$", RegexOptions.IgnoreCase)]
    private static partial Regex Timestamp();

    [GeneratedRegex($"^{Clock}{Zone}$", RegexOptions.IgnoreCase)]
    private static partial Regex Time();
}

using Milena.Sql.Functions;

namespace Milena.Sql.Postgres.Functions;

/// <summary>Extracts fields of times and intervals, and truncates them to a field.</summary>
internal static class PgTimeFields
{
    private static readonly Cache<string> Units = new(Interval.NormalizeUnit);

    /// <returns>Null for an infinite time.</returns>
    public static decimal? Extract(string field, object value, SqlType type, TimeZoneInfo zone)
    {
        var unit = Units.Get(field);
        if (value is Interval span)
        {
            return ExtractTimeField(unit, span.Micros)
                ?? ExtractIntervalField(unit, span) ?? throw CreateInvalidUnitError(field, type);
        }

        var micros = type == SqlType.Date ? PgTimes.MicrosOfDate((int)value) : PgTimes.MicrosOf(value);
        if (PgTimes.IsInfinite(micros))
        {
            if (unit is "epoch" or "year" or "isoyear" or "decade" or "century" or "millennium")
            {
                throw SqlError.Of(SqlError.FeatureNotSupported, $"the {unit} of an infinite time is not supported");
            }

            return null;
        }

        return ExtractFromFiniteTime(unit, micros, type, zone) ?? throw CreateInvalidUnitError(field, type);
    }

    /// <param name="zone">Null for a timestamp without time zone.</param>
    public static object Truncate(string field, object timestamp, TimeZoneInfo? zone)
    {
        var unit = Units.Get(field);
        var micros = PgTimes.MicrosOf(timestamp);
        if (PgTimes.IsInfinite(micros))
        {
            return timestamp;
        }

        // Units below a day keep the UTC offset, so that the repeated hour at the end of DST remains two distinct
        // hours.
        var local = zone is null ? micros : PgZones.ToLocal(micros, zone);
        if (GetMicrosPerUnit(unit) is { } size)
        {
            return PgTimes.BoxTimestamp(micros - PgTimes.Modulo(local, size));
        }

        var days = PgTimes.DateOf(local);
        var (year, month, _) = PgTimes.SplitDate(days);
        local = PgTimes.Day * unit switch
        {
            "day" => days,
            // Weeks start on Monday, but WeekdayOf counts from Sunday.
            "week" => days - ((PgTimes.WeekdayOf(days) + 6) % 7),
            "month" => PgTimes.DateOf(year, month, 1),
            "quarter" => PgTimes.DateOf(year, month - ((month - 1) % 3), 1),
            "year" => PgTimes.DateOf(year, 1, 1),
            "decade" => PgTimes.DateOf(year - PgTimes.Modulo(year, 10), 1, 1),
            "century" => PgTimes.DateOf(year - PgTimes.Modulo(year - 1, 100), 1, 1),
            "millennium" => PgTimes.DateOf(year - PgTimes.Modulo(year - 1, 1000), 1, 1),
            _ => throw CreateInvalidUnitError(field, zone is null ? SqlType.Timestamp : PgTypes.TimestampTz),
        };
        return PgTimes.BoxTimestamp(zone is null ? local : PgZones.ToUtc(local, zone));
    }

    public static Interval Truncate(string field, Interval span)
    {
        var unit = Units.Get(field);
        if (GetMicrosPerUnit(unit) is { } size)
        {
            return span with { Micros = span.Micros - (span.Micros % size) };
        }

        if (unit == "day")
        {
            return span with { Micros = 0 };
        }

        var monthsPerUnit = unit switch
        {
            "month" => 1,
            "quarter" => 3,
            "year" => 12,
            "decade" => 120,
            "century" => 1200,
            "millennium" => 12_000,
            _ => throw CreateInvalidUnitError(field, PgTypes.Interval),
        };
        return new Interval(span.Months - (span.Months % monthsPerUnit), 0, 0);
    }

    /// <returns>Null if the type has no such field.</returns>
    private static decimal? ExtractFromFiniteTime(string unit, long micros, SqlType type, TimeZoneInfo zone)
    {
        var hasZone = type == PgTypes.TimestampTz;
        var offset = hasZone ? PgZones.OffsetAt(micros, zone) : 0;
        var local = micros + offset;
        return unit switch
        {
            "epoch" when type == SqlType.Date => micros / PgTimes.Second,
            "epoch" => micros * 0.000001m,
            "timezone" or "timezone_hour" or "timezone_minute" when !hasZone => null,
            "timezone" => offset / PgTimes.Second,
            "timezone_hour" => offset / PgTimes.Hour,
            "timezone_minute" => offset % PgTimes.Hour / PgTimes.Minute,
            _ when type == SqlType.Time => ExtractTimeField(unit, micros),
            _ when type == SqlType.Date => ExtractDateField(unit, PgTimes.DateOf(local)),
            _ => ExtractTimeField(unit, PgTimes.TimeOf(local)) ?? ExtractDateField(unit, PgTimes.DateOf(local)),
        };
    }

    private static long? GetMicrosPerUnit(string unit) => unit switch
    {
        "microsecond" => 1,
        "millisecond" => 1000,
        "second" => PgTimes.Second,
        "minute" => PgTimes.Minute,
        "hour" => PgTimes.Hour,
        _ => null,
    };

    private static decimal? ExtractTimeField(string unit, long micros) => unit switch
    {
        "microsecond" => micros % PgTimes.Minute,
        "millisecond" => micros % PgTimes.Minute * 0.001m,
        "second" => micros % PgTimes.Minute * 0.000001m,
        "minute" => micros / PgTimes.Minute % 60,
        "hour" => micros / PgTimes.Hour,
        _ => null,
    };

    private static decimal? ExtractDateField(string unit, int days)
    {
        // There is no year, century or millennium 0.
        static int GetPeriodNumber(int year, int size) => year > 0 ? (year + size - 1) / size : -((size - year) / size);
        var (year, month, day) = PgTimes.SplitDate(days);
        return unit switch
        {
            "day" => day,
            "month" => month,
            "quarter" => (month + 2) / 3,
            "year" => GetPeriodNumber(year, 1),
            "decade" => (year - PgTimes.Modulo(year, 10)) / 10,
            "century" => GetPeriodNumber(year, 100),
            "millennium" => GetPeriodNumber(year, 1000),
            "dow" => PgTimes.WeekdayOf(days),
            "isodow" => ((PgTimes.WeekdayOf(days) + 6) % 7) + 1,
            "doy" => days - PgTimes.DateOf(year, 1, 1) + 1,
            "week" => PgTimes.GetIsoWeek(days).Week,
            "isoyear" => GetPeriodNumber(PgTimes.GetIsoWeek(days).Year, 1),
            _ => null,
        };
    }

    private static decimal? ExtractIntervalField(string unit, Interval span) => unit switch
    {
        "day" => span.Days,
        "month" => span.Months % 12,
        "quarter" => (span.Months % 12 / 3) + 1,
        "year" => span.Months / 12,
        "decade" => span.Months / 120,
        "century" => span.Months / 1200,
        "millennium" => span.Months / 12_000,
        // As in PostgreSQL, a year counts as 365.25 days and a month as 30 days.
        "epoch" =>
            (((span.Months / 12 * 365.25m) + (span.Months % 12 * 30) + span.Days) * 86_400) + (span.Micros * 0.000001m),
        _ => null,
    };

    private static SqlException CreateInvalidUnitError(string field, SqlType type)
    {
        var unit = Units.Get(field);
        var isKnownUnit = GetMicrosPerUnit(unit) is not null
            || ExtractDateField(unit, 0) is not null
            || unit.StartsWith("timezone", StringComparison.Ordinal);
        if (isKnownUnit)
        {
            return SqlError.Of(
                SqlError.FeatureNotSupported, $"unit \"{field}\" not supported for type {PgTypes.Display(type)}");
        }

        return SqlError.Of(
            SqlError.InvalidParameterValue, $"unit \"{field}\" not recognized for type {PgTypes.Display(type)}");
    }
}

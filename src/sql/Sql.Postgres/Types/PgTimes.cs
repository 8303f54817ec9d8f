namespace Milena.Sql.Postgres.Types;

/// <summary>A time or timestamp with a fractional number of milliseconds.</summary>
internal sealed record PreciseTime(long Micros) : ExtendedValue
{
    public override int CompareTo(object other) => Micros.CompareTo(PgTimes.MicrosOf(other));
}

/// <summary>Calendar arithmetic for the PostgreSQL dialect, with microsecond precision.</summary>
/// <remarks>
/// A value that is a whole number of milliseconds is boxed as in records: an int for a time and a long for a timestamp.
/// Any other value is a <see cref="PreciseTime"/>. Columns therefore need no conversion, and each value has exactly one
/// representation. A date is an int of days since 1970. MaxValue and MinValue represent infinity and -infinity. Years
/// are astronomical: year 0 is 1 BC.
/// </remarks>
internal static class PgTimes
{
    // Durations in microseconds.
    public const long Second = 1_000_000;
    public const long Minute = 60 * Second;
    public const long Hour = 60 * Minute;
    public const long Day = 24 * Hour;

    /// <summary>
    /// The supported date range, in days since 1970: from 24 November 4714 BC, as in PostgreSQL, to about the year
    /// 294,000.
    /// </summary>
    private const long FirstDay = -2_440_588, LastDay = 106_660_000;

    private const long MaxTimestampMs = LastDay * (Day / 1000);

    /// <summary>
    /// The Gregorian calendar repeats every 400 years (an "era"). A year outside .NET's range is handled by shifting it
    /// by whole eras.
    /// </summary>
    private const int EraYears = 400, EraDays = 146_097;

    /// <summary>The microseconds of a timestamp since 1970, or of a time since midnight.</summary>
    public static long MicrosOf(object value) => value switch
    {
        PreciseTime precise => precise.Micros,
        int ms => ms * 1000L,
        long ms when IsInfinite(ms) => ms,
        _ => ConvertTimestampToMicros((long)value),
    };

    public static object BoxTimestamp(long micros) => IsInfinite(micros) ? micros : BoxTimestamp((Int128)micros);

    public static object BoxTime(long micros) => micros % 1000 == 0 ? (int)(micros / 1000) : new PreciseTime(micros);

    public static object Timestamp(DateTimeOffset time) =>
        BoxTimestamp((time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);

    public static bool IsInfinite(long micros) => micros is long.MaxValue or long.MinValue;

    public static bool IsInfiniteDate(int days) => days is int.MaxValue or int.MinValue;

    /// <summary>Returns midnight at the start of a date, in microseconds since 1970.</summary>
    public static long MicrosOfDate(int days) => days switch
    {
        int.MaxValue => long.MaxValue,
        int.MinValue => long.MinValue,
        _ => CheckDateRange(days) * Day,
    };

    public static int DateOf(long micros) => micros switch
    {
        long.MaxValue => int.MaxValue,
        long.MinValue => int.MinValue,
        _ => (int)((micros - TimeOf(micros)) / Day),
    };

    /// <summary>Returns the time of day, in microseconds since midnight.</summary>
    public static long TimeOf(long micros) => Modulo(micros, Day);

    public static int CheckDateRange(long days)
    {
        if (days is < FirstDay or >= LastDay)
        {
            throw CreateOutOfRangeError("date");
        }

        return (int)days;
    }

    public static long Modulo(long number, long divisor)
    {
        var remainder = number % divisor;
        return remainder < 0 ? remainder + divisor : remainder;
    }

    /// <summary>Returns the day of the week, with 0 for Sunday. Day 0 (1 January 1970) was a Thursday.</summary>
    public static int WeekdayOf(int days) => (int)Modulo(days + 4L, 7);

    public static (int Year, int Month, int Day) SplitDate(int days)
    {
        var (eras, rest) = Math.DivRem(days, EraDays);
        var (year, month, day) = new DateTime(DateTime.UnixEpoch.Ticks + (rest * TimeSpan.TicksPerDay));
        return (year + (eras * EraYears), month, day);
    }

    /// <summary>The year and week of ISO 8601. A week belongs to the year of its Thursday.</summary>
    public static (int Year, int Week) GetIsoWeek(int days)
    {
        var daysSinceMonday = (WeekdayOf(days) + 6) % 7;
        var thursday = days - daysSinceMonday + 3;
        var year = SplitDate(thursday).Year;
        return (year, ((thursday - DateOf(year, 1, 1)) / 7) + 1);
    }

    public static int GetDaysInMonth(long year, int month) =>
        DateTime.DaysInMonth(2000 + (int)Modulo(year, EraYears), month);

    /// <exception cref="SqlException">There is no such day.</exception>
    public static int DateOf(long year, int month, int day)
    {
        if (month is < 1 or > 12 || day < 1 || day > GetDaysInMonth(year, month))
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, $"the calendar has no day {year}-{month:00}-{day:00}");
        }

        var (eras, rest) = Math.DivRem(year - 2000, EraYears);
        return CheckDateRange(
            (eras * EraDays) + (new DateTime(2000 + (int)rest, month, day) - DateTime.UnixEpoch).Days);
    }

    /// <summary>
    /// Adds an interval's months, then its days, then its time. Months and days are added in local time, so they
    /// preserve the wall-clock time across daylight saving changes.
    /// </summary>
    /// <param name="zone">Null for a timestamp without time zone.</param>
    public static object Add(object timestamp, Interval interval, TimeZoneInfo? zone)
    {
        var micros = MicrosOf(timestamp);
        if (IsInfinite(micros))
        {
            return timestamp;
        }

        if (interval.Months != 0 || interval.Days != 0)
        {
            var local = zone is null ? micros : PgZones.ToLocal(micros, zone);
            var (year, month, day) = SplitDate(DateOf(local));
            var months = (year * 12L) + month - 1 + interval.Months;
            var newYear = (months - Modulo(months, 12)) / 12;
            var newMonth = (int)Modulo(months, 12) + 1;
            var newDay = Math.Min(day, GetDaysInMonth(newYear, newMonth));
            var newDate = CheckDateRange((long)DateOf(newYear, newMonth, newDay) + interval.Days);
            local = (newDate * Day) + TimeOf(local);
            micros = zone is null ? local : PgZones.ToUtc(local, zone);
        }

        return BoxTimestamp((Int128)micros + interval.Micros);
    }

    /// <summary>Rounds to the given number of fractional-second digits.</summary>
    public static long Round(long micros, int digits)
    {
        var unit = (long)Decimals.PowerOfTen(6 - digits);
        return IsInfinite(micros) ? micros : checked((long)Decimals.Divide(micros, unit, Rounding.HalfAway) * unit);
    }

    public static SqlException CreateOutOfRangeError(string type) =>
        SqlError.Of(SqlError.DatetimeFieldOverflow, $"{type} out of range");

    private static long ConvertTimestampToMicros(long ms)
    {
        if (ms is <= -MaxTimestampMs or >= MaxTimestampMs)
        {
            throw CreateOutOfRangeError("timestamp");
        }

        return ms * 1000;
    }

    private static object BoxTimestamp(Int128 micros)
    {
        if (micros < FirstDay * Day || micros >= LastDay * Day)
        {
            throw CreateOutOfRangeError("timestamp");
        }

        var (ms, remainder) = Math.DivRem((long)micros, 1000);
        return remainder == 0 ? ms : new PreciseTime((long)micros);
    }
}

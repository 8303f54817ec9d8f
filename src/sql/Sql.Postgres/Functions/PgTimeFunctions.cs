namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's functions of dates, times and intervals.</summary>
internal static class PgTimeFunctions
{
    /// <summary>
    /// Approximately the largest number of seconds that a <see cref="long"/> can hold as microseconds.
    /// </summary>
    private const double MaxEpochSeconds = 9.2e12;

    public static void AddTo(PgFunctions functions)
    {
        AddFieldExtraction(functions);
        AddTimestampFunctions(functions);
        AddConversions(functions);
        AddConstructors(functions);
    }

    private static void AddFieldExtraction(PgFunctions functions)
    {
        foreach (var type in new[] { "timestamptz", "timestamp", "date", "time", "interval" })
        {
            functions.Define($"extract(text, {type}) numeric", (call, values) =>
                PgTimeFields.Extract((string)values[0]!, values[1]!, call.Types[1], call.Zone));
        }

        foreach (var type in new[] { "timestamptz", "timestamp", "time", "interval" })
        {
            functions.Define(
                $"date_part(text, {type}) float8",
                (call, values) => ExtractAsDouble((string)values[0]!, values[1]!, call.Types[1], call.Zone));
        }

        functions.Define(
            "date_part(text, date) float8",
            (call, values) => ExtractAsDouble(
                (string)values[0]!,
                PgTimes.BoxTimestamp(PgTimes.MicrosOfDate((int)values[1]!)),
                SqlType.Timestamp,
                call.Zone));
    }

    private static void AddTimestampFunctions(PgFunctions functions)
    {
        foreach (var type in new[] { "timestamptz", "timestamp" })
        {
            TimeZoneInfo? GetZone(PgCall call) => type == "timestamp" ? null : call.Zone;
            long ToLocalMicros(PgCall call, object? time) =>
                GetZone(call) is { } zone ? PgZones.ToLocal(PgTimes.MicrosOf(time!), zone) : PgTimes.MicrosOf(time!);
            functions.Define(
                $"date_trunc(text, {type}) {type}",
                (call, values) => PgTimeFields.Truncate((string)values[0]!, values[1]!, GetZone(call)));
            functions.Add<Interval, object, object>($"date_bin(interval, {type}, {type}) {type}", ComputeDateBin);
            functions.Define(
                $"age({type}, {type}) interval",
                (call, values) => ComputeAge(ToLocalMicros(call, values[0]), ToLocalMicros(call, values[1])));
            functions.Define($"age({type}) interval", (call, values) =>
                ComputeAge(
                    PgTimes.DateOf(PgSessionFunctions.GetLocalTransactionStart(call)) * PgTimes.Day,
                    ToLocalMicros(call, values[0])));
            functions.Add($"isfinite({type}) bool", (object time) => !PgTimes.IsInfinite(PgTimes.MicrosOf(time)));
            functions.Define($"to_char({type}, text) text", (call, values) =>
                PgTimePattern.Format(PgTimes.MicrosOf(values[0]!), GetZone(call), (string)values[1]!));
        }

        functions.Add("isfinite(date) bool", (int date) => !PgTimes.IsInfiniteDate(date));
        functions.Add("date_trunc(text, timestamptz, text) timestamptz", (string field, object time, string zone) =>
            PgTimeFields.Truncate(field, time, PgZones.FindPreferringAbbreviation(zone)));
        functions.Add(
            "date_trunc(text, interval) interval", (string field, Interval span) => PgTimeFields.Truncate(field, span));
    }

    private static void AddConversions(PgFunctions functions)
    {
        functions.Add("timezone(text, timestamptz) timestamp", (string zone, object time) =>
            PgTimes.BoxTimestamp(PgZones.ToLocal(PgTimes.MicrosOf(time), PgZones.FindPreferringAbbreviation(zone))));
        functions.Add("timezone(text, timestamp) timestamptz", (string zone, object time) =>
            PgTimes.BoxTimestamp(PgZones.ToUtc(PgTimes.MicrosOf(time), PgZones.FindPreferringAbbreviation(zone))));
        functions.Add(
            "timezone(interval, timestamptz) timestamp",
            (Interval offset, object time) => PgTimes.Add(time, CheckUtcOffset(offset), zone: null));
        functions.Add(
            "timezone(interval, timestamp) timestamptz",
            (Interval offset, object time) => PgTimes.Add(time, -CheckUtcOffset(offset), zone: null));
        functions.Add(
            "to_char(interval, text) text", (Interval span, string pattern) => PgTimePattern.Format(span, pattern));
        functions.Add<double>("to_timestamp(float8) timestamptz", ConvertEpochSeconds);
        functions.Define("to_timestamp(text, text) timestamptz", (call, values) =>
        {
            var (local, offset) = PgTimePattern.Parse((string)values[0]!, (string)values[1]!);
            return PgTimes.BoxTimestamp(offset is null ? PgZones.ToUtc(local, call.Zone) : local - offset.Value);
        });
        functions.Add(
            "to_date(text, text) date",
            (string text, string pattern) => PgTimes.DateOf(PgTimePattern.Parse(text, pattern).Local));
    }

    private static void AddConstructors(PgFunctions functions)
    {
        functions.Define("make_date(int4, int4, int4) date", (_, values) => MakeDate(values));
        functions.Define("make_time(int4, int4, float8) time", (_, values) => PgTimes.BoxTime(MakeTime(values)));

        // Year, month, day, hour, minute, second.
        const string Parts = "int4, int4, int4, int4, int4, float8";
        functions.Define(
            $"make_timestamp({Parts}) timestamp", (_, values) => PgTimes.BoxTimestamp(MakeLocalTimestamp(values)));
        functions.Define(
            $"make_timestamptz({Parts}) timestamptz",
            (call, values) => PgTimes.BoxTimestamp(PgZones.ToUtc(MakeLocalTimestamp(values), call.Zone)));
        functions.Define(
            $"make_timestamptz({Parts}, text) timestamptz",
            (call, values) => PgText.Parse(
                $"{PgTimeTexts.FormatTimestamp(MakeLocalTimestamp(values), null)} {values[6]}",
                PgTypes.TimestampTz,
                call.Context));
        functions.Define($"make_interval(int4, {Parts}) interval", (_, values) => MakeInterval(values));
    }

    /// <param name="parts">Years, months, weeks, days, hours, minutes and seconds.</param>
    private static Interval MakeInterval(object?[] parts)
    {
        checked
        {
            var months = ((int)parts[0]! * 12) + (int)parts[1]!;
            var days = ((int)parts[2]! * 7) + (int)parts[3]!;
            var micros = ((int)parts[4]! * PgTimes.Hour)
                + ((int)parts[5]! * PgTimes.Minute)
                + (long)Math.Round((double)parts[6]! * PgTimes.Second);
            return new Interval(months, days, micros);
        }
    }

    private static double? ExtractAsDouble(string field, object value, SqlType type, TimeZoneInfo zone) =>
        PgTimeFields.Extract(field, value, type, zone) is { } part ? PgCasts.ToDouble(part) : null;

    private static Interval CheckUtcOffset(Interval offset)
    {
        if (offset is not { Months: 0, Days: 0 })
        {
            throw SqlError.Of(SqlError.InvalidParameterValue,
                $"the offset \"{offset}\" has days or months; a time zone takes hours, minutes and seconds");
        }

        return offset;
    }

    private static object ConvertEpochSeconds(double seconds)
    {
        if (double.IsInfinity(seconds))
        {
            return PgTimes.BoxTimestamp(seconds > 0 ? long.MaxValue : long.MinValue);
        }

        if (double.IsNaN(seconds) || Math.Abs(seconds) >= MaxEpochSeconds)
        {
            throw PgTimes.CreateOutOfRangeError("timestamp");
        }

        var fractionMicros = (long)Math.Round(seconds % 1 * PgTimes.Second);
        return PgTimes.BoxTimestamp(((long)seconds * PgTimes.Second) + fractionMicros);
    }

    private static int MakeDate(object?[] parts)
    {
        var year = (int)parts[0]!;
        if (year == 0)
        {
            throw PgTimes.CreateOutOfRangeError("date field value");
        }

        // The argument -1 means 1 BC, which is the astronomical year 0.
        var astronomicalYear = year < 0 ? year + 1 : year;
        return PgTimes.DateOf(astronomicalYear, (int)parts[1]!, (int)parts[2]!);
    }

    private static long MakeTime(object?[] parts)
    {
        if (parts is [int hour and >= 0 and <= 24, int minute and >= 0 and < 60, double second and >= 0 and <= 60])
        {
            var micros = (hour * PgTimes.Hour) + (minute * PgTimes.Minute) + (long)Math.Round(second * PgTimes.Second);
            if (micros <= PgTimes.Day)
            {
                return micros;
            }
        }

        throw PgTimes.CreateOutOfRangeError("time field value");
    }

    private static long MakeLocalTimestamp(object?[] parts) => (MakeDate(parts) * PgTimes.Day) + MakeTime(parts[3..6]);

    private static object ComputeDateBin(Interval stride, object time, object origin)
    {
        if (stride.Months != 0)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                "date_bin needs a stride of fixed length; for months and years use date_trunc");
        }

        if (stride.Span <= 0)
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, "date_bin needs a positive stride");
        }

        var size = checked((long)stride.Span);
        var micros = PgTimes.MicrosOf(time);
        var start = PgTimes.MicrosOf(origin);
        if (PgTimes.IsInfinite(micros))
        {
            return time;
        }

        if (PgTimes.IsInfinite(start))
        {
            throw PgTimes.CreateOutOfRangeError("origin");
        }

        return PgTimes.BoxTimestamp(checked(micros - PgTimes.Modulo(micros - start, size)));
    }

    /// <summary>
    /// Subtracts two timestamps field by field. If the days come out negative, one month is borrowed, with the length
    /// of the earlier timestamp's month.
    /// </summary>
    private static Interval ComputeAge(long later, long earlier)
    {
        if (PgTimes.IsInfinite(later) || PgTimes.IsInfinite(earlier))
        {
            throw PgTimes.CreateOutOfRangeError("timestamp");
        }

        if (later < earlier)
        {
            return -ComputeAge(later: earlier, earlier: later);
        }

        var to = PgTimes.SplitDate(PgTimes.DateOf(later));
        var from = PgTimes.SplitDate(PgTimes.DateOf(earlier));
        var micros = PgTimes.TimeOf(later) - PgTimes.TimeOf(earlier);
        var days = to.Day - from.Day;
        var months = ((to.Year - from.Year) * 12) + to.Month - from.Month;
        if (micros < 0)
        {
            days--;
        }

        if (days < 0)
        {
            months--;
            days += PgTimes.GetDaysInMonth(from.Year, from.Month);
        }

        return new Interval(months, days, PgTimes.TimeOf(micros));
    }
}

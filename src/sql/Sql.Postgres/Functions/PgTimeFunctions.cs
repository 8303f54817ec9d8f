namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's functions of dates, times and intervals.</summary>
internal static class PgTimeFunctions
{
    public static void AddTo(PgFunctions all)
    {
        foreach (var type in new[] { "timestamptz", "timestamp", "date", "time", "interval" })
        {
            all.Define($"extract(text, {type}) numeric", (call, values) =>
                PgTimeFields.Extract((string)values[0]!, values[1]!, call.Types[1], call.Zone));
        }

        foreach (var type in new[] { "timestamptz", "timestamp", "time", "interval" })
        {
            all.Define($"date_part(text, {type}) float8", (call, values) => Part((string)values[0]!, values[1]!, call.Types[1], call.Zone));
        }

        all.Define(
            "date_part(text, date) float8",
            (call, values) => Part((string)values[0]!, PgTimes.Timestamp(PgTimes.MicrosOfDate((int)values[1]!)), SqlType.Timestamp, call.Zone));
        foreach (var type in new[] { "timestamptz", "timestamp" })
        {
            TimeZoneInfo? ZoneOf(PgCall call) => type == "timestamp" ? null : call.Zone;
            long Local(PgCall call, object? time) =>
                ZoneOf(call) is { } zone ? PgZones.ToLocal(PgTimes.MicrosOf(time!), zone) : PgTimes.MicrosOf(time!);
            all.Define($"date_trunc(text, {type}) {type}", (call, values) => PgTimeFields.Truncate((string)values[0]!, values[1]!, ZoneOf(call)));
            all.Add<Interval, object, object>($"date_bin(interval, {type}, {type}) {type}", Bin);
            all.Define($"age({type}, {type}) interval", (call, values) => Age(Local(call, values[0]), Local(call, values[1])));
            all.Define($"age({type}) interval", (call, values) =>
                Age(PgTimes.DateOf(PgSessionFunctions.Local(call)) * PgTimes.Day, Local(call, values[0])));
            all.Add($"isfinite({type}) bool", (object time) => !PgTimes.IsInfinite(PgTimes.MicrosOf(time)));
            all.Define($"to_char({type}, text) text", (call, values) =>
                PgTimePattern.Format(PgTimes.MicrosOf(values[0]!), ZoneOf(call), (string)values[1]!));
        }

        all.Add("isfinite(date) bool", (int date) => !PgTimes.IsInfiniteDate(date));
        all.Add("date_trunc(text, timestamptz, text) timestamptz", (string field, object time, string zone) =>
            PgTimeFields.Truncate(field, time, PgZones.OfTime(zone)));
        all.Add("date_trunc(text, interval) interval", (string field, Interval span) => PgTimeFields.Truncate(field, span));
        all.Add("timezone(text, timestamptz) timestamp", (string zone, object time) =>
            PgTimes.Timestamp(PgZones.ToLocal(PgTimes.MicrosOf(time), PgZones.OfTime(zone))));
        all.Add("timezone(text, timestamp) timestamptz", (string zone, object time) =>
            PgTimes.Timestamp(PgZones.ToUtc(PgTimes.MicrosOf(time), PgZones.OfTime(zone))));
        all.Add("timezone(interval, timestamptz) timestamp", (Interval east, object time) => PgTimes.Add(time, Offset(east), null));
        all.Add("timezone(interval, timestamp) timestamptz", (Interval east, object time) => PgTimes.Add(time, -Offset(east), null));
        all.Add("to_char(interval, text) text", (Interval span, string pattern) => PgTimePattern.Format(span, pattern));
        all.Add<double>("to_timestamp(float8) timestamptz", OfEpoch);
        all.Define("to_timestamp(text, text) timestamptz", (call, values) =>
        {
            var (local, offset) = PgTimePattern.Parse((string)values[0]!, (string)values[1]!);
            return PgTimes.Timestamp(offset is null ? PgZones.ToUtc(local, call.Zone) : local - offset.Value);
        });
        all.Add("to_date(text, text) date", (string text, string pattern) => PgTimes.DateOf(PgTimePattern.Parse(text, pattern).Local));
        all.Define("make_date(int4, int4, int4) date", (_, values) => DateOf(values));
        all.Define("make_time(int4, int4, float8) time", (_, values) => PgTimes.Time(TimeOf(values)));
        const string Parts = "int4, int4, int4, int4, int4, float8";
        all.Define($"make_timestamp({Parts}) timestamp", (_, values) => PgTimes.Timestamp(LocalOf(values)));
        all.Define($"make_timestamptz({Parts}) timestamptz", (call, values) => PgTimes.Timestamp(PgZones.ToUtc(LocalOf(values), call.Zone)));
        all.Define(
            $"make_timestamptz({Parts}, text) timestamptz",
            (call, values) => PgText.Parse($"{PgTimeTexts.OfTimestamp(LocalOf(values), null)} {values[6]}", PgTypes.TimestampTz, call.Context));
        all.Define($"make_interval(int4, {Parts}) interval", (_, values) => checked(new Interval(
            ((int)values[0]! * 12) + (int)values[1]!,
            ((int)values[2]! * 7) + (int)values[3]!,
            ((int)values[4]! * PgTimes.Hour) + ((int)values[5]! * PgTimes.Minute) + (long)Math.Round((double)values[6]! * PgTimes.Second))));
    }

    private static double? Part(string field, object value, SqlType type, TimeZoneInfo zone) =>
        PgTimeFields.Extract(field, value, type, zone) is { } part ? PgCasts.ToDouble(part) : null;

    private static Interval Offset(Interval east)
    {
        if (east is not { Months: 0, Days: 0 })
        {
            throw SqlError.Of(SqlError.InvalidParameterValue,
                $"the offset \"{east}\" has days or months; a time zone takes hours, minutes and seconds");
        }

        return east;
    }

    private static object OfEpoch(double seconds) => double.IsInfinity(seconds) ? PgTimes.Timestamp(seconds > 0 ? long.MaxValue : long.MinValue)
        : Math.Abs(seconds) < 9.2e12 ? PgTimes.Timestamp(((long)seconds * PgTimes.Second) + (long)Math.Round(seconds % 1 * PgTimes.Second))
        : throw PgTimes.OutOfRange("timestamp");

    private static int DateOf(object?[] parts) => (int)parts[0]! is not 0 and var year
        ? PgTimes.DateOf(year < 0 ? year + 1 : year, (int)parts[1]!, (int)parts[2]!)
        : throw PgTimes.OutOfRange("date field value");

    private static long TimeOf(object?[] parts) =>
        parts is [int hour and >= 0 and <= 24, int minute and >= 0 and < 60, double second and >= 0 and <= 60]
            && (hour * PgTimes.Hour) + (minute * PgTimes.Minute) + (long)Math.Round(second * PgTimes.Second) is <= PgTimes.Day and var micros
                ? micros
                : throw PgTimes.OutOfRange("time field value");

    private static long LocalOf(object?[] parts) => (DateOf(parts) * PgTimes.Day) + TimeOf(parts[3..6]);

    private static object Bin(Interval stride, object time, object origin)
    {
        if (stride.Months != 0)
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "date_bin needs a stride of fixed length; for months and years use date_trunc");
        }

        var size = stride.Span > 0
            ? checked((long)stride.Span)
            : throw SqlError.Of(SqlError.DatetimeFieldOverflow, "date_bin needs a positive stride");
        var micros = PgTimes.MicrosOf(time);
        var start = PgTimes.MicrosOf(origin);
        return PgTimes.IsInfinite(micros) ? time
            : PgTimes.IsInfinite(start) ? throw PgTimes.OutOfRange("origin")
            : PgTimes.Timestamp(checked(micros - PgTimes.Modulo(micros - start, size)));
    }

    /// <summary>Subtracts field by field. Missing days are borrowed from the month of the earlier time.</summary>
    private static Interval Age(long later, long earlier)
    {
        if (PgTimes.IsInfinite(later) || PgTimes.IsInfinite(earlier))
        {
            throw PgTimes.OutOfRange("timestamp");
        }

        if (later < earlier)
        {
            return -Age(later: earlier, earlier: later);
        }

        var to = PgTimes.PartsOf(PgTimes.DateOf(later));
        var from = PgTimes.PartsOf(PgTimes.DateOf(earlier));
        var micros = PgTimes.TimeOf(later) - PgTimes.TimeOf(earlier);
        var days = to.Day - from.Day - (micros < 0 ? 1 : 0);
        var months = ((to.Year - from.Year) * 12) + to.Month - from.Month - (days < 0 ? 1 : 0);
        return new Interval(months, days < 0 ? days + PgTimes.DaysIn(from.Year, from.Month) : days, PgTimes.TimeOf(micros));
    }
}

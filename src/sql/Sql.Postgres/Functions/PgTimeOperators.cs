namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's arithmetic with dates, times and intervals.</summary>
internal static class PgTimeOperators
{
    private const int DaysPerMonth = 30;

    public static void AddTo(PgFunctions functions)
    {
        void DefineAddition(string left, string right, string result, Func<PgCall, object, object, object> add)
        {
            functions.Define($"+({left}, {right}) {result}", (call, values) => add(call, values[0]!, values[1]!));
            functions.Define($"+({right}, {left}) {result}", (call, values) => add(call, values[1]!, values[0]!));
        }

        void DefineIntervalShift(string type, string result, Func<PgCall, object, Interval, object> add)
        {
            DefineAddition(type, "interval", result, (call, time, span) => add(call, time, (Interval)span));
            functions.Define(
                $"-({type}, interval) {result}", (call, values) => add(call, values[0]!, -(Interval)values[1]!));
        }

        DefineIntervalShift("timestamptz", "timestamptz", (call, time, span) => PgTimes.Add(time, span, call.Zone));
        DefineIntervalShift("timestamp", "timestamp", (_, time, span) => PgTimes.Add(time, span, zone: null));
        DefineIntervalShift("date", "timestamp", (_, date, span) => PgTimes.Add(GetStartOfDay(date), span, zone: null));
        DefineIntervalShift(
            "time",
            "time",
            (_, time, span) => PgTimes.BoxTime(PgTimes.TimeOf(PgTimes.MicrosOf(time) + (span.Micros % PgTimes.Day))));
        DefineAddition("date", "int4", "date", (_, date, days) => AddDays((int)date, (int)days));
        DefineAddition(
            "date",
            "time",
            "timestamp",
            (_, date, time) => PgTimes.Add(GetStartOfDay(date), new Interval(0, 0, PgTimes.MicrosOf(time)), null));
        functions.Add("-(date, int4) date", (int date, int days) => AddDays(date, -(long)days));
        functions.Add("-(date, date) int4", (int later, int earlier) => SubtractDates(later, earlier));
        functions.Add<object, object>("-(timestamptz, timestamptz) interval", SubtractTimestamps);
        functions.Add<object, object>("-(timestamp, timestamp) interval", SubtractTimestamps);
        functions.Add(
            "-(time, time) interval",
            (object later, object earlier) => new Interval(0, 0, PgTimes.MicrosOf(later) - PgTimes.MicrosOf(earlier)));
        functions.Add("+(interval, interval) interval", (Interval left, Interval right) => left + right);
        functions.Add("-(interval, interval) interval", (Interval left, Interval right) => left - right);
        functions.Add("-(interval) interval", (Interval span) => -span);
        functions.Add("*(interval, float8) interval", (Interval span, double factor) => span.Times(factor));
        functions.Add("*(float8, interval) interval", (double factor, Interval span) => span.Times(factor));
        functions.Add("/(interval, float8) interval", (Interval span, double divisor) => span.DividedBy(divisor));
        functions.Add("justify_hours(interval) interval", (Interval span) =>
            JustifyInterval(span with { Months = 0 }, carryIntoMonths: false) with { Months = span.Months });
        functions.Add("justify_days(interval) interval", (Interval span) =>
            JustifyInterval(span with { Micros = 0 }, carryIntoMonths: true) with { Micros = span.Micros });
        functions.Add(
            "justify_interval(interval) interval", (Interval span) => JustifyInterval(span, carryIntoMonths: true));
    }

    private static object GetStartOfDay(object date) => PgTimes.BoxTimestamp(PgTimes.MicrosOfDate((int)date));

    private static int AddDays(int date, long days) =>
        PgTimes.IsInfiniteDate(date) ? date : PgTimes.CheckDateRange(date + days);

    private static int SubtractDates(int later, int earlier)
    {
        if (PgTimes.IsInfiniteDate(later) || PgTimes.IsInfiniteDate(earlier))
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, "cannot subtract infinite dates");
        }

        return later - earlier;
    }

    private static Interval SubtractTimestamps(object later, object earlier)
    {
        var to = PgTimes.MicrosOf(later);
        var from = PgTimes.MicrosOf(earlier);
        if (PgTimes.IsInfinite(to) || PgTimes.IsInfinite(from))
        {
            throw SqlError.Of(SqlError.DatetimeFieldOverflow, "cannot subtract infinite timestamps");
        }

        return JustifyInterval(new Interval(0, 0, checked(to - from)), carryIntoMonths: false);
    }

    /// <summary>
    /// Carries each 24 hours into a day and, with <paramref name="carryIntoMonths"/>, each 30 days into a month.
    /// </summary>
    private static Interval JustifyInterval(Interval span, bool carryIntoMonths)
    {
        var (days, micros) = Int128.DivRem(span.Span, PgTimes.Day);
        if (carryIntoMonths)
        {
            return checked(new Interval((int)(days / DaysPerMonth), (int)(days % DaysPerMonth), (long)micros));
        }

        return checked(new Interval(0, (int)days, (long)micros));
    }
}

using System.Buffers;
using System.Collections.Frozen;
using System.Numerics;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.PullQueries;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Postgres.Views;

/// <summary>Supplies the PostgreSQL dialect's types and functions to the planner of materialized views.</summary>
internal sealed class PgViews(PgContext context) : IViewDialect
{
    private const long MsPerHour = 3_600_000;

    /// <summary>
    /// An upper bound for the difference between two time zones, and for the length of a day with a DST change.
    /// </summary>
    private const long ZoneMarginMs = 26 * MsPerHour;

    private static readonly FrozenSet<string> VolatileFunctions = ("NOW TRANSACTION_TIMESTAMP STATEMENT_TIMESTAMP CLOCK_TIMESTAMP TIMEOFDAY LOCALTIME "
        + "LOCALTIMESTAMP GEN_RANDOM_UUID USER SESSION_USER SYSTEM_USER SET_CONFIG VERSION").Split(' ').ToFrozenSet();

    private static readonly string[] VolatilePrefixes =
        ["CURRENT_", "PG_", "HAS_", "TXID_", "INET_", "TO_REG", "RANDOM"];

    public void Write(object value, IBufferWriter<byte> to, bool isKey)
    {
        // The encoding is a count followed by that many numbers. An interval in a key is normalized, so that equal
        // intervals such as '1 month' and '30 days' have equal bytes.
        long[] parts = value switch
        {
            PreciseTime time => [time.Micros],
            Interval span when isKey => [0, (long)(span.Span / PgTimes.Day), (long)(span.Span % PgTimes.Day)],
            Interval span => [span.Months, span.Days, span.Micros],
            _ => throw new InvalidOperationException($"{value.GetType()} is no SQL value."),
        };
        ValueCodec.WriteNumber(parts.Length, to);
        foreach (var part in parts)
        {
            ValueCodec.WriteNumber(part, to);
        }
    }

    public object Read(ref ReadOnlySpan<byte> from)
    {
        var partCount = ValueCodec.ReadNumber(ref from);
        if (partCount == 1)
        {
            return new PreciseTime(ValueCodec.ReadNumber(ref from));
        }

        var months = (int)ValueCodec.ReadNumber(ref from);
        var days = (int)ValueCodec.ReadNumber(ref from);
        var micros = ValueCodec.ReadNumber(ref from);
        return new Interval(months, days, micros);
    }

    public long MillisecondsOf(object time) => time switch
    {
        PreciseTime precise => (precise.Micros / 1000) + 1,
        int days => Values.DaysToMs(days),
        _ => Math.Clamp((long)time, long.MinValue / 2, long.MaxValue / 2),
    };

    public bool IsVolatile(Call call)
    {
        // With one argument, age() counts from the current date.
        if (VolatileFunctions.Contains(call.Name) || call is { Name: "AGE", Arguments.Count: 1 })
        {
            return true;
        }

        return call.Name != "PG_TYPEOF"
            && PgFunctions.All.Has(call.Name)
            && Array.Exists(VolatilePrefixes, prefix => call.Name.StartsWith(prefix, StringComparison.Ordinal));
    }

    public bool IsRelativeTime(string text) =>
        text.Trim().ToUpperInvariant() is "NOW" or "TODAY" or "TOMORROW" or "YESTERDAY";

    public (Expression Time, long EarlierMs)? FindShift(Expression expression, Scope scope)
    {
        var compiler = new PgCompiler(scope, context);
        var zoneMs = context.Session.Zone.HasSameRules(TimeZoneInfo.Utc) ? 0 : ZoneMarginMs;
        CheckRoundingCalls(expression, compiler);
        switch (expression)
        {
            case Call { Name: "DATE_BIN", Arguments: [var stride, var time, _] } when IsTimestamp(time, compiler):
                return FindConstantInterval(stride, compiler) is { } size
                    ? (time, GetMaxDurationMs(size) + zoneMs)
                    : null;
            case Call { Name: "DATE_TRUNC", Arguments: [Literal { Value: string unit }, var time] }
                when IsTimestamp(time, compiler):
                return GetMaxDurationMs(unit) is { } unitMs ? (time, unitMs + zoneMs) : null;
            case Call { Name: "GENERATE_SERIES", Arguments: [var first, _, var step] }
                when IsTimestamp(first, compiler):
                var isAscending = FindConstantInterval(step, compiler) is { } interval && interval.Span >= 0;
                return isAscending ? (first, 0) : null;
            case Cast cast when IsTimestamp(cast.Value, compiler):
                return FindCastRoundingMs(cast) is { } roundingMs ? (cast.Value, roundingMs + zoneMs) : null;
            case Binary { Operator: "+" or "-" } shift when IsTimestamp(shift.Left, compiler):
                return FindIntervalShift(shift, zoneMs, compiler);
            default:
                return null;
        }
    }

    public HopSlices? FindHopSlices(Call call, Scope scope)
    {
        var compiler = new PgCompiler(scope, context);
        if (WindowTables.FindHopArguments(call) is not var (time, slide, size) || !IsTimestamp(time, compiler))
        {
            return null;
        }

        if (FindFixedDurationMs(slide, compiler) is not { } slideMs
            || FindFixedDurationMs(size, compiler) is not { } sizeMs)
        {
            return null;
        }

        return new HopSlices(scope.Find(time), (long)BigInteger.GreatestCommonDivisor(slideMs, sizeMs));
    }

    public RunningAggregate? FindRunning(Call call, Aggregation aggregation, AggregateSlot slot)
    {
        var type = aggregation.Arguments is [var only] ? only.Type : null;
        var isAverage = call.Name == "AVG";
        return call.Name switch
        {
            "COUNT" => new RunningCount(),
            "MIN" or "BOOL_AND" or "EVERY" or "ANY_VALUE" when IsOrdered(type) => new RunningExtreme(-1, slot),
            "MAX" or "BOOL_OR" when IsOrdered(type) => new RunningExtreme(1, slot),
            "SUM" or "AVG" when type is not null && PgTypes.IsInteger(type) =>
                new RunningIntegerSum((sum, count) => FinishIntegerSum(sum, count, type, isAverage)),
            "SUM" or "AVG" when type is DecimalType => new RunningNumericSum(isAverage),
            "SUM" or "AVG" when type == SqlType.Double => new RunningFloatSum(isAverage, slot.IsAppendOnly),
            _ => null,
        };
    }

    public IEnumerable<WindowStep> PlanWindows(
        IReadOnlyList<Call> calls, IComparer<object?[]> order, Scope scope, FunctionCatalog functions, Run run) =>
        new PgWindowSteps(order, scope, context, functions, run).Plan(calls);

    /// <returns>Null unless the value is a constant interval that always lasts the same whole milliseconds.</returns>
    private long? FindFixedDurationMs(Expression value, PgCompiler compiler)
    {
        if (FindConstantInterval(value, compiler) is not { Months: 0 } interval || interval.Micros % 1000 != 0)
        {
            return null;
        }

        var hasFixedDays = interval.Days == 0 || context.Session.Zone.HasSameRules(TimeZoneInfo.Utc);
        var durationMs = GetMaxDurationMs(interval);
        return hasFixedDays && durationMs > 0 ? durationMs : null;
    }

    private static object FinishIntegerSum(Int128 sum, long count, SqlType type, bool isAverage)
    {
        if (isAverage)
        {
            return PgNumbers.Divide(Decimals.Of((BigInteger)sum, 0), count);
        }

        if (type == SqlType.Bigint)
        {
            return Decimals.Of((BigInteger)sum, 0);
        }

        return PgAggregates.NarrowToBigint(sum);
    }

    /// <returns>Null if the expression calls anything but the functions of <see cref="PgFunctions"/>.</returns>
    private static SqlType? FindType(Expression value, PgCompiler compiler)
    {
        var canCompile = value.All.OfType<Call>().All(call => PgFunctions.All.Has(call.Name));
        return canCompile ? compiler.Compile(value).Type : null;
    }

    private static bool IsTimestamp(Expression value, PgCompiler compiler) =>
        FindType(value, compiler) is { } type && PgTypes.IsTimestamp(type);

    private static Interval? FindConstantInterval(Expression value, PgCompiler compiler)
    {
        if (FindType(value, compiler) is null)
        {
            return null;
        }

        var compiled = compiler.Compile(value);
        if (!compiled.IsUntyped && compiled.Type != PgTypes.Interval)
        {
            return null;
        }

        var interval = compiler.CastTo(compiled, PgTypes.Interval);
        return interval.IsConstant ? interval.Evaluate([]) as Interval : null;
    }

    /// <summary>
    /// Evaluates each DATE_BIN and DATE_TRUNC call on a sample timestamp, so that an invalid stride or unit fails
    /// during planning rather than on every row.
    /// </summary>
    private static void CheckRoundingCalls(Expression expression, PgCompiler compiler)
    {
        foreach (var call in expression.All.OfType<Call>())
        {
            if (call is not { Name: "DATE_BIN" or "DATE_TRUNC", Arguments: [var unit, var time, ..] }
                || !IsTimestamp(time, compiler))
            {
                continue;
            }

            var sample = new Cast(new Literal("2000-01-01"), FindType(time, compiler)!);
            var sampleCall = call with { Arguments = [unit, sample, .. call.Arguments.Skip(2)] };
            if (FindType(sampleCall, compiler) is not null
                && compiler.Compile(sampleCall) is { IsConstant: true } constant)
            {
                constant.Evaluate([]);
            }
        }
    }

    /// <returns>
    /// The maximum amount by which the cast moves a timestamp earlier; null if the target type is neither a date nor a
    /// timestamp.
    /// </returns>
    private static long? FindCastRoundingMs(Cast cast)
    {
        if (cast.Type == SqlType.Date)
        {
            return Values.MsPerDay;
        }

        if (!PgTypes.IsTimestamp(cast.Type))
        {
            return null;
        }

        return cast.Modifier is null ? 0 : TimeSpan.MillisecondsPerSecond;
    }

    private static (Expression Time, long EarlierMs)? FindIntervalShift(Binary shift, long zoneMs, PgCompiler compiler)
    {
        if (shift.Right is Literal || FindConstantInterval(shift.Right, compiler) is not { } interval)
        {
            return null;
        }

        var subtracted = shift.Operator == "-" ? interval : -interval;

        // Only months and days depend on the time zone.
        var marginMs = interval is { Months: 0, Days: 0 } ? 0 : zoneMs;
        return (shift.Left, GetMaxDurationMs(subtracted) + marginMs);
    }

    private static bool IsOrdered(SqlType? type) => type is not (null or MapType or StructType or ArrayType);

    /// <summary>
    /// Returns an upper bound on how far an interval moves a time forward, given that a month has 28 to 31 days.
    /// </summary>
    private static long GetMaxDurationMs(Interval span)
    {
        var daysPerMonth = span.Months > 0 ? 31 : 28;
        var days = ((long)span.Months * daysPerMonth) + span.Days;
        var (timeMs, remainder) = Math.DivRem(span.Micros, 1000);
        if (remainder > 0)
        {
            timeMs++;
        }

        return (days * Values.MsPerDay) + timeMs;
    }

    private static long? GetMaxDurationMs(string unit) => Interval.NormalizeUnit(unit) switch
    {
        "second" or "minute" or "hour" or "day" or "week" or "month" or "year" =>
            GetMaxDurationMs(Interval.Parse($"1 {unit}")),
        "quarter" => GetMaxDurationMs(new Interval(3, 0, 0)),
        _ => null,
    };
}

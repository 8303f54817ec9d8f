using System.Buffers;
using System.Collections.Frozen;
using System.Numerics;
using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Postgres.Functions;
using Milena.Sql.PullQueries;
using Milena.Sql.Views;

namespace Milena.Sql.Postgres.Views;

/// <summary>PostgreSQL's types and functions in views.</summary>
internal sealed class PgViews(PgContext context) : IViewDialect
{
    private const long MsPerHour = 3_600_000;

    /// <summary>More than any two time zones differ, or a day with a change of the clock is long.</summary>
    private const long ZoneMs = 26 * MsPerHour;

    private static readonly FrozenSet<string> Volatile = ("NOW TRANSACTION_TIMESTAMP STATEMENT_TIMESTAMP CLOCK_TIMESTAMP TIMEOFDAY LOCALTIME "
        + "LOCALTIMESTAMP GEN_RANDOM_UUID USER SESSION_USER SYSTEM_USER SET_CONFIG VERSION").Split(' ').ToFrozenSet();

    private static readonly string[] VolatilePrefixes = ["CURRENT_", "PG_", "HAS_", "TXID_", "INET_", "TO_REG", "RANDOM"];

    public void Write(object value, IBufferWriter<byte> to, bool isKey)
    {
        long[] parts = value switch
        {
            PreciseTime time => [time.Micros],
            Interval span when isKey => [0, (long)(span.Span / PgTimes.Day), (long)(span.Span % PgTimes.Day)],
            Interval span => [span.Months, span.Days, span.Micros],
            _ => throw new InvalidOperationException($"{value.GetType()} is no SQL value."),
        };
        ValueCodec.WriteNumber(parts.Length, to);
        Array.ForEach(parts, part => ValueCodec.WriteNumber(part, to));
    }

    public object Read(ref ReadOnlySpan<byte> from) => ValueCodec.ReadNumber(ref from) == 1
        ? new PreciseTime(ValueCodec.ReadNumber(ref from))
        : new Interval((int)ValueCodec.ReadNumber(ref from), (int)ValueCodec.ReadNumber(ref from), ValueCodec.ReadNumber(ref from));

    public long MillisecondsOf(object time) => time switch
    {
        PreciseTime fine => (fine.Micros / 1000) + 1,
        int days => Values.MsOf(days),
        _ => Math.Clamp((long)time, long.MinValue / 2, long.MaxValue / 2),
    };

    public bool IsVolatile(Call call) => Volatile.Contains(call.Name) || call is { Name: "AGE", Arguments.Count: 1 }
        || (call.Name != "PG_TYPEOF" && PgFunctions.All.Has(call.Name)
            && Array.Exists(VolatilePrefixes, prefix => call.Name.StartsWith(prefix, StringComparison.Ordinal)));

    public bool IsRelativeTime(string text) => text.Trim().ToUpperInvariant() is "NOW" or "TODAY" or "TOMORROW" or "YESTERDAY";

    public (Expression Time, long EarlierMs)? FindShift(Expression expression, Scope scope)
    {
        var compiler = new PgCompiler(scope, context);
        var zoneMs = context.Session.Zone.HasSameRules(TimeZoneInfo.Utc) ? 0 : ZoneMs;
        SqlType? TypeOf(Expression value) =>
            value.All.OfType<Call>().All(call => PgFunctions.All.Has(call.Name)) ? compiler.Compile(value).Type : null;
        bool IsTime(Expression value) => TypeOf(value) is { } type && PgTypes.IsTimestamp(type);
        Interval? Constant(Expression value) => TypeOf(value) is not null && compiler.Compile(value) is var compiled
            && (compiled.IsUntyped || compiled.Type == PgTypes.Interval) && compiler.Cast(compiled, PgTypes.Interval) is { IsConstant: true } span
                ? span.Evaluate([]) as Interval
                : null;
        foreach (var call in expression.All.OfType<Call>()
            .Where(call => call is { Name: "DATE_BIN" or "DATE_TRUNC", Arguments: [_, var rounded, ..] } && IsTime(rounded)))
        {
            // A stride or unit that fails for every row fails now.
            var sample = new Cast(new Literal("2000-01-01"), TypeOf(call.Arguments[1])!);
            var tried = call with { Arguments = [call.Arguments[0], sample, .. call.Arguments.Skip(2)] };
            _ = TypeOf(tried) is not null && compiler.Compile(tried) is { IsConstant: true } constant ? constant.Evaluate([]) : null;
        }

        return expression switch
        {
            Call { Name: "DATE_BIN", Arguments: [var stride, var time, _] } when IsTime(time) && Constant(stride) is { } size =>
                (time, LongestMs(size) + zoneMs),
            Call { Name: "DATE_TRUNC", Arguments: [Literal { Value: string unit }, var time] } when IsTime(time) && LongestMs(unit) is { } unitMs =>
                (time, unitMs + zoneMs),
            Call { Name: "GENERATE_SERIES", Arguments: [var first, _, var step] } when IsTime(first) && Constant(step) is { Span: var span }
                && span >= 0 => (first, 0),
            Cast cast when IsTime(cast.Value) && (cast.Type == SqlType.Date || PgTypes.IsTimestamp(cast.Type)) =>
                (cast.Value, (cast.Type == SqlType.Date ? Values.MsPerDay : cast.Modifier is null ? 0 : 1000) + zoneMs),
            Binary { Operator: "+" or "-" } shift when IsTime(shift.Left) && shift.Right is not Literal && Constant(shift.Right) is { } by =>
                (shift.Left, LongestMs(shift.Operator == "-" ? by : -by) + (by is { Months: 0, Days: 0 } ? 0 : zoneMs)),
            _ => null,
        };
    }

    public bool IsSet(Call call) => PgFunctions.All.IsTable(call.Name);

    public Compiled CompileSet(Call call, Scope scope, FunctionCatalog functions) => new PgCompiler(scope, context, functions).Table(call);

    public RunningAggregate? FindRunning(Call call, Aggregation aggregation, AggregateSlot slot)
    {
        var type = aggregation.Arguments is [var only] ? only.Type : null;
        var isAverage = call.Name == "AVG";
        return call.Name switch
        {
            "COUNT" => new RunningCount(),
            "MIN" or "BOOL_AND" or "EVERY" or "ANY_VALUE" when IsOrdered(type) => new RunningExtreme(-1, slot),
            "MAX" or "BOOL_OR" when IsOrdered(type) => new RunningExtreme(1, slot),
            "SUM" or "AVG" when type is not null && PgTypes.IsInteger(type) => new RunningIntegerSum((sum, count) =>
                isAverage ? PgNumbers.Divide(Decimals.Of((BigInteger)sum, 0), count)
                : type == SqlType.Bigint ? Decimals.Of((BigInteger)sum, 0)
                : sum == (long)sum ? (long)sum
                : throw SqlError.Of(SqlError.NumericValueOutOfRange, "bigint out of range")),
            "SUM" or "AVG" when type is DecimalType => new RunningNumericSum(isAverage),
            "SUM" or "AVG" when type == SqlType.Double => new RunningFloatSum(isAverage, slot.IsAppendOnly),
            _ => null,
        };
    }

    public IEnumerable<WindowStep> PlanWindows(
        IReadOnlyList<Call> calls, IComparer<object?[]> order, Scope scope, FunctionCatalog functions, Run run) =>
        new PgWindowSteps(order, scope, context, functions, run).Plan(calls);

    private static bool IsOrdered(SqlType? type) => type is not (null or MapType or StructType or ArrayType);

    /// <summary>The most that an interval can move a time forward. A month has 28 to 31 days.</summary>
    private static long LongestMs(Interval span) =>
        ((((long)span.Months * (span.Months > 0 ? 31 : 28)) + span.Days) * Values.MsPerDay) + (span.Micros / 1000) + (span.Micros % 1000 > 0 ? 1 : 0);

    private static long? LongestMs(string unit) => Interval.UnitOf(unit) switch
    {
        "second" or "minute" or "hour" or "day" or "week" or "month" or "year" => LongestMs(Interval.Parse($"1 {unit}")),
        "quarter" => LongestMs(new Interval(3, 0, 0)),
        _ => null,
    };
}

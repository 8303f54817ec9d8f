using System.Collections;

namespace Milena.Sql.Postgres.Functions;

/// <summary>The functions of PostgreSQL's dialect that return sets of numbers, times and the items of arrays.</summary>
internal static class PgSets
{
    public static void AddTo(PgFunctions functions)
    {
        functions.Add("unnest(anyarray) setof anyelement", (IList items) => items.Cast<object?>());
        foreach (var hasStep in new[] { false, true })
        {
            functions.Define(
                GetSeriesSignature("int4", hasStep),
                (_, values) => GenerateIntegerSeries(values).Select(number => (object?)(int)number));
            functions.Define(
                GetSeriesSignature("int8", hasStep),
                (_, values) => GenerateIntegerSeries(values).Select(number => (object?)number));
            functions.Define(GetSeriesSignature("numeric", hasStep), (_, values) => GenerateNumericSeries(values));
        }

        functions.Define(
            "generate_series(timestamptz, timestamptz, interval) setof timestamptz",
            (call, values) => GenerateTimeSeries(values, call.Zone));
        functions.Define(
            "generate_series(timestamp, timestamp, interval) setof timestamp",
            (_, values) => GenerateTimeSeries(values, zone: null));
        functions.Define(
            "generate_subscripts(any, int4) setof int4", (call, values) => GenerateSubscripts(call, values));
        functions.Define(
            "generate_subscripts(any, int4, bool) setof int4", (call, values) => GenerateSubscripts(call, values));
        functions.Define(
            "_PG_EXPANDARRAY(anyarray) setof any",
            (_, values) =>
                ((IList)values[0]!).Cast<object?>().Select((item, index) => (object?)new[] { item, index + 1 }),
            result: types => new StructType([("x", PgTypes.ItemOf(types[0])!), ("n", SqlType.Integer)]));
    }

    private static string GetSeriesSignature(string type, bool hasStep)
    {
        var stepParameter = hasStep ? $", {type}" : "";
        return $"generate_series({type}, {type}{stepParameter}) setof {type}";
    }

    private static SqlException CreateZeroStepError() =>
        SqlError.Of(SqlError.InvalidParameterValue, "a series with the step 0 would never end");

    private static IEnumerable<long> GenerateIntegerSeries(object?[] values)
    {
        var last = PgCasts.ToInt64(values[1]!);
        var step = values.Length > 2 ? PgCasts.ToInt64(values[2]!) : 1;
        if (step == 0)
        {
            throw CreateZeroStepError();
        }

        // The counter is an Int128 so that it cannot overflow when it steps past the last value.
        for (Int128 number = PgCasts.ToInt64(values[0]!); step > 0 ? number <= last : number >= last; number += step)
        {
            yield return (long)number;
        }
    }

    private static IEnumerable<object?> GenerateNumericSeries(object?[] values)
    {
        var step = values.Length > 2 ? values[2]! : 1m;
        return GenerateSeries(values, PgNumbers.SignOf(step), number => PgNumbers.Add(number, step));
    }

    private static IEnumerable<object?> GenerateTimeSeries(object?[] values, TimeZoneInfo? zone) =>
        GenerateSeries(
            values, Int128.Sign(((Interval)values[2]!).Span), time => PgTimes.Add(time, (Interval)values[2]!, zone));

    /// <param name="values">The SQL arguments. The first two are the start and the inclusive end of the series.</param>
    /// <param name="direction">The sign of the step.</param>
    private static IEnumerable<object?> GenerateSeries(object?[] values, int direction, Func<object, object> next)
    {
        if (direction == 0)
        {
            throw CreateZeroStepError();
        }

        var first = values[0]!;
        for (var value = first; Math.Sign(Values.Compare(value, values[1]!)) != direction; value = next(value))
        {
            yield return value;
        }
    }

    private static IEnumerable<object?> GenerateSubscripts(PgCall call, object?[] values)
    {
        if (PgTypes.ItemOf(call.Types[0]) is null)
        {
            throw SqlError.Of(
                SqlError.UndefinedFunction,
                $"function generate_subscripts({PgTypes.Display(call.Types[0])}, integer) does not exist");
        }

        // Descend through the first item of each level to the requested dimension; null if there is no such dimension.
        var items = (IList?)values[0];
        for (var dimension = (int)values[1]!; dimension != 1 && items is not null; dimension--)
        {
            items = dimension > 1 && items.Count > 0 ? items[0] as List<object?> : null;
        }

        var numbers = Enumerable.Range(PgTypes.FirstIndexOf(call.Types[0]), items?.Count ?? 0).Cast<object?>();
        return values is [_, _, true] ? numbers.Reverse() : numbers;
    }
}

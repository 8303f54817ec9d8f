namespace Milena.Sql.Functions;

/// <summary>The aggregate functions of the language.</summary>
internal static class Aggregates
{
    public static IReadOnlyDictionary<string, AggregateDefinition> All { get; } = new AggregateDefinition[]
    {
        new(
            "COUNT",
            "The number of rows, with COUNT(*), or of those where a value is not null.",
            (" -> BIGINT", _ => NumberAggregates.Count()),
            ("value ANY -> BIGINT", _ => NumberAggregates.Count())),
        new(
            "SUM",
            "The sum of a column; nulls are ignored.",
            ("value INTEGER -> INTEGER", call => NumberAggregates.Sum(call.Types[0])),
            ("value BIGINT -> BIGINT", call => NumberAggregates.Sum(call.Types[0])),
            ("value DOUBLE -> DOUBLE", call => NumberAggregates.Sum(call.Types[0])),
            ("value DECIMAL -> DECIMAL", call => NumberAggregates.Sum(call.Types[0]))),
        new(
            "SUM_LIST",
            "The sum of all items of all arrays in a column; nulls are ignored.",
            ("items ARRAY<INTEGER> -> INTEGER", call => NumberAggregates.SumOfLists((ArrayType)call.Types[0])),
            ("items ARRAY<BIGINT> -> BIGINT", call => NumberAggregates.SumOfLists((ArrayType)call.Types[0])),
            ("items ARRAY<DOUBLE> -> DOUBLE", call => NumberAggregates.SumOfLists((ArrayType)call.Types[0]))),
        new(
            "AVG",
            "The average of a column; nulls are ignored.",
            ("value DOUBLE -> DOUBLE", call => NumberAggregates.Average(call.Types[0]))),
        new(
            "STDDEV_SAMPLE",
            "The standard deviation of a sample.",
            ("value DOUBLE -> DOUBLE", _ => NumberAggregates.Deviation(Math.Sqrt))),
        new(
            "STDDEV_SAMP",
            "The variance of a sample, which is the square of STDDEV_SAMPLE.",
            ("value DOUBLE -> DOUBLE", _ => NumberAggregates.Deviation(variance => variance))),
        new(
            "CORRELATION",
            "Pearson's correlation coefficient of two columns, from -1 to 1; rows with a null are ignored.",
            ("x DOUBLE, y DOUBLE -> DOUBLE", _ => NumberAggregates.Correlation())),
        new(
            "MIN",
            "The smallest value; nulls are ignored.",
            ("value ORDERED -> ORDERED", call => ValueAggregates.MinOrMax(call.Types[0], sign: -1))),
        new(
            "MAX",
            "The largest value; nulls are ignored.",
            ("value ORDERED -> ORDERED", call => ValueAggregates.MinOrMax(call.Types[0], sign: 1))),
        new(
            "EARLIEST_BY_OFFSET",
            "The first value, or the first so many as an array. Nulls are ignored, unless the last argument is FALSE.",
            ("value T -> T", call => ValueAggregates.ByOffset(call, null, ignoresNulls: true, isLatest: false)),
            ("value T, ignore_nulls BOOLEAN -> T",
                call => ValueAggregates.ByOffset(call, null, call.GetFlagArgument(1), isLatest: false)),
            ("value T, count INTEGER -> ARRAY<T>",
                call => ValueAggregates.ByOffset(call, call.GetCountArgument(1), ignoresNulls: true, isLatest: false)),
            (
                "value T, count INTEGER, ignore_nulls BOOLEAN -> ARRAY<T>",
                call => ValueAggregates.ByOffset(
                    call, call.GetCountArgument(1), call.GetFlagArgument(2), isLatest: false))),
        new(
            "LATEST_BY_OFFSET",
            "The last value, or the last so many as an array. Nulls are ignored, unless the last argument is FALSE.",
            ("value T -> T", call => ValueAggregates.ByOffset(call, null, ignoresNulls: true, isLatest: true)),
            ("value T, ignore_nulls BOOLEAN -> T",
                call => ValueAggregates.ByOffset(call, null, call.GetFlagArgument(1), isLatest: true)),
            ("value T, count INTEGER -> ARRAY<T>",
                call => ValueAggregates.ByOffset(call, call.GetCountArgument(1), ignoresNulls: true, isLatest: true)),
            (
                "value T, count INTEGER, ignore_nulls BOOLEAN -> ARRAY<T>",
                call => ValueAggregates.ByOffset(
                    call, call.GetCountArgument(1), call.GetFlagArgument(2), isLatest: true))),
        new(
            "ATTR",
            "The value that all rows have; null where they have several.",
            ("value T -> T", call => ValueAggregates.Single(call.Types[0]))),
        new(
            "COLLECT_LIST",
            "All values as an array, with nulls; at most as many as ksql.functions.collect_list.limit says.",
            ("value T -> ARRAY<T>", call => ListAggregates.Collect(call, isDistinct: false))),
        new(
            "COLLECT_SET",
            "All different values as an array, with null; at most as many as ksql.functions.collect_set.limit says.",
            ("value T -> ARRAY<T>", call => ListAggregates.Collect(call, isDistinct: true))),
        new(
            "COUNT_DISTINCT",
            "The number of different values; from some thousands on, it is an estimate with an error of about 1 %.",
            ("value ANY -> BIGINT", call => ListAggregates.CountDistinct(call.Types[0]))),
        new(
            "HISTOGRAM",
            "How often each text comes, as a map; for the first 1000 different texts.",
            ("value STRING -> MAP<STRING, BIGINT>", _ => ListAggregates.Histogram())),
        new(
            "TOPK",
            "The largest values; with more columns, structs of them. The last argument says how many.",
            ("value ORDERED, columns ANY... -> ARRAY<ORDERED>", ListAggregates.Top)),
        new(
            "TOPKDISTINCT",
            "The largest different values. The last argument says how many.",
            ("value ORDERED, count INTEGER -> ARRAY<ORDERED>", ListAggregates.TopDistinct)),
    }.ToDictionary(definition => definition.Name);
}

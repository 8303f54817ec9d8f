using System.Collections;
using Milena.Sql.Execution;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's array functions and operators. They treat arrays as one-dimensional.</summary>
internal static class PgArrayFunctions
{
    public static void AddTo(PgFunctions functions)
    {
        foreach (var (concatenate, append, prepend) in new[]
        {
            ("||", "||", "||"),
            ("array_cat", "array_append", "array_prepend"),
        })
        {
            functions.Define(
                $"{concatenate}(anyarray, anyarray) anyarray",
                (_, values) => ConcatenateArrays((IList?)values[0], (IList?)values[1]),
                takesNull: true);
            functions.Define(
                $"{append}(anyarray, anyelement) anyarray",
                (_, values) => ConcatenateArrays((IList?)values[0], values[1..]),
                takesNull: true);
            functions.Define(
                $"{prepend}(anyelement, anyarray) anyarray",
                (_, values) => ConcatenateArrays(values[..1], (IList?)values[1]),
                takesNull: true);
        }

        functions.Define(
            "@>(anyarray, anyarray) bool",
            (call, values) => !TestMembership(call, wanted: values[1], items: values[0]).Contains(false));
        functions.Define(
            "<@(anyarray, anyarray) bool",
            (call, values) => !TestMembership(call, wanted: values[0], items: values[1]).Contains(false));
        functions.Define(
            "&&(anyarray, anyarray) bool",
            (call, values) => TestMembership(call, wanted: values[1], items: values[0]).Contains(true));
        functions.Add("cardinality(anyarray) int4", (IList items) => items.Count);
        functions.Add("array_ndims(anyarray) int4", (IList items) => items.Count > 0 ? 1 : null);
        functions.Add(
            "array_length(anyarray, int4) int4",
            (IList items, int dimension) => items.Count > 0 && dimension == 1 ? items.Count : null);
        functions.Define("array_lower(anyarray, int4) int4", (call, values) =>
            values is [IList { Count: > 0 }, 1] ? PgTypes.FirstIndexOf(call.Types[0]) : null);
        functions.Define(
            "array_upper(anyarray, int4) int4",
            (call, values) => values is [IList { Count: > 0 } items, 1]
                ? PgTypes.FirstIndexOf(call.Types[0]) + items.Count - 1
                : null);
        functions.Define(
            "array_position(anyarray, anyelement) int4",
            (call, values) => FindPositions(call, values)?.FirstOrDefault(),
            takesNull: true);
        functions.Define(
            "array_position(anyarray, anyelement, int4) int4",
            (call, values) =>
                FindPositions(call, values)?.FirstOrDefault(at => values[2] is int start && (int)at! >= start),
            takesNull: true);
        functions.Define(
            "array_positions(anyarray, anyelement) int4[]",
            (call, values) => FindPositions(call, values)?.ToList(),
            takesNull: true);
        functions.Define(
            "array_remove(anyarray, anyelement) anyarray",
            (call, values) => CompareItems(call, values)?.Where(entry => !entry.IsEqual).Select(entry => entry.Item)
                .ToList(),
            takesNull: true);
        functions.Define(
            "array_replace(anyarray, anyelement, anyelement) anyarray",
            (call, values) => CompareItems(call, values)?.Select(entry => entry.IsEqual ? values[2] : entry.Item)
                .ToList(),
            takesNull: true);
        functions.Define(
            "num_nulls(any, any...) int4", (_, values) => values.Count(value => value is null), takesNull: true);
        functions.Define(
            "num_nonnulls(any, any...) int4", (_, values) => values.Count(value => value is not null), takesNull: true);
    }

    private static IEnumerable<object?>? EnumerateItems(object? array) => ((IList?)array)?.Cast<object?>();

    private static List<object?>? ConcatenateArrays(IList? left, IList? right)
    {
        PgText.CheckLength((long)(left?.Count ?? 0) + (right?.Count ?? 0));
        if (left is null && right is null)
        {
            return null;
        }

        return [.. EnumerateItems(left) ?? [], .. EnumerateItems(right) ?? []];
    }

    /// <summary>For each wanted value, returns whether it is among the items. Null never matches.</summary>
    private static IEnumerable<bool> TestMembership(PgCall call, object? wanted, object? items)
    {
        var itemSet = EnumerateKeys(items).Select(key => new SqlKey([key])).ToHashSet();
        return EnumerateKeys(wanted).Select(key => key is not null && itemSet.Contains(new SqlKey([key])));

        IEnumerable<object?> EnumerateKeys(object? array) =>
            EnumerateItems(JsonbEquality.ConvertArgument(array, call.Types[0]))!;
    }

    /// <summary>Compares each item of the first argument with the second argument.</summary>
    private static IEnumerable<(object? Item, bool IsEqual)>? CompareItems(PgCall call, object?[] values)
    {
        var wanted = ToKey(values[1]);
        return EnumerateItems(values[0])?.Select(item => (item, Values.AreEqual(ToKey(item), wanted)));

        object? ToKey(object? value) => JsonbEquality.ConvertArgument(value, call.Types[1]);
    }

    private static IEnumerable<object?>? FindPositions(PgCall call, object?[] values) =>
        CompareItems(call, values)?.Index()
            .Where(entry => entry.Item.IsEqual)
            .Select(object? (entry) => entry.Index + PgTypes.FirstIndexOf(call.Types[0]));
}

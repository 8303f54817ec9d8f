using System.Globalization;

namespace Milena.Sql.Functions;

/// <summary>Aggregate functions that collect values into arrays or maps, or count distinct values.</summary>
internal static class ListAggregates
{
    private const int MaxHistogramEntries = 1000;

    public static Aggregate Collect(AggregateCall call, bool isDistinct)
    {
        var setting = call.Settings.GetValueOrDefault($"ksql.functions.{call.Name.ToLowerInvariant()}.limit");
        var limit = int.TryParse(setting, CultureInfo.InvariantCulture, out var number) && number >= 0
            ? number
            : int.MaxValue;
        var type = new ArrayType(call.Types[0]);
        return new Aggregate(
            type,
            type,
            Initial: new List<object?>(),
            Add: AddValue,
            Remove: isDistinct ? null : RemoveLastOccurrence,
            Finish: state => state,
            Merge: (left, right) => ConcatStates(left, right, isDistinct).Take(limit).ToList());

        object? AddValue(object? state, object?[] row)
        {
            if (AsList(state).Count >= limit)
            {
                return state;
            }

            var isDuplicate = isDistinct && ContainsValue(state, row[0]);
            return isDuplicate ? state : new List<object?>([.. AsList(state), row[0]]);
        }

        static object? RemoveLastOccurrence(object? state, object?[] row)
        {
            var lastIndex = AsList(state).FindLastIndex(item => Values.AreEqual(item, row[0]));
            if (lastIndex < 0)
            {
                return state;
            }

            return AsList(state).Where((_, index) => index != lastIndex).ToList();
        }
    }

    public static Aggregate CountDistinct(SqlType type) => new(
        State: SqlType.Bytes,
        Result: SqlType.Bigint,
        Initial: Array.Empty<byte>(),
        Add: (state, row) => row[0] is null ? state : DistinctCounter.Add((byte[])state!, FormatValue(row[0]!, type)),
        Remove: null,
        Finish: state => DistinctCounter.Count((byte[])state!),
        Merge: (left, right) => DistinctCounter.Merge((byte[])left!, (byte[])right!));

    public static Aggregate Histogram()
    {
        var type = new MapType(SqlType.String, SqlType.Bigint);
        return new Aggregate(
            type,
            type,
            Initial: new Dictionary<object, object?>(),
            Add: (state, row) => AddToHistogram(state, row[0], delta: 1),
            Remove: (state, row) => AddToHistogram(state, row[0], delta: -1),
            Finish: state => state,
            Merge: MergeHistograms);
    }

    /// <summary>TOPK. With additional columns, each item is a struct of all the columns.</summary>
    public static Aggregate Top(AggregateCall call)
    {
        if (call.Types.Count < 2)
        {
            throw new SqlException("TOPK needs the number of values as its last argument.");
        }

        var count = call.GetCountArgument(call.Types.Count - 1);
        var columnCount = call.Types.Count - 1;
        if (columnCount == 1)
        {
            return CreateTopK(call.Types[0], count, item => item!, row => row[0], isDistinct: false);
        }

        static string GetFieldName(int index) => index == 0 ? "sort_col" : $"col{index - 1}";

        var fields = call.Types.Take(columnCount).Select((type, index) => (GetFieldName(index), type));
        return CreateTopK(
            new StructType([.. fields]),
            count,
            getSortKey: item => ((object?[])item!)[0]!,
            createItem: row => row[..columnCount],
            isDistinct: false);
    }

    public static Aggregate TopDistinct(AggregateCall call) =>
        CreateTopK(call.Types[0], call.GetCountArgument(1), item => item!, row => row[0], isDistinct: true);

    private static string FormatValue(object value, SqlType type) =>
        type is ArrayType or MapType or StructType ? Casts.FormatCollection(value, type) : Values.TextOf(value, type);

    private static List<object?> AsList(object? state) => (List<object?>)state!;

    private static bool ContainsValue(object? state, object? value) =>
        AsList(state).Exists(item => Values.AreEqual(item, value));

    private static IEnumerable<object?> ConcatStates(object? left, object? right, bool isDistinct)
    {
        IEnumerable<object?> added = AsList(right);
        if (isDistinct)
        {
            added = added.Where(item => !ContainsValue(left, item));
        }

        return AsList(left).Concat(added);
    }

    private static object? AddToHistogram(object? state, object? text, long delta)
    {
        if (text is null)
        {
            return state;
        }

        var counts = (Dictionary<object, object?>)state!;
        var canAddEntry = delta >= 0 && counts.Count < MaxHistogramEntries;
        if (!counts.ContainsKey(text) && !canAddEntry)
        {
            return state;
        }

        var changed = new Dictionary<object, object?>(counts);
        var count = ((long?)counts.GetValueOrDefault(text) ?? 0) + delta;
        changed[text] = count;
        if (count < 1)
        {
            changed.Remove(text);
        }

        return changed;
    }

    private static object? MergeHistograms(object? left, object? right)
    {
        var merged = left;
        foreach (var (text, count) in (Dictionary<object, object?>)right!)
        {
            merged = AddToHistogram(merged, text, (long)count!);
        }

        return merged;
    }

    private static Aggregate CreateTopK(
        SqlType itemType,
        int count,
        Func<object?, object> getSortKey,
        Func<object?[], object?> createItem,
        bool isDistinct)
    {
        var listType = new ArrayType(itemType);
        var order = Comparer<object>.Create(Values.Compare);
        return new Aggregate(
            listType,
            listType,
            Initial: new List<object?>(),
            Add: AddRow,
            Remove: null,
            Finish: state => state,
            Merge: (left, right) => KeepLargest(ConcatStates(left, right, isDistinct)));

        object? AddRow(object? state, object?[] row)
        {
            if (row[0] is null)
            {
                return state;
            }

            var isDuplicate = isDistinct && ContainsValue(state, row[0]);
            return isDuplicate ? state : KeepLargest(AsList(state).Append(createItem(row)));
        }

        List<object?> KeepLargest(IEnumerable<object?> items) =>
            [.. items.OrderByDescending(getSortKey, order).Take(count)];
    }
}

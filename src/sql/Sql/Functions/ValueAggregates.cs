namespace Milena.Sql.Functions;

/// <summary>Aggregate functions that return some of their input values, such as MIN or LATEST_BY_OFFSET.</summary>
internal static class ValueAggregates
{
    private static long _lastSequenceNumber;

    /// <param name="sign">1 for the largest, -1 for the smallest.</param>
    public static Aggregate MinOrMax(SqlType type, int sign)
    {
        return new Aggregate(
            type,
            type,
            Initial: null,
            Add: (state, row) => ChooseExtreme(state, row[0]),
            Remove: null,
            Finish: state => state,
            Merge: ChooseExtreme);

        object? ChooseExtreme(object? left, object? right)
        {
            if (left is null || right is null)
            {
                return left ?? right;
            }

            return Values.Compare(right, left) * sign > 0 ? right : left;
        }
    }

    /// <summary>
    /// EARLIEST_BY_OFFSET and LATEST_BY_OFFSET. Values are kept with sequence numbers, because the rows of two merged
    /// sessions may be interleaved.
    /// </summary>
    /// <param name="count">The number of values to keep; null for a single value instead of an array.</param>
    public static Aggregate ByOffset(AggregateCall call, int? count, bool ignoresNulls, bool isLatest)
    {
        var type = call.Types[0];
        var limit = count ?? 1;
        return new Aggregate(
            State: new ArrayType(new StructType([("SEQ", SqlType.Bigint), ("VAL", type)])),
            Result: count is null ? type : new ArrayType(type),
            Initial: new List<object?>(),
            Add: AddValue,
            Remove: null,
            Finish: GetValues,
            Merge: MergeBySequence);

        object? AddValue(object? state, object?[] row)
        {
            var entries = CollectionFunctions.AsList(state);
            var isIgnored = row[0] is null && ignoresNulls;
            var isComplete = !isLatest && entries.Count == limit;
            if (isIgnored || isComplete)
            {
                return state;
            }

            var retained = entries.Count < limit ? entries : entries.Skip(1);
            return new List<object?>([.. retained, new[] { NextSequenceNumber(), row[0] }]);
        }

        object? GetValues(object? state)
        {
            var values = CollectionFunctions.AsList(state).ConvertAll(entry => ((object?[])entry!)[1]);
            return count is null ? values.FirstOrDefault() : values;
        }

        object? MergeBySequence(object? left, object? right)
        {
            var entries = CollectionFunctions.AsList(left)
                .Concat(CollectionFunctions.AsList(right))
                .OrderBy(entry => (long)((object?[])entry!)[0]!)
                .ToList();
            return isLatest ? entries.TakeLast(limit).ToList() : entries.Take(limit).ToList();
        }
    }

    /// <summary>
    /// ATTR: the value that all rows share, or null if they differ. The state counts each distinct value, so that rows
    /// can be removed.
    /// </summary>
    public static Aggregate Single(SqlType type) => new(
        State: new ArrayType(new StructType([("VALUE", type), ("COUNT", SqlType.Integer)])),
        Result: type,
        Initial: new List<object?>(),
        Add: (state, row) => ChangeValueCount(state, row[0], 1),
        Remove: (state, row) => ChangeValueCount(state, row[0], -1),
        Finish: state => CollectionFunctions.AsList(state) is [object?[] onlyEntry] ? onlyEntry[0] : null,
        Merge: MergeValueCounts);

    private static List<object?> ChangeValueCount(object? state, object? value, int delta)
    {
        var entries = CollectionFunctions.AsList(state).ConvertAll(entry => (object?[])entry!);
        var index = entries.FindIndex(entry => Values.AreEqual(entry[0], value));
        var count = delta;
        if (index >= 0)
        {
            count += (int)entries[index][1]!;
            entries.RemoveAt(index);
        }

        if (count <= 0)
        {
            return new List<object?>(entries);
        }

        return new List<object?>([.. entries, new[] { value, count }]);
    }

    private static object? MergeValueCounts(object? left, object? right)
    {
        var merged = left;
        foreach (var entry in CollectionFunctions.AsList(right))
        {
            var fields = (object?[])entry!;
            merged = ChangeValueCount(merged, value: fields[0], delta: (int)fields[1]!);
        }

        return merged;
    }

    /// <summary>
    /// A number that is larger than all earlier ones. It is based on the clock, so that this also holds across
    /// restarts.
    /// </summary>
    private static long NextSequenceNumber()
    {
        while (true)
        {
            var last = Volatile.Read(ref _lastSequenceNumber);
            var next = Math.Max(last + 1, DateTime.UtcNow.Ticks);
            if (Interlocked.CompareExchange(ref _lastSequenceNumber, next, last) == last)
            {
                return next;
            }
        }
    }
}

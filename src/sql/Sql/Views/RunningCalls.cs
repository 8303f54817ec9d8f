using Milena.Sql.Analysis;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>The call of an aggregate function in a view.</summary>
/// <param name="Filter">Null to aggregate all rows.</param>
internal sealed record RunningCall(RunningAggregate Function, Compiled[] Arguments, Compiled? Filter)
{
    /// <summary>
    /// For a function that gets each distinct value once: the multiset that counts the values. Calls with the same
    /// number store one entry for each value, with their counts in the order of the calls.
    /// </summary>
    public int? DistinctMultiset { get; init; }

    /// <summary>Set if the result is the lowest or highest value of a column, in rows that are never removed.</summary>
    public (int Column, int Sign)? Extreme { get; init; }
}

/// <summary>
/// Adds rows to the calls of one aggregation. A filter or argument list is evaluated once for all calls that have the
/// same instance.
/// </summary>
internal sealed class RunningCalls
{
    private const int NoFilter = -1;
    private const int MaxStackFlags = 64;

    private readonly Compiled[] _filters;
    private readonly CallSet[] _sets;
    private readonly KeyCodec _distinctValues;
    private readonly int _flagCount;

    public RunningCalls(RunningCall[] calls, ValueCodec codec)
    {
        var filters = calls.Select(call => call.Filter).OfType<Compiled>();
        _filters = [.. filters.Distinct<Compiled>(ReferenceEqualityComparer.Instance)];
        var sets = calls.Index().GroupBy(
            call => (call.Item.Arguments, call.Item.DistinctMultiset),
            call => new Member(call.Item.Function, call.Index, FindFilter(call.Item.Filter)));
        _sets = [.. sets.Select(set => new CallSet(set.Key.Arguments, set.Key.DistinctMultiset, [.. set]))];
        _distinctValues = new KeyCodec(codec);
        _flagCount = _filters.Length + calls.Length;
    }

    /// <param name="cells">One for each call.</param>
    public void AddRow(AggregateCell[] cells, object?[] row, long count, GroupValues values)
    {
        Span<bool> flags = _flagCount <= MaxStackFlags ? stackalloc bool[MaxStackFlags] : new bool[_flagCount];
        var passesFilter = flags[.._filters.Length];
        for (var i = 0; i < _filters.Length; i++)
        {
            passesFilter[i] = RowValue.Evaluate(_filters[i], row) is true;
        }

        foreach (var set in _sets)
        {
            var takesRow = flags.Slice(_filters.Length, set.Members.Length);
            var isTaken = false;
            for (var i = 0; i < takesRow.Length; i++)
            {
                var filter = set.Members[i].Filter;
                takesRow[i] = filter == NoFilter || passesFilter[filter];
                isTaken |= takesRow[i];
            }

            if (isTaken)
            {
                AddArguments(set, takesRow, cells, EvaluateArguments(set.Arguments, row), count, values);
            }
        }
    }

    private static object?[] EvaluateArguments(Compiled[] compiled, object?[] row)
    {
        var arguments = compiled.Length == 0 ? [] : new object?[compiled.Length];
        for (var i = 0; i < arguments.Length; i++)
        {
            arguments[i] = RowValue.Evaluate(compiled[i], row);
        }

        return arguments;
    }

    private int FindFilter(Compiled? filter) =>
        filter is null ? NoFilter : Array.FindIndex(_filters, known => ReferenceEquals(known, filter));

    private void AddArguments(
        CallSet set, Span<bool> takesRow, AggregateCell[] cells, object?[] arguments, long count, GroupValues values)
    {
        if (set.DistinctMultiset is { } multiset)
        {
            if (arguments is [null])
            {
                return;
            }

            values.AddDistinct(multiset, new RowKey(arguments, set.Columns), _distinctValues, count, takesRow);
            count = Math.Sign(count);
        }

        for (var i = 0; i < takesRow.Length; i++)
        {
            if (takesRow[i])
            {
                var member = set.Members[i];
                member.Function.Add(ref cells[member.Cell], arguments, count, values);
            }
        }
    }

    /// <param name="Filter">The index in <see cref="_filters"/>, or <see cref="NoFilter"/>.</param>
    private readonly record struct Member(RunningAggregate Function, int Cell, int Filter);

    /// <summary>The calls that get the same values.</summary>
    private sealed record CallSet(Compiled[] Arguments, int? DistinctMultiset, Member[] Members)
    {
        public int[] Columns { get; } = [.. Enumerable.Range(0, Arguments.Length)];
    }
}

using System.Runtime.CompilerServices;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>
/// How the input values of an aggregate function can be pre-aggregated before they are passed to its
/// <see cref="Accumulator"/>. Null values are ignored.
/// </summary>
internal enum Reduction
{
    Count,
    Sum,
    Min,
    Max,

    /// <summary>The accumulator gets each value of a group at least once.</summary>
    Distinct,
}

/// <summary>A call of an aggregate function, compiled for column batches.</summary>
/// <param name="Argument">Computes the argument. It yields null for the rows that FILTER excludes.</param>
internal sealed record BatchCall(Reduction Reduction, VectorFunction Argument);

/// <summary>
/// Aggregates the column batches of one reader. It feeds the same accumulators as row-by-row evaluation (the row path),
/// and those accumulators compute the final results.
/// </summary>
/// <remarks>
/// Counts, and the sums and extremes of exact numbers, are kept in arrays until <see cref="Flush"/>. Sums have 128
/// bits, and cannot overflow. Other values, such as floating-point numbers, reach their accumulators one by one, in the
/// order of the rows.
/// </remarks>
/// <param name="getAccumulators">Gets or creates the accumulators of a group key. It may retain the key array.</param>
internal sealed class BatchAggregator(
    VectorFunction[] keys, BatchCall[] calls, Func<object?[], Accumulator[]> getAccumulators, Run.Holding memory)
{
    private readonly KeyTable[] _keyTables = Array.ConvertAll(keys, _ => new KeyTable(memory));
    private readonly VectorFunction[] _arguments = Array.ConvertAll(calls, call => call.Argument);
    private readonly Pending[] _pending =
        Array.ConvertAll(
            calls, call => new Pending(call.Reduction == Reduction.Distinct ? new KeyTable(memory) : null));
    private readonly List<Accumulator[]> _accumulatorsByGroup = [];
    private readonly object?[] _argumentBuffer = [null];

    /// <returns>False if the caller must process the batch row by row. In that case, nothing was added.</returns>
    public bool TryAdd(ColumnBatch batch)
    {
        if (BatchSteps.Evaluate(keys, batch) is not { } keyValues
            || BatchSteps.Evaluate(_arguments, batch) is not { } arguments
            || !CanIndex(keyValues, arguments))
        {
            return false;
        }

        var groups = AssignGroups(keyValues, batch);
        var boxed = new List<(int Call, ColumnVector Values)>();
        for (var call = 0; call < calls.Length; call++)
        {
            var pending = _pending[call];
            var argument = arguments[call];
            if (pending.Layout != argument.Layout)
            {
                Flush(call);
                pending.Layout = argument.Layout;
            }

            if (pending.Seen is { } seen)
            {
                boxed.Add((call, NullOutDuplicates(argument, groups, seen, batch)));
            }
            else if (calls[call].Reduction == Reduction.Count || argument.Layout.IsExact)
            {
                var rowGroups = keys.Length == 0 ? null : groups;
                pending.Add(
                    calls[call].Reduction,
                    argument.Codes.AsSpan(0, batch.Count),
                    rowGroups,
                    _accumulatorsByGroup.Count,
                    memory);
            }
            else
            {
                boxed.Add((call, argument));
            }
        }

        AccumulateBoxedValues(boxed, groups, batch);
        return true;
    }

    /// <summary>
    /// Passes the pending totals to the accumulators. Call it before adding a row directly to the accumulators, and
    /// after the last batch.
    /// </summary>
    public void Flush()
    {
        for (var call = 0; call < calls.Length; call++)
        {
            Flush(call);
        }
    }

    /// <summary>Implements DISTINCT: replaces each value that its group has already seen with null.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ColumnVector NullOutDuplicates(ColumnVector values, long[] groups, KeyTable seen, ColumnBatch batch)
    {
        var ids = batch.Rent();
        var nextNewId = seen.Count;
        groups.AsSpan(0, batch.Count).CopyTo(ids);
        seen.Add(values, batch, ids);
        for (var row = 0; row < batch.Count; row++)
        {
            var isNew = ids[row] == nextNewId;
            nextNewId += isNew ? 1 : 0;
            ids[row] = isNew ? values.Codes[row] : Layout.Null;
        }

        return values with { Codes = ids };
    }

    /// <summary>Whether the hash tables for GROUP BY and DISTINCT accept these columns.</summary>
    private bool CanIndex(ColumnVector[] keyValues, ColumnVector[] arguments)
    {
        for (var i = 0; i < keyValues.Length; i++)
        {
            if (!_keyTables[i].Accepts(keyValues[i]))
            {
                return false;
            }
        }

        for (var i = 0; i < arguments.Length; i++)
        {
            if (_pending[i].Seen is { } seen && !seen.Accepts(arguments[i]))
            {
                return false;
            }
        }

        return true;
    }

    /// <returns>The group id of each row.</returns>
    private long[] AssignGroups(ColumnVector[] values, ColumnBatch batch)
    {
        var groups = batch.Rent();
        groups.AsSpan(0, batch.Count).Clear();
        for (var i = 0; i < values.Length; i++)
        {
            _keyTables[i].Add(values[i], batch, groups);
        }

        // Create the accumulators of new groups. Group ids are consecutive, in order of first appearance.
        var groupCount = _keyTables.Length == 0 ? 1 : _keyTables[^1].Count;
        for (var row = 0; _accumulatorsByGroup.Count < groupCount; row++)
        {
            row += groups.AsSpan(row, batch.Count - row).IndexOf(_accumulatorsByGroup.Count);
            var key = new object?[values.Length];
            for (var i = 0; i < key.Length; i++)
            {
                key[i] = values[i][row];
            }

            _accumulatorsByGroup.Add(getAccumulators(key));
        }

        return groups;
    }

    private void AccumulateBoxedValues(List<(int Call, ColumnVector Values)> boxed, long[] groups, ColumnBatch batch)
    {
        if (boxed.Count == 0)
        {
            return;
        }

        for (var row = 0; row < batch.Count; row++)
        {
            foreach (var (call, values) in boxed)
            {
                if (values.Codes[row] != Layout.Null)
                {
                    _argumentBuffer[0] = values[row];
                    _accumulatorsByGroup[(int)groups[row]][call].Add(_argumentBuffer, memory);
                }
            }
        }
    }

    private void Flush(int call)
    {
        var pending = _pending[call];
        foreach (var group in pending.Changed)
        {
            var total = pending.Totals[group];
            var state = _accumulatorsByGroup[group][call];
            pending.Totals[group] = default;
            if (calls[call].Reduction is Reduction.Min or Reduction.Max)
            {
                _argumentBuffer[0] = pending.Layout.Decode((long)total.Value);
                state.Add(_argumentBuffer, memory);
            }
            else
            {
                var sum = calls[call].Reduction == Reduction.Count ? total.Count : total.Value;
                state.AddSum(sum, pending.Layout.Scale, total.Count);
            }
        }

        pending.Changed.Clear();
    }

    private record struct Total(Int128 Value, long Count);

    /// <summary>The partial totals of one call that are not yet flushed to its accumulators.</summary>
    /// <param name="Seen">For DISTINCT, the values that each group has seen so far; otherwise null.</param>
    private sealed record Pending(KeyTable? Seen)
    {
        private const int BytesPerGroup = 40;

        public Layout Layout { get; set; }

        public Total[] Totals { get; private set; } = [];

        /// <summary>The groups whose total is not empty.</summary>
        public List<int> Changed { get; } = [];

        /// <param name="groups">The group id of each row, or null if all rows belong to group 0.</param>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public void Add(
            Reduction reduction, ReadOnlySpan<long> codes, long[]? groups, int groupCount, Run.Holding memory)
        {
            var totals = Totals;
            if (totals.Length < groupCount)
            {
                var length = Math.Max(groupCount, totals.Length * 3 / 2);
                memory.Grow((long)BytesPerGroup * (length - totals.Length));
                Array.Resize(ref totals, length);
                Totals = totals;
            }

            if (groups is null && reduction == Reduction.Count)
            {
                var count = codes.Length - codes.Count(Layout.Null);
                if (totals[0].Count == 0 && count > 0)
                {
                    Changed.Add(0);
                }

                totals[0].Count += count;
                return;
            }

            for (var row = 0; row < codes.Length; row++)
            {
                var code = codes[row];
                if (code == Layout.Null)
                {
                    continue;
                }

                var group = groups is null ? 0 : (int)groups[row];
                ref var total = ref totals[group];
                total.Count++;
                if (total.Count == 1)
                {
                    Changed.Add(group);
                    total.Value = code;
                }
                else if (reduction == Reduction.Sum)
                {
                    total.Value += code;
                }
                else if (reduction == Reduction.Min && code < (long)total.Value)
                {
                    total.Value = code;
                }
                else if (reduction == Reduction.Max && code > (long)total.Value)
                {
                    total.Value = code;
                }
            }
        }
    }
}

using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Groups = System.Collections.Generic.Dictionary<object?[], Milena.Sql.PullQueries.Accumulator[]>;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Groups rows by the values of some expressions and by window. Groups are returned in the order of their first rows.
/// </summary>
/// <remarks>
/// Each reader aggregates its own part, and the parts are merged at the end. The key of a group has the grouping
/// values, and then the start of its window or the number of its grouping set.
/// </remarks>
internal sealed partial class HashAggregation
{
    private readonly Relation _input;
    private readonly Grouping _grouping;
    private readonly WindowClause? _window;
    private readonly bool[][]? _groupingSets;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly Compiled[] _groups;
    private readonly Aggregation[] _calls;
    private readonly IEqualityComparer<object?[]> _keyComparer;

    public HashAggregation(Relation input, Grouping grouping, FunctionCatalog functions, Run run)
    {
        _input = input;
        _grouping = grouping;
        _window = grouping.Window;
        _groupingSets = grouping.Sets;
        _functions = functions;
        _run = run;
        _groups = grouping.CompiledGroups.GetFor(input.Scope);
        _calls = grouping.CompiledCalls.GetFor(input.Scope);
        var keyTypes = _groups.Select(group => group.Type);
        _keyComparer = ValueKeys.CreateComparer(
            HasWindowOrSet ? keyTypes.Append(SqlType.Bigint) : keyTypes, functions.Dialect);
        _vectors = new(() => CompileVectors(grouping.Groups, grouping.Calls));
        var hasSessions = _window is { IsSession: true };
        Rows = Relation.Of(grouping.Scope.Columns, hasSessions ? ReadSessionsAsync : ReadGroupsAsync);
    }

    /// <summary>A row for each group.</summary>
    public Relation Rows { get; }

    private bool HasWindowOrSet => _window is not null || _groupingSets is not null;

    private Accumulator[] CreateAccumulators() => Array.ConvertAll(_calls, call => call.Begin());

    private object?[][] CreateArgumentBuffers() => Array.ConvertAll(_calls, call => new object?[call.Arguments.Length]);

    private void AccumulateRow(Accumulator[] states, object?[] row, object?[][] arguments, Run.Holding reservation)
    {
        for (var i = 0; i < states.Length; i++)
        {
            _calls[i].Add(states[i], row, arguments[i], reservation);
        }
    }

    private object?[] CreateResultRow(object?[] key, Accumulator[] states, long? start, long? end) =>
        [.. key.AsSpan(0, _groups.Length), .. states.Select(state => state.Result()), start, end];

    private async IAsyncEnumerable<object?[]> ReadGroupsAsync()
    {
        using var reservation = _run.OpenReservation();
        Groups groups;
        if (Array.TrueForAll(_calls, call => call.Merges))
        {
            groups = MergeParts(await GroupPartsAsync(reservation));
        }
        else
        {
            groups = await GroupRowsAsync(_input.Read(), reservation);
        }

        if (groups.Count == 0 && _window is null)
        {
            foreach (var key in GetKeysForEmptyInput())
            {
                groups[key] = CreateAccumulators();
            }
        }

        // A dictionary without removals keeps its insertion order.
        foreach (var (key, states) in groups)
        {
            _run.Cancellation.ThrowIfCancellationRequested();
            var setOrWindowStart = key.Length > _groups.Length ? (long?)key[^1] : null;
            var windowEnd = _window is null ? null : setOrWindowStart + (long)_window.Size.TotalMilliseconds;
            yield return CreateResultRow(key, states, setOrWindowStart, windowEnd);
        }
    }

    private static Groups MergeParts(Groups[] parts)
    {
        var groups = parts[0];
        foreach (var (key, states) in parts.Skip(1).SelectMany(part => part))
        {
            if (groups.TryAdd(key, states))
            {
                continue;
            }

            for (var i = 0; i < states.Length; i++)
            {
                groups[key][i].Merge(states[i]);
            }
        }

        return groups;
    }

    /// <summary>A grouping set without expressions has a group even where there are no rows.</summary>
    private IEnumerable<object?[]> GetKeysForEmptyInput()
    {
        if (_groupingSets is null)
        {
            object?[] emptyKey = [];
            return _groups.Length == 0 ? [emptyKey] : [];
        }

        return _grouping.FindEmptySets().Select(set => (object?[])[.. new object?[_groups.Length], set]);
    }

    private async Task<Groups> GroupRowsAsync(
        IAsyncEnumerable<object?[]> rows, Run.Holding reservation, Groups? existingGroups = null)
    {
        var timeOf = _window is null ? null : TimeWindows.CreateTimeExtractor(_input.Scope, "WINDOW");
        var groups = existingGroups ?? new Groups(_keyComparer);
        var arguments = CreateArgumentBuffers();
        var keyLength = HasWindowOrSet ? _groups.Length + 1 : _groups.Length;
        var values = new object?[keyLength];
        await foreach (var row in rows)
        {
            Parts.EvaluateAll(_groups, row, values);
            if (timeOf is not null)
            {
                foreach (var start in TimeWindows.GetStarts(timeOf(row) ?? 0, _window!))
                {
                    values[^1] = start;
                    AddToGroup(values, row);
                }
            }
            else if (_groupingSets is null)
            {
                AddToGroup(values, row);
            }

            if (_groupingSets is not null)
            {
                for (var set = 0; set < _groupingSets.Length; set++)
                {
                    AddToGroup(CreateGroupingSetKey(set, values), row);
                }
            }
        }

        return groups;

        void AddToGroup(object?[] key, object?[] row)
        {
            if (!groups.TryGetValue(key, out var states))
            {
                reservation.Add(key, (_calls.Length + 1L) * Sizes.State);
                states = CreateAccumulators();
                // The key is copied, because its array is reused for the next row.
                groups[[.. key]] = states;
            }

            AccumulateRow(states, row, arguments, reservation);
        }
    }

    private object?[] CreateGroupingSetKey(int set, object?[] values) =>
        [.. _groupingSets![set].Select((isInSet, index) => isInSet ? values[index] : null), (long)set];

    /// <summary>
    /// Groups rows into session windows. A session continues as long as the next row is within the gap, so the rows are
    /// sorted by time first.
    /// </summary>
    private async IAsyncEnumerable<object?[]> ReadSessionsAsync()
    {
        using var reservation = _run.OpenReservation();
        var timeOf = TimeWindows.CreateTimeExtractor(_input.Scope, "WINDOW");
        var arguments = CreateArgumentBuffers();
        var rows = await Parts.LoadAllRowsAsync(_input, reservation, _run);
        foreach (var group in rows.GroupBy(row => Parts.EvaluateAll(_groups, row), RowEqualityComparer.Instance))
        {
            var session = default(Accumulator[]);
            var start = 0L;
            var end = 0L;
            foreach (var (time, row) in group.Select(row => (Time: timeOf(row) ?? 0, Row: row))
                .OrderBy(entry => entry.Time))
            {
                if (session is not null && time - end > _window!.Size.TotalMilliseconds)
                {
                    yield return CreateResultRow(group.Key, session, start, end);
                    session = null;
                }

                if (session is null)
                {
                    start = time;
                    session = CreateAccumulators();
                }

                end = time;
                AccumulateRow(session, row, arguments, reservation);
            }

            yield return CreateResultRow(group.Key, session!, start, end);
        }
    }
}

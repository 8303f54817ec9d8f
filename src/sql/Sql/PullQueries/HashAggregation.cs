using Milena.Sql.Analysis;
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
    private readonly WindowClause? _window;
    private readonly bool _supportsGroupingSets;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;
    private readonly Compiled[] _groups;
    private readonly List<string> _groupTexts;
    private readonly List<string> _callTexts = [];
    private readonly Aggregation[] _calls;

    /// <summary>
    /// Indexed by grouping set, then by grouping expression: whether the set contains the expression. Null if the query
    /// has no grouping sets.
    /// </summary>
    private readonly bool[][]? _groupingSets;

    /// <param name="groups">
    /// The grouping expressions. If there are none, all rows form one group, even if there are no rows.
    /// </param>
    /// <param name="outputs">All expressions that are evaluated for a group.</param>
    public HashAggregation(
        Relation input,
        IReadOnlyList<Expression> groups,
        IEnumerable<Expression> outputs,
        Query query,
        FunctionCatalog functions,
        Run run)
    {
        _input = input;
        _window = query.Window;
        _supportsGroupingSets = functions.Dialect.Rules.HasStandardGroups;
        _functions = functions;
        _run = run;
        if (_window is not null)
        {
            CheckWindow(_window);
        }

        _groups = [.. groups.Select(functions.CreateCompiler(input.Scope).Compile)];
        _groupTexts = [.. groups.Select(input.Scope.GetCanonicalText)];
        _groupingSets = query.GroupingSets?.Select(ToMembershipFlags).ToArray();
        var aggregates = outputs.SelectMany(expression => expression.All).Where(functions.IsAggregate);
        var calls = aggregates.Cast<Call>().DistinctBy(input.Scope.GetCanonicalText).ToList();
        _callTexts.AddRange(calls.Select(input.Scope.GetCanonicalText));
        _calls = [.. calls.Select(call => Aggregation.Of(call, input.Scope, functions, run))];
        _vectors = new(() => CompileVectors(groups, calls));
        var setOrWindowColumn = _supportsGroupingSets ? "$SET" : "WINDOWSTART";
        // $G columns hold the grouping values, and $A columns hold the results of the aggregate calls.
        IReadOnlyList<ScopeColumn> columns =
        [
            .. _groups.Select((group, index) => new ScopeColumn(null, $"$G{index}", group.Type ?? SqlType.String)),
            .. _calls.Select((call, index) => new ScopeColumn(null, $"$A{index}", call.Result)),
            new ScopeColumn(null, setOrWindowColumn, SqlType.Bigint),
            new ScopeColumn(null, "WINDOWEND", SqlType.Bigint),
        ];
        Rows = Relation.Of(columns, _window is { IsSession: true } ? ReadSessionsAsync : ReadGroupsAsync);
    }

    /// <summary>A row for each group.</summary>
    public Relation Rows { get; }

    /// <summary>Rewrites an expression over the input rows into an expression over <see cref="Rows"/>.</summary>
    /// <exception cref="SqlException">The expression uses a column that is neither grouped nor aggregated.</exception>
    public Expression Rewrite(Expression expression) => expression.ReplaceColumns(part =>
    {
        if (part is Literal)
        {
            return part;
        }

        var text = _input.Scope.GetCanonicalText(part);
        var groupIndex = _groupTexts.IndexOf(text);
        if (groupIndex >= 0)
        {
            return new ColumnReference(null, $"$G{groupIndex}");
        }

        var callIndex = _callTexts.IndexOf(text);
        if (callIndex >= 0)
        {
            return new ColumnReference(null, $"$A{callIndex}");
        }

        if (part is ColumnReference reference && !IsWindowBound(reference))
        {
            throw _functions.Dialect.NotGrouped(reference, expression, _input.Scope, _functions);
        }

        return _supportsGroupingSets && part is Call { Name: "GROUPING" } call ? PlanGroupingCall(call) : null;
    });

    private static void CheckWindow(WindowClause window)
    {
        var lacksSize = window.Size <= TimeSpan.Zero && !window.IsSession;
        var lacksAdvance = window.Advance <= TimeSpan.Zero && window.Kind == "HOPPING";
        if (lacksSize || lacksAdvance || window.Advance > window.Size)
        {
            throw new SqlException(
                $"A {window.Kind} window needs a size of at least a millisecond, and advances by no more than that.");
        }
    }

    /// <summary>Compares by text, because an expression can occur several times in GROUP BY.</summary>
    private bool[] ToMembershipFlags(IReadOnlyList<int> set) =>
        [.. _groupTexts.Select(text => set.Any(index => _groupTexts[index] == text))];

    /// <summary>The starts of the windows that hold a time, the earliest first. None begins before 1970.</summary>
    private static IEnumerable<long> GetWindowStarts(long time, WindowClause window)
    {
        var size = (long)window.Size.TotalMilliseconds;
        var advance = (long)window.Advance.TotalMilliseconds;
        var firstStart = Math.Max(0, time - size + advance) / advance * advance;
        for (var start = firstStart; start <= time; start += advance)
        {
            yield return start;
        }
    }

    /// <summary>GROUPING(…): one bit per argument, set if the argument is not in the row's grouping set.</summary>
    private Computed PlanGroupingCall(Call call)
    {
        var groups = call.Arguments.Select(argument => _groupTexts.IndexOf(_input.Scope.GetCanonicalText(argument)))
            .ToList();
        if (groups.Count is 0 or > 31 || groups.Contains(-1))
        {
            throw SqlError.Of(
                SqlError.GroupingError, "GROUPING takes 1 to 31 expressions from the GROUP BY of its own query");
        }

        var masks = _groupingSets?.Select(ComputeMask).ToArray() ?? [0];
        return new Computed(
            ExpressionText.Of(call),
            [new ColumnReference(null, "$SET")],
            set => new Compiled(SqlType.Integer, row => masks[(long?)set[0].Evaluate(row) ?? 0]));

        int ComputeMask(bool[] isInSet)
        {
            var mask = 0;
            foreach (var group in groups)
            {
                mask <<= 1;
                if (!isInSet[group])
                {
                    mask |= 1;
                }
            }

            return mask;
        }
    }

    private bool IsWindowBound(ColumnReference reference) =>
        reference is { Source: null, Name: "WINDOWSTART" or "WINDOWEND" } && _window is not null;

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

        var emptySets = Enumerable.Range(0, _groupingSets.Length).Where(set => !_groupingSets[set].Contains(true));
        return emptySets.Select(set => (object?[])[.. new object?[_groups.Length], (long)set]);
    }

    private async Task<Groups> GroupRowsAsync(
        IAsyncEnumerable<object?[]> rows, Run.Holding reservation, Groups? existingGroups = null)
    {
        var timeOf = _window is null ? null : _input.CreateTimeExtractor("WINDOW");
        var groups = existingGroups ?? new Groups(RowEqualityComparer.Instance);
        var arguments = CreateArgumentBuffers();
        var hasWindowOrSet = _window is not null || _groupingSets is not null;
        var keyLength = hasWindowOrSet ? _groups.Length + 1 : _groups.Length;
        var values = new object?[keyLength];
        await foreach (var row in rows)
        {
            Parts.EvaluateAll(_groups, row, values);
            if (timeOf is not null)
            {
                foreach (var start in GetWindowStarts(timeOf(row) ?? 0, _window!))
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
        var timeOf = _input.CreateTimeExtractor("WINDOW");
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

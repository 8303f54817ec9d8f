using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans GROUP BY with its aggregate functions, grouping sets and ksqlDB's windows.</summary>
internal sealed class GroupStep
{
    private readonly ViewContext _context;
    private readonly RowAggregator _aggregator;
    private readonly RowValue[] _results;

    /// <param name="asked">All expressions that are evaluated for a group.</param>
    public GroupStep(ViewNode input, IReadOnlyList<Expression> groups, IReadOnlyList<Expression> asked, Query query, ViewContext context)
    {
        _context = context;
        // The step of pull queries names the result's columns, and rewrites expressions over them.
        var names = new HashAggregation(ViewPlanner.Describe(input), groups, asked, query, context.Functions, context.Run);
        Rewrite = names.Rewrite;
        var calls = asked.SelectMany(expression => expression.All).Where(context.Functions.IsAggregate).DistinctBy(input.Scope.TextOf).ToList();
        List<string> labels = [.. groups.Concat(calls).Select(expression => PlanText.Of(expression, input))];
        var title = $"Aggregate {string.Join(", ", labels.Skip(groups.Count))}".TrimEnd() + PlanText.List("by", groups, input);
        var (rows, key) = JoinedSubquery.Join(input, calls, context).WithColumns(groups, context);
        var hasTag = query.GroupingSets is not null || query.Window is not null;
        (rows, key) = query.GroupingSets is { } sets ? InSets(rows, key, sets, [.. groups.Select(input.Scope.TextOf)])
            : query.Window is { } window ? InWindows(rows, key, window)
            : (rows, key);
        List<long?> emptySets = query.GroupingSets is { } all ? [.. all.Index().Where(set => set.Item.Count == 0).Select(set => (long?)set.Index)]
            : key.Length == 0 ? [null]
            : [];
        (rows, var marker) = WithEmptyGroups(rows, emptySets, key);
        rows = rows.WithColumns(Array.Empty<RowValue>(), context).Node;
        var running = calls.Select((call, index) => Plan((Call)call, rows, index)).ToArray();
        _aggregator = new RowAggregator(key, running, marker, context.Codec);
        rows.Need(marker < 0 ? key : [.. key, marker]);
        var columns = names.Rows.Scope.Columns;
        var aggregated = Aggregate(title, rows, key, running, _aggregator, context, [.. columns.Skip(groups.Count).Take(calls.Count)]);

        var none = new RowValue(new Compiled(SqlType.Bigint, _ => null), []);
        var start = hasTag ? aggregated.ColumnOf(groups.Count) : none;
        var sizeMs = (long?)query.Window?.Size.TotalMilliseconds;
        var end = new RowValue(
            new Compiled(SqlType.Bigint, row => (long?)start.Compiled.Evaluate(row) + sizeMs), start.Uses, Fact: new(start.Fact.SlackMs - sizeMs));
        _results = [.. Enumerable.Range(0, groups.Count).Concat(Enumerable.Range(key.Length, calls.Count)).Select(aggregated.ColumnOf), start, end];
        Node = aggregated.Select(
            [.. columns.Select((column, index) => (column with { Label = labels.ElementAtOrDefault(index) }, _results[index]))], null);
    }

    /// <summary>A row for each group.</summary>
    public ViewNode Node { get; }

    /// <inheritdoc cref="HashAggregation.Rewrite"/>
    public Func<Expression, Expression> Rewrite { get; }

    /// <summary>The row that a group without rows would have in <see cref="Node"/>.</summary>
    public object?[] RowOfNone => _aggregator.ResultOfNone() is var row ? Array.ConvertAll(_results, result => result.Compiled.Evaluate(row)) : [];

    /// <summary>Aggregates with functions that the planner has chosen. Rows have the key's columns, and then those of the results.</summary>
    public static ViewNode Aggregate(
        string title, ViewNode input, int[] key, RunningCall[] calls, RowAggregator aggregator, ViewContext context,
        IReadOnlyList<ScopeColumn> results)
    {
        var closing = context.ClosingOf(input, key);
        var keepsValues = Array.Exists(calls, call => call.Function.KeepsValues);
        return new ViewNode(title, [.. key.Select(column => context.NewColumn(input.Scope.Columns[column].Type)), .. results], input)
        {
            Facts = [.. key.Select(column => new ColumnFact(input.Facts[column].SlackMs)), .. new ColumnFact[calls.Length]],
            Keys = [new UniqueKey([.. Enumerable.Range(0, key.Length)], IsEnforced: true)],
            IsAppendOnly = false,
            Grows = Array.Exists(key, column => input.Facts[column].SlackMs is not null),
            State = $"a row for each {(closing is null ? "" : "open ")}group{(keepsValues ? ", and its values" : "")}"
                + (Array.Exists(calls, call => call.Function.ReadsAll) ? "; a change reads its whole group" : ""),
            Warning = context.WindowWarning("An aggregation", input, key) ?? (keepsValues && input.Grows && closing is null
                ? $"An aggregate function keeps the values of a stream, {ViewContext.Unbounded}. Group by a window too, and set grace_period."
                : null),
            Build = (topology, node) => topology.Group(input, key, closing).Aggregate(aggregator, new RowCodec(context.Codec, node.Width)),
        };
    }

    public static AggregateSlot SlotOf(int index, ViewNode input, ViewContext context) =>
        new(2 * index, input.IsAppendOnly, context.Codec, context.Functions.Dialect.Compare, context.Run);

    private RunningCall Plan(Call call, ViewNode input, int index)
    {
        input.Need(Names.ColumnsOf(call).Select(input.Scope.Find));
        foreach (var argument in call.Arguments)
        {
            _context.RejectRelativeTimes(argument, input.Scope);
        }

        var functions = _context.Functions;
        var slot = SlotOf(index, input, _context);
        var filter = call.Filter is null ? null : _context.Compile(call.Filter, input, isCondition: true).Compiled;
        if (call.OrderBy.Count == 0)
        {
            var plain = call with { IsDistinct = false, Filter = null };
            var aggregation = Aggregation.Of(plain, input.Scope, functions, _context.Run);
            var running = functions.Dialect.HasAggregate(call.Name)
                ? _context.Dialect.FindRunning(plain, aggregation, slot)
                : OfCatalog(plain, aggregation, slot);
            // A removal may name another of several equal values, such as 1.0 for 1.00, which a multiset of them would not find.
            if (running is not null && (!call.IsDistinct || running is RunningCount or RunningIntegerSum or RunningExtreme))
            {
                var isDistinct = call.IsDistinct && running is not RunningExtreme;
                return new RunningCall(
                    isDistinct ? new RunningDistinct(running, aggregation.Arguments.Length, slot) : running, aggregation.Arguments, filter);
            }
        }

        var whole = Aggregation.Of(call with { Filter = null }, input.Scope, functions, _context.Run);
        return new RunningCall(new RecomputedAggregate(whole, slot), whole.Arguments, filter);
    }

    private RunningAggregate? OfCatalog(Call call, Aggregation aggregation, AggregateSlot slot)
    {
        var function = _context.Functions.FindAggregate(call, aggregation.Arguments);
        return call.Name switch
        {
            "COUNT" => new RunningCount(),
            _ when slot.IsAppendOnly => new RunningFunction(function, slot.Codec),
            "MIN" or "MAX" when function.Result != SqlType.Double => new RunningExtreme(call.Name == "MAX" ? 1 : -1, slot),
            // Taking a floating-point number out of a sum would leave its rounding error behind.
            "SUM" or "AVG" when function.Remove is not null && aggregation.Arguments[0].Type != SqlType.Double =>
                new RunningFunction(function, slot.Codec),
            "LATEST_BY_OFFSET" or "EARLIEST_BY_OFFSET" => throw ViewContext.Unsupported(
                $"{call.Name} over rows that change, which have no offsets", "Pick a row with ROW_NUMBER() instead."),
            _ => null,
        };
    }

    /// <summary>Repeats each row for each set, with nulls for the expressions that the set lacks, and the set's number.</summary>
    private (ViewNode, int[]) InSets(ViewNode input, int[] key, IReadOnlyList<IReadOnlyList<int>> sets, List<string> texts)
    {
        var masks = sets.Select(set => texts.ConvertAll(text => set.Any(index => texts[index] == text))).ToList();
        var added = key.Select((column, index) => (
            _context.NewColumn(input.Scope.Columns[column].Type),
            new ColumnFact(masks.TrueForAll(mask => mask[index]) ? input.Facts[column].SlackMs : null)));
        var rows = input.Expand(
            $"Repeat for {sets.Count} grouping sets",
            [.. added, (_context.NewColumn(SqlType.Bigint), default)],
            key,
            row => masks.Select((mask, set) => (object?[])[.. key.Select((column, index) => mask[index] ? row[column] : null), (long)set]));
        return (rows, [.. Enumerable.Range(input.Width, key.Length + 1)]);
    }

    /// <summary>Repeats each row for each window that holds its time, with the window's start.</summary>
    private (ViewNode, int[]) InWindows(ViewNode input, int[] key, WindowClause window)
    {
        if (window.IsSession)
        {
            throw ViewContext.Unsupported("a SESSION window inside a larger query", "Create a table with that window first, and read it.");
        }

        var timeOf = ViewPlanner.Describe(input).TimeFor("WINDOW");
        int[] times = [.. Enumerable.Range(0, input.Width).Where(column => input.Scope.Columns[column].Name == "ROWTIME")];
        var sizeMs = (long)window.Size.TotalMilliseconds;
        var advanceMs = (long)window.Advance.TotalMilliseconds;
        var fact = new ColumnFact(_context.Shifted(times.Min(column => input.Facts[column].SlackMs), sizeMs));
        var rows = input.Expand(
            $"Assign {window.Kind} windows",
            [(_context.NewColumn(SqlType.Bigint), fact)],
            times,
            row => Starts(timeOf(row) ?? 0));
        return (rows, [.. key, input.Width]);

        IEnumerable<object?[]> Starts(long timeMs)
        {
            for (var start = Math.Max(0, timeMs - sizeMs + advanceMs) / advanceMs * advanceMs; start <= timeMs; start += advanceMs)
            {
                yield return [start];
            }
        }
    }

    /// <summary>A group without grouping expressions has a result even without rows. A constant row, which no function sees, keeps it.</summary>
    /// <returns>The rows, and the column that is null in the constant ones; -1 if there are none.</returns>
    private (ViewNode, int) WithEmptyGroups(ViewNode input, List<long?> sets, int[] key)
    {
        if (sets.Count == 0)
        {
            return (input, -1);
        }

        object isRow = true;
        var (marked, marker) = input.WithColumns([new RowValue(new Compiled(SqlType.Boolean, _ => isRow), [])], _context);
        var constants = sets.ConvertAll(set =>
            Enumerable.Range(0, marked.Width).Select(column => (object?)(column == key.LastOrDefault(-1) ? set : null)).ToArray());
        var rows = new ViewNode(null, marked.Scope.Columns, marked)
        {
            OnNeed = marked.Need,
            Build = (topology, _) => topology.Of(marked).Concat(constants),
        };
        return (rows, marker[0]);
    }
}

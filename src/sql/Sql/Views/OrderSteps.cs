using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;
using Milena.Streams;

namespace Milena.Sql.Views;

/// <summary>
/// Plans the steps that pick or number rows within partitions: DISTINCT, LIMIT, top-N and window functions.
/// </summary>
internal sealed class OrderSteps(ViewContext context)
{
    /// <summary>Keeps one row for each distinct value of the key columns.</summary>
    /// <param name="title">Null to hide the step in EXPLAIN.</param>
    public ViewNode PlanDistinct(ViewNode source, int[] key, string? title)
    {
        // A separate projection, so that this step stores only the columns that it needs.
        var (input, _) = source.WithColumns(Array.Empty<RowValue>(), context);
        input.MarkNeeded(key);
        var closing = context.FindClosingForKey(input, key);
        var state = input.IsAppendOnly ? "the key of each different row" : "each different row";
        if (closing is not null)
        {
            state += " of open windows";
        }

        return new ViewNode(title, input.Scope.Columns, input)
        {
            Facts = KeepFactsOfKey(input, key),
            Keys = [new UniqueKey(key, IsEnforced: true)],
            StateDescription = state,
            Warning = title is null ? null : context.FindWindowWarning("DISTINCT", input, key),
            OnColumnNeeded = input.MarkColumnNeeded,
            Build = (topology, _) => topology.GroupByKey(input, key, closing).First(),
        };
    }

    /// <summary>Keeps the first rows of each partition, and appends a column with their rank.</summary>
    public ViewNode PlanTopN(
        ViewNode source, int[] key, IReadOnlyList<SortColumn> sorts, long limit, Ranking ranking, string detail)
    {
        var (keyed, keySorts) = AddSortKeys(source, sorts);
        var top = PlanTopNByKeys(keyed, key, keySorts, limit, ranking, detail);
        if (keyed == source)
        {
            return top;
        }

        var columns = Enumerable.Range(0, source.Width).Append(keyed.Width);
        return top.Select([.. columns.Select(index => (top.Scope.Columns[index], top.GetColumnValue(index)))]);
    }

    /// <summary>Appends the keys of the sorted values that have one.</summary>
    private (ViewNode Node, IReadOnlyList<SortColumn> Sorts) AddSortKeys(
        ViewNode input, IReadOnlyList<SortColumn> sorts)
    {
        var dialect = context.Functions.Dialect;
        var keySorts = sorts.ToList();
        foreach (var (index, sort) in sorts.Index())
        {
            var value = input.GetColumnValue(sort.Column);
            if (ValueKeys.HasSortKey(value.Type, dialect))
            {
                var sortKey = new RowValue(ValueKeys.ConvertToSortKey(value.Compiled, dialect), value.Uses);
                input = input.WithColumns([sortKey], context).Node;
                keySorts[index] = sort with { Column = input.Width - 1 };
            }
        }

        return (input, keySorts);
    }

    private ViewNode PlanTopNByKeys(
        ViewNode source, int[] key, IReadOnlyList<SortColumn> sorts, long limit, Ranking ranking, string detail)
    {
        var (input, _) = source.WithColumns(Array.Empty<RowValue>(), context);
        input.MarkNeeded(key.Concat(sorts.Select(sort => sort.Column)));
        var closing = context.FindClosingForKey(input, key);
        var order = new RowOrder(sorts, context.Functions.Dialect.Compare);
        UniqueKey[] rankKeys = [];
        if (ranking == Ranking.RowNumber)
        {
            var uniqueColumns = limit == 1 ? key : [.. key, input.Width];
            rankKeys = [new UniqueKey(uniqueColumns, IsEnforced: true)];
        }

        var warning = context.FindWindowWarning("A top-N", input, key);
        if (closing is null && !input.IsAppendOnly && input.GrowsOverTime)
        {
            warning ??= $"A top-N keeps all rows of a growing input because they can change, {ViewContext.UnboundedStateText}. Partition it by a window.";
        }

        var storedRows = input.IsAppendOnly ? "the first" : "all";
        return new ViewNode($"Top {limit}{detail}", [.. input.Scope.Columns, context.NewColumn(SqlType.Bigint)], input)
        {
            Facts = [.. KeepFactsOfKey(input, key), default],
            Keys = [.. rankKeys, .. input.Keys.Select(unique => unique with { IsEnforced = false })],
            IsAppendOnly = false,
            GrowsOverTime = Array.Exists(key, column => input.Facts[column].SlackMs is not null),
            StateDescription = DescribePartitionState(storedRows, closing),
            Warning = warning,
            OnColumnNeeded = input.MarkNeededIfPresent,
            Build = (topology, node) =>
            {
                var partitions = topology.GroupByKey(input, key, closing);
                var isRankNeeded = node.IsNeeded(input.Width);
                if (isRankNeeded)
                {
                    return partitions.Top(limit, order, (row, number) => (object?[])[.. row, number], ranking);
                }

                return partitions.Top(limit, order, ranking).Map(row => (object?[])[.. row, null]);
            },
        };
    }

    /// <summary>Adds a column for each function with OVER.</summary>
    /// <param name="names">The column of each call's result.</param>
    /// <param name="correlated">In a subquery, the correlation keys, which are added to each PARTITION BY.</param>
    public ViewNode PlanWindowFunctions(
        ViewNode input, List<Call> calls, IReadOnlyList<ScopeColumn> names, IReadOnlyList<Expression> correlated)
    {
        var ranks = calls.ConvertAll(call => FindRanking(call) is null ? null : context.Ranks.NewColumn());

        // At most one ranking becomes a top-N. It discards rows, so it runs last: the other functions need all rows.
        var topIndex = ranks.FindIndex(rank => rank is not null && context.Ranks.FindLimit(rank) is not null);
        var resultColumns = new int[calls.Count];
        foreach (var callIndexes in GroupCallsByWindow(calls, topIndex, input.Scope))
        {
            var over = calls[callIndexes[0]].Over!;
            (input, var layout) = AddPartitionAndSortColumns(input, over, correlated);
            if (callIndexes[0] == topIndex)
            {
                var limit = context.Ranks.FindLimit(ranks[topIndex]!)!.Value;
                input = PlanTopN(
                    input, layout.Key, layout.Sorts, limit, FindRanking(calls[topIndex])!.Value, layout.Detail);
                resultColumns[topIndex] = input.Width - 1;
                continue;
            }

            (input, var columns) = PlanCallsOfWindow(input, callIndexes.ConvertAll(index => calls[index]), layout);
            foreach (var (callIndex, column) in callIndexes.Zip(columns))
            {
                resultColumns[callIndex] = column;
            }
        }

        return NameResultColumns(input, resultColumns, names, ranks, topIndex);
    }

    /// <summary>The indexes of calls that share PARTITION BY and ORDER BY. The top-N call comes last, alone.</summary>
    private static IEnumerable<List<int>> GroupCallsByWindow(List<Call> calls, int topIndex, Scope scope) =>
        Enumerable.Range(0, calls.Count)
            .OrderBy(index => index == topIndex)
            .GroupBy(index => index == topIndex ? "" : scope.GetWindowText(calls[index].Over!))
            .Select(indexes => indexes.ToList());

    private (ViewNode Node, WindowLayout Layout) AddPartitionAndSortColumns(
        ViewNode input, Over over, IReadOnlyList<Expression> correlated)
    {
        var sortValues = over.OrderBy.Select(ordering => ordering.Value);
        var detail = PlanText.FormatClause("per", over.PartitionBy, input)
            + PlanText.FormatClause("by", sortValues, input);
        var (keyed, key) = input.WithColumns([.. correlated, .. over.PartitionBy], context);
        var (sortable, sortColumns) = keyed.WithColumns(sortValues, context);
        var sorts = over.OrderBy.Select(
            (ordering, index) =>
                new SortColumn(sortColumns[index], ordering.IsDescending, ordering.NullsFirst == true));
        var (rows, keySorts) = AddSortKeys(sortable, [.. sorts]);
        return (rows, new WindowLayout(key, [.. keySorts], detail));
    }

    /// <returns>The last step, and the column of each call's result.</returns>
    private (ViewNode Node, int[] Columns) PlanCallsOfWindow(ViewNode input, List<Call> calls, WindowLayout layout)
    {
        var sortReferences = layout.Sorts.ConvertAll(sort => input.Scope.Columns[sort.Column].ToReference());
        var orderBy = calls[0].Over!.OrderBy.Zip(sortReferences, (ordering, column) => ordering with { Value = column })
            .ToList();
        var callsOnColumns = new List<Call>();
        foreach (var call in calls)
        {
            (input, var rewritten) = PrecomputeArguments(input, call);
            callsOnColumns.Add(rewritten with { Over = new Over([], orderBy, call.Over!.Frame) });
        }

        var order = new RowOrder(layout.Sorts, context.Functions.Dialect.Compare);
        var steps = context.Dialect.PlanWindows(callsOnColumns, order, input.Scope, context.Functions, context.Run)
            .ToList();
        var resultColumns = new int[calls.Count];
        foreach (var step in steps)
        {
            var stepCalls = step.Calls.Select(call => callsOnColumns[call.Index]).ToList();
            var title = $"Window {string.Join(", ", stepCalls.Select(call => call.Name))}{layout.Detail}";
            var uses = stepCalls.SelectMany(Names.GetColumnReferences).Select(input.Scope.Find).ToList();
            foreach (var (position, call) in step.Calls.Index())
            {
                resultColumns[call.Index] = input.Width + position;
            }

            input = CreateWindowNode(input, title, layout.Key, layout.Sorts, uses, step);
        }

        return (input, resultColumns);
    }

    /// <summary>Moves the results to the end, under the names that have replaced their calls.</summary>
    private static ViewNode NameResultColumns(
        ViewNode node, int[] resultColumns, IReadOnlyList<ScopeColumn> names, List<RankColumn?> ranks, int topIndex)
    {
        var items = node.Scope.Columns.Select((column, index) => (column, node.GetColumnValue(index)))
            .Where((_, index) => !resultColumns.Contains(index))
            .ToList();
        foreach (var (callIndex, column) in resultColumns.Index())
        {
            var canBeLimited = topIndex < 0 || topIndex == callIndex;
            var fact = new ColumnFact(Rank: canBeLimited ? ranks[callIndex] : null);
            items.Add((names[callIndex], node.GetColumnValue(column) with { Fact = fact }));
        }

        return node.Select(items);
    }

    private static string DescribePartitionState(string storedRows, Closing? closing)
    {
        var partition = closing is null ? "partition" : "open partition";
        return $"{storedRows} rows of each {partition}";
    }

    private static Ranking? FindRanking(Call call) => call.Name switch
    {
        "ROW_NUMBER" => Ranking.RowNumber,
        "RANK" => Ranking.Rank,
        "DENSE_RANK" => Ranking.DenseRank,
        _ => null,
    };

    /// <summary>
    /// After these steps, a change can update any row of its partition, so only the key columns remain bounded by event
    /// time. Clears the facts of all other columns.
    /// </summary>
    private static ColumnFact[] KeepFactsOfKey(ViewNode input, int[] key) =>
        [.. input.Facts.Select((fact, column) => new ColumnFact(key.Contains(column) ? fact.SlackMs : null))];

    /// <summary>
    /// Computes the arguments in an earlier step, so that a failing argument is null, as everywhere else.
    /// </summary>
    private (ViewNode, Call) PrecomputeArguments(ViewNode input, Call call)
    {
        Expression PrecomputeValue(Expression value)
        {
            if (Names.GetColumnReferences(value).Count == 0 && !JoinedSubquery.OccursIn(value))
            {
                return value;
            }

            (input, var columns) = input.WithColumns([value], context);
            return input.Scope.Columns[columns[0]].ToReference();
        }

        var arguments = call.Arguments.Select(PrecomputeValue).ToList();
        var filter = call.Filter is null ? null : PrecomputeValue(call.Filter);
        return (input, call with { Arguments = arguments, Filter = filter });
    }

    private ViewNode CreateWindowNode(
        ViewNode source, string title, int[] key, List<SortColumn> sorts, IEnumerable<int> uses, WindowStep step)
    {
        var (input, _) = source.WithColumns(Array.Empty<RowValue>(), context);
        input.MarkNeeded(key.Concat(sorts.Select(sort => sort.Column)).Concat(uses));
        var closing = context.FindClosingForKey(input, key);
        var timeColumn = -1;
        long? slackMs = null;
        if (sorts is [{ IsDescending: false } firstSort, ..] && !step.ReadsAll)
        {
            timeColumn = firstSort.Column;
            slackMs = input.Facts[timeColumn].SlackMs;
        }

        var discardsOldRows = slackMs is not null && context.Options.Grace is not null;
        var facts = KeepFactsOfKey(input, key);
        if (slackMs is not null && step.Window.Following is null)
        {
            facts[timeColumn] = new ColumnFact(slackMs);
        }

        var window = step.Window with
        {
            TimeMs = discardsOldRows ? row => context.ToEpochMs(row[timeColumn]) + slackMs!.Value : null,
            Values = new ListCodec(context.Codec),
        };
        var state = DescribePartitionState(discardsOldRows ? "the recent" : "all", closing);
        if (step.ReadsAll)
        {
            state += "; a change reads its whole partition";
        }

        string? warning = null;
        if (input.GrowsOverTime && !discardsOldRows && closing is null)
        {
            var advice = slackMs is null ? "Order it by event time with a bounded or running frame, and set" : "Set";
            warning = $"A window function keeps all rows of a stream, {ViewContext.UnboundedStateText}. "
                + $"{advice} grace_period to limit it.";
        }

        return new ViewNode(
            title, [.. input.Scope.Columns, .. step.Calls.Select(call => context.NewColumn(call.Type))], input)
        {
            Facts = [.. facts, .. new ColumnFact[step.Calls.Count]],
            Keys = [.. input.Keys.Select(unique => unique with { IsEnforced = false })],
            IsAppendOnly = false,
            StateDescription = state,
            Warning = warning,
            OnColumnNeeded = input.MarkNeededIfPresent,
            Build = (topology, _) => topology.GroupByKey(input, key, closing)
                .Over(window, (row, value) => (object?[])[.. row, .. step.ResultsOf(value)]),
        };
    }

    /// <summary>The columns by which a window is partitioned and sorted.</summary>
    /// <param name="Detail">Describes them in EXPLAIN.</param>
    private sealed record WindowLayout(int[] Key, List<SortColumn> Sorts, string Detail);
}

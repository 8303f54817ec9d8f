using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans GROUP BY with its aggregate functions, grouping sets and ksqlDB's windows.</summary>
internal sealed class GroupStep
{
    private readonly ViewContext _context;
    private readonly RowAggregator _aggregator;
    private readonly RowValue[] _results;
    private readonly Grouping _grouping;

    /// <summary>The columns of the correlation keys that are no groups, by their text after grouping.</summary>
    private readonly Dictionary<string, ColumnReference> _correlationColumns = [];

    /// <param name="carried">The correlation keys of a subquery, which divide each group further.</param>
    public GroupStep(
        ViewNode input,
        Grouping grouping,
        IReadOnlyList<(Expression Value, ScopeColumn Column)> carried,
        ViewContext context)
    {
        _context = context;
        _grouping = grouping;
        List<Expression> groups = [.. grouping.Groups, .. carried.Select(key => key.Value)];
        List<Expression> calls = [.. grouping.Calls];
        var columns = grouping.Scope.Columns.ToList();
        columns.InsertRange(grouping.Groups.Count, carried.Select(AddCorrelationColumn));
        List<string> labels = [.. groups.Concat(calls).Select(expression => PlanText.Of(expression, input.Scope))];
        var title = $"Aggregate {string.Join(", ", labels.Skip(groups.Count))}".TrimEnd()
            + PlanText.FormatClause("by", groups, input);

        var (rows, key) = JoinedSubquery.JoinSubqueries(input, calls, context).WithColumns(groups, context);
        if (grouping.Sets is { } sets)
        {
            (rows, key) = ExpandGroupingSets(rows, key, sets);
        }
        else if (grouping.Window is { } window)
        {
            (rows, key) = AssignWindows(rows, key, window);
        }

        (rows, var marker) = AddRowsForEmptyGroups(rows, FindEmptySets(key), key);
        // Insert a separate projection, so that the aggregation stores only the columns that it needs.
        rows = rows.WithColumns(Array.Empty<RowValue>(), context).Node;

        var runningCalls = calls.Cast<Call>().Select(new CallPlanner(rows, context).Plan).ToArray();
        _aggregator = RowAggregator.Of(rows, key, runningCalls, marker, context);
        rows.MarkNeeded(marker < 0 ? key : [.. key, marker]);
        var aggregated = Aggregate(
            title, rows, key, runningCalls, _aggregator, context, [.. columns.Skip(groups.Count).Take(calls.Count)]);

        var groupValues = Enumerable.Range(0, groups.Count).Select(aggregated.GetColumnValue);
        var callValues = Enumerable.Range(key.Length, calls.Count).Select(aggregated.GetColumnValue);
        _results = [.. groupValues, .. callValues, .. CreateSetAndWindowValues(aggregated, groups.Count)];
        var labeledColumns = columns.Select(
            (column, index) => column with { Label = labels.ElementAtOrDefault(index) });
        Node = aggregated.Select([.. labeledColumns.Zip(_results)]);
    }

    /// <summary>A row for each group.</summary>
    public ViewNode Node { get; }

    /// <summary>The row that a group without rows would have in <see cref="Node"/>.</summary>
    public object?[] EmptyGroupRow
    {
        get
        {
            var row = _aggregator.GetEmptyGroupResult();
            return Array.ConvertAll(_results, result => result.Compiled.Evaluate(row));
        }
    }

    /// <summary>
    /// Creates an aggregation node from calls that are already planned. Its rows have the key columns followed by the
    /// result columns.
    /// </summary>
    public static ViewNode Aggregate(
        string title, ViewNode input, int[] key, RunningCall[] calls, RowAggregator aggregator, ViewContext context,
        IReadOnlyList<ScopeColumn> results)
    {
        var closing = context.FindClosingForKey(input, key);
        var keepsValues = Array.Exists(calls, call => call.Function.KeepsValues || call.DistinctMultiset is not null);
        var state = closing is null ? "a row for each group" : "a row for each open group";
        if (keepsValues)
        {
            state += ", and its values";
        }

        if (Array.Exists(calls, call => call.Function.ReadsAll))
        {
            state += "; a change reads its whole group";
        }

        var warning = context.FindWindowWarning("An aggregation", input, key);
        if (keepsValues && input.GrowsOverTime && closing is null)
        {
            warning ??= $"An aggregate function keeps the values of a stream, {ViewContext.UnboundedStateText}. Group by a window too, and set grace_period.";
        }

        return new ViewNode(
            title, [.. key.Select(column => context.NewColumn(input.Scope.Columns[column].Type)), .. results], input)
        {
            Facts = [.. key.Select(GetKeyFact), .. calls.Select(GetResultFact)],
            Keys = [new UniqueKey([.. Enumerable.Range(0, key.Length)], IsEnforced: true)],
            IsAppendOnly = false,
            GrowsOverTime = Array.Exists(key, column => input.Facts[column].SlackMs is not null),
            StateDescription = state,
            Warning = warning,
            IgnoresInputOrder = !Array.Exists(calls, call => call.Function.DependsOnOrder),
            Build = (topology, node) =>
                topology.GroupByKey(input, key, closing).Aggregate(aggregator, new RowCodec(context.Codec, node.Width)),
        };

        ColumnFact GetKeyFact(int column) =>
            new(input.Facts[column].SlackMs, Group: new GroupColumn(input, key, column, Sign: 0));

        ColumnFact GetResultFact(RunningCall call) =>
            call.Extreme is var (column, sign) ? new(Group: new GroupColumn(input, key, column, sign)) : default;
    }

    public static AggregateSlot CreateSlot(int index, ViewNode input, ViewContext context) =>
        new(2 * index, input.IsAppendOnly, context.Codec, context.Functions.Dialect.Compare, context.Run);

    /// <summary>The column of <see cref="Node"/> that has a correlation key.</summary>
    public Expression FindCorrelationKey(Expression value) =>
        UseCorrelationColumns(value.ReplaceColumns(_grouping.FindColumn));

    /// <summary>Makes an expression over the groups read each correlation key from its column.</summary>
    public Expression UseCorrelationColumns(Expression expression)
    {
        if (_correlationColumns.Count == 0)
        {
            return expression;
        }

        return expression.ReplaceColumns(part => _correlationColumns.GetValueOrDefault(ExpressionText.Of(part)));
    }

    private ScopeColumn AddCorrelationColumn((Expression Value, ScopeColumn Column) key, int index)
    {
        var column = Grouping.CreateGroupColumn(_grouping.Groups.Count + index, key.Column.Type);
        if (_grouping.FindColumn(key.Value) is null)
        {
            var text = ExpressionText.Of(key.Value.ReplaceColumns(_grouping.FindColumn));
            _correlationColumns.TryAdd(text, column.ToReference());
        }

        return column;
    }

    /// <returns>The numbers of the grouping sets without expressions; a single null for a global aggregation.</returns>
    private List<long?> FindEmptySets(int[] key)
    {
        if (_grouping.Sets is not null)
        {
            return [.. _grouping.FindEmptySets()];
        }

        return key.Length == 0 ? [null] : [];
    }

    /// <summary>
    /// The last two result columns: the grouping set's number or the window's start, and the window's end.
    /// </summary>
    private RowValue[] CreateSetAndWindowValues(ViewNode aggregated, int groupCount)
    {
        var alwaysNull = new RowValue(new Compiled(SqlType.Bigint, _ => null), []);
        var hasSetOrWindow = _grouping.Sets is not null || _grouping.Window is not null;
        var start = hasSetOrWindow ? aggregated.GetColumnValue(groupCount) : alwaysNull;

        // Without a window, the size is null, and so are the end and its slack.
        var sizeMs = (long?)_grouping.Window?.Size.TotalMilliseconds;
        var end = new Compiled(SqlType.Bigint, row => (long?)start.Compiled.Evaluate(row) + sizeMs);
        return [start, new RowValue(end, start.Uses, Fact: new ColumnFact(start.Fact.SlackMs - sizeMs))];
    }

    /// <summary>
    /// Repeats each row for each set, with nulls for the expressions that the set lacks, and the set's number.
    /// </summary>
    private (ViewNode, int[]) ExpandGroupingSets(ViewNode input, int[] key, bool[][] masks)
    {
        var added = key.Select(CreateKeyColumn);
        var rows = input.Expand(
            $"Repeat for {masks.Length} grouping sets",
            [.. added, (_context.NewColumn(SqlType.Bigint), default)],
            key,
            row => masks.Select((mask, set) => CreateSetKey(row, mask, set)));
        return (rows, [.. Enumerable.Range(input.Width, key.Length + 1)]);

        (ScopeColumn, ColumnFact) CreateKeyColumn(int column, int index)
        {
            var isInAllSets = Array.TrueForAll(masks, mask => mask[index]);
            var slackMs = isInAllSets ? input.Facts[column].SlackMs : null;
            return (_context.NewColumn(input.Scope.Columns[column].Type), new ColumnFact(slackMs));
        }

        object?[] CreateSetKey(object?[] row, bool[] mask, int set) =>
            [.. key.Select((column, index) => mask[index] ? row[column] : null), (long)set];
    }

    /// <summary>Repeats each row for each window that holds its time, with the window's start.</summary>
    private (ViewNode, int[]) AssignWindows(ViewNode input, int[] key, WindowClause window)
    {
        if (window.IsSession)
        {
            throw ViewContext.CreateUnsupportedError(
                "a SESSION window inside a larger query", "Create a table with that window first, and read it.");
        }

        var timeOf = TimeWindows.CreateTimeExtractor(input.Scope, "WINDOW");
        int[] timeColumns =
            [.. Enumerable.Range(0, input.Width).Where(column => input.Scope.Columns[column].Name == "ROWTIME")];
        var sizeMs = (long)window.Size.TotalMilliseconds;
        var fact = new ColumnFact(_context.ShiftSlack(timeColumns.Min(column => input.Facts[column].SlackMs), sizeMs));
        var rows = input.Expand(
            $"Assign {window.Kind} windows",
            [(_context.NewColumn(SqlType.Bigint), fact)],
            timeColumns,
            row => TimeWindows.GetStarts(timeOf(row) ?? 0, window).Select(start => (object?[])[start]));
        return (rows, [.. key, input.Width]);
    }

    /// <summary>
    /// An aggregation without grouping expressions must produce a result even for empty input. This adds a constant
    /// placeholder row that keeps each such group alive, and that the aggregate functions ignore.
    /// </summary>
    /// <returns>
    /// The rows, and the index of a marker column that is null in placeholder rows; -1 if none are added.
    /// </returns>
    private (ViewNode, int) AddRowsForEmptyGroups(ViewNode input, List<long?> sets, int[] key)
    {
        if (sets.Count == 0)
        {
            return (input, -1);
        }

        object realRowMarker = true;
        var (marked, marker) = input.WithColumns(
            [new RowValue(new Compiled(SqlType.Boolean, _ => realRowMarker), [])], _context);
        var constants = sets.ConvertAll(set =>
        {
            var row = new object?[marked.Width];
            if (key is [.., var setColumn])
            {
                row[setColumn] = set;
            }

            return row;
        });
        var rows = new ViewNode(null, marked.Scope.Columns, marked)
        {
            OnColumnNeeded = marked.MarkColumnNeeded,
            Build = (topology, _) => topology.GetOrBuild(marked).Concat(constants),
        };
        return (rows, marker[0]);
    }
}

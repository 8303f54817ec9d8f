using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>The stateless steps of a view's plan, such as projection and filtering.</summary>
internal static class RowSteps
{
    public static RowValue GetColumnValue(this ViewNode node, int index) =>
        new(new Compiled(node.Scope.Columns[index].Type, row => row[index]), [index], index, node.Facts[index]);

    public static ViewNode Select(this ViewNode input, IReadOnlyList<(ScopeColumn Column, RowValue Value)> items)
    {
        var columns = items.Select(item => item.Column).ToList();
        var values = items.Select(item => item.Value).ToArray();
        int FindOutputIndex(int column) => Array.FindIndex(values, value => value.Column == column);
        var preservedKeys = input.Keys
            .Select(key => key with { Columns = Array.ConvertAll(key.Columns, FindOutputIndex) })
            .Where(key => !key.Columns.Contains(-1));
        return new ViewNode(null, columns, input)
        {
            Facts = Array.ConvertAll(values, value => value.Fact),
            Keys = [.. preservedKeys],
            OnColumnNeeded = column => input.MarkNeeded(values[column].Uses),
            Build = (topology, node) =>
            {
                var needed = node.NeededColumns;
                var isIdentity = node.Width == input.Width
                    && Array.TrueForAll(needed, column => values[column].Column == column);
                var rows = topology.GetOrBuild(input);
                return isIdentity ? rows : rows.Map(row => ProjectRow(values, needed, row));
            },
        };
    }

    /// <summary>
    /// Returns the column of each value. Values that are not columns yet are appended as new columns.
    /// </summary>
    public static (ViewNode Node, int[] Columns) WithColumns(
        this ViewNode input, IEnumerable<RowValue> values, ViewContext context)
    {
        var items = input.Scope.Columns.Select((column, index) => (column, input.GetColumnValue(index))).ToList();
        var columns = new List<int>();
        foreach (var value in values)
        {
            if (value.Column >= 0)
            {
                columns.Add(value.Column);
            }
            else
            {
                columns.Add(items.Count);
                items.Add((context.NewColumn(value.Type), value));
            }
        }

        // Always a separate step, so that a stateful step after it stores only the columns that it needs itself.
        return (input.Select(items), [.. columns]);
    }

    /// <summary>Compiles expressions, joining any subqueries in them, and returns the column of each.</summary>
    public static (ViewNode Node, int[] Columns) WithColumns(
        this ViewNode input, IEnumerable<Expression> expressions, ViewContext context)
    {
        var rewritten = expressions.ToList();
        var joined = JoinedSubquery.JoinSubqueries(input, rewritten, context);
        return joined.WithColumns(rewritten.ConvertAll(expression => context.Compile(expression, joined)), context);
    }

    public static ViewNode Where(this ViewNode input, IEnumerable<Expression> conditions, ViewContext context)
    {
        // Apply conditions without subqueries first, so that the joins for subqueries store fewer rows.
        foreach (var condition in conditions.OrderBy(JoinedSubquery.OccursIn))
        {
            if (!context.Ranks.TryAbsorbCondition(condition, input))
            {
                List<Expression> joined = [condition];
                input = JoinedSubquery.JoinSubqueries(input, joined, context, isCondition: true);
                var title = $"Filter {PlanText.Of(condition, input.Scope)}";
                input = input.Where(context.Compile(joined[0], input, isCondition: true), title);
            }
        }

        return input;
    }

    /// <param name="title">Null to hide the step in EXPLAIN.</param>
    public static ViewNode Where(this ViewNode input, RowValue condition, string? title)
    {
        input.MarkNeeded(condition.Uses);
        return new ViewNode(title, input.Scope.Columns, input)
        {
            Facts = input.Facts,
            Keys = input.Keys,
            OnColumnNeeded = input.MarkColumnNeeded,
            Build = (topology, _) => topology.GetOrBuild(input).Filter(row => IsSatisfied(condition.Compiled, row)),
        };
    }

    /// <summary>
    /// Emits each row once for each list of values that <paramref name="expand"/> returns, with those values appended.
    /// </summary>
    /// <param name="uses">The columns that <paramref name="expand"/> reads.</param>
    public static ViewNode Expand(
        this ViewNode input,
        string title,
        IReadOnlyList<(ScopeColumn Column, ColumnFact Fact)> added,
        IEnumerable<int> uses,
        Func<object?[], IEnumerable<object?[]>> expand)
    {
        input.MarkNeeded(uses);
        return new ViewNode(title, [.. input.Scope.Columns, .. added.Select(column => column.Column)], input)
        {
            Facts = [.. input.Facts, .. added.Select(column => column.Fact)],
            OnColumnNeeded = input.MarkNeededIfPresent,
            Build = (topology, _) =>
                topology.GetOrBuild(input).FlatMap(row => expand(row).Select(more => (object?[])[.. row, .. more])),
        };
    }

    /// <summary>
    /// UNION ALL of two steps with the same column types. The result has the first step's column names.
    /// </summary>
    public static ViewNode Concat(this ViewNode first, ViewNode next) =>
        new("Union all", first.Scope.Columns, first, next)
        {
            Facts =
            [
                .. first.Facts.Zip(
                    next.Facts, (left, right) => new ColumnFact(MaxIfBothKnown(left.SlackMs, right.SlackMs))),
            ],
            OnColumnNeeded = column =>
            {
                first.MarkColumnNeeded(column);
                next.MarkColumnNeeded(column);
            },
            Build = (topology, _) => topology.GetOrBuild(first).Concat(topology.GetOrBuild(next)),
        };

    /// <returns>Null unless both are known.</returns>
    public static long? MaxIfBothKnown(long? left, long? right) =>
        left is null || right is null ? null : Math.Max(left.Value, right.Value);

    /// <summary>Evaluates a condition, and reports the row if it is rejected because a subexpression failed.</summary>
    public static bool IsSatisfied(Compiled condition, object?[] row)
    {
        if (RowValue.Evaluate(condition, row) is true)
        {
            return true;
        }

        RowProblems.Report(RowProblems.TakeFailure(row, condition.Source));
        return false;
    }

    private static object?[] ProjectRow(RowValue[] values, int[] needed, object?[] row)
    {
        var results = new object?[values.Length];
        foreach (var column in needed)
        {
            var value = values[column];
            results[column] = value.Column >= 0 ? row[value.Column] : RowValue.Evaluate(value.Compiled, row);
        }

        return results;
    }
}

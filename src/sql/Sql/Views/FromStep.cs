using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>Chooses the steps for FROM and WHERE of one SELECT.</summary>
/// <remarks>
/// Items and subqueries are planned in the order of the text, and the joins after them. Stored state depends on this
/// order, because the time buckets of a join depend on what was planned before it.
/// </remarks>
internal sealed class FromStep(ViewPlanner planner, ViewContext context)
{
    private readonly Dictionary<LogicalNode, (ViewNode Rows, Lateral? Lateral)> _items =
        new(ReferenceEqualityComparer.Instance);

    /// <param name="correlation">Takes the conditions that name outer columns; null if they are refused.</param>
    public ViewNode Plan(LogicalNode from, Correlation? correlation)
    {
        var decorrelated = PlanInputs(from, correlation);
        return PlanRows(new JoinOrder(reordersJoins: true, JoinedSubquery.OccursIn).Arrange(decorrelated));
    }

    /// <summary>Translates ksqlDB's WITHIN clause into a BETWEEN condition on ROWTIME.</summary>
    private static IEnumerable<Expression> TranslateWithinClause(JoinNode join)
    {
        static ColumnReference FindRowTime(LogicalNode side)
        {
            if (side.Scope.Columns.Where(column => column.Name == "ROWTIME").ToList() is not [var only])
            {
                throw ViewContext.CreateUnsupportedError(
                    "WITHIN unless each side has one ROWTIME", "Compare the times in ON.");
            }

            return only.ToReference();
        }

        if (join.Within is not { } within)
        {
            return [];
        }

        var earliest = new Binary("-", FindRowTime(join.Left), new Literal((long)within.Before.TotalMilliseconds));
        var latest = new Binary("+", FindRowTime(join.Left), new Literal((long)within.After.TotalMilliseconds));
        return [new Between(FindRowTime(join.Right), earliest, latest)];
    }

    /// <summary>Puts the marker between an item's own columns and the hidden ones of its correlation.</summary>
    private static ViewNode InsertMarker(ViewNode input, ItemNode item, Correlation? correlation)
    {
        object isPresent = true;
        if (correlation?.DefaultRow is { } defaults)
        {
            correlation.DefaultRow = [.. defaults, isPresent];
        }

        var columns = input.Scope.Columns.Select((column, index) => (column, input.GetColumnValue(index))).ToList();
        var marker = new RowValue(new Compiled(SqlType.Boolean, _ => isPresent), []);
        columns.Insert(item.Scope.Columns.Count - 1, (item.Scope.Columns[^1], marker));
        return input.Select(columns);
    }

    /// <summary>Plans the items and subqueries.</summary>
    /// <returns>The same tree without the conditions that the correlation has taken.</returns>
    private LogicalNode PlanInputs(LogicalNode node, Correlation? correlation)
    {
        switch (node)
        {
            case FilterNode filter:
                var input = PlanInputs(filter.Input, correlation);
                var conditions = PlanConditions(filter, filter.Conditions, correlation);
                return filter with { Input = input, Conditions = conditions };
            case UsingNode merged:
                return merged with { Input = PlanInputs(merged.Input, correlation) };
            case JoinNode join:
                return PlanJoinInputs(join, correlation);
            default:
                _items[node] = PlanItem((ItemNode)node);
                return node;
        }
    }

    private JoinNode PlanJoinInputs(JoinNode join, Correlation? correlation)
    {
        // The ON of an inner join is equivalent to WHERE, unless a later join adds rows in which its columns are null.
        var left = PlanInputs(join.Left, join.KeepsRight ? null : correlation);
        var right = PlanInputs(join.Right, join.KeepsLeft ? null : correlation);
        var isInner = join.Kind == JoinKind.Inner;
        var on = PlanConditions(join, [.. join.On, .. TranslateWithinClause(join)], isInner ? correlation : null);
        if (!isInner && on.Exists(JoinedSubquery.OccursIn))
        {
            throw ViewContext.CreateUnsupportedError(
                "a subquery in the ON of an outer join", "Compute it in a subquery in FROM.");
        }

        return join with { Left = left, Right = right, On = on };
    }

    /// <returns>The conditions that stay with their operator.</returns>
    private List<Expression> PlanConditions(
        LogicalNode node, IEnumerable<Expression> conditions, Correlation? correlation)
    {
        var remaining = new List<Expression>();
        foreach (var condition in conditions)
        {
            if (correlation is null || !correlation.TryTakeCondition(condition, node.Scope))
            {
                remaining.Add(condition);
            }
        }

        Correlation.RejectOuterValues(remaining);
        planner.PlanSubqueriesOf(node);
        return remaining;
    }

    private (ViewNode Rows, Lateral? Lateral) PlanItem(ItemNode item)
    {
        var arguments = item.Lateral?.Arguments ?? [];
        Correlation.RejectOuterValues(arguments);
        if (item.IsComputed)
        {
            return PlanComputedItem(item, arguments);
        }

        var correlation = item.Lateral is null ? null : new Correlation(context);
        var input = planner.Plan(item.Input, correlation);
        if (item.HasMarker)
        {
            input = InsertMarker(input, item, correlation);
        }

        var hiddenColumns = input.Scope.Columns.Skip(item.Scope.Columns.Count)
            .Select(column => column with { Label = null });
        var rows = input.WithColumnNames([.. item.Scope.Columns, .. hiddenColumns]);
        return (rows, correlation is null ? null : Lateral.ForSubquery(rows, arguments, correlation, context));
    }

    /// <summary>An item that reads no source, such as VALUES or UNNEST. It is evaluated as in a pull query.</summary>
    private (ViewNode Rows, Lateral Lateral) PlanComputedItem(ItemNode item, IReadOnlyList<Expression> arguments)
    {
        var rows = context.PullQueries.Plan(item);
        var outer = item.Lateral;
        var gate = new Lock();
        List<object?[]> ComputeRows(object?[] values)
        {
            lock (gate)
            {
                outer?.Values = values;
                // These rows are computed without reading a topic, so the enumeration does not block.
                return [.. rows.Read().ToBlockingEnumerable()];
            }
        }

        var constants = new Lazy<List<object?[]>>(() => ComputeRows([]));
        var node = new ViewNode("Constant rows", item.Scope.Columns)
        {
            Build = (topology, _) => topology.CreateConstantRelation(constants.Value),
        };
        Func<object?[], List<object?[]>> read = outer is null ? _ => constants.Value : ComputeRows;
        return (node, Lateral.ForComputedRows(item.Scope, arguments, read, context));
    }

    private ViewNode PlanRows(LogicalNode node) => node switch
    {
        FilterNode filter => PlanRows(filter.Input).Where(filter.Conditions, context),
        UsingNode merged => PlanMergedColumns(merged),
        JoinNode join => PlanJoin(join),
        _ => _items[node].Rows,
    };

    private ViewNode PlanJoin(JoinNode join)
    {
        var left = PlanRows(join.Left);
        if (join.PerRowItem is { } item)
        {
            return _items[item].Lateral!.Join(left, join.On, join.KeepsLeft);
        }

        return new JoinStep(left, PlanRows(join.Right), join.On, join.KeepsLeft, join.KeepsRight, context)
            .CreateJoinNode();
    }

    private ViewNode PlanMergedColumns(UsingNode merged)
    {
        var rows = PlanRows(merged.Input);
        var mergedColumns = merged.Pairs.Select(pair => (pair.Merged, MergeValues(pair, merged.Kind, rows)));
        var originals = UsingNode.RequireQualifiers(rows.Scope, merged.Pairs)
            .Select((column, index) => (column, rows.GetColumnValue(index)));
        return rows.Select([.. mergedColumns, .. originals]);
    }

    private RowValue MergeValues(ColumnPair pair, JoinKind kind, ViewNode rows)
    {
        var left = context.Compile(pair.Left.ToReference(), rows);
        var right = context.Compile(pair.Right.ToReference(), rows);
        var (type, casts) = UsingNode.Unify(left.Compiled, right.Compiled, context.Functions.Dialect);
        switch (kind)
        {
            case JoinKind.Full:
                var coalesced = new Compiled(type, row => casts[0].Evaluate(row) ?? casts[1].Evaluate(row));
                return new RowValue(coalesced, [.. left.Uses, .. right.Uses]);
            case JoinKind.Right:
                return right.As(casts[1]);
            default:
                return left.As(casts[0]);
        }
    }
}

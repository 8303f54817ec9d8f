using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Dialects;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Computes UNION, INTERSECT and EXCEPT.</summary>
internal static class SetOperation
{
    public static Relation Plan(SetOperationNode node, RelationPlanner planner, IDialect dialect, Run run)
    {
        var left = PlanOperand(node.First, node.Columns, planner);
        var right = PlanOperand(node.Next, node.Columns, planner);
        var operation = node.Operator;
        var comparer = ValueKeys.CreateComparer(node.Columns.Select(column => column.Type), dialect);
        return Relation.Of(node.Columns, () => operation switch
        {
            SetOperator.UnionAll => left.Read().Concat(right.Read()),
            SetOperator.Union => RowSorter.DistinctAsync(left.Read().Concat(right.Read()), comparer, run),
            SetOperator.Intersect or SetOperator.Except => IntersectOrExceptAsync(
                RowSorter.DistinctAsync(left.Read(), comparer, run), right.Read(), operation, comparer, run),
            _ => IntersectOrExceptAsync(left.Read(), right.Read(), operation, comparer, run),
        });
    }

    /// <summary>The rows of one side, with the types of the result's columns.</summary>
    public static Relation PlanOperand(SetOperand operand, IReadOnlyList<ScopeColumn> columns, RelationPlanner planner)
    {
        var rows = planner.Plan(operand.Rows);
        if (operand.Rows.Selectable.Select(column => column.Type).SequenceEqual(columns.Select(column => column.Type)))
        {
            return rows;
        }

        var casts = operand.Casts;
        return rows.Map(columns, part => part.Select(row => Array.ConvertAll(casts, cast => cast.Evaluate(row))));
    }

    /// <summary>
    /// Returns the left rows that match a right row (INTERSECT), or that match none (EXCEPT). Each right row is
    /// matched at most once.
    /// </summary>
    private static async IAsyncEnumerable<object?[]> IntersectOrExceptAsync(
        IAsyncEnumerable<object?[]> leftRows,
        IAsyncEnumerable<object?[]> rightRows,
        SetOperator operation,
        IEqualityComparer<object?[]> comparer,
        Run run)
    {
        using var reservation = run.OpenReservation();
        var counts = new Dictionary<object?[], long>(comparer);
        await foreach (var row in rightRows)
        {
            var previousCount = counts.GetValueOrDefault(row);
            counts[row] = previousCount + 1;
            if (previousCount == 0)
            {
                reservation.Add(row);
            }
        }

        var keepsMatches = operation is SetOperator.Intersect or SetOperator.IntersectAll;
        await foreach (var row in leftRows)
        {
            var hasMatch = counts.GetValueOrDefault(row) > 0;
            if (hasMatch)
            {
                counts[row]--;
            }

            if (hasMatch == keepsMatches)
            {
                yield return row;
            }
        }
    }
}

using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>
/// The join implementation for a FROM item that depends on the items to its left, or is small and constant.
/// </summary>
/// <param name="Join">Takes the left side, the join conditions, and whether unmatched left rows are kept.</param>
internal sealed record Lateral(Func<ViewNode, IReadOnlyList<Expression>, bool, ViewNode> Join)
{
    /// <summary>Creates the join for a lateral subquery that reads streams or tables.</summary>
    /// <param name="arguments">The columns of the left side that the subquery reads.</param>
    public static Lateral ForSubquery(
        ViewNode rows, IReadOnlyList<Expression> arguments, Correlation correlation, ViewContext context) =>
        new((left, on, keepsLeft) =>
        {
            var correlationConditions = correlation.GetJoinConditions(arguments);
            if (correlation.DefaultRow is not { } defaults)
            {
                var plainJoin = new JoinStep(
                    left, rows, [.. correlationConditions, .. on], keepsLeft, keepsRight: false, context);
                return plainJoin.CreateJoinNode();
            }

            if (keepsLeft && on.Count > 0)
            {
                throw ViewContext.CreateUnsupportedError(
                    "a LEFT JOIN LATERAL that has a condition and aggregates without GROUP BY", "Write ON true.");
            }

            var join = new JoinStep(left, rows, correlationConditions, keepsLeft: true, keepsRight: false, context);
            object?[] defaultRow = [.. defaults, .. new object?[rows.Width - defaults.Length]];
            return join.CreateJoinNode(defaultRow).Where(on, context);
        });

    /// <summary>Creates a stateless join for rows that are computed from the left row, as with UNNEST.</summary>
    public static Lateral ForComputedRows(
        Scope scope, IReadOnlyList<Expression> arguments, Func<object?[], List<object?[]>> read, ViewContext context) =>
        new((left, on, keepsLeft) =>
        {
            var joinConditions = on.Where(condition => !JoinedSubquery.OccursIn(condition)).ToList();
            var subqueryConditions = on.Where(JoinedSubquery.OccursIn);
            var values = arguments.Select(argument => context.Compile(argument, left)).ToArray();
            var joinedScope = new Scope([.. left.Scope.Columns, .. scope.Columns]);
            var conditions = joinConditions.ConvertAll(context.Functions.CreateCompiler(joinedScope).Condition);
            var computeRightRows = new Compiled(
                null, row => read(Array.ConvertAll(values, value => RowValue.Evaluate(value.Compiled, row))));
            IEnumerable<object?[]> FindMatches(object?[] row)
            {
                var rightRows = (List<object?[]>?)RowValue.Evaluate(computeRightRows, row) ?? [];
                var matching = rightRows.Where(
                    rightRow =>
                        conditions.TrueForAll(condition => RowSteps.IsSatisfied(condition, [.. row, .. rightRow])));
                return keepsLeft ? matching.DefaultIfEmpty(new object?[scope.Columns.Count]) : matching;
            }

            var usedByArguments = values.SelectMany(value => value.Uses);
            var usedByConditions = joinConditions.SelectMany(Names.GetColumnReferences)
                .Where(left.Scope.HasColumn)
                .Select(left.Scope.Find);
            var addedColumns = scope.Columns.Select(column => (column, default(ColumnFact)));
            var rows = left.Expand(
                "Join computed rows", [.. addedColumns], usedByArguments.Concat(usedByConditions), FindMatches);
            return rows.Where(subqueryConditions, context);
        });
}

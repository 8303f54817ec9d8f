using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>A part of FROM. Conditions are pushed down to the smallest part that has their columns.</summary>
/// <param name="Plan">Gives the rows that satisfy the conditions. Called once.</param>
internal sealed record FromPart(
    Scope Scope, IReadOnlyList<ScopeColumn> Selectable, Func<List<Expression>, ViewNode> Plan)
{
    /// <summary>Set if the part has its own join implementation, because it is lateral or constant.</summary>
    public Lateral? Lateral { get; init; }

    /// <summary>
    /// Whether the rows are constant. <see cref="Plan"/> is then usable even if <see cref="Lateral"/> is set.
    /// </summary>
    public bool IsConstant { get; init; }

    /// <summary>Set for inner joins, whose members may be joined in any order.</summary>
    public (List<FromPart> Members, List<Expression> On)? Inner { get; init; }

    public static FromPart Of(ViewNode node, ViewContext context) =>
        new(node.Scope, node.Selectable, conditions => node.Where(conditions, context));

    /// <summary>Whether a condition names a column, and only columns of this part.</summary>
    public bool CanEvaluate(Expression condition) =>
        Names.GetColumnReferences(condition) is { Count: > 0 } columns && columns.TrueForAll(Scope.HasColumn);
}

/// <summary>
/// The join implementation for a FROM item that depends on the items to its left, or is small and constant.
/// </summary>
/// <param name="Arguments">The columns of the left side that the item reads.</param>
/// <param name="Join">Takes the left side, the join conditions, and whether unmatched left rows are kept.</param>
internal sealed record Lateral(
    IReadOnlyList<Expression> Arguments, Func<ViewNode, List<Expression>, bool, ViewNode> Join)
{
    /// <summary>Creates the join for a lateral subquery that reads streams or tables.</summary>
    public static Lateral ForSubquery(ViewNode rows, Correlation correlation, ViewContext context) =>
        new(correlation.Arguments, (left, on, keepsLeft) =>
        {
            var correlationConditions = correlation.GetJoinConditions(correlation.Arguments);
            var selectable = (IReadOnlyList<ScopeColumn>)[.. left.Selectable, .. rows.Selectable];
            if (correlation.DefaultRow is not { } defaults)
            {
                var plainJoin = new JoinStep(
                    left, rows, [.. correlationConditions, .. on], keepsLeft, keepsRight: false, context);
                return plainJoin.CreateJoinNode(selectable);
            }

            if (keepsLeft && on.Count > 0)
            {
                throw ViewContext.CreateUnsupportedError(
                    "a LEFT JOIN LATERAL that has a condition and aggregates without GROUP BY", "Write ON true.");
            }

            var join = new JoinStep(left, rows, correlationConditions, keepsLeft: true, keepsRight: false, context);
            object?[] defaultRow = [.. defaults, .. new object?[rows.Width - defaults.Length]];
            return join.CreateJoinNode(selectable, defaultRow).Where(on, context);
        });

    /// <summary>Creates a stateless join for rows that are computed from the left row, as with UNNEST.</summary>
    public static Lateral ForComputedRows(
        Scope scope, IReadOnlyList<Expression> arguments, Func<object?[], List<object?[]>> read, ViewContext context) =>
        new(arguments, (left, on, keepsLeft) =>
        {
            var joinConditions = on.FindAll(condition => !JoinedSubquery.OccursIn(condition, context));
            var subqueryConditions = on.FindAll(condition => JoinedSubquery.OccursIn(condition, context));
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

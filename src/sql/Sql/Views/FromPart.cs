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

    /// <summary>Whether <see cref="Plan"/> works too, although there is a <see cref="Lateral"/>.</summary>
    public bool IsConstant { get; init; }

    /// <summary>Set for inner joins, whose members may be joined in any order.</summary>
    public (List<FromPart> Members, List<Expression> On)? Inner { get; init; }

    public static FromPart Of(ViewNode node, ViewContext context) =>
        new(node.Scope, node.Selectable, conditions => node.Where(conditions, context));

    /// <summary>Whether a condition names a column, and only columns of this part.</summary>
    public bool CanEvaluate(Expression condition) =>
        Names.GetColumnReferences(condition) is { Count: > 0 } columns && columns.TrueForAll(Scope.HasColumn);
}

/// <summary>Joins a part of FROM that depends on the rows before it, or that is small and constant.</summary>
/// <param name="Arguments">The columns of those rows that it needs.</param>
/// <param name="Join">Takes those rows, the join conditions, and whether unmatched rows are kept.</param>
internal sealed record Lateral(
    IReadOnlyList<Expression> Arguments, Func<ViewNode, List<Expression>, bool, ViewNode> Join)
{
    /// <summary>For a subquery that reads sources.</summary>
    public static Lateral ForSubquery(ViewNode rows, Correlation correlation, ViewContext context) =>
        new(correlation.Arguments, (left, on, keepsLeft) =>
        {
            var correlationConditions = correlation.GetJoinConditions(correlation.Arguments);
            var selectable = (IReadOnlyList<ScopeColumn>)[.. left.Selectable, .. rows.Selectable];
            if (correlation.Default is not { } defaults)
            {
                return new JoinStep(
                    left,
                    rows,
                    [.. correlationConditions, .. on],
                    keepsLeft,
                    keepsRight: false,
                    context).CreateJoinNode(
                        selectable);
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

    /// <summary>For rows that are computed from some values, and need no state.</summary>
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

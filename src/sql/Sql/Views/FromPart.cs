using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>A part of FROM. Conditions are handed down to the smallest part that has their columns.</summary>
/// <param name="Plan">Gives the rows that satisfy the conditions. Called once.</param>
internal sealed record FromPart(Scope Scope, IReadOnlyList<ScopeColumn> Selectable, Func<List<Expression>, ViewNode> Plan)
{
    /// <summary>Set if it can be joined to the parts before it in a way of its own.</summary>
    public Lateral? Lateral { get; init; }

    /// <summary>Whether <see cref="Plan"/> works too, although there is a <see cref="Lateral"/>.</summary>
    public bool IsConstant { get; init; }

    /// <summary>Set for inner joins, whose members may be joined in any order.</summary>
    public (List<FromPart> Members, List<Expression> On)? Inner { get; init; }

    public static FromPart Of(ViewNode node, ViewContext context) => new(node.Scope, node.Selectable, conditions => node.Where(conditions, context));

    /// <summary>Whether a condition names a column, and only columns of this part.</summary>
    public bool Decides(Expression condition) => Names.ColumnsOf(condition) is { Count: > 0 } columns && columns.TrueForAll(Scope.Has);
}

/// <summary>Joins a part of FROM that depends on the rows before it, or that is small and constant.</summary>
/// <param name="Arguments">The columns of those rows that it needs.</param>
/// <param name="Join">Gets those rows, the join's conditions, and whether a row without a partner is kept.</param>
internal sealed record Lateral(IReadOnlyList<Expression> Arguments, Func<ViewNode, List<Expression>, bool, ViewNode> Join)
{
    /// <summary>For a subquery that reads sources.</summary>
    public static Lateral Of(ViewNode rows, Correlation correlation, ViewContext context) => new(correlation.Arguments, (left, on, keepsLeft) =>
    {
        var own = correlation.On(correlation.Arguments);
        var selectable = (IReadOnlyList<ScopeColumn>)[.. left.Selectable, .. rows.Selectable];
        if (correlation.Default is not { } results)
        {
            return new JoinStep(left, rows, [.. own, .. on], keepsLeft, keepsRight: false, context).Pairs(selectable);
        }

        if (keepsLeft && on.Count > 0)
        {
            throw ViewContext.Unsupported("a LEFT JOIN LATERAL that has a condition and aggregates without GROUP BY", "Write ON true.");
        }

        return new JoinStep(left, rows, own, keepsLeft: true, keepsRight: false, context)
            .Pairs(selectable, [.. results, .. new object?[rows.Width - results.Length]])
            .Where(on, context);
    });

    /// <summary>For rows that are computed from some values, and need no state.</summary>
    public static Lateral Of(Scope scope, IReadOnlyList<Expression> arguments, Func<object?[], List<object?[]>> read, ViewContext context) =>
        new(arguments, (left, on, keepsLeft) =>
        {
            var joins = on.FindAll(condition => !JoinedSubquery.IsIn(condition, context));
            var late = on.FindAll(c => JoinedSubquery.IsIn(c, context));
            var values = arguments.Select(argument => context.Compile(argument, left)).ToArray();
            var both = new Scope([.. left.Scope.Columns, .. scope.Columns]);
            var conditions = joins.ConvertAll(context.Functions.CreateCompiler(both).Condition);
            var partners = new Compiled(null, row => read(Array.ConvertAll(values, value => RowValue.Evaluate(value.Compiled, row))));
            IEnumerable<object?[]> Expand(object?[] row)
            {
                var matching = ((List<object?[]>?)RowValue.Evaluate(partners, row) ?? [])
                    .Where(other => conditions.TrueForAll(condition => RowSteps.Holds(condition, [.. row, .. other])));
                return keepsLeft ? matching.DefaultIfEmpty(new object?[scope.Columns.Count]) : matching;
            }

            var uses = values.SelectMany(value => value.Uses).Concat(joins.SelectMany(Names.ColumnsOf).Where(left.Scope.Has).Select(left.Scope.Find));
            var rows = left.Expand("Join computed rows", [.. scope.Columns.Select(column => (column, default(ColumnFact)))], uses, Expand);
            return rows.Where(late, context);
        });
}

using Milena.Sql.Analysis;
using Milena.Sql.Columns;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A part of FROM: a source, or a join of such parts. Conditions are handed down to the smallest part that has their
/// columns.
/// </summary>
internal abstract class FromNode(Scope scope, IReadOnlyList<ScopeColumn> selectable)
{
    /// <summary>Its columns. The rows of <see cref="Filter"/> may have them in another order.</summary>
    public Scope Scope => scope;

    public IReadOnlyList<ScopeColumn> Selectable => selectable;

    /// <summary>The columns of the sources before it that it needs; null if it needs none.</summary>
    public OuterColumns? Lateral { get; init; }

    /// <summary>The rows that satisfy the conditions. Called once.</summary>
    public abstract Relation Filter(IReadOnlyList<Expression> conditions);

    /// <summary>Whether a condition names a column, and only columns of this part.</summary>
    public bool CanEvaluate(Expression condition) =>
        Names.GetColumnReferences(condition) is { Count: > 0 } columns && columns.TrueForAll(Scope.HasColumn);

    protected static Relation Where(
        Relation rows, IEnumerable<Expression> conditions, FunctionCatalog functions, Run run) =>
        rows.Where([.. conditions], functions, run);
}

/// <summary>A source, subquery or function in FROM or JOIN.</summary>
internal sealed class FromItem(Relation rows, FunctionCatalog functions, Run run)
    : FromNode(rows.Scope, rows.Selectable)
{
    /// <summary>Set for a stream or table whose columns have their own names.</summary>
    public SourceRows? Source { get; init; }

    /// <summary>Set if the rows are read repeatedly.</summary>
    public SharedRows? Shared { get; init; }

    /// <remarks>If the conditions fix a key or a value, only the matching rows are read.</remarks>
    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        Source?.PushDownConditions(conditions);
        var input = rows;

        // The first equality gets an index. One with a value of the outer query narrows more than one with a constant.
        var correlatedFirst = conditions.OrderBy(condition => !IsCorrelated(condition));
        var supportsLookups = Shared is not null || rows.Narrow is not null;
        foreach (var condition in correlatedFirst)
        {
            if (!supportsLookups || FindLookupEquality(condition) is not { } equality)
            {
                continue;
            }

            var (expression, value, wanted) = equality;
            if (expression is ColumnReference column
                && wanted.IsConstant
                && value.Type == rows.Scope.TryFind(column)?.Type)
            {
                rows.Narrow?.Invoke(column.Name, () => wanted.Evaluate([]));
            }

            var hasIndex = !ReferenceEquals(input, rows);
            if (Shared is null || hasIndex)
            {
                continue;
            }

            if (!functions.Dialect.Rules.MarksConstants || wanted.IsConstant || IsCorrelated(condition))
            {
                input = Shared.CreateLookup(rows, value, wanted);
            }
        }

        return Where(input, conditions, functions, run);
    }

    private static bool IsCorrelated(Expression condition) => condition.All.Any(part => part is Computed);

    /// <returns>
    /// Null unless the condition is an equality between a value of the row and one that is the same for all rows.
    /// </returns>
    private (Expression Expression, Compiled Value, Compiled Wanted)? FindLookupEquality(Expression condition)
    {
        if (condition is not Binary { Operator: "=" } equal)
        {
            return null;
        }

        var compiler = functions.CreateCompiler(rows.Scope);
        var isRowValueOnLeft = Names.GetColumnReferences(equal.Left).Count > 0;
        var value = isRowValueOnLeft ? equal.Left : equal.Right;
        var wanted = isRowValueOnLeft ? equal.Right : equal.Left;
        if (Names.GetColumnReferences(wanted).Count > 0 || IsCorrelated(value))
        {
            return null;
        }

        if (functions.Dialect.AsHashKeys(compiler.Compile(value), compiler.Compile(wanted)) is not { } keys)
        {
            return null;
        }

        var (valueKey, wantedKey) = keys;
        return (value, valueKey, wantedKey);
    }
}

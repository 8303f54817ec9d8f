using Milena.Sql.Analysis;
using Milena.Sql.Columns;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A node of the FROM tree: a source, or a join of other nodes. Each condition is pushed down to the smallest node that
/// has all of the condition's columns.
/// </summary>
internal abstract class FromNode(Scope scope, IReadOnlyList<ScopeColumn> selectable)
{
    /// <summary>The node's columns. The rows returned by <see cref="Filter"/> may order them differently.</summary>
    public Scope Scope => scope;

    public IReadOnlyList<ScopeColumn> Selectable => selectable;

    /// <summary>For LATERAL: the columns of preceding sources that this node reads; null if it reads none.</summary>
    public OuterColumns? Lateral { get; init; }

    /// <summary>The rows that satisfy the conditions. Called once.</summary>
    public abstract Relation Filter(IReadOnlyList<Expression> conditions);

    /// <summary>Whether a condition references at least one column, and only columns of this node.</summary>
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
    /// <summary>
    /// The stream or table to push conditions down to; null for other items, or if columns are renamed.
    /// </summary>
    public SourceRows? Source { get; init; }

    /// <summary>Set if the rows are read repeatedly.</summary>
    public SharedRows? Shared { get; init; }

    /// <remarks>If the conditions fix a key or a value, only the matching rows are read.</remarks>
    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        Source?.PushDownConditions(conditions);
        var input = rows;

        // Only the first usable equality is served by an index. Correlated equalities, which compare with a value of
        // the outer query, go first because they are more selective than comparisons with a constant.
        var correlatedFirst = conditions.OrderBy(condition => !IsCorrelated(condition));
        var supportsLookups = Shared is not null || rows.Narrow is not null;
        foreach (var condition in correlatedFirst)
        {
            if (!supportsLookups || FindLookupEquality(condition) is not { } equality)
            {
                continue;
            }

            var (expression, rowValue, lookupValue) = equality;
            if (expression is ColumnReference column
                && lookupValue.IsConstant
                && rowValue.Type == rows.Scope.TryFind(column)?.Type)
            {
                rows.Narrow?.Invoke(column.Name, () => lookupValue.Evaluate([]));
            }

            var hasIndex = !ReferenceEquals(input, rows);
            if (Shared is null || hasIndex)
            {
                continue;
            }

            if (!functions.Dialect.Rules.MarksConstants || lookupValue.IsConstant || IsCorrelated(condition))
            {
                input = Shared.CreateLookup(rows, rowValue, lookupValue);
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
        var rowValue = isRowValueOnLeft ? equal.Left : equal.Right;
        var lookupValue = isRowValueOnLeft ? equal.Right : equal.Left;
        if (Names.GetColumnReferences(lookupValue).Count > 0 || IsCorrelated(rowValue))
        {
            return null;
        }

        if (functions.Dialect.AsHashKeys(compiler.Compile(rowValue), compiler.Compile(lookupValue)) is not { } keys)
        {
            return null;
        }

        var (valueKey, lookupKey) = keys;
        return (rowValue, valueKey, lookupKey);
    }
}

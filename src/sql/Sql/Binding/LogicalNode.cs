using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>An operator of a logical plan. Its names are resolved, and its expressions are valid.</summary>
/// <param name="Scope">
/// The columns that expressions can name. The rows of a query have them in this order. Within FROM, a planner chooses
/// the order, so expressions find their columns by name.
/// </param>
/// <param name="Selectable">The columns that a star stands for.</param>
internal closed record LogicalNode(Scope Scope, IReadOnlyList<ScopeColumn> Selectable)
{
    /// <summary>The names of the columns that clients see as the key of a table.</summary>
    public IReadOnlyCollection<string> Keys { get; init; } = [];

    /// <summary>
    /// The result columns that are untyped literals or parameters, by position. A set operation gives them a type.
    /// </summary>
    public IReadOnlyDictionary<int, Compiled>? Untyped { get; init; }

    /// <summary>The subqueries in this operator's own expressions, in the order of the clauses.</summary>
    public IReadOnlyList<Subquery> Subqueries { get; init; } = [];

    /// <summary>Whether a condition names a column, and only columns of this operator.</summary>
    public bool CanEvaluate(Expression condition) =>
        Names.GetColumnReferences(condition) is { Count: > 0 } columns && columns.TrueForAll(Scope.HasColumn);
}

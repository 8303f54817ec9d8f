using Milena.Sql.Analysis;

namespace Milena.Sql.Binding;

/// <summary>
/// What the binder has compiled to learn types and find errors. Compiled expressions read columns by position, so a
/// planner can use them only if its rows have the binder's order of columns.
/// </summary>
internal sealed class Compilation<T>(Scope scope, Func<Scope, T> compile)
{
    private readonly Scope _scope = scope;
    private readonly Func<Scope, T> _compile = compile;

    public T Value { get; } = compile(scope);

    /// <summary>Compiles again if the columns have another order, as they may after joins are reordered.</summary>
    public T GetFor(Scope rows) => rows.Columns.SequenceEqual(_scope.Columns) ? Value : _compile(rows);
}

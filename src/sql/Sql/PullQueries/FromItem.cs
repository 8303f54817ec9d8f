using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A source or subquery in FROM or JOIN, with the conditions that filter its rows before the join.</summary>
/// <param name="source">Null for a subquery.</param>
/// <param name="shared">Set if the rows are read repeatedly.</param>
internal sealed class FromItem(string? name, Relation rows, SourceRows? source, SharedRows? shared)
{
    private readonly List<Expression> _conditions = [];

    public string? Name => name;

    public Scope Scope => rows.Scope;

    public void Add(Expression condition) => _conditions.Add(condition);

    /// <summary>The rows that satisfy the conditions. If the conditions fix a key or a value, only the matching rows are read.</summary>
    public Relation Filter(FunctionCatalog functions)
    {
        source?.Narrow(_conditions, functions);
        var compiler = new ExpressionCompiler(rows.Scope, functions);
        var found = shared is null
            ? []
            : _conditions.Select(condition => Equality(condition, compiler)).OfType<(Compiled Value, Compiled Wanted)>().Take(1).ToList();
        var read = found.Count > 0 ? shared!.Use(rows, found[0].Value, found[0].Wanted) : rows;
        return _conditions.Aggregate(read, (result, condition) => result.Where(compiler.Condition(condition)));
    }

    /// <returns>Null unless the condition is an equality between a value of the row and a value from the outer query.</returns>
    private static (Compiled Value, Compiled Wanted)? Equality(Expression condition, ExpressionCompiler compiler)
    {
        if (condition is not Binary { Operator: "=" } equal)
        {
            return null;
        }

        var (value, wanted) = Names.ColumnsOf(equal.Left).Count > 0 ? (equal.Left, equal.Right) : (equal.Right, equal.Left);
        return Names.ColumnsOf(wanted).Count > 0 || value.All.Any(part => part is Computed)
            ? null
            : Joining.OfOneType(compiler.Compile(value), compiler.Compile(wanted));
    }
}

using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>One of the things that FROM and JOIN name, with the conditions that its rows have to fulfil before they are joined.</summary>
/// <param name="source">Null where it is a query.</param>
/// <param name="shared">Set where the rows are read again and again.</param>
internal sealed class FromItem(string? name, Relation rows, SourceRows? source, SharedRows? shared)
{
    private readonly List<Expression> _conditions = [];

    public string? Name => name;

    public Scope Scope => rows.Scope;

    public void Add(Expression condition) => _conditions.Add(condition);

    /// <summary>The rows for which the conditions hold. Where these name a key or a value, no others are read.</summary>
    public Relation Filter(FunctionCatalog functions)
    {
        source?.Narrow(_conditions, functions);
        var compiler = new ExpressionCompiler(rows.Scope, functions);
        var found = shared is null ? [] : _conditions.Select(condition => Equality(condition, compiler)).OfType<(Compiled Value, Compiled Wanted)>().Take(1).ToList();
        var read = found.Count > 0 ? shared!.Use(rows, found[0].Value, found[0].Wanted) : rows;
        return _conditions.Aggregate(read, (result, condition) => result.Where(compiler.Condition(condition)));
    }

    /// <returns>Null where a condition is none between a value of the row and one that comes from around the query.</returns>
    private static (Compiled Value, Compiled Wanted)? Equality(Expression condition, ExpressionCompiler compiler)
    {
        if (condition is not Binary { Operator: "=" } equal)
        {
            return null;
        }

        var (value, wanted) = Names.ColumnsOf(equal.Left).Count > 0 ? (equal.Left, equal.Right) : (equal.Right, equal.Left);
        return Names.ColumnsOf(wanted).Count > 0 || value.All.Any(part => part is Computed) ? null : Joining.OfOneType(compiler.Compile(value), compiler.Compile(wanted));
    }
}

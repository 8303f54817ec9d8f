using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Analysis;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Builds the syntax trees of the queries that compute what a statement writes.</summary>
internal static class Syntax
{
    public static SelectItem CreateItem(Expression value, string name = "?column?") =>
        new(value, name, IsAll: false, Of: null);

    public static SelectItem CreateStar(string source) => new(Value: null, Alias: null, IsAll: true, source);

    /// <param name="from">Null for a query without FROM.</param>
    public static QueryBranch CreateBranch(IEnumerable<SelectItem> items, JoinedSources? from, Expression? where)
    {
        from ??= new JoinedSources(new SourceReference("", Alias: null) { IsNone = true }, []);
        var select = new Query([.. items], from.From, from.Joins, null, where, [], [], null, null, null);
        return new QueryBranch(SetOperator.UnionAll, select, Nested: null);
    }

    /// <summary>The sources as if they stood in FROM with commas between them.</summary>
    public static JoinedSources JoinByCommas(SourceReference first, IEnumerable<SourceReference> others) => new(
        first,
        [.. others.Select(other => new JoinClause("CROSS", other, null, null, null, new Literal(true))
        {
            IsComma = true,
        })]);

    /// <summary>Converts a value as storing it in a column does. A literal or parameter gets that type.</summary>
    public static Expression Assign(Expression value, SqlType type, PgContext context) => new Computed(
        $"assign {type}", [value], arguments => new PgCompiler(new Scope([]), context).Assign(arguments[0], type));

    /// <exception cref="SqlException">An expression would look at several rows, or yield several.</exception>
    public static void CheckSingleRow(IEnumerable<Expression?> values, string clause)
    {
        foreach (var call in values.SelectMany(value => value?.All ?? []).OfType<Call>())
        {
            if (call.Over is not null)
            {
                throw SqlError.Of(
                    SqlError.WindowingError, $"{clause} cannot hold a window function; compute it in a subquery");
            }

            if (Sql.Postgres.Functions.PgFunctions.All.IsTable(call.Name))
            {
                throw SqlError.Of(SqlError.FeatureNotSupported, $"{clause} cannot hold a set-returning function");
            }
        }
    }
}

using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A query of WITH RECURSIVE. The part after its last UNION runs on the rows of the previous round, until a round gives none.</summary>
internal static class Recursion
{
    /// <returns>Null if the query has no UNION at its end, and so cannot name itself.</returns>
    /// <exception cref="SqlException">The columns of both parts do not fit, or the query has ORDER BY or LIMIT.</exception>
    public static Relation? Plan(string name, QueryExpression query, QueryPlanner queries, PlannerScope around, FunctionCatalog functions, Run run)
    {
        // The parser turns name(columns) AS (query) into SELECT * FROM (query) name(columns).
        IReadOnlyList<string> names = [];
        if (query.Branches is [{ Select: { From: { Query: { } inner, ColumnAliases.Count: > 0 } from, Joins: [], Items: [{ IsAll: true }] } }]
            && from.Alias == name)
        {
            query = inner;
            names = from.ColumnAliases;
        }

        if (query is not { Branches: [_, .., { Operator: SetOperator.Union or SetOperator.UnionAll } last], OrderBy: [] }
            || query is not { Limit: null, Offset: null, LimitValue: null, OffsetValue: null })
        {
            return null;
        }

        around = queries.With(query, around);
        var start = queries.Plan(query with { With = [], Branches = [.. query.Branches.SkipLast(1)] }, around).Named(names);
        var previous = new List<object?[]>();
        var work = new SharedRows(Relation.Of(start.Selectable, () => previous.ToAsyncEnumerable()), run, isFixed: false, around.Outer);
        var outer = new OuterColumns(new Scope([]), around.Outer);
        var step = queries.Plan(last, new PlannerScope(around.Queries.SetItem(name, work), outer));
        var arguments = outer.Arguments.Select(functions.CreateCompiler(new Scope([])).Compile).ToArray();
        var (first, next) = SetOperation.OfOneType(work.Uses > 0 ? start with { Untyped = null } : start, step, last.Operator, functions);
        if (work.Uses > 0 && !first.Selectable.Zip(start.Selectable).All(pair => AreAlike(pair.First, pair.Second)))
        {
            throw SqlError.Of(SqlError.DatatypeMismatch, $"recursive query \"{name}\" has other column types in its non-recursive term than overall");
        }

        return Relation.Of(first.Selectable, ReadAsync);

        async IAsyncEnumerable<object?[]> ReadAsync()
        {
            using var distinct = run.Hold();
            using var even = run.Hold();
            using var odd = run.Hold();
            var seen = last.Operator == SetOperator.Union ? new HashSet<object?[]>(RowEqualityComparer.Instance) : null;
            outer.Values = Parts.ValuesOf(arguments, []);
            for (var round = 0L; work.Uses > 0 ? round == 0 || previous.Count > 0 : round < 2; round++)
            {
                run.Cancellation.ThrowIfCancellationRequested();
                var found = new List<object?[]>();
                var held = round % 2 == 0 ? even : odd;
                held.Dispose();
                await foreach (var row in (round == 0 ? first : next).Read())
                {
                    if (seen?.Add(row) != false)
                    {
                        (seen is null ? held : distinct).Add(row);
                        found.Add(row);
                        yield return row;
                    }
                }

                previous = found;
            }
        }
    }

    /// <summary>Numbers with a fraction have the same values whatever their precision.</summary>
    private static bool AreAlike(ScopeColumn left, ScopeColumn right) =>
        left.Type == right.Type || (left.Type is Types.DecimalType && right.Type is Types.DecimalType);
}

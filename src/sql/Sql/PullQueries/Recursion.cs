using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Plans a query of WITH RECURSIVE. The first round (iteration) runs the anchor, the part before the last UNION. Each
/// later round runs the recursive term on the previous round's rows, until a round produces no rows.
/// </summary>
internal static class Recursion
{
    /// <returns>Null if the query does not end with a UNION, and so cannot be recursive.</returns>
    /// <exception cref="SqlException">
    /// The columns of both parts do not fit, or the query has ORDER BY or LIMIT.
    /// </exception>
    public static Relation? Plan(
        string name,
        QueryExpression query,
        QueryPlanner queries,
        PlannerScope scope,
        FunctionCatalog functions,
        Run run)
    {
        // The parser turns name(columns) AS (query) into SELECT * FROM (query) name(columns).
        IReadOnlyList<string> columnNames = [];
        if (query.Branches is [{ Select: { From: { Query: { } inner, ColumnAliases.Count: > 0 } from, Joins: [], Items: [{ IsAll: true }] } }]
            && from.Alias == name)
        {
            query = inner;
            columnNames = from.ColumnAliases;
        }

        if (query.Branches is not [_, .., { Operator: SetOperator.Union or SetOperator.UnionAll } recursiveTerm])
        {
            return null;
        }

        if (query is not { OrderBy: [], Limit: null, Offset: null, LimitValue: null, OffsetValue: null })
        {
            return null;
        }

        scope = queries.PlanWithClause(query, scope);
        var anchor = queries.Plan(query with { With = [], Branches = [.. query.Branches.SkipLast(1)] }, scope)
            .WithColumnNames(columnNames);
        var previousRound = new List<object?[]>();
        var workingTable = new SharedRows(
            Relation.Of(anchor.Selectable, () => previousRound.ToAsyncEnumerable()), run, isFixed: false, scope.Outer);
        var outer = new OuterColumns(new Scope([]), scope.Outer);
        var step = queries.Plan(recursiveTerm, new PlannerScope(scope.Queries.SetItem(name, workingTable), outer));
        var arguments = outer.Arguments.Select(functions.CreateCompiler(new Scope([])).Compile).ToArray();
        var isSelfReferencing = workingTable.ReaderCount > 0;
        var typedAnchor = isSelfReferencing ? anchor with { Untyped = null } : anchor;
        var (anchorRows, recursiveRows) = SetOperation.CastToCommonTypes(
            typedAnchor, step, recursiveTerm.Operator, functions);
        var keepsAnchorTypes = anchorRows.Selectable.Zip(anchor.Selectable)
            .All(pair => HaveCompatibleTypes(pair.First, pair.Second));
        if (isSelfReferencing && !keepsAnchorTypes)
        {
            throw SqlError.Of(
                SqlError.DatatypeMismatch,
                $"recursive query \"{name}\" has other column types in its non-recursive term than overall");
        }

        return Relation.Of(anchorRows.Selectable, ReadAsync);

        bool ShouldRunRound(long round)
        {
            if (!isSelfReferencing)
            {
                // A plain UNION runs each of its two terms once.
                return round < 2;
            }

            return round == 0 || previousRound.Count > 0;
        }

        async IAsyncEnumerable<object?[]> ReadAsync()
        {
            using var seenMemory = run.OpenReservation();
            // Only the previous round and the current one are kept, so two reservations take turns.
            using var evenRoundMemory = run.OpenReservation();
            using var oddRoundMemory = run.OpenReservation();
            var seen = recursiveTerm.Operator == SetOperator.Union
                ? new HashSet<object?[]>(RowEqualityComparer.Instance)
                : null;
            outer.Values = Parts.EvaluateAll(arguments, []);
            for (var round = 0L; ShouldRunRound(round); round++)
            {
                run.Cancellation.ThrowIfCancellationRequested();
                var currentRound = new List<object?[]>();
                var roundMemory = round % 2 == 0 ? evenRoundMemory : oddRoundMemory;
                // Releases the rows of two rounds ago. A reservation can be reused after Dispose.
                roundMemory.Dispose();
                var rowMemory = seen is null ? roundMemory : seenMemory;
                var term = round == 0 ? anchorRows : recursiveRows;
                await foreach (var row in term.Read())
                {
                    var isNew = seen?.Add(row) ?? true;
                    if (isNew)
                    {
                        rowMemory.Add(row);
                        currentRound.Add(row);
                        yield return row;
                    }
                }

                previousRound = currentRound;
            }
        }
    }

    /// <summary>All decimal types are compatible, because their values have the same representation.</summary>
    private static bool HaveCompatibleTypes(ScopeColumn left, ScopeColumn right) =>
        left.Type == right.Type || (left.Type is Types.DecimalType && right.Type is Types.DecimalType);
}

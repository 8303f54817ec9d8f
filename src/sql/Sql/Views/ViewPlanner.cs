using System.Collections.Immutable;
using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans WITH and set operations. The query is valid: the planner of pull queries has accepted it.</summary>
internal sealed class ViewPlanner(ViewContext context)
{
    /// <summary>
    /// Wraps a step's columns in a relation without rows, to reuse the name resolution of pull queries.
    /// </summary>
    public static Relation ToEmptyRelation(ViewNode node) =>
        new(node.Scope, node.Selectable, AsyncEnumerable.Empty<object?[]>);

    /// <param name="namedQueries">The named queries in scope.</param>
    /// <param name="correlation">Null outside of a subquery.</param>
    public ViewNode Plan(
        QueryExpression query, ImmutableDictionary<string, NamedView> namedQueries, Correlation? correlation)
    {
        foreach (var (name, definition) in query.With)
        {
            if (query.IsRecursive && ReadsName(definition, name))
            {
                throw ViewContext.CreateUnsupportedError("WITH RECURSIVE", "Ask such a query once.");
            }

            var earlierQueries = namedQueries;
            namedQueries = namedQueries.SetItem(name, new NamedView(() => Plan(definition, earlierQueries, null)));
        }

        var dialect = context.Functions.Dialect;
        var limit = query.Limit ?? dialect.Count(query.LimitValue);
        var offset = query.Offset ?? dialect.Count(query.OffsetValue);
        var ending = new Ending(query.OrderBy, limit, offset);
        var firstBranch = query.Branches[0];
        var needsOuterSelect = firstBranch.Select is null && ending.PicksRows;
        if (query.Branches.Count == 1 && !needsOuterSelect)
        {
            return PlanBranch(firstBranch, namedQueries, correlation, ending);
        }

        var combined = PlanBranch(firstBranch, namedQueries, correlation: null, Ending.None);
        foreach (var branch in query.Branches.Skip(1))
        {
            combined = PlanSetOperation(combined, PlanBranch(branch, namedQueries, null, Ending.None), branch.Operator);
        }

        var names = ToEmptyRelation(combined);
        if (dialect.Rules.HasStandardNames)
        {
            names = names.WithColumnNames([]);
        }

        if (!ending.PicksRows)
        {
            return combined;
        }

        var select = new SelectStep(new FromStep(this, namedQueries, context), null, context);
        return select.Plan(
            combined.WithColumnNames(names.Scope.Columns, names.Selectable), QueryPlanner.SelectStar, ending);
    }

    private static bool ReadsName(QueryExpression query, string name) =>
        QueryParts.Of(query).Any(part => part is SourceReference { Schema: null } source && source.Name == name);

    private static Compiled CompileColumn(ViewNode node, int index) =>
        node.Untyped?.GetValueOrDefault(index) ?? node.GetColumnValue(index).Compiled;

    private ViewNode PlanBranch(
        QueryBranch branch,
        ImmutableDictionary<string, NamedView> namedQueries,
        Correlation? correlation,
        Ending ending)
    {
        if (branch.Select is not { } select)
        {
            return Plan(branch.Nested!, namedQueries, correlation);
        }

        var from = new FromStep(this, namedQueries, context);
        var input = from.Plan(select, correlation);
        return new SelectStep(from, correlation, context).Plan(input, select, ending);
    }

    private ViewNode PlanSetOperation(ViewNode first, ViewNode next, SetOperator operation)
    {
        var pairs = Enumerable.Range(0, first.Width)
            .Select(
                index => context.Functions.Dialect.Unify(
                    CompileColumn(first, index), CompileColumn(next, index), "UNION")!.Value)
            .ToList();
        List<ScopeColumn> columns =
            [.. first.Selectable.Zip(pairs, (column, pair) => column with { Type = pair.Type })];
        var isUnion = operation is SetOperator.UnionAll or SetOperator.Union;
        var sideColumn = context.NewColumn(SqlType.Boolean);
        ViewNode CastSide(ViewNode rows, int index)
        {
            var values = pairs.Select(
                (pair, column) => rows.GetColumnValue(column).As(pair.Values[index] with { Typed = null }));
            var items = columns.Zip(values).ToList();
            if (!isUnion)
            {
                object isFirstSide = index == 0;
                items.Add((sideColumn, new RowValue(new Compiled(sideColumn.Type, _ => isFirstSide), [])));
            }

            return rows.Select(items, null);
        }

        var both = CastSide(first, 0).Concat(CastSide(next, 1));
        int[] key = [.. Enumerable.Range(0, columns.Count)];
        return operation switch
        {
            SetOperator.UnionAll => both,
            SetOperator.Union => new OrderSteps(context).PlanDistinct(both, key, "Distinct"),
            _ => PlanIntersectOrExcept(both, key, operation),
        };
    }

    /// <summary>Counts each row on both sides, and repeats it as often as INTERSECT or EXCEPT says.</summary>
    /// <param name="both">The rows of both sides, with a last column that is true for rows of the first side.</param>
    private ViewNode PlanIntersectOrExcept(ViewNode both, int[] key, SetOperator operation)
    {
        var width = key.Length;
        both.MarkNeeded([.. key, width]);
        RunningCall CountRowsOfSide(bool isFirst) =>
            new(new RunningCount(), [], new Compiled(SqlType.Boolean, row => (bool)row[width]! == isFirst));
        RunningCall[] calls = [CountRowsOfSide(isFirst: true), CountRowsOfSide(isFirst: false)];
        var counts = GroupStep.Aggregate(
            "Count on both sides", both, key, calls, new RowAggregator(key, calls, marker: -1, context.Codec), context,
            [context.NewColumn(SqlType.Bigint), context.NewColumn(SqlType.Bigint)]);
        long CountCopies(long left, long right) => operation switch
        {
            SetOperator.Intersect => Math.Sign(Math.Min(left, right)),
            SetOperator.Except => right == 0 ? Math.Sign(left) : 0,
            SetOperator.IntersectAll => Math.Min(left, right),
            _ => left - right,
        };
        return new ViewNode(
            operation.ToString().Replace("All", " all", StringComparison.Ordinal),
            [.. both.Scope.Columns.Take(width)],
            counts)
        {
            Facts = [.. counts.Facts.Take(width)],
            Keys = operation is SetOperator.Intersect or SetOperator.Except ? counts.Keys : [],
            Build = (topology, _) => topology.GetOrBuild(counts)
                .Repeat(row => CountCopies((long)row[width]!, (long)row[width + 1]!))
                .Map(row => row[..width]),
        };
    }
}

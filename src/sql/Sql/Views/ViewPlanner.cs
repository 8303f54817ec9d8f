using System.Collections.Immutable;
using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Plans WITH and set operations. The query is valid: the planner of pull queries has accepted it.</summary>
internal sealed class ViewPlanner(ViewContext context)
{
    /// <summary>The columns of a step, for the parts of pull queries that resolve names.</summary>
    public static Relation Describe(ViewNode node) => new(node.Scope, node.Selectable, AsyncEnumerable.Empty<object?[]>);

    /// <param name="named">The named queries in scope.</param>
    /// <param name="correlation">Null outside of a subquery.</param>
    public ViewNode Plan(QueryExpression query, ImmutableDictionary<string, NamedView> named, Correlation? correlation)
    {
        foreach (var (name, definition) in query.With)
        {
            if (query.IsRecursive && QueryParts.Of(definition).Any(part => part is SourceReference { Schema: null } source && source.Name == name))
            {
                throw ViewContext.Unsupported("WITH RECURSIVE", "Ask such a query once.");
            }

            var before = named;
            named = named.SetItem(name, new NamedView(() => Plan(definition, before, null)));
        }

        var dialect = context.Functions.Dialect;
        var ending = new Ending(query.OrderBy, query.Limit ?? dialect.Count(query.LimitValue), query.Offset ?? dialect.Count(query.OffsetValue));
        if (query.Branches is [var only] && (only.Select is not null || !ending.PicksRows))
        {
            return Plan(only, named, correlation, ending);
        }

        var all = Plan(query.Branches[0], named, null, Ending.None);
        foreach (var branch in query.Branches.Skip(1))
        {
            all = Combine(all, Plan(branch, named, null, Ending.None), branch.Operator);
        }

        var names = dialect.Rules.HasStandardNames ? Describe(all).Named([]) : Describe(all);
        return !ending.PicksRows ? all
            : new SelectStep(new FromStep(this, named, context), null, context)
                .Plan(all.Renamed(names.Scope.Columns, names.Selectable), QueryPlanner.Everything, ending);
    }

    private static Compiled ValueOf(ViewNode node, int index) => node.Untyped?.GetValueOrDefault(index) ?? node.ColumnOf(index).Compiled;

    private ViewNode Plan(QueryBranch branch, ImmutableDictionary<string, NamedView> named, Correlation? correlation, Ending ending)
    {
        var from = new FromStep(this, named, context);
        return branch.Select is { } select
            ? new SelectStep(from, correlation, context).Plan(from.Plan(select, correlation), select, ending)
            : Plan(branch.Nested!, named, correlation);
    }

    private ViewNode Combine(ViewNode first, ViewNode next, SetOperator operation)
    {
        var pairs = Enumerable.Range(0, first.Width)
            .Select(index => context.Functions.Dialect.Unify(ValueOf(first, index), ValueOf(next, index), "UNION")!.Value)
            .ToList();
        List<ScopeColumn> columns = [.. first.Selectable.Zip(pairs, (column, pair) => column with { Type = pair.Type })];
        var isUnion = operation is SetOperator.UnionAll or SetOperator.Union;
        var side = context.NewColumn(SqlType.Boolean);
        ViewNode Cast(ViewNode rows, int index)
        {
            var values = pairs.Select((pair, column) => rows.ColumnOf(column).As(pair.Values[index] with { Typed = null }));
            object isFirst = index == 0;
            return rows.Select([.. columns.Zip(values), .. isUnion ? [] : new[] { (side, new RowValue(new(side.Type, _ => isFirst), [])) }], null);
        }

        var both = Cast(first, 0).Concat(Cast(next, 1));
        int[] key = [.. Enumerable.Range(0, columns.Count)];
        return operation == SetOperator.UnionAll ? both
            : isUnion ? new OrderSteps(context).First(both, key, "Distinct")
            : Choose(both, key, operation);
    }

    /// <summary>Counts each row on both sides, and repeats it as often as INTERSECT or EXCEPT says.</summary>
    /// <param name="both">Its last column is true for the rows of the first side.</param>
    private ViewNode Choose(ViewNode both, int[] key, SetOperator operation)
    {
        var width = key.Length;
        both.Need([.. key, width]);
        RunningCall CountOf(bool isFirst) => new(new RunningCount(), [], new Compiled(SqlType.Boolean, row => (bool)row[width]! == isFirst));
        RunningCall[] calls = [CountOf(true), CountOf(false)];
        var counts = GroupStep.Aggregate(
            "Count on both sides", both, key, calls, new RowAggregator(key, calls, -1, context.Codec), context,
            [context.NewColumn(SqlType.Bigint), context.NewColumn(SqlType.Bigint)]);
        long Copies(long left, long right) => operation switch
        {
            SetOperator.Intersect => Math.Sign(Math.Min(left, right)),
            SetOperator.Except => right == 0 ? Math.Sign(left) : 0,
            SetOperator.IntersectAll => Math.Min(left, right),
            _ => left - right,
        };
        return new ViewNode(operation.ToString().Replace("All", " all", StringComparison.Ordinal), [.. both.Scope.Columns.Take(width)], counts)
        {
            Facts = [.. counts.Facts.Take(width)],
            Keys = operation is SetOperator.Intersect or SetOperator.Except ? counts.Keys : [],
            Build = (topology, _) => topology.Of(counts).Repeat(row => Copies((long)row[width]!, (long)row[width + 1]!)).Map(row => row[..width]),
        };
    }
}

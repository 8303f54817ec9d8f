using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>Chooses the steps that maintain a logical plan, and refuses what they cannot maintain.</summary>
internal sealed class ViewPlanner(ViewContext context)
{
    private readonly Dictionary<NamedQuery, NamedView> _namedViews = [];

    /// <param name="correlation">Takes the conditions that name outer columns; null if they are refused.</param>
    public ViewNode Plan(LogicalNode node, Correlation? correlation) => node switch
    {
        SelectNode select => PlanSelect(select, correlation),
        SetOperationNode operation => PlanSetOperation(operation),
        WithNode with => Plan(with.Body, correlation),
        NamedQueryNode reader => ReadNamedQuery(reader.Query),
        TableNode table => SourceStep.Of(context.AddSource(table.Source), table.Name, context),
        RecursionNode => throw ViewContext.CreateUnsupportedError("WITH RECURSIVE", "Ask such a query once."),
        SystemTableNode table =>
            throw ViewContext.CreateUnsupportedError($"the system table {table.Name}", "Ask such a query once."),
        // The items that read no table are computed as a whole, and do not get here.
        ComputedRowsNode => throw ViewContext.CreateUnsupportedError(
            "a subquery in VALUES or in the arguments of a function in FROM", "Select from the subquery itself."),
        ItemNode or FilterNode or JoinNode or UsingNode => new FromStep(this, context).Plan(node, correlation),
    };

    public void PlanSubqueriesOf(LogicalNode node)
    {
        foreach (var subquery in node.Subqueries)
        {
            if (subquery.IsJoined)
            {
                var correlation = new Correlation(context);
                JoinedSubquery.Register(subquery, Plan(subquery.Plan, correlation), correlation, context);
            }
            else
            {
                context.PullQueries.PlanSubquery(subquery);
            }
        }
    }

    private static ColumnFact TrackRankThrough(NamedView view, ColumnFact fact)
    {
        if (fact.Rank is not { } rank)
        {
            return fact;
        }

        return fact with { Rank = rank with { Through = [.. rank.Through, view] } };
    }

    private ViewNode PlanSelect(SelectNode select, Correlation? correlation)
    {
        var input = Plan(select.Input, correlation);
        Correlation.RejectOuterValues(select.GetExpressions());
        PlanSubqueriesOf(select);
        return new SelectStep(select, correlation, context).Plan(input);
    }

    /// <summary>A named query is planned for its first reader, so an unused one has no steps and no sources.</summary>
    private ViewNode ReadNamedQuery(NamedQuery query)
    {
        if (!_namedViews.TryGetValue(query, out var view))
        {
            view = new NamedView(Plan(query.Plan, correlation: null));
            _namedViews[query] = view;
        }

        view.ReaderCount++;
        var node = view.Node;
        return node.WithColumnNames(node.Scope.Columns, [.. node.Facts.Select(fact => TrackRankThrough(view, fact))]);
    }

    private ViewNode PlanSetOperation(SetOperationNode node)
    {
        var first = Plan(node.First.Rows, correlation: null);
        var next = Plan(node.Next.Rows, correlation: null);
        var isUnion = node.Operator is SetOperator.UnionAll or SetOperator.Union;
        var sideColumn = context.NewColumn(SqlType.Boolean);
        ViewNode CastSide(ViewNode rows, Compiled[] casts, bool isFirst)
        {
            var values = casts.Select((cast, column) => rows.GetColumnValue(column).As(cast with { Typed = null }));
            var items = node.Columns.Zip(values).ToList();
            if (!isUnion)
            {
                object isFirstSide = isFirst;
                items.Add((sideColumn, new RowValue(new Compiled(sideColumn.Type, _ => isFirstSide), [])));
            }

            return rows.Select(items);
        }

        var both = CastSide(first, node.First.Casts, isFirst: true)
            .Concat(CastSide(next, node.Next.Casts, isFirst: false));
        int[] key = [.. Enumerable.Range(0, node.Columns.Count)];
        return node.Operator switch
        {
            SetOperator.UnionAll => both,
            SetOperator.Union => new OrderSteps(context).PlanDistinct(both, key, "Distinct"),
            _ => PlanIntersectOrExcept(both, key, node.Operator),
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
            "Count on both sides", both, key, calls, RowAggregator.Of(both, key, calls, marker: -1, context), context,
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

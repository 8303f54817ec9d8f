using Milena.Sql.Binding;
using Milena.Sql.Functions;

namespace Milena.Sql.PullQueries;

/// <summary>Chooses the steps that compute a logical plan once.</summary>
internal sealed class RelationPlanner(FunctionCatalog functions, Run run)
{
    private readonly Dictionary<NamedQuery, Relation> _namedQueries = [];

    public Relation Plan(LogicalNode node) => node switch
    {
        SelectNode select => PlanSelect(select),
        SetOperationNode operation => SetOperation.Plan(operation, this, functions.Dialect, run),
        WithNode with => PlanWith(with),
        RecursionNode recursion => Recursion.Plan(recursion, this, functions, run),
        NamedQueryNode reader => _namedQueries[reader.Query],
        TableNode table => table.Reader.Rows,
        SystemTableNode table => table.Rows,
        ComputedRowsNode computed => PlanComputedRows(computed),
        ItemNode or FilterNode or JoinNode or UsingNode => new FromPlanner(this, functions, run).Plan(node),
    };

    /// <summary>Makes the expressions that hold this subquery run it.</summary>
    public void PlanSubquery(Subquery subquery) =>
        subquery.Execute = new SubqueryRunner(subquery.Kind, Plan(subquery.Plan), subquery.Outer, run).GetResult;

    public void PlanSubqueriesOf(LogicalNode node)
    {
        foreach (var subquery in node.Subqueries)
        {
            PlanSubquery(subquery);
        }
    }

    /// <summary>Gives the readers of a named query their rows.</summary>
    public void AddNamedQuery(NamedQuery query, Relation rows) =>
        _namedQueries[query] = new SharedRows(rows, run, isCached: query.IsReused).Rows;

    private Relation PlanSelect(SelectNode select)
    {
        var input = Plan(select.Input);
        PlanSubqueriesOf(select);
        return new SelectPlanner(select, functions, run).Plan(input);
    }

    private Relation PlanWith(WithNode with)
    {
        foreach (var query in with.Queries)
        {
            AddNamedQuery(query, Plan(query.Plan));
        }

        return Plan(with.Body);
    }

    private Relation PlanComputedRows(ComputedRowsNode computed)
    {
        PlanSubqueriesOf(computed);
        return computed.Rows;
    }
}

using Milena.Sql.Binding;
using Milena.Sql.Columns;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Chooses the scans, joins and filters for FROM and WHERE of one SELECT.</summary>
internal sealed class FromPlanner(RelationPlanner planner, FunctionCatalog functions, Run run)
{
    private bool ReordersJoins => functions.Dialect.Rules.ReordersJoins;

    public Relation Plan(LogicalNode from)
    {
        var rows = PlanRows(new JoinOrder(ReordersJoins, isAppliedLast: _ => false).Arrange(from));
        PlanSubqueries(from);
        return rows;
    }

    private void PlanSubqueries(LogicalNode node)
    {
        LogicalNode[] inputs = node switch
        {
            FilterNode filter => [filter.Input],
            UsingNode merged => [merged.Input],
            JoinNode join => [join.Left, join.Right],
            _ => [],
        };
        Array.ForEach(inputs, PlanSubqueries);
        planner.PlanSubqueriesOf(node);
    }

    private Relation PlanRows(LogicalNode node) => node switch
    {
        FilterNode { Input: ItemNode item } filter => PlanItem(item, filter.Conditions),
        // WHERE can supply further hash keys to a join with USING.
        FilterNode { Input: JoinNode { Kind: JoinKind.Inner } join } filter when ReordersJoins =>
            PlanJoin(join with { On = [.. filter.Conditions, .. join.On] }),
        FilterNode filter => PlanRows(filter.Input).Where(filter.Conditions, functions, run),
        UsingNode merged => PlanMergedColumns(merged),
        JoinNode join => PlanJoin(join),
        _ => PlanItem((ItemNode)node, []),
    };

    private Relation PlanItem(ItemNode item, IReadOnlyList<Expression> conditions) =>
        new ItemReader(item, functions, run).Read(planner.Plan(item.Input), conditions);

    private Relation PlanJoin(JoinNode join)
    {
        var left = PlanRows(join.Left);
        if (join.PerRowItem is not { Lateral: { } outer } item)
        {
            return new HashJoin(left, PlanRows(join.Right), join, functions, run).Rows;
        }

        var right = PlanItem(item, [.. join.On.Where(item.CanEvaluate)]);
        var on = join.On.Where(condition => !item.CanEvaluate(condition));
        return HashJoin.JoinLateral(left, right, outer, join.KeepsLeft, on, functions, run);
    }

    private Relation PlanMergedColumns(UsingNode merged)
    {
        var rows = PlanRows(merged.Input);
        var compiler = functions.CreateCompiler(rows.Scope);
        var sides = merged.Pairs.Select(
            pair => UsingNode.Unify(
                compiler.Compile(pair.Left.ToReference()),
                compiler.Compile(pair.Right.ToReference()),
                functions.Dialect).Values).ToList();
        var preferred = merged.Kind == JoinKind.Right ? 1 : 0;
        var fallback = 1 - preferred;
        return rows.Map(
            [.. UsingNode.RequireQualifiers(rows.Scope, merged.Pairs), .. merged.Pairs.Select(pair => pair.Merged)],
            part => part.Select(AppendMergedValues));

        object?[] AppendMergedValues(object?[] row) =>
            [.. row, .. sides.Select(side => side[preferred].Evaluate(row) ?? side[fallback].Evaluate(row))];
    }
}

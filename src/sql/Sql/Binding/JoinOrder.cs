using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

/// <summary>
/// Rearranges FROM and WHERE of one SELECT: moves each condition down to the smallest part that has its columns, and
/// orders inner joins so that they avoid cross products. The items stay the same objects.
/// </summary>
/// <remarks>The state of stored views depends on the result, so it must stay the same for them.</remarks>
/// <param name="reordersJoins">If false, joins keep their order, and ON stays in its join.</param>
/// <param name="isAppliedLast">Whether a condition must stay above the joins of its clause.</param>
internal sealed class JoinOrder(bool reordersJoins, Predicate<Expression> isAppliedLast)
{
    public LogicalNode Arrange(LogicalNode from) => PushDown(from, []);

    private static LogicalNode Filter(LogicalNode input, List<Expression> conditions) =>
        conditions.Count == 0 ? input : new FilterNode(input, conditions);

    /// <summary>Removes the matching conditions from a list, and returns them.</summary>
    private static List<Expression> Take(List<Expression> conditions, Predicate<Expression> isWanted)
    {
        var taken = conditions.FindAll(isWanted);
        conditions.RemoveAll(isWanted);
        return taken;
    }

    /// <summary>Collects the members and conditions of nested inner joins, in the order of the text.</summary>
    private static void FlattenInnerJoins(LogicalNode node, List<LogicalNode> members, List<Expression> conditions)
    {
        if (node is not JoinNode { Kind: JoinKind.Inner } join)
        {
            members.Add(node);
            return;
        }

        FlattenInnerJoins(join.Left, members, conditions);
        FlattenInnerJoins(join.Right, members, conditions);
        conditions.AddRange(join.On);
    }

    private static bool IsJoinedPerRow(LogicalNode member) => member is ItemNode { IsJoinedPerRow: true };

    /// <summary>Prefers a member that has an equality with those joined so far, to avoid a cross product.</summary>
    private static LogicalNode ChooseNextMember(List<LogicalNode> members, Scope joined, List<Expression> conditions)
    {
        var candidates = members.FindAll(HasLateralInputs);
        return candidates.Find(HasJoinKey) ?? candidates[0];

        bool HasLateralInputs(LogicalNode member) =>
            member is not ItemNode { Lateral: { } lateral }
            || lateral.Arguments.SelectMany(Names.GetColumnReferences).All(joined.HasColumn);

        bool HasJoinKey(LogicalNode member) =>
            conditions.Exists(condition => JoinNode.SplitEquality(condition, joined, member.Scope) is not null);
    }

    /// <param name="conditions">The conditions that the node's rows must satisfy. The list is consumed.</param>
    private LogicalNode PushDown(LogicalNode node, List<Expression> conditions)
    {
        switch (node)
        {
            case FilterNode filter:
                conditions.AddRange(filter.Conditions);
                var last = Take(conditions, isAppliedLast);
                return Filter(PushDown(filter.Input, conditions), last);
            case UsingNode merged:
                var join = PushIntoSides((JoinNode)merged.Input, Take(conditions, merged.Input.CanEvaluate));
                return Filter(merged with { Input = join }, conditions);
            case JoinNode { Kind: JoinKind.Inner } when reordersJoins:
                return OrderInnerJoins(node, conditions);
            case JoinNode pair:
                return PushIntoSides(pair, conditions);
            default:
                return Filter(node, conditions);
        }
    }

    /// <summary>Arranges a join whose two sides stay as they are.</summary>
    private LogicalNode PushIntoSides(JoinNode join, List<Expression> where)
    {
        var on = join.On.ToList();
        var left = PushIntoSide(join.Left, isKept: join.KeepsLeft, isPadded: join.KeepsRight);
        var right = join.PerRowItem ?? PushIntoSide(join.Right, isKept: join.KeepsRight, isPadded: join.KeepsLeft);
        return Filter(join with { Left = left, Right = right, On = on }, where);

        // WHERE cannot filter a side whose missing rows become nulls, and ON cannot filter a side whose rows are all
        // kept.
        LogicalNode PushIntoSide(LogicalNode side, bool isKept, bool isPadded)
        {
            var filters = isPadded ? [] : Take(where, side.CanEvaluate);
            if (reordersJoins && !isKept)
            {
                filters.AddRange(Take(on, side.CanEvaluate));
            }

            return PushDown(side, filters);
        }
    }

    /// <summary>Arranges a set of inner joins, for which ON and WHERE mean the same.</summary>
    private LogicalNode OrderInnerJoins(LogicalNode joins, List<Expression> where)
    {
        var members = new List<LogicalNode>();
        var conditions = new List<Expression>();
        FlattenInnerJoins(joins, members, conditions);
        conditions.AddRange(where);
        var last = Take(conditions, isAppliedLast);

        var first = members.Find(member => !IsJoinedPerRow(member)) ?? members[0];
        members.RemoveAll(member => ReferenceEquals(member, first));
        var joined = PushDown(first, Take(conditions, first.CanEvaluate));
        while (members.Count > 0)
        {
            var next = ChooseNextMember(members, joined.Scope, conditions);
            members.RemoveAll(member => ReferenceEquals(member, next));
            var right = IsJoinedPerRow(next) ? next : PushDown(next, Take(conditions, next.CanEvaluate));
            var join = new JoinNode(JoinKind.Inner, joined, right, On: []);
            var on = Take(
                conditions, condition => Names.GetColumnReferences(condition).TrueForAll(join.Scope.HasColumn));
            joined = join with { On = on };
        }

        return Filter(joined, last);
    }
}

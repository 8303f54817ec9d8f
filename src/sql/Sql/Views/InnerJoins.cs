using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>
/// Plans inner and cross joins. Where possible, members are ordered so that each is joined to the preceding ones by an
/// equality, which avoids cross products.
/// </summary>
internal static class InnerJoins
{
    public static FromPart Of(IReadOnlyList<FromPart> parts, List<Expression> on, ViewContext context)
    {
        if (parts is [var only])
        {
            return only;
        }

        List<FromPart> members = [.. parts.SelectMany(part => part.Inner?.Members ?? [part])];
        List<Expression> joinConditions = [.. parts.SelectMany(part => part.Inner?.On ?? []), .. on];
        List<ScopeColumn> selectable = [.. members.SelectMany(member => member.Selectable)];
        var scope = new Scope([.. members.SelectMany(member => member.Scope.Columns)]);
        return new FromPart(
            scope,
            selectable,
            conditions => PlanJoinOrder([.. members], [.. joinConditions, .. conditions], selectable, context))
        {
            Inner = (members, joinConditions),
        };
    }

    private static ViewNode PlanJoinOrder(
        List<FromPart> remaining, List<Expression> conditions, List<ScopeColumn> selectable, ViewContext context)
    {
        var pendingConditions = conditions.FindAll(condition => !JoinedSubquery.OccursIn(condition, context));
        var first = remaining.Find(member => member.Lateral is null) ?? remaining[0];
        remaining.Remove(first);
        var rows = first.Plan(TakeConditions(first.CanEvaluate));
        while (remaining.Count > 0)
        {
            var next = ChooseNextMember(remaining, rows.Scope, pendingConditions);
            remaining.Remove(next);
            if (next.Lateral is { } lateral)
            {
                const bool KeepsUnmatchedRows = false;
                rows = lateral.Join(rows, TakeJoinConditions(rows.Scope, next.Scope), KeepsUnmatchedRows);
            }
            else
            {
                var right = next.Plan(TakeConditions(next.CanEvaluate));
                var on = TakeJoinConditions(rows.Scope, next.Scope);
                rows = new JoinStep(rows, right, on, keepsLeft: false, keepsRight: false, context).CreateJoinNode([]);
            }
        }

        var subqueryConditions = conditions.Where(condition => JoinedSubquery.OccursIn(condition, context));
        return rows.WithColumnNames(rows.Scope.Columns, selectable).Where(subqueryConditions, context);

        List<Expression> TakeJoinConditions(Scope left, Scope right) => TakeConditions(
            condition => Names.GetColumnReferences(condition)
                .TrueForAll(column => left.HasColumn(column) || right.HasColumn(column)));

        List<Expression> TakeConditions(Predicate<Expression> isWanted)
        {
            var taken = pendingConditions.FindAll(isWanted);
            pendingConditions.RemoveAll(isWanted);
            return taken;
        }
    }

    /// <summary>Prefers a member that has an equality with those joined so far, to avoid a cross product.</summary>
    private static FromPart ChooseNextMember(List<FromPart> members, Scope joinedScope, List<Expression> conditions)
    {
        var candidates = members.FindAll(HasLateralInputs);
        return candidates.Find(HasJoinKey) ?? candidates[0];

        bool HasLateralInputs(FromPart member) =>
            member.Lateral is null
            || member.Lateral.Arguments.SelectMany(Names.GetColumnReferences).All(joinedScope.HasColumn);

        bool HasJoinKey(FromPart member) =>
            conditions.Exists(condition => HashJoin.SplitEquality(condition, joinedScope, member.Scope) is not null);
    }
}

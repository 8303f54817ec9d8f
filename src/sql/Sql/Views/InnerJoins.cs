using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>Inner and cross joins. Each member is joined where an equality connects it with those before, if there is such an order.</summary>
internal static class InnerJoins
{
    public static FromPart Of(IReadOnlyList<FromPart> parts, List<Expression> on, ViewContext context)
    {
        if (parts is [var only])
        {
            return only;
        }

        List<FromPart> members = [.. parts.SelectMany(part => part.Inner?.Members ?? [part])];
        List<Expression> all = [.. parts.SelectMany(part => part.Inner?.On ?? []), .. on];
        List<ScopeColumn> selectable = [.. members.SelectMany(member => member.Selectable)];
        var scope = new Scope([.. members.SelectMany(member => member.Scope.Columns)]);
        return new FromPart(scope, selectable, conditions => Plan([.. members], [.. all, .. conditions], selectable, context))
        {
            Inner = (members, all),
        };
    }

    private static ViewNode Plan(List<FromPart> waiting, List<Expression> conditions, List<ScopeColumn> selectable, ViewContext context)
    {
        var open = conditions.FindAll(condition => !JoinedSubquery.IsIn(condition, context));
        var first = waiting.Find(member => member.Lateral is null) ?? waiting[0];
        waiting.Remove(first);
        var rows = first.Plan(Take(first.Decides));
        while (waiting.Count > 0)
        {
            var known = rows.Scope;
            var ready = waiting.FindAll(member => member.Lateral?.Arguments.SelectMany(Names.ColumnsOf).All(known.Has) ?? true);
            var next = ready.Find(member => open.Exists(condition => HashJoin.SidesOf(condition, known, member.Scope) is not null)) ?? ready[0];
            waiting.Remove(next);
            var right = next.Lateral is null ? next.Plan(Take(next.Decides)) : null;
            var on = Take(condition => Names.ColumnsOf(condition).TrueForAll(column => known.Has(column) || next.Scope.Has(column)));
            rows = right is null
                ? next.Lateral!.Join(rows, on, false)
                : new JoinStep(rows, right, on, keepsLeft: false, keepsRight: false, context).Pairs([]);
        }

        return rows.Renamed(rows.Scope.Columns, selectable).Where(conditions.Where(condition => JoinedSubquery.IsIn(condition, context)), context);

        List<Expression> Take(Predicate<Expression> isWanted)
        {
            var taken = open.FindAll(isWanted);
            open.RemoveAll(isWanted);
            return taken;
        }
    }
}

using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Inner and cross joins of PostgreSQL's dialect. The conditions of ON and WHERE count alike, and the members are joined in an order in which
/// each has an equality with those before it, where there is such an order.
/// </summary>
internal sealed class JoinedSet : FromNode
{
    private static readonly JoinClause Inner = new("INNER", new SourceReference("", null), null, null, null, new Literal(true));

    private readonly List<FromNode> _members;
    private readonly List<Expression> _on;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;

    private JoinedSet(List<FromNode> members, List<Expression> on, FunctionCatalog functions, Run run)
        : base(new Scope([.. members.SelectMany(member => member.Scope.Columns)]), [.. members.SelectMany(member => member.Selectable)])
    {
        _members = members;
        _on = on;
        _functions = functions;
        _run = run;
    }

    /// <param name="on">The parts of the join condition, with their names resolved.</param>
    public static FromNode Of(IReadOnlyList<FromNode> nodes, IEnumerable<Expression> on, FunctionCatalog functions, Run run) =>
        nodes is [var only]
            ? only
            : new JoinedSet(
                [.. nodes.SelectMany(node => node is JoinedSet set ? set._members : [node])],
                [.. nodes.OfType<JoinedSet>().SelectMany(set => set._on), .. on],
                functions,
                run);

    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        List<Expression> open = [.. _on, .. conditions];
        var waiting = _members[1..];
        var rows = _members[0].Filter(Take(_members[0].Decides));
        while (waiting.Count > 0)
        {
            var known = rows.Scope;
            var ready = waiting.FindAll(member => member.Lateral?.Arguments.SelectMany(Names.ColumnsOf).All(known.Has) ?? true);
            var next = ready.Find(member => open.Exists(condition => HashJoin.SidesOf(condition, known, member.Scope) is not null)) ?? ready[0];
            waiting.Remove(next);
            var right = next.Filter(Take(next.Decides));
            var on = Take(condition => Names.ColumnsOf(condition).TrueForAll(column => known.Has(column) || next.Scope.Has(column)));
            rows = next.Lateral is { } outer
                ? HashJoin.Lateral(rows, right, outer, keepsLeft: false, on, _functions, _run)
                : new HashJoin(rows, right, Inner, on, _functions, _run).Rows;
        }

        return rows with { Selectable = Selectable };

        List<Expression> Take(Predicate<Expression> isWanted)
        {
            var taken = open.FindAll(isWanted);
            open.RemoveAll(isWanted);
            return taken;
        }
    }
}

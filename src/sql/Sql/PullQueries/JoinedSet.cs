using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A set of inner and cross joins in PostgreSQL's dialect, which may be reordered. ON and WHERE conditions are treated
/// alike. Where possible, each member is joined to the preceding ones by an equality, which avoids cross products.
/// </summary>
internal sealed class JoinedSet : FromNode
{
    private static readonly JoinClause InnerJoin =
        new("INNER", new SourceReference("", Alias: null), Before: null, After: null, Grace: null, new Literal(true));

    private readonly List<FromNode> _members;
    private readonly List<Expression> _joinConditions;
    private readonly FunctionCatalog _functions;
    private readonly Run _run;

    private JoinedSet(List<FromNode> members, List<Expression> on, FunctionCatalog functions, Run run)
        : base(
            new Scope([.. members.SelectMany(member => member.Scope.Columns)]),
            [.. members.SelectMany(member => member.Selectable)])
    {
        _members = members;
        _joinConditions = on;
        _functions = functions;
        _run = run;
    }

    /// <param name="on">The parts of the join condition, with their names resolved.</param>
    public static FromNode Of(
        IReadOnlyList<FromNode> nodes, IEnumerable<Expression> on, FunctionCatalog functions, Run run)
    {
        if (nodes.Count == 1)
        {
            return nodes[0];
        }

        var members = new List<FromNode>();
        var conditions = new List<Expression>();
        foreach (var node in nodes)
        {
            if (node is JoinedSet nested)
            {
                members.AddRange(nested._members);
                conditions.AddRange(nested._joinConditions);
            }
            else
            {
                members.Add(node);
            }
        }

        conditions.AddRange(on);
        return new JoinedSet(members, conditions, functions, run);
    }

    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        List<Expression> pendingConditions = [.. _joinConditions, .. conditions];
        var remaining = _members[1..];
        var rows = _members[0].Filter(TakeConditions(_members[0].CanEvaluate));
        while (remaining.Count > 0)
        {
            var joinedScope = rows.Scope;
            var next = ChooseNextMember(remaining, joinedScope, pendingConditions);
            remaining.Remove(next);
            var right = next.Filter(TakeConditions(next.CanEvaluate));
            var on = TakeConditions(
                condition => Names.GetColumnReferences(condition)
                    .TrueForAll(column => joinedScope.HasColumn(column) || next.Scope.HasColumn(column)));
            if (next.Lateral is { } outer)
            {
                rows = HashJoin.JoinLateral(rows, right, outer, keepsLeft: false, on, _functions, _run);
            }
            else
            {
                rows = new HashJoin(rows, right, InnerJoin, on, _functions, _run).Rows;
            }
        }

        return rows with { Selectable = Selectable };

        List<Expression> TakeConditions(Predicate<Expression> isWanted)
        {
            var taken = pendingConditions.FindAll(isWanted);
            pendingConditions.RemoveAll(isWanted);
            return taken;
        }
    }

    /// <summary>Prefers a member that has an equality with those joined so far, to avoid a cross product.</summary>
    private static FromNode ChooseNextMember(List<FromNode> members, Scope joinedScope, List<Expression> conditions)
    {
        var candidates = members.FindAll(HasLateralInputs);
        return candidates.Find(HasJoinKey) ?? candidates[0];

        bool HasLateralInputs(FromNode member) =>
            member.Lateral is null
            || member.Lateral.Arguments.SelectMany(Names.GetColumnReferences).All(joinedScope.HasColumn);

        bool HasJoinKey(FromNode member) =>
            conditions.Exists(condition => HashJoin.SplitEquality(condition, joinedScope, member.Scope) is not null);
    }
}

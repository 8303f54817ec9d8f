using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>A join whose sides stay as they were written: an outer join, one with USING, or any join of ksqlDB's dialect.</summary>
/// <param name="on">The parts of the join condition, with their names resolved.</param>
internal sealed class JoinedPair(FromNode left, FromNode right, JoinClause clause, IReadOnlyList<Expression> on, FunctionCatalog functions, Run run)
    : FromNode(new Scope([.. left.Scope.Columns, .. right.Scope.Columns]), [.. left.Selectable, .. right.Selectable])
{
    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        var keepsLeft = clause.Kind is "LEFT" or "OUTER";
        var keepsRight = clause.Kind is "RIGHT" or "OUTER";
        var reorders = functions.Dialect.Rules.ReordersJoins;
        List<Expression> ofLeft = [], ofRight = [], ofJoin = [], after = [];

        // WHERE cannot filter a side whose missing rows become nulls, and ON cannot filter a side whose rows are all kept.
        foreach (var condition in conditions)
        {
            var stage = left.Decides(condition) && !keepsRight ? ofLeft
                : right.Decides(condition) && !keepsLeft ? ofRight
                : reorders && !keepsLeft && !keepsRight ? ofJoin
                : after;
            stage.Add(condition);
        }

        foreach (var condition in on)
        {
            var stage = reorders && left.Decides(condition) && !keepsLeft ? ofLeft
                : reorders && right.Decides(condition) && !keepsRight ? ofRight
                : ofJoin;
            stage.Add(condition);
        }

        if (right.Lateral is not null && keepsRight)
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference, "a LATERAL query that reads the left side cannot be in a RIGHT or FULL join; use JOIN or LEFT JOIN");
        }

        var rows = right.Lateral is { } outer
            ? HashJoin.Lateral(left.Filter(ofLeft), right.Filter(ofRight), outer, keepsLeft, ofJoin, functions, run)
            : new HashJoin(left.Filter(ofLeft), right.Filter(ofRight), clause, ofJoin, functions, run).Rows;
        return Where(rows, after, functions, run);
    }
}

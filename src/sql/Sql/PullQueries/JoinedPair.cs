using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>
/// A join of two sides that is not reordered with other joins: an outer join, a join with USING, or any join in
/// ksqlDB's dialect.
/// </summary>
/// <param name="on">The parts of the join condition, with their names resolved.</param>
internal sealed class JoinedPair(
    FromNode left, FromNode right, JoinClause clause, IReadOnlyList<Expression> on, FunctionCatalog functions, Run run)
    : FromNode(new Scope([.. left.Scope.Columns, .. right.Scope.Columns]), [.. left.Selectable, .. right.Selectable])
{
    public override Relation Filter(IReadOnlyList<Expression> conditions)
    {
        var keepsUnmatchedLeft = clause.Kind is "LEFT" or "OUTER";
        var keepsUnmatchedRight = clause.Kind is "RIGHT" or "OUTER";
        var reordersJoins = functions.Dialect.Rules.ReordersJoins;
        var isInnerJoin = !keepsUnmatchedLeft && !keepsUnmatchedRight;
        List<Expression> leftFilters = [];
        List<Expression> rightFilters = [];
        List<Expression> joinConditions = [];
        List<Expression> resultFilters = [];

        // WHERE cannot be pushed down to a side whose missing rows become nulls.
        foreach (var condition in conditions)
        {
            if (left.CanEvaluate(condition) && !keepsUnmatchedRight)
            {
                leftFilters.Add(condition);
            }
            else if (right.CanEvaluate(condition) && !keepsUnmatchedLeft)
            {
                rightFilters.Add(condition);
            }
            else if (reordersJoins && isInnerJoin)
            {
                joinConditions.Add(condition);
            }
            else
            {
                resultFilters.Add(condition);
            }
        }

        // ON cannot be pushed down to a side whose rows are all kept.
        foreach (var condition in on)
        {
            if (reordersJoins && left.CanEvaluate(condition) && !keepsUnmatchedLeft)
            {
                leftFilters.Add(condition);
            }
            else if (reordersJoins && right.CanEvaluate(condition) && !keepsUnmatchedRight)
            {
                rightFilters.Add(condition);
            }
            else
            {
                joinConditions.Add(condition);
            }
        }

        if (right.Lateral is not null && keepsUnmatchedRight)
        {
            throw SqlError.Of(
                SqlError.InvalidColumnReference,
                "a LATERAL query that reads the left side cannot be in a RIGHT or FULL join; use JOIN or LEFT JOIN");
        }

        var leftRows = left.Filter(leftFilters);
        var rightRows = right.Filter(rightFilters);
        Relation joined;
        if (right.Lateral is { } outer)
        {
            joined = HashJoin.JoinLateral(
                leftRows, rightRows, outer, keepsUnmatchedLeft, joinConditions, functions, run);
        }
        else
        {
            joined = new HashJoin(leftRows, rightRows, clause, joinConditions, functions, run).Rows;
        }

        return Where(joined, resultFilters, functions, run);
    }
}

using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Binding;

internal enum JoinKind
{
    Inner,
    Left,
    Right,
    Full,
}

/// <summary>The rows that satisfy all conditions.</summary>
/// <param name="Conditions">Their columns are qualified, so each keeps its meaning in any part of FROM.</param>
internal sealed record FilterNode(LogicalNode Input, IReadOnlyList<Expression> Conditions)
    : LogicalNode(Input.Scope, Input.Selectable);

/// <param name="On">Conditions like those of a <see cref="FilterNode"/>; none for a cross join.</param>
internal sealed record JoinNode(JoinKind Kind, LogicalNode Left, LogicalNode Right, IReadOnlyList<Expression> On)
    : LogicalNode(
        new Scope([.. Left.Scope.Columns, .. Right.Scope.Columns]), [.. Left.Selectable, .. Right.Selectable])
{
    /// <summary>ksqlDB's WITHIN: how much earlier and later than a left row its matches may be.</summary>
    public (TimeSpan Before, TimeSpan After)? Within { get; init; }

    /// <summary>Whether left rows without a match are in the result.</summary>
    public bool KeepsLeft => Kind is JoinKind.Left or JoinKind.Full;

    /// <summary>Whether right rows without a match are in the result.</summary>
    public bool KeepsRight => Kind is JoinKind.Right or JoinKind.Full;

    /// <summary>The right side, if it is evaluated for each left row.</summary>
    public ItemNode? PerRowItem => Right is ItemNode { IsJoinedPerRow: true } item && !KeepsRight ? item : null;

    /// <returns>
    /// Null unless the condition is an equality between a value of the left side and one of the right.
    /// </returns>
    public static (Expression Left, Expression Right)? SplitEquality(Expression condition, Scope left, Scope right)
    {
        if (condition is not Binary { Operator: "=" } equality)
        {
            return null;
        }

        if (UsesOnly(equality.Left, left, right) && UsesOnly(equality.Right, right, left))
        {
            return (equality.Left, equality.Right);
        }

        if (UsesOnly(equality.Right, left, right) && UsesOnly(equality.Left, right, left))
        {
            return (equality.Right, equality.Left);
        }

        return null;

        static bool UsesOnly(Expression expression, Scope side, Scope other) =>
            Names.GetColumnReferences(expression) is { Count: > 0 } columns
            && columns.TrueForAll(column => side.HasColumn(column) && !other.HasColumn(column));
    }
}

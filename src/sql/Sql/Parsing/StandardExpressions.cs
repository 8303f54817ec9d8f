namespace Milena.Sql.Parsing;

/// <summary>A positional parameter, such as $1. Numbers start at 1.</summary>
internal sealed record Parameter(int Number) : Expression;

/// <summary>A comparison with ANY or ALL items of an array.</summary>
internal sealed record Quantified(string Operator, Expression Value, Expression Array, bool IsAll) : Expression
{
    public override IEnumerable<Expression> Parts => [Value, Array];
}

/// <summary>An array slice. Both bounds are inclusive; a null bound means the start or end of the array.</summary>
internal sealed record Slice(Expression Value, Expression? From, Expression? To) : Expression
{
    public override IEnumerable<Expression> Parts => new[] { Value, From, To }.OfType<Expression>();
}

/// <summary>Several values in parentheses.</summary>
internal sealed record RowOf(IReadOnlyList<Expression> Items) : Expression
{
    public override IEnumerable<Expression> Parts => Items;
}

/// <summary>The OVER clause, which defines the rows that a window function sees.</summary>
/// <param name="Frame">
/// Null for the default frame: from the start of the partition to the last row that sorts equal to the current row.
/// </param>
internal sealed record Over(IReadOnlyList<Expression> PartitionBy, IReadOnlyList<Ordering> OrderBy, Frame? Frame)
{
    public IEnumerable<Expression> Parts =>
        [
            .. PartitionBy,
            .. OrderBy.Select(ordering => ordering.Value),
            .. new[] { Frame?.Start.Offset, Frame?.End.Offset }.OfType<Expression>(),
        ];
}

internal enum FrameUnit
{
    Rows,
    Range,
    Groups,
}

internal enum BoundKind
{
    UnboundedPreceding,
    Preceding,
    CurrentRow,
    Following,
    UnboundedFollowing,
}

internal sealed record Frame(FrameUnit Unit, FrameBound Start, FrameBound End);

internal sealed record FrameBound(BoundKind Kind, Expression? Offset);

/// <summary>The keyword DEFAULT in the place of a column's value.</summary>
internal sealed record DefaultValue : Expression;

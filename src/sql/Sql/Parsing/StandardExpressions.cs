namespace Milena.Sql.Parsing;

/// <param name="Number">From 1.</param>
internal sealed record Parameter(int Number) : Expression;

/// <summary>A comparison with ANY or ALL items of an array.</summary>
internal sealed record Quantified(string Operator, Expression Value, Expression Array, bool IsAll) : Expression
{
    public override IEnumerable<Expression> Parts => [Value, Array];
}

/// <summary>A part of an array. Both bounds are inclusive, and null stands for the array's own.</summary>
internal sealed record Slice(Expression Value, Expression? From, Expression? To) : Expression
{
    public override IEnumerable<Expression> Parts => new[] { Value, From, To }.OfType<Expression>();
}

/// <summary>Several values in parentheses.</summary>
internal sealed record RowOf(IReadOnlyList<Expression> Items) : Expression
{
    public override IEnumerable<Expression> Parts => Items;
}

/// <summary>The rows that a window function sees.</summary>
/// <param name="Frame">Null for all rows from the partition's first to the current row's last peer.</param>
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

namespace Milena.Sql.Parsing;

/// <summary>A pull query: one or more SELECTs, with the clauses that apply to all of them.</summary>
/// <param name="With">The named queries of the WITH clause. Each can use the earlier ones.</param>
internal sealed record QueryExpression(
    IReadOnlyList<(string Name, QueryExpression Query)> With,
    IReadOnlyList<QueryBranch> Branches,
    IReadOnlyList<Ordering> OrderBy,
    int? Limit,
    int? Offset)
{
    /// <summary>The LIMIT expression, set instead of <see cref="Limit"/> if it is not an integer literal.</summary>
    public Expression? LimitValue { get; init; }

    /// <summary>The OFFSET expression, set instead of <see cref="Offset"/> if it is not an integer literal.</summary>
    public Expression? OffsetValue { get; init; }

    /// <summary>Whether the query has WITH RECURSIVE, so that its named queries may refer to themselves.</summary>
    public bool IsRecursive { get; init; }
}

/// <summary>How a query is combined with the queries before it.</summary>
internal enum SetOperator
{
    /// <summary>All rows of both.</summary>
    UnionAll,

    /// <summary>The distinct rows of either query.</summary>
    Union,

    /// <summary>The distinct rows that both queries have.</summary>
    Intersect,

    /// <summary>The distinct rows that only the first query has.</summary>
    Except,

    /// <summary>
    /// A row that occurs m times in the first query and n times in the second occurs min(m, n) times.
    /// </summary>
    IntersectAll,

    /// <summary>
    /// A row that occurs m times in the first query and n times in the second occurs max(m - n, 0) times.
    /// </summary>
    ExceptAll,
}

/// <summary>One operand of a set operation: either a SELECT or a query in parentheses.</summary>
internal sealed record QueryBranch(SetOperator Operator, Query? Select, QueryExpression? Nested)
{
    /// <summary>The first SELECT within this operand.</summary>
    public Query First => Select ?? Nested!.Branches[0].First;
}

/// <param name="NullsFirst">Null if not specified; nulls then sort as the smallest values.</param>
internal sealed record Ordering(Expression Value, bool IsDescending, bool? NullsFirst);

internal enum SubQueryKind
{
    /// <summary>The one value of a query with one column and at most one row.</summary>
    Value,

    /// <summary>Whether there is a row.</summary>
    Exists,

    /// <summary>Whether the query's only column contains a value.</summary>
    In,

    /// <summary>The values of the query's only column, as an array.</summary>
    Array,
}

/// <summary>A query within an expression.</summary>
/// <param name="Value">The left operand of IN.</param>
/// <param name="Text">The original SQL text of the subquery.</param>
internal sealed record SubQuery(SubQueryKind Kind, Expression? Value, QueryExpression Query, string Text) : Expression
{
    public override IEnumerable<Expression> Parts => Value is null ? [] : [Value];
}

namespace Milena.Sql.Parsing;

/// <summary>A query that ends, with all that may stand around its SELECT, or around several of them.</summary>
/// <param name="With">Queries that have names here. Each can use those before it.</param>
internal sealed record QueryExpression(
    IReadOnlyList<(string Name, QueryExpression Query)> With,
    IReadOnlyList<QueryBranch> Branches,
    IReadOnlyList<Ordering> OrderBy,
    int? Limit,
    int? Offset);

/// <summary>How a query is put together with those before it.</summary>
internal enum SetOperator
{
    /// <summary>All rows of both.</summary>
    UnionAll,

    /// <summary>Each row of one or the other once, as in the next two.</summary>
    Union,

    /// <summary>Those of both.</summary>
    Intersect,

    /// <summary>Those that only the first one has.</summary>
    Except,
}

/// <summary>One of the queries that are put together: either a SELECT or a query in parentheses.</summary>
internal sealed record QueryBranch(SetOperator Operator, Query? Select, QueryExpression? Nested)
{
    /// <summary>The first SELECT within it.</summary>
    public Query First => Select ?? Nested!.Branches[0].First;
}

/// <param name="NullsFirst">Null where nothing is said: nulls count as the smallest values.</param>
internal sealed record Ordering(Expression Value, bool IsDescending, bool? NullsFirst);

internal enum SubQueryKind
{
    /// <summary>The one value of a query with one column and at most one row.</summary>
    Value,

    /// <summary>Whether there is a row.</summary>
    Exists,

    /// <summary>Whether a value is in its one column.</summary>
    In,
}

/// <summary>A query within an expression.</summary>
/// <param name="Value">What is looked for, with IN.</param>
/// <param name="Text">As it was written.</param>
internal sealed record SubQuery(SubQueryKind Kind, Expression? Value, QueryExpression Query, string Text) : Expression
{
    public override IEnumerable<Expression> Parts => Value is null ? [] : [Value];
}

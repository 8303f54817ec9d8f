namespace Milena.Sql.Parsing;

/// <summary>A statement as it was written.</summary>
internal closed record Statement
{
    /// <summary>The statement's text, without the semicolon.</summary>
    public string Text { get; set; } = "";
}

internal enum ColumnKind
{
    Value,
    Key,
    Headers,
    Header,
}

/// <param name="Header">
/// The header whose value the column has. For a key column: PRIMARY, or null for a plain KEY.
/// </param>
internal sealed record ColumnDefinition(string Name, SqlType Type, ColumnKind Kind, string? Header);

internal sealed record CreateSource(
    string Name,
    bool IsTable,
    bool OrReplace,
    bool IfNotExists,
    bool IsReadOnly,
    IReadOnlyList<ColumnDefinition> Columns,
    IReadOnlyDictionary<string, object?> Properties) : Statement;

internal sealed record CreateAs(
    string Name,
    bool IsTable,
    bool OrReplace,
    bool IfNotExists,
    IReadOnlyDictionary<string, object?> Properties,
    Query Query) : Statement;

internal sealed record InsertInto(string Name, IReadOnlyDictionary<string, object?> Properties, Query Query)
    : Statement;

internal sealed record InsertValues(string Name, IReadOnlyList<string> Columns, IReadOnlyList<Expression> Values)
    : Statement;

internal sealed record DropSource(string Name, bool IsTable, bool IfExists, bool DeletesTopic) : Statement
{
    /// <summary>True for DROP MATERIALIZED VIEW, in which case <see cref="IsTable"/> is ignored.</summary>
    public bool IsView { get; init; }
}

internal sealed record CreateType(string Name, bool IfNotExists, SqlType Type) : Statement;

internal sealed record DropType(string Name, bool IfExists) : Statement;

internal sealed record AlterSource(string Name, bool IsTable, IReadOnlyList<(string Name, SqlType Type)> Columns)
    : Statement;

internal sealed record CreateConnector(
    string Name, bool IsSource, bool IfNotExists, IReadOnlyDictionary<string, object?> Properties) : Statement;

internal sealed record DropConnector(string Name, bool IfExists) : Statement;

/// <param name="Query">The statement's first SELECT. There are several only with a set operation such as UNION.</param>
internal sealed record Select(Query Query) : Statement
{
    /// <summary>The whole pull query; null for a push query.</summary>
    public QueryExpression? Expression { get; init; }

    /// <summary>
    /// Set only for a push query that the view planner runs. In that case, only the EMIT and LIMIT of
    /// <see cref="Query"/> are used.
    /// </summary>
    public ViewQuery? View { get; init; }

    /// <summary>
    /// Whether the client accepts the dialect's own types, rather than only the column types of records.
    /// </summary>
    public bool HasExactTypes { get; init; }

    /// <summary>
    /// In PostgreSQL's dialect: every relation that the statement names, including those in subqueries.
    /// </summary>
    public IReadOnlyList<SourceReference> Relations { get; init; } = [];
}

/// <param name="Alias">Null if the item has no alias.</param>
/// <param name="Value">The selected expression; null for <c>*</c> and <c>source.*</c>.</param>
/// <param name="IsAll">Whether the item is a star.</param>
/// <param name="Of">
/// If <paramref name="IsAll"/> is true, the source whose columns are selected. Null for all sources, or for all fields
/// of <paramref name="Value"/>.
/// </param>
internal sealed record SelectItem(Expression? Value, string? Alias, bool IsAll, string? Of);

internal sealed record SourceReference(string Name, string? Alias)
{
    /// <summary>The name by which the query refers to the source.</summary>
    public string Known => Alias ?? Name;

    /// <summary>A subquery in place of a stream or table.</summary>
    public QueryExpression? Query { get; init; }

    /// <summary>Null if the name is unqualified.</summary>
    public string? Schema { get; init; }

    /// <summary>A function whose results are the rows.</summary>
    public Call? Function { get; init; }

    /// <summary>The rows of VALUES.</summary>
    public IReadOnlyList<IReadOnlyList<Expression>>? Values { get; init; }

    /// <summary>Joins in parentheses.</summary>
    public JoinedSources? Joined { get; init; }

    public bool IsLateral { get; init; }

    /// <summary>WITH ORDINALITY: whether an extra last column numbers the rows of <see cref="Function"/>.</summary>
    public bool WithOrdinality { get; init; }

    /// <summary>Aliases that rename the leading columns, as in <c>AS t (a, b)</c>.</summary>
    public IReadOnlyList<string> ColumnAliases { get; init; } = [];

    /// <summary>Whether the SELECT has no FROM, and so reads one row without columns.</summary>
    public bool IsNone { get; init; }
}

internal sealed record JoinedSources(SourceReference From, IReadOnlyList<JoinClause> Joins);

/// <param name="Kind">INNER, LEFT, RIGHT, OUTER or CROSS.</param>
/// <param name="Before">How much earlier than a record its matches may be; null for joins with tables.</param>
internal sealed record JoinClause(
    string Kind, SourceReference Source, TimeSpan? Before, TimeSpan? After, TimeSpan? Grace, Expression On)
{
    /// <summary>The columns that must be equal on both sides. <see cref="On"/> is then TRUE.</summary>
    public IReadOnlyList<string> Using { get; init; } = [];

    /// <summary>Whether all columns that both sides have must be equal.</summary>
    public bool IsNatural { get; init; }

    /// <summary>Whether a CROSS join was written as a comma.</summary>
    public bool IsComma { get; init; }
}

/// <param name="Kind">TUMBLING, HOPPING or SESSION.</param>
internal sealed record WindowClause(string Kind, TimeSpan Size, TimeSpan Advance, TimeSpan? Retention, TimeSpan? Grace)
{
    public bool IsSession => Kind == "SESSION";
}

/// <param name="Emits">CHANGES or FINAL; null without an EMIT clause, as in a pull query.</param>
internal sealed record Query(
    IReadOnlyList<SelectItem> Items,
    SourceReference From,
    IReadOnlyList<JoinClause> Joins,
    WindowClause? Window,
    Expression? Where,
    IReadOnlyList<Expression> GroupBy,
    IReadOnlyList<Expression> PartitionBy,
    Expression? Having,
    string? Emits,
    int? Limit)
{
    /// <summary>Whether duplicate rows are removed.</summary>
    public bool IsDistinct { get; init; }

    /// <summary>DISTINCT ON: among rows with equal values for these expressions, only the first is kept.</summary>
    public IReadOnlyList<Expression> DistinctOn { get; init; } = [];

    /// <summary>
    /// The sets of ROLLUP, CUBE and GROUPING SETS, as indexes into <see cref="GroupBy"/>; null for a plain GROUP BY.
    /// </summary>
    public IReadOnlyList<IReadOnlyList<int>>? GroupingSets { get; init; }
}

/// <summary>A statement that only another dialect has. That dialect's project defines and runs it.</summary>
internal abstract record DialectStatement : Statement;

using Milena.Sql.Parsing;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>A statement that writes rows.</summary>
/// <param name="Verb">The statement's name in messages.</param>
internal closed record Modification(SourceReference Target, string Verb) : PgStatement
{
    /// <summary>The tag of CommandComplete, before the number of rows.</summary>
    public virtual string Tag => Verb;

    /// <summary>A query without branches, which has the named queries of the statement's WITH.</summary>
    public QueryExpression With { get; init; } = new([], [], [], null, null);

    /// <summary>The items of RETURNING; empty without that clause.</summary>
    public IReadOnlyList<SelectItem> Returned { get; init; } = [];

    /// <inheritdoc cref="Select.Relations"/>
    public IReadOnlyList<SourceReference> Relations { get; init; } = [];

    /// <summary>Makes a query that can use the statement's named queries.</summary>
    public Select CreateSelect(QueryBranch branch) =>
        new(branch.First) { Expression = With with { Branches = [branch] }, Relations = Relations };

    /// <inheritdoc cref="CreateSelect(QueryBranch)"/>
    public Select CreateSelect(IEnumerable<SelectItem> items, JoinedSources? from, Expression? where) =>
        CreateSelect(Syntax.CreateBranch(items, from, where));
}

/// <param name="Columns">The target columns; empty if the statement has no column list.</param>
/// <param name="Rows">The rows of VALUES; empty if the rows come from <paramref name="Query"/>.</param>
internal sealed record Insert(
    SourceReference Target,
    IReadOnlyList<string> Columns,
    IReadOnlyList<IReadOnlyList<Expression>> Rows,
    QueryExpression? Query)
    : Modification(Target, "INSERT")
{
    public override string Tag => "INSERT 0";

    public ConflictClause? OnConflict { get; init; }
}

/// <summary>UPDATE or DELETE.</summary>
/// <param name="Assignments">Null for DELETE.</param>
/// <param name="From">The sources of FROM or USING; null if there are none.</param>
internal sealed record UpdateOrDelete(
    SourceReference Target, IReadOnlyList<Assignment>? Assignments, JoinedSources? From, Expression? Where)
    : Modification(Target, Assignments is null ? "DELETE" : "UPDATE");

internal sealed record Truncate(IReadOnlyList<SourceReference> Tables) : PgStatement;

/// <param name="Columns">Empty if the statement has no column list.</param>
internal sealed record CopyFrom(SourceReference Target, IReadOnlyList<string> Columns, CopyOptions Options)
    : PgStatement;

internal sealed record Assignment(string Column, Expression Value);

/// <summary>ON CONFLICT.</summary>
/// <param name="Columns">Empty if the clause names none.</param>
/// <param name="Constraint">Null if the clause names none.</param>
/// <param name="Assignments">Null for DO NOTHING.</param>
internal sealed record ConflictClause(
    IReadOnlyList<string> Columns, string? Constraint, IReadOnlyList<Assignment>? Assignments, Expression? Where);

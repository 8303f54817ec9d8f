namespace Milena.Sql.Parsing;

/// <summary>
/// A query for the view planner, with all that its meaning depends on. It is saved as it is, and parsed whenever it is
/// planned.
/// </summary>
/// <param name="Text">Without EMIT CHANGES.</param>
/// <param name="IsPostgres">Whether it is in PostgreSQL's dialect, and not in ksqlDB's.</param>
internal sealed record ViewQuery(string Text, bool IsPostgres)
{
    public string TimeZone { get; init; } = "UTC";

    public string SearchPath { get; init; } = "public";
}

/// <summary>
/// CREATE MATERIALIZED VIEW, or CREATE TABLE or STREAM with a query that ksqlDB's planner does not take.
/// </summary>
/// <param name="IsTable">Null for a materialized view, which is whatever its query gives.</param>
internal sealed record CreateView(
    string Name, bool? IsTable, bool IfNotExists, IReadOnlyDictionary<string, object?> Properties, ViewQuery Query)
    : Statement
{
    public bool IsMaterializedView => IsTable is null;

    /// <summary>Other names for the first columns, as the query's dialect has them.</summary>
    public IReadOnlyList<string> Columns { get; init; } = [];
}

/// <summary>Waits until a view has processed the records that exist.</summary>
internal sealed record RefreshView(string Name) : Statement;

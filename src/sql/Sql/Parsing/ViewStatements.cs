namespace Milena.Sql.Parsing;

/// <summary>
/// The text of a query for the view planner, with the settings that affect its meaning. The text is persisted
/// unchanged, and is parsed again each time the query is planned.
/// </summary>
/// <param name="Text">The query's text, without EMIT CHANGES.</param>
/// <param name="IsPostgres">True for PostgreSQL's dialect, false for ksqlDB's.</param>
internal sealed record ViewQuery(string Text, bool IsPostgres)
{
    public string TimeZone { get; init; } = "UTC";

    public string SearchPath { get; init; } = "public";

    /// <summary>
    /// What the names in the text mean. Null if they are looked up: for a saved view, in the schema public and
    /// without plain views.
    /// </summary>
    public IReadOnlyList<NameBinding>? Bindings { get; init; }
}

/// <summary>
/// CREATE MATERIALIZED VIEW, or CREATE TABLE or STREAM with a query that ksqlDB's planner does not take.
/// </summary>
/// <param name="IsTable">
/// Null for a materialized view, whose query determines whether it is a table or a stream.
/// </param>
internal sealed record CreateView(
    string Name, bool? IsTable, bool IfNotExists, IReadOnlyDictionary<string, object?> Properties, ViewQuery Query)
    : Statement
{
    /// <summary>The option by which the text of CREATE TABLE … AS has PostgreSQL's meaning on every port.</summary>
    public const string DialectOption = "DIALECT";

    public bool IsMaterializedView => IsTable is null;

    /// <summary>
    /// True for PostgreSQL's CREATE TABLE … AS. It is planned as a materialized view, but is none in the catalog.
    /// </summary>
    public bool IsPostgresTable { get; init; }

    /// <summary>Names that override those of the leading result columns, spelled as in the query's dialect.</summary>
    public IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>The schema as it was written. PostgreSQL's port moves it into <see cref="Name"/>.</summary>
    public string? Schema { get; init; }

    /// <summary>Only PostgreSQL's port can replace a view.</summary>
    public bool OrReplace { get; init; }

    /// <summary>What the name of a staged view's topic begins with; null for the view's name.</summary>
    public string? TopicStem { get; init; }

    /// <summary>Whether it gets another topic if the statement names none, and the default topic exists.</summary>
    public bool NeedsNewTopic { get; init; }
}

/// <summary>REFRESH MATERIALIZED VIEW, which waits until the view has processed all existing source records.</summary>
internal sealed record RefreshView(string Name) : Statement
{
    /// <summary>Whether the statement names a schema. If not, PostgreSQL's port uses its search path.</summary>
    public bool IsQualified { get; init; }
}

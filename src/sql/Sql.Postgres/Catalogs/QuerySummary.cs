using Milena.Sql.Postgres.Parsing;
using Cells = (string Column, object? Value)[];

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>A row of the system view <c>milena_queries</c>. Members that are not known are null.</summary>
/// <param name="Id">Null for a view or table whose query was terminated.</param>
/// <param name="Sink">The stream, table or view that the query writes.</param>
internal sealed record QuerySummary(string? Id, string Sink, string State)
{
    public string? Reason { get; init; }

    public long? Lag { get; init; }

    public long? Dropped { get; init; }

    public long? Failed { get; init; }

    public long? Late { get; init; }

    public string? LastDrop { get; init; }

    public long? LastDropMs { get; init; }

    public string? LastError { get; init; }

    public long? LastErrorMs { get; init; }

    public Cells ToCells() =>
    [
        ("name", PgNames.ToDisplayName(Sink)),
        ("query_id", Id),
        ("state", State),
        ("reason", Reason),
        ("lag", Lag),
        ("dropped_records", Dropped),
        ("failed_values", Failed),
        ("late_records", Late),
        ("last_drop", LastDrop),
        ("last_drop_at", LastDropMs),
        ("last_error", LastError),
        ("last_error_at", LastErrorMs),
    ];
}

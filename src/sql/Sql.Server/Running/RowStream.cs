using Milena.Platform;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Running;

/// <param name="IsKey">Whether clients see the column as a key of the queried table.</param>
internal sealed record ResultColumn(string Name, SqlType Type, bool IsKey = false)
{
    public override string ToString() => $"`{Name}` {Type}{(IsKey ? " KEY" : "")}";
}

/// <param name="IsGone">Whether the row was deleted from the table. Only the key columns then have values.</param>
internal readonly record struct ResultRow(object?[] Values, bool IsGone = false);

/// <summary>The response to a SELECT.</summary>
/// <param name="Id">The id by which clients close the query.</param>
/// <param name="IsPushQuery">True for a push query, whose rows continue as long as the client reads.</param>
/// <param name="Limit">The number of rows after which a push query ends; null for no limit.</param>
/// <param name="Rows">The result rows. Enumerating them throws a <see cref="SqlException"/> if the query fails.</param>
/// <param name="Dropped">Counts the records that have been dropped so far because of errors.</param>
/// <param name="Access">
/// The user's read access. It is checked automatically for each row; callers must check it before they report dropped
/// records.
/// </param>
internal sealed record RowStream(
    string Id,
    IReadOnlyList<ResultColumn> Columns,
    bool IsPushQuery,
    int? Limit,
    IAsyncEnumerable<ResultRow> Rows,
    DropCounter Dropped,
    ReadAccess Access)
{
    public IAsyncEnumerable<ResultRow> Rows { get; init; } = Access.Guard(Rows);

    /// <summary>Says that the query has another dialect or meaning than its client may expect; null if not.</summary>
    public string? Notice { get; init; }

    /// <summary>The warning with which a pull query ends; null for none.</summary>
    public string? FinalWarning => IsPushQuery ? null : Access.FormatWarnings(Dropped.Report());

    public string Schema => string.Join(", ", Columns);
}

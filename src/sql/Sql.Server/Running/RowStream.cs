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
/// <param name="Rows">Throws an <see cref="SqlException"/> if the query fails.</param>
/// <param name="Dropped">The records that were left out because of an error, as far as the rows were read.</param>
/// <param name="Access">Guards the rows. Check it before the client is told of dropped records.</param>
internal sealed record RowStream(
    string Id,
    IReadOnlyList<ResultColumn> Columns,
    bool IsPushQuery,
    int? Limit,
    IAsyncEnumerable<ResultRow> Rows,
    DropCounter Dropped,
    ReadAccess Access)
{
    public IAsyncEnumerable<ResultRow> Rows { get; } = Access.Guard(Rows);

    public string Schema => string.Join(", ", Columns);
}

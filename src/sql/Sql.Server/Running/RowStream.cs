using Milena.Sql.Types;

namespace Milena.Sql.Server.Running;

/// <param name="IsKey">Whether clients see it as a key of the table that was asked.</param>
internal sealed record ResultColumn(string Name, SqlType Type, bool IsKey = false)
{
    public override string ToString() => $"`{Name}` {Type}{(IsKey ? " KEY" : "")}";
}

/// <param name="IsGone">Whether the table has no such row any more. The values are then those of its key alone.</param>
internal readonly record struct ResultRow(object?[] Values, bool IsGone = false);

/// <summary>The answer to a SELECT.</summary>
/// <param name="Id">Clients close the query by it.</param>
/// <param name="GoesOn">Whether rows come as long as the client reads.</param>
/// <param name="Limit">After how many rows a query that goes on ends; null for never.</param>
/// <param name="Rows">An <see cref="SqlException"/> says why there are no more.</param>
internal sealed record RowStream(string Id, IReadOnlyList<ResultColumn> Columns, bool GoesOn, int? Limit, IAsyncEnumerable<ResultRow> Rows)
{
    public string Schema => string.Join(", ", Columns);
}

using Milena.Platform;

namespace Milena.Sql.PullQueries;

/// <param name="IsKey">Whether clients see the column as a key of the queried table.</param>
internal sealed record PullQueryColumn(string Name, SqlType Type, bool IsKey = false)
{
    public override string ToString() => $"`{Name}` {Type}{(IsKey ? " KEY" : "")}";
}

/// <summary>The result of a pull query. Its columns are known before any record is read.</summary>
/// <param name="Rows">
/// One value per column in each row. The rows are read and computed during enumeration, which throws an
/// <see cref="SqlException"/> if that fails.
/// </param>
/// <param name="Dropped">Counts the records skipped because of errors. Grows while the rows are enumerated.</param>
internal sealed record PullQueryResult(
    IReadOnlyList<PullQueryColumn> Columns, IAsyncEnumerable<object?[]> Rows, DropCounter Dropped)
{
    /// <summary>The column list in the text form that clients use.</summary>
    public string Schema => string.Join(", ", Columns);

    /// <summary>One entry for each reference to a stream or table in the query.</summary>
    public IReadOnlyList<SourceRows> Sources { get; init; } = [];

    /// <summary>Whether a sum of integers has wrapped around in the rows that were computed so far.</summary>
    public Func<bool> HasWrappedSum { get; init; } = static () => false;
}

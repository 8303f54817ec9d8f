namespace Milena.Connectors.ClickHouse;

/// <summary>A table, with the columns that values can be written to.</summary>
internal sealed record Table(string Name, IReadOnlyDictionary<string, ColumnType> Columns);

/// <param name="Name">With its database, and without quotes.</param>
internal sealed record MaterializedView(string Name, string Definition);

/// <summary>The tables of the database, read when they are first needed.</summary>
/// <param name="refreshInterval">After how long they are read again; zero for never.</param>
internal sealed class TableCatalog(ClickHouseServer server, TimeSpan refreshInterval)
{
    private readonly Dictionary<string, Table?> _tables = [];
    private long _lastRefreshMs = Environment.TickCount64;

    /// <returns>Null where there is none of that name.</returns>
    public async ValueTask<Table?> FindAsync(string name, CancellationToken cancellation)
    {
        if (refreshInterval > TimeSpan.Zero
            && Environment.TickCount64 - _lastRefreshMs > refreshInterval.TotalMilliseconds)
        {
            ClearCache();
        }

        if (!_tables.TryGetValue(name, out var table))
        {
            var columns = await server.QueryAsync(
                $"SELECT name, type FROM system.columns WHERE database = {Sql.QuoteString(server.Database)} AND table = {Sql.QuoteString(name)} AND default_kind "
                + "NOT IN ('MATERIALIZED', 'ALIAS')",
                cancellation);
            if (columns.Count > 0)
            {
                table = new Table(
                    name, columns.ToDictionary(column => column[0], column => ColumnType.Parse(column[1])));
            }

            _tables[name] = table;
        }

        return table;
    }

    /// <summary>
    /// Whether the order of rows has no meaning. In other tables, such as <c>ReplacingMergeTree</c>, the last row of a
    /// key wins.
    /// </summary>
    public async Task<bool> KeepsAllRowsAsync(string name, CancellationToken cancellation)
    {
        var rows = await server.QueryAsync(
            $"SELECT engine FROM system.tables WHERE database = {Sql.QuoteString(server.Database)} AND name = {Sql.QuoteString(name)}",
            cancellation);
        return rows is [[var engine]]
            && engine is "MergeTree" or "ReplicatedMergeTree" or "SharedMergeTree" or "Memory" or "Log" or "TinyLog"
                or "StripeLog";
    }

    /// <summary>The materialized views of all databases.</summary>
    public async Task<List<MaterializedView>> ReadViewsAsync(CancellationToken cancellation)
    {
        var views = await server.QueryAsync(
            "SELECT database, name, create_table_query FROM system.tables WHERE engine = 'MaterializedView'",
            cancellation);
        return [.. views.Select(view => new MaterializedView($"{view[0]}.{view[1]}", view[2]))];
    }

    /// <summary>Forgets which tables were missing, because they may exist by the next batch.</summary>
    public void ForgetMissing()
    {
        foreach (var name in _tables.Where(table => table.Value is null).Select(table => table.Key).ToList())
        {
            _tables.Remove(name);
        }
    }

    public void ClearCache()
    {
        _tables.Clear();
        _lastRefreshMs = Environment.TickCount64;
    }
}

/// <summary>Quotes names and strings from users for use in statements.</summary>
internal static class Sql
{
    public static string QuoteName(string name) => $"`{Escape(name).Replace("`", "\\`", StringComparison.Ordinal)}`";

    public static string QuoteString(string text) => $"'{Escape(text).Replace("'", "\\'", StringComparison.Ordinal)}'";

    private static string Escape(string text) => text.Replace("\\", "\\\\", StringComparison.Ordinal);
}

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace Milena.Connectors.MySql;

/// <summary>
/// Lists tables and reads their chunks for <see cref="IncrementalSnapshot"/>. It lives as long as one stream.
/// </summary>
internal sealed class ChunkSource(
    Server server,
    ServerState state,
    MySqlSettings settings,
    Envelope envelope,
    SnapshotProgress progress,
    ColumnTypes types,
    Watermarks watermarks)
    : IChunkSource, IAsyncDisposable
{
    /// <summary>
    /// A placeholder for the key of a table whose definition is currently unavailable. The table's snapshot is delayed
    /// until a later listing finds the key.
    /// </summary>
    private const string UnknownKey = "?";

    /// <summary>
    /// Locks time out quickly, because streaming pauses while a chunk is read. The SQL mode allows invalid dates in
    /// keys.
    /// </summary>
    private const string SessionSetupSql =
        "SET lock_wait_timeout = 1, innodb_lock_wait_timeout = 1, sql_mode = 'ALLOW_INVALID_DATES'";

    /// <summary>
    /// Each DDL statement cancels the running listing. This delay avoids opening a connection per statement in a burst
    /// of DDL.
    /// </summary>
    private static readonly TimeSpan ListDelay = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<TableName, string?> _keyOrders = [];

    /// <summary>
    /// The tables that cannot be paged, because a chunk ended at a key value that may have been decoded lossily.
    /// </summary>
    private readonly ConcurrentDictionary<TableName, bool> _hasLossyKey = [];
    private Session? _session;

    /// <summary>
    /// The binary log announces new tables. Periodic listing finds the tables that a new privilege makes visible.
    /// </summary>
    public TimeSpan ListInterval => TimeSpan.FromSeconds(30);

    public static ListedTable ToListedTable(TableName name) => new(name.Database, name.Name, Id: "");

    /// <remarks>
    /// Waits until streaming reaches the listing's log position, so that the CREATE of each listed table has been seen.
    /// </remarks>
    public async Task<IReadOnlyList<ListedTable>> ListAsync(CancellationToken cancellation)
    {
        await Task.Delay(ListDelay, cancellation);
        try
        {
            var (tables, end) = await ListNowAsync(cancellation);
            await watermarks.WaitForAsync(end, cancellation);
            return tables;
        }
        catch (ServerException e) when (e.IsTransient)
        {
            throw new SnapshotDelayedException(e.Message, e);
        }
    }

    /// <returns>The tables, and where the log ended after they were listed.</returns>
    public async Task<(List<ListedTable> Tables, BinlogPosition End)> ListNowAsync(CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        await session.QueryAsync(SessionSetupSql, cancellation);
        var catalog = new TableCatalog(session, settings, state.IsMariaDb);
        var tables = new List<ListedTable>();
        foreach (var name in await catalog.ListAsync(cancellation))
        {
            var isPending = progress.Current?.Has(ToListedTable(name)) == false
                && settings.IsInSnapshot(name.Database, name.Name);
            var table = isPending ? await DescribeAsync(catalog, name, cancellation) : ToListedTable(name);
            tables.Add(table);
        }

        var end = await state.FindEndAsync(session, cancellation);
        return (tables, end.Point);
    }

    public async Task<ListedTable> DescribeAsync(TableCatalog catalog, TableName name, CancellationToken cancellation)
    {
        try
        {
            var table = await catalog.DescribeAsync(name, cancellation);
            _keyOrders[name] = table is null ? UnknownKey : FindKeyOrder(name, table)?.ToString();
        }
        catch (ServerException e) when (e.Code == ServerException.LockTimeout)
        {
            // Keep a known key, because a changed key restarts the table's snapshot.
            _keyOrders.TryAdd(name, UnknownKey);
        }

        return ToListedTable(name) with { KeyOrder = _keyOrders[name] };
    }

    public async IAsyncEnumerable<SnapshotRow> ReadAsync(
        ChunkQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var isComplete = false;
        try
        {
            await using var rows = QueryChunkAsync(query, cancellation).GetAsyncEnumerator(cancellation);
            while (await MoveNextOrDelayAsync(rows))
            {
                yield return rows.Current;
            }

            isComplete = true;
        }
        finally
        {
            // Close the session: its open result set or transaction would block other sessions from altering the table.
            if (!isComplete)
            {
                await DisposeAsync();
            }
        }
    }

    public async Task<Func<bool>> FindHighWatermarkAsync(CancellationToken cancellation)
    {
        var end = await state.FindEndAsync(await GetOrOpenSessionAsync(cancellation), cancellation);
        return () => watermarks.HasReached(end.Point);
    }

    public Struct SourceOf(CapturedTable table) =>
        new Origin(IncrementalSnapshot.Mark, watermarks.Position.Point, Envelope.NowUs)
            .ToSource(envelope, settings, table);

    /// <summary>Closes the session. The next read opens another.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            await session.DisposeAsync();
        }
    }

    private async Task<Session> GetOrOpenSessionAsync(CancellationToken cancellation)
    {
        if (_session is null)
        {
            _session = await server.OpenAsync(cancellation);
            await _session.QueryAsync(SessionSetupSql, cancellation);
            await TableRows.PrepareAsync(_session, state, cancellation);
        }

        return _session;
    }

    private async IAsyncEnumerable<SnapshotRow> QueryChunkAsync(
        ChunkQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var session = await GetOrOpenSessionAsync(cancellation);
        var name = new TableName(query.Table.Schema, query.Table.Name);
        await watermarks.BeginAsync(session, name, cancellation);
        var definition = await new TableCatalog(session, settings, state.IsMariaDb).DescribeAsync(name, cancellation)
            ?? throw new SnapshotDelayedException(
                "the user lacks the privilege SELECT on the table, or it was dropped")
            { NeedsUser = true };
        var order = FindKeyOrder(name, definition);
        if (order?.ToString() != query.Table.KeyOrder)
        {
            throw new SnapshotDelayedException("the table's key has changed");
        }

        if (order is not null && (order.MayBeLossy(query.After) || order.MayBeLossy(query.UpTo)))
        {
            _hasLossyKey[name] = true;
            throw new SnapshotDelayedException(
                "a key may have bytes that are no letters, so the table will be read in one piece");
        }

        var table = types.CreateCapturedTable(name, definition, settings.SourceSchema);
        await foreach (var row in TableRows.ReadAsync(
            session, table, definition.Columns, order?.BuildClauses(query) ?? "", cancellation))
        {
            yield return row;
        }

        await session.QueryAsync("COMMIT", cancellation);
    }

    private KeyOrder? FindKeyOrder(TableName name, TableDefinition table) =>
        _hasLossyKey.ContainsKey(name) ? null : KeyOrder.ForTable(table);

    private static async ValueTask<bool> MoveNextOrDelayAsync(IAsyncEnumerator<SnapshotRow> rows)
    {
        try
        {
            return await rows.MoveNextAsync();
        }
        catch (ServerException e)
            when (e.IsTransient || e.Code is ServerException.TableDenied or ServerException.ColumnDenied)
        {
            throw new SnapshotDelayedException(e.Message, e) { NeedsUser = !e.IsTransient };
        }
    }
}

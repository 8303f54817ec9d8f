using System.Runtime.CompilerServices;
using Npgsql;
using Npgsql.Replication.PgOutput.Messages;

namespace Milena.Connectors.Postgres;

/// <summary>Lists PostgreSQL tables and reads their chunks for incremental snapshots.</summary>
/// <param name="delivered">
/// Returns the LSN up to which changes have been delivered. Called between transactions.
/// </param>
internal sealed class ChunkSource(
    Server server,
    CaptureSettings settings,
    TableCatalog catalog,
    Envelope envelope,
    RemovedRowNotes notes,
    Func<ulong> delivered)
    : IChunkSource, IAsyncDisposable
{
    /// <summary>Bounds <see cref="_commits"/> while no listing succeeds.</summary>
    private const int MaxCommits = 1 << 22;
    private const int VisibilityTries = 10;

    /// <summary>
    /// Locks time out quickly, because streaming pauses during a query, and a migration may hold its lock for long.
    /// </summary>
    private const string BeginSql =
        "BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL lock_timeout = 500; SET LOCAL row_security = off";

    private readonly Lock _lock = new();

    /// <summary>The ids of transactions that were delivered, but are not yet known to be visible to queries.</summary>
    private readonly List<uint> _commits = [];

    /// <summary>
    /// For each table, the server's next transaction id when the table was first listed. All older transactions must
    /// end before the table is read, because they may have written to it before it was published, or may have been
    /// delivered by an earlier run.
    /// </summary>
    private volatile Dictionary<string, long> _barriers = [];

    /// <summary>The last listing, by <see cref="StoredTable.Oid"/>.</summary>
    private volatile ILookup<uint, StoredTable> _listed = Array.Empty<StoredTable>().ToLookup(table => table.Oid);
    private NpgsqlConnection? _connection;

    public TimeSpan ListInterval => settings.ListInterval;

    /// <summary>The listed tables whose current name differs from the name in this message of the log.</summary>
    public List<StoredTable> FindRenamed(RelationMessage relation) =>
        [
            .. _listed[relation.RelationId].Where(
                table => table.Schema != relation.Namespace || table.Name != relation.RelationName),
        ];

    public void RecordCommit(uint transaction)
    {
        lock (_lock)
        {
            if (_commits.Count == MaxCommits)
            {
                _commits.RemoveRange(0, MaxCommits / 2);
            }

            _commits.Add(transaction);
        }
    }

    public async Task<IReadOnlyList<ListedTable>> ListAsync(CancellationToken cancellation)
    {
        try
        {
            await using var connection = await server.OpenAsync(cancellation);
            var tables = await StoredTable.ListAsync(connection, settings, settings.Publication, cancellation);
            if (!tables.TrueForAll(table => _barriers.ContainsKey(GetBarrierKey(table))))
            {
                // List again. A table that was published during the query lacks its publication entry in its id. That
                // id would change in the next listing, and the table would be read twice.
                tables = await StoredTable.ListAsync(connection, settings, settings.Publication, cancellation);
            }

            var visibility = await Visibility.ReadAsync(connection, cancellation);
            PruneVisibleCommits(visibility);
            var barrierKeys = tables.Select(GetBarrierKey).Distinct();
            _barriers = barrierKeys.ToDictionary(key => key, key => _barriers.GetValueOrDefault(key, visibility.Next));
            ReportRemovedTables(tables);
            _listed = tables.ToLookup(table => table.Oid);
            return tables;
        }
        catch (Exception e) when (Server.IsServerError(e))
        {
            throw CreateDelayedException(e);
        }
    }

    public async IAsyncEnumerable<SnapshotRow> ReadAsync(
        ChunkQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var rows = ReadRowsAsync(query, cancellation).GetAsyncEnumerator(cancellation);
        var hasRows = false;
        while (await MoveNextOrDelayAsync(rows))
        {
            hasRows = true;
            yield return rows.Current;
        }

        if (!hasRows || query.MaxRows is null)
        {
            // The table is complete. Close the connection, because there may be no further table to read for a long
            // time.
            await DisposeAsync();
        }
    }

    public async Task<Func<bool>> FindHighWatermarkAsync(CancellationToken cancellation)
    {
        _connection ??= await server.OpenAsync(cancellation);
        // Use the flush position, because the server streams only flushed WAL. With asynchronous commit, a snapshot row
        // may therefore be delivered shortly before the change that wrote it.
        await using var command = new NpgsqlCommand(
            "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END",
            _connection);
        var end = (ulong)(NpgsqlTypes.NpgsqlLogSequenceNumber)(await command.ExecuteScalarAsync(cancellation))!;
        return () => delivered() >= end;
    }

    public Struct SourceOf(CapturedTable table) =>
        new Origin(IncrementalSnapshot.Mark, Transaction: null, delivered(), Commit: null, Envelope.NowUs)
            .ToSource(envelope, settings.Database, table);

    public async ValueTask DisposeAsync()
    {
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync();
        }
    }

    /// <summary>Compares a new listing with the last one.</summary>
    private void ReportRemovedTables(List<StoredTable> tables)
    {
        var stillListed = tables.Select(table => ($"{table}", table.StorageOid)).ToHashSet();
        var namesByIsListed = _listed.SelectMany(parts => parts)
            .ExceptBy(tables.Select(GetBarrierKey), GetBarrierKey)
            .ToLookup(table => stillListed.Contains(($"{table}", table.StorageOid)), table => $"{table}");
        notes.Report([.. namesByIsListed[false]]);
        notes.ReportRepublished([.. namesByIsListed[true]]);
    }

    private async IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        ChunkQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var stored = (StoredTable)query.Table;
        _connection ??= await server.OpenAsync(cancellation);
        var connection = _connection;
        await CheckLowWatermarkAsync(connection, stored, cancellation);
        await Slots.RunAsync(connection, BeginSql, cancellation);
        try
        {
            await RowQuery.LockAsync(connection, stored, cancellation);
            var (table, columns) = await catalog.DescribeAsync(connection, stored, cancellation);
            var key = Column.GetKeyColumns(columns);
            var hasSameKey = (stored.KeyOrder ?? "") == string.Join(',', key.Select(column => column.Signature));
            if (!await IsSameTableAsync(connection, stored, cancellation) || !hasSameKey)
            {
                throw new SnapshotDelayedException("the table has just been altered");
            }

            var rows = new RowQuery(stored.From, columns, stored.Filter);
            if (query.MaxRows is { } count)
            {
                rows.Where(key, ">", query.After).Where(key, "<=", query.UpTo).Take(key, query.IsDescending, count);
            }

            await foreach (var values in rows.ReadAsync(connection, cancellation))
            {
                yield return new SnapshotRow(table, values);
            }
        }
        finally
        {
            if (connection.State == System.Data.ConnectionState.Open && !cancellation.IsCancellationRequested)
            {
                await Slots.RunAsync(connection, "ROLLBACK", CancellationToken.None);
            }
        }
    }

    private async Task CheckLowWatermarkAsync(
        NpgsqlConnection connection, StoredTable table, CancellationToken cancellation)
    {
        if (!_barriers.TryGetValue(GetBarrierKey(table), out var barrier))
        {
            throw new SnapshotDelayedException("the table has left the publication");
        }

        var visibility = await Visibility.ReadAsync(connection, cancellation);
        if (visibility.Oldest < barrier)
        {
            throw new SnapshotDelayedException(
                $"the transaction {(uint)visibility.Oldest} must end first (backend_xid in pg_stat_activity)");
        }

        if (PruneVisibleCommits(visibility))
        {
            return;
        }

        var becameVisible = await Visibility.WaitAsync(connection, PruneVisibleCommits, VisibilityTries, cancellation);
        if (!becameVisible)
        {
            throw new SnapshotDelayedException(
                "queries do not see a committed transaction yet. It may be waiting for a synchronous standby");
        }
    }

    /// <summary>Whether the table's name still resolves to the table that was listed.</summary>
    private static async Task<bool> IsSameTableAsync(
        NpgsqlConnection connection, StoredTable table, CancellationToken cancellation)
    {
        const string Only = "ONLY ";
        var name = table.From.StartsWith(Only, StringComparison.Ordinal) ? table.From[Only.Length..] : table.From;
        await using var command = new NpgsqlCommand(
            $"SELECT to_regclass($1)::oid IN ('{table.Oid}', '{table.StorageOid}')", connection)
        {
            Parameters = { new NpgsqlParameter { Value = name } }
        };
        return await command.ExecuteScalarAsync(cancellation) is true;
    }

    /// <returns>Whether queries see all delivered commits.</returns>
    private bool PruneVisibleCommits(Visibility visibility)
    {
        lock (_lock)
        {
            _commits.RemoveAll(visibility.HasEnded);
            return _commits.Count == 0;
        }
    }

    private async ValueTask<bool> MoveNextOrDelayAsync(IAsyncEnumerator<SnapshotRow> rows)
    {
        try
        {
            return await rows.MoveNextAsync();
        }
        catch (Exception e) when (Server.IsServerError(e))
        {
            await DisposeAsync();
            throw CreateDelayedException(e);
        }
    }

    private static string GetBarrierKey(StoredTable table) => $"{table.Id} {table}";

    private static SnapshotDelayedException CreateDelayedException(Exception error)
    {
        var message = (error as PostgresException)?.MessageText ?? error.Message;
        return new SnapshotDelayedException(message.TrimEnd('.'), error)
        {
            NeedsUser = !Server.IsTransient(error) && !RowQuery.IsMissing(error)
        };
    }
}

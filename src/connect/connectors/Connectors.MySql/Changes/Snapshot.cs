using System.Runtime.CompilerServices;

namespace Milena.Connectors.MySql;

/// <summary>Reads the existing rows as of one binlog position.</summary>
/// <param name="session">A session that only the snapshot uses.</param>
internal sealed class Snapshot(
    Server server,
    Session session,
    ServerState state,
    MySqlSettings settings,
    Envelope envelope,
    ISourceTaskContext context,
    ColumnTypes types)
{
    private const string StatusKey = "snapshot";

    private readonly TableCatalog _catalog = new(session, settings, state.IsMariaDb);

    /// <summary>
    /// The statements that have changed tables since the snapshot began, up to <see cref="_scannedUpTo"/>.
    /// </summary>
    private readonly List<(BinlogPosition End, Statement Statement)> _ddlSinceStart = [];

    /// <summary>
    /// How far the binlog has been scanned for DDL. Null in snapshot-only mode, which must not require binlog
    /// privileges.
    /// </summary>
    private BinlogPosition? _scannedUpTo;

    /// <summary>When each table was created. Only snapshot-only mode reads that, in place of the binlog.</summary>
    private Dictionary<TableName, string?>? _creationTimes;

    /// <summary>Starts the transaction in which the rows are read.</summary>
    /// <param name="hasChanges">
    /// Whether streaming follows the snapshot. If not, no exact binlog position is needed and no locks are taken.
    /// </param>
    /// <returns>The position at which streaming must start after the snapshot.</returns>
    public async Task<Position> BeginAsync(bool hasChanges, CancellationToken cancellation)
    {
        await TableRows.PrepareAsync(session, state, cancellation);
        if (!hasChanges)
        {
            _creationTimes = context.IsPreview ? null : await ReadCreationTimesAsync(cancellation);
            return await BeginWithoutLocksAsync(cancellation);
        }

        if (state.IsMariaDb)
        {
            var snapshotPosition = await BeginWithoutXaAsync(cancellation);
            _scannedUpTo = snapshotPosition.Point;
            return snapshotPosition;
        }

        // MySQL does not report a snapshot's binlog position, so writes are blocked while the position is read and the
        // snapshot starts. Closing the lock session releases the lock.
        await using var lockSession = await server.OpenAsync(cancellation);
        if (settings.LocksForSnapshot)
        {
            await LockTablesAsync(lockSession, cancellation);
        }
        else if (!state.HasGtids)
        {
            throw new ConnectException(
                $"{MySqlConfig.Locking}=none needs gtid_mode=ON: a transaction is in the log before a snapshot sees it.");
        }

        var position = await state.FindEndAsync(lockSession, cancellation);
        await session.QueryAsync(TableRows.BeginSnapshotSql, cancellation);
        _scannedUpTo = position.Point;
        return position;
    }

    /// <summary>The tables to read. The list is final only after <see cref="BeginAsync"/>.</summary>
    public async Task<List<TableName>> ListAsync(CancellationToken cancellation) =>
        (await _catalog.ListAsync(cancellation)).FindAll(table => settings.IsInSnapshot(table.Database, table.Name));

    /// <param name="at">The snapshot's binlog position, from <see cref="BeginAsync"/>.</param>
    /// <param name="next">The position at which streaming starts afterwards.</param>
    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        List<TableName> tables,
        BinlogPosition at,
        Position next,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var snapshotOffset = (next with { IsInSnapshot = true }).ToOffset();
        await foreach (var row in SnapshotRow.MarkAsync(ReadRowsAsync(tables, cancellation), cancellation))
        {
            var key = row.Table.KeyOf(row.Values);
            var after = row.Table.RowOf(row.Values);
            var source = new Origin(row.Mark, at, Envelope.NowUs).ToSource(envelope, settings, row.Table);
            var offset = row.IsLast ? next.ToOffset() : snapshotOffset;
            yield return envelope.CreateChange(row.Table, "r", key, null, after, source, offset);
        }

        context.ReportStatus(StatusKey, null);
    }

    private async Task<Position> BeginWithoutLocksAsync(CancellationToken cancellation)
    {
        if (!state.HasLog)
        {
            await session.QueryAsync(TableRows.BeginSnapshotSql, cancellation);
            return new Position(new BinlogPosition("none", 0), null, state.Identity);
        }

        // Read the binlog position first, so that a later streaming run may repeat changes but never skips any.
        var end = await state.FindEndAsync(session, cancellation);
        await session.QueryAsync(TableRows.BeginSnapshotSql, cancellation);
        return state.IsMariaDb ? await state.FindSnapshotAsync(session, cancellation) : end;
    }

    /// <summary>
    /// Starts the snapshot only if no XA transaction is committing. MariaDB logs an XA commit before its rows become
    /// visible. If the snapshot began in between, neither the snapshot nor the later stream would contain those rows.
    /// </summary>
    private async Task<Position> BeginWithoutXaAsync(CancellationToken cancellation)
    {
        var before = await state.FindEndAsync(session, cancellation);
        if ((await session.QueryAsync("XA RECOVER", cancellation)).Count > 0)
        {
            throw new RetriableException(
                "The snapshot waits, because an XA transaction is prepared and has not ended. XA RECOVER lists it.");
        }

        await session.QueryAsync(TableRows.BeginSnapshotSql, cancellation);
        var snapshotPosition = await state.FindSnapshotAsync(session, cancellation);
        var commits = new List<(BinlogPosition End, Statement Statement)>();
        await LogReader.ScanAsync(
            server, before.Point, snapshotPosition.Point, StatementKind.CommitXa, commits, cancellation);
        if (commits.Count != 0)
        {
            throw new RetriableException("The snapshot begins again, because an XA transaction has just committed.");
        }

        return snapshotPosition;
    }

    /// <summary>
    /// Restarts the snapshot if the table was renamed. Snapshot isolation hides later row changes, but not renames.
    /// After a migration tool such as gh-ost swaps in a copy, a query would read that copy in its earlier, incomplete
    /// state.
    /// </summary>
    private async Task CheckNotRenamedAsync(TableName name, CancellationToken cancellation)
    {
        if (_scannedUpTo is { } from)
        {
            var end = await state.FindEndAsync(session, cancellation);
            _scannedUpTo = await LogReader.ScanAsync(
                server, from, end.Point, StatementKind.Definition, _ddlSinceStart, cancellation);
            if (_ddlSinceStart.Exists(entry => entry.Statement.RenamesTable && entry.Statement.Touches(name)))
            {
                throw new RetriableException(
                    $"{name} was renamed or swapped during the snapshot. All rows are read again.");
            }

            // MySQL's catalog lists the columns as of the snapshot, but a query resolves the current column names.
            if (!state.IsMariaDb
                && _ddlSinceStart.Exists(entry => entry.Statement.ReplacesColumns && entry.Statement.Touches(name)))
            {
                throw new RetriableException($"{name} was altered during the snapshot. All rows are read again.");
            }
        }
    }

    private async Task<Dictionary<TableName, string?>> ReadCreationTimesAsync(CancellationToken cancellation)
    {
        var times = new Dictionary<TableName, string?>();
        foreach (var table in await ListAsync(cancellation))
        {
            times[table] = await _catalog.FindCreationTimeAsync(table, cancellation);
        }

        return times;
    }

    /// <summary>Like <see cref="CheckNotRenamedAsync"/>, without a binlog: a copy has another creation time.</summary>
    private async Task CheckNotReplacedAsync(TableName name, CancellationToken cancellation)
    {
        if (_creationTimes is null)
        {
            return;
        }

        // MySQL shows a snapshot the catalog of its start. A proxy may close a session that waits for this.
        await using var newSession = await server.OpenAsync(cancellation);
        var currentCatalog = new TableCatalog(newSession, settings, state.IsMariaDb);
        if (await currentCatalog.FindCreationTimeAsync(name, cancellation) != _creationTimes.GetValueOrDefault(name))
        {
            throw new RetriableException(
                $"{name} was swapped or altered during the snapshot. All rows are read again.");
        }
    }

    private async Task LockTablesAsync(Session lockSession, CancellationToken cancellation)
    {
        var tables = await _catalog.ListAsync(cancellation);
        await lockSession.QueryAsync($"SET lock_wait_timeout = {settings.LockTimeoutSeconds}", cancellation);
        try
        {
            await lockSession.QueryAsync("FLUSH TABLES WITH READ LOCK", cancellation);
        }
        catch (ServerException e)
            when (e.Code is ServerException.PrivilegeMissing or ServerException.AccessDenied && tables.Count > 0)
        {
            // Managed servers do not allow the global lock, so lock the tables.
            await lockSession.QueryAsync(
                $"LOCK TABLES {string.Join(", ", tables.Select(table => $"{table.Quoted} READ"))}", cancellation);
        }
    }

    private async IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        List<TableName> tables, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var (index, name) in tables.Index())
        {
            context.ReportStatus(StatusKey, $"Reads the rows of {name}, table {index + 1} of {tables.Count}.");
            // From here on, the transaction's metadata lock prevents other sessions from altering the table.
            var definition = await _catalog.DescribeAsync(name, cancellation)
                ?? throw new RetriableException(
                    $"{name} was dropped during the snapshot, or the user may not read it.");
            await CheckNotRenamedAsync(name, cancellation);
            await CheckNotReplacedAsync(name, cancellation);
            var table = types.CreateCapturedTable(name, definition, settings.SourceSchema);
            await foreach (var row in TableRows.ReadAsync(session, table, definition.Columns, "", cancellation))
            {
                yield return row;
            }
        }
    }
}

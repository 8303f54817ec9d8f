using System.Runtime.CompilerServices;
using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>Reads a consistent snapshot of the existing rows.</summary>
/// <remarks>
/// Snapshot isolation does not protect against DDL: a table that is rewritten or truncated after the snapshot began
/// appears empty. Locking all tables would block migrations, and the queries queued behind them, for the whole
/// snapshot. Therefore each table is locked only while it is read. A table that was altered before then is read later
/// by an incremental snapshot.
/// </remarks>
internal sealed class Snapshot(
    Server server,
    CaptureSettings settings,
    TableCatalog catalog,
    Envelope envelope,
    ISourceTaskContext context,
    SnapshotProgress progress)
{
    private const string StatusKey = "snapshot";

    /// <summary>
    /// Returns one string with the names, data files and columns of a table and of the partition that stores its rows.
    /// </summary>
    private const string DefinitionSql = $"""
        SELECT string_agg(concat_ws(' ', n.nspname, c.relname, c.relfilenode, a.attname, {TableCatalog.Signature}), ',' ORDER BY c.oid, a.attnum)
        FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid
        WHERE c.oid IN ($1::oid, $2::oid)
        """;

    /// <param name="exported">
    /// The snapshot exported when the slot was created, so that its changes start directly after the rows; null for the
    /// current state.
    /// </param>
    public static async Task BeginAsync(NpgsqlConnection connection, string? exported, CancellationToken cancellation)
    {
        await Slots.RunAsync(connection, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", cancellation);
        var takeSnapshot = exported is null ? "SELECT 1" : $"SET TRANSACTION SNAPSHOT '{exported}'";
        await Slots.RunAsync(connection, takeSnapshot, cancellation);
        // Make the server refuse the query if a policy hides rows from the user. Otherwise they would be silently
        // missing, while their changes arrive.
        await Slots.RunAsync(connection, "SET LOCAL row_security = off", cancellation);
    }

    /// <summary>
    /// Waits for all running write transactions to end, as slot creation does. Such a transaction may have written to a
    /// table before the table was published.
    /// </summary>
    public static async Task WaitForWritersAsync(
        NpgsqlConnection connection, IPluginContext context, CancellationToken cancellation)
    {
        var nextTransactionId = (await Visibility.ReadAsync(connection, cancellation)).Next;
        while (await Visibility.ReadAsync(connection, cancellation) is { Oldest: var oldest }
            && oldest < nextTransactionId)
        {
            context.ReportStatus(
                StatusKey,
                $"The snapshot begins when the transaction {(uint)oldest} has ended (backend_xid in pg_stat_activity).");
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellation);
        }
    }

    /// <summary>Finds the tables to read, and records them in the snapshot progress.</summary>
    /// <param name="connection">The connection on which <see cref="BeginAsync"/> started the transaction.</param>
    /// <param name="publication">Null to list all tables of the database, as in snapshot-only mode.</param>
    /// <param name="isRepeated">
    /// Whether the changes since an earlier offset are replayed after the snapshot. The replay would overwrite rows
    /// that later DDL produced, so new or rewritten tables are read by an incremental snapshot instead.
    /// </param>
    public async Task<List<StoredTable>> ListAsync(
        NpgsqlConnection connection, string? publication, bool isRepeated, CancellationToken cancellation)
    {
        var listed = await StoredTable.ListAsync(connection, settings, publication, cancellation);
        var tables = listed.FindAll(table => settings.IsInSnapshot(table.Schema, table.Name));
        if (settings.SyncsTables && publication is not null)
        {
            // Incremental snapshots read all tables, because only they delete the rows that a topic has in excess.
            progress.Reset([]);
            return [];
        }

        if (isRepeated)
        {
            return [.. tables.Except(progress.Update(tables).Cast<StoredTable>())];
        }

        progress.Reset(tables);
        return tables;
    }

    /// <param name="hasChanges">Whether streaming follows the snapshot. Incremental snapshots run only then.</param>
    /// <param name="position">The position at which streaming starts.</param>
    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        NpgsqlConnection connection, List<StoredTable> tables, bool hasChanges, Position position,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var transaction = (await Visibility.ReadAsync(connection, cancellation)).End;
        await foreach (var row in SnapshotRow.MarkAsync(
            ReadTablesAsync(connection, tables, hasChanges, cancellation), cancellation))
        {
            var origin = new Origin(row.Mark, transaction, position.Lsn, Commit: null, Envelope.NowUs);
            var key = row.Table.KeyOf(row.Values);
            var after = row.Table.RowOf(row.Values);
            var source = origin.ToSource(envelope, settings.Database, row.Table);
            var rowPosition = position with
            {
                Transaction = transaction,
                TimeUs = origin.TimeUs,
                IsSnapshot = true,
                IsComplete = row.IsLast,
            };
            yield return envelope.CreateChange(row.Table, "r", key, null, after, source, rowPosition.ToOffset());
        }

        context.ReportStatus(StatusKey, null);
    }

    private async IAsyncEnumerable<SnapshotRow> ReadTablesAsync(
        NpgsqlConnection connection,
        List<StoredTable> tables,
        bool hasChanges,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        // Lock tables without a key up front. If such a table were altered and had to be read later, that read would
        // duplicate rows that were already streamed as changes.
        foreach (var table in tables.Where(table => hasChanges && table.KeyOrder is null))
        {
            await TryLockAsync(connection, table, cancellation);
        }

        await Slots.RunAsync(connection, "SAVEPOINT turn", cancellation);
        await using var liveConnection = await server.OpenAsync(cancellation);
        // This connection is idle while a table is read, which may take hours.
        await Slots.RunAsync(
            liveConnection,
            "SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'idle_session_timeout'",
            cancellation);
        (uint Oid, CapturedTable Table, List<Column> Columns)? described = null;
        foreach (var (index, table) in tables.Index())
        {
            context.ReportStatus(StatusKey, $"Reads the rows of {table}, table {index + 1} of {tables.Count}.");
            var isLocked = await TryLockAsync(connection, table, cancellation);
            if (isLocked && await HasSameDefinitionAsync(connection, liveConnection, table, cancellation))
            {
                // Reuse one description for all partitions of a table, so that the first-row and last-row markers treat
                // them as a single table.
                if (described?.Oid != table.Oid)
                {
                    var (captured, columns) = await catalog.DescribeAsync(connection, table, cancellation);
                    described = (table.Oid, captured, columns);
                }

                var query = new RowQuery(table.From, described.Value.Columns, table.Filter);
                await foreach (var values in query.ReadAsync(connection, cancellation))
                {
                    yield return new SnapshotRow(described.Value.Table, values);
                }

                await ReleaseTableLockAsync(connection, cancellation);
            }
            else if (!hasChanges)
            {
                await ReleaseTableLockAsync(connection, cancellation);
                await foreach (var row in ReadAlteredTableAsync(liveConnection, table, cancellation))
                {
                    yield return row;
                }
            }
            else
            {
                progress.Forget(table);
                await ReleaseTableLockAsync(connection, cancellation);
            }
        }
    }

    /// <summary>
    /// Reads an altered table as it is now: under its new name, or the table that has taken its name.
    /// </summary>
    private async IAsyncEnumerable<SnapshotRow> ReadAlteredTableAsync(
        NpgsqlConnection connection, StoredTable altered, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await Slots.RunAsync(
            connection, "BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; SET LOCAL row_security = off", cancellation);
        foreach (var table in await StoredTable.ListAsync(connection, settings, publication: null, cancellation))
        {
            var isSame = (table.Oid, table.StorageOid) == (altered.Oid, altered.StorageOid);
            var isSuccessor = (table.Schema, table.Name, table.From) == (altered.Schema, altered.Name, altered.From);
            if ((isSame || isSuccessor) && settings.IsInSnapshot(table.Schema, table.Name))
            {
                await RowQuery.LockAsync(connection, table, cancellation);
                var (captured, columns) = await catalog.DescribeAsync(connection, table, cancellation);
                await foreach (var values in new RowQuery(table.From, columns, table.Filter)
                    .ReadAsync(connection, cancellation))
                {
                    yield return new SnapshotRow(captured, values);
                }
            }
        }

        await Slots.RunAsync(connection, "ROLLBACK", cancellation);
    }

    /// <returns>False if no table has that name any more.</returns>
    private static async Task<bool> TryLockAsync(
        NpgsqlConnection connection, StoredTable table, CancellationToken cancellation)
    {
        await Slots.RunAsync(connection, "SAVEPOINT locking", cancellation);
        try
        {
            await RowQuery.LockAsync(connection, table, cancellation);
            await Slots.RunAsync(connection, "RELEASE locking", cancellation);
            return true;
        }
        catch (PostgresException e) when (RowQuery.IsMissing(e))
        {
            await Slots.RunAsync(connection, "ROLLBACK TO locking; RELEASE locking", cancellation);
            return false;
        }
    }

    /// <summary>Releases the current table's lock by rolling back to the savepoint that precedes it.</summary>
    private static Task ReleaseTableLockAsync(NpgsqlConnection connection, CancellationToken cancellation) =>
        Slots.RunAsync(connection, "ROLLBACK TO turn", cancellation);

    private static async Task<bool> HasSameDefinitionAsync(
        NpgsqlConnection snapshot, NpgsqlConnection current, StoredTable table, CancellationToken cancellation)
    {
        var snapshotDefinition = await FindDefinitionAsync(snapshot, table, cancellation);
        var currentDefinition = await FindDefinitionAsync(current, table, cancellation);
        return snapshotDefinition == currentDefinition;
    }

    private static async Task<string?> FindDefinitionAsync(
        NpgsqlConnection connection, StoredTable table, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(DefinitionSql, connection)
        {
            Parameters =
            {
                new NpgsqlParameter { Value = (long)table.Oid },
                new NpgsqlParameter { Value = (long)table.StorageOid },
            }
        };
        return await command.ExecuteScalarAsync(cancellation) as string;
    }
}

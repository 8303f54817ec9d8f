using System.Runtime.CompilerServices;
using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>Reads a consistent snapshot of the existing rows.</summary>
/// <remarks>
/// A snapshot does not protect against DDL: a table that was rewritten or emptied since looks empty to it. Locks on all
/// tables would hold up migrations, and the queries behind those, for the whole snapshot. So each table is locked only
/// for its turn, and one that was altered by then is left to an incremental snapshot.
/// </remarks>
internal sealed class Snapshot(
    Server server,
    CaptureSettings settings,
    TableCatalog catalog,
    Envelope envelope,
    ISourceTaskContext context,
    SnapshotProgress progress)
{
    private const string Subject = "snapshot";

    /// <summary>The names, files and columns of two tables.</summary>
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
    /// Waits as the creation of a slot does. A running transaction may have written to a table before that was
    /// published.
    /// </summary>
    public static async Task WaitForWritersAsync(
        NpgsqlConnection connection, IPluginContext context, CancellationToken cancellation)
    {
        var next = (await Visibility.ReadAsync(connection, cancellation)).Next;
        while (await Visibility.ReadAsync(connection, cancellation) is { Oldest: var oldest } && oldest < next)
        {
            context.ReportStatus(
                Subject,
                $"The snapshot begins when the transaction {(uint)oldest} has ended (backend_xid in pg_stat_activity).");
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellation);
        }
    }

    /// <summary>Finds the tables to read, and notes them in the progress.</summary>
    /// <param name="connection">In the transaction of <see cref="BeginAsync"/>.</param>
    /// <param name="publication">Null for the tables of the database, if no changes follow.</param>
    /// <param name="isRepeated">
    /// Whether the changes since an earlier run's offset follow. They would overwrite rows that DDL has brought since,
    /// so tables that are new or rewritten are left to an incremental snapshot.
    /// </param>
    public async Task<List<StoredTable>> ListAsync(
        NpgsqlConnection connection, string? publication, bool isRepeated, CancellationToken cancellation)
    {
        var listed = await StoredTable.ListAsync(connection, settings, publication, cancellation);
        var tables = listed.FindAll(table => settings.HasRows(table.Schema, table.Name));
        if (isRepeated)
        {
            return [.. tables.Except(progress.Update(tables).Cast<StoredTable>())];
        }

        progress.Reset(tables);
        return tables;
    }

    /// <param name="hasChanges">Whether changes follow, and with them incremental snapshots.</param>
    /// <param name="position">Where the changes continue.</param>
    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        NpgsqlConnection connection, List<StoredTable> tables, bool hasChanges, Position position,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var transaction = (await Visibility.ReadAsync(connection, cancellation)).End;
        await foreach (var row in SnapshotRow.MarkAsync(
            ReadTablesAsync(connection, tables, hasChanges, cancellation), cancellation))
        {
            var origin = new Origin(row.Mark, transaction, position.Lsn, null, Envelope.NowUs);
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
            yield return envelope.Change(row.Table, "r", key, null, after, source, rowPosition.ToOffset());
        }

        context.ReportStatus(Subject, null);
    }

    private async IAsyncEnumerable<SnapshotRow> ReadTablesAsync(
        NpgsqlConnection connection,
        List<StoredTable> tables,
        bool hasChanges,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        // Rows without a key are locked from the start, because a later read would repeat rows that have also come as
        // changes.
        foreach (var table in tables.Where(table => hasChanges && table.KeyOrder is null))
        {
            await TryLockAsync(connection, table, cancellation);
        }

        await Slots.RunAsync(connection, "SAVEPOINT turn", cancellation);
        await using var current = await server.OpenAsync(cancellation);
        // This connection is idle while a table is read, which may take hours.
        await Slots.RunAsync(
            current,
            "SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'idle_session_timeout'",
            cancellation);
        (uint Oid, CapturedTable Table, List<Column> Columns)? described = null;
        foreach (var (index, table) in tables.Index())
        {
            context.ReportStatus(Subject, $"Reads the rows of {table}, table {index + 1} of {tables.Count}.");
            var isLocked = await TryLockAsync(connection, table, cancellation);
            if (isLocked && await HasSameDefinitionAsync(connection, current, table, cancellation))
            {
                // Partitions share a description, so that the marks of first and last rows take them for one table.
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
                await foreach (var row in ReadAlteredTableAsync(current, table, cancellation))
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
        foreach (var table in await StoredTable.ListAsync(connection, settings, null, cancellation))
        {
            var isSame = (table.Oid, table.StorageOid) == (altered.Oid, altered.StorageOid);
            var isSuccessor = (table.Schema, table.Name, table.From) == (altered.Schema, altered.Name, altered.From);
            if ((isSame || isSuccessor) && settings.HasRows(table.Schema, table.Name))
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

    /// <summary>Releases the lock of the table whose turn it was.</summary>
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

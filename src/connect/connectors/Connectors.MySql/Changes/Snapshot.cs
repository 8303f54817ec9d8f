using System.Runtime.CompilerServices;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.Changes;

namespace Milena.Connectors.MySql;

/// <summary>Reads the existing rows as of one place in the log.</summary>
/// <param name="session">For the snapshot alone.</param>
internal sealed class Snapshot(
    Server server, Session session, ServerState state, MySqlSettings settings, Envelope envelope, ISourceTaskContext context,
    CaptureWarnings warnings)
{
    private const string Subject = "snapshot";
    private const string Begin = "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY";

    private readonly TableCatalog _catalog = new(session, settings, state.IsMariaDb);
    private readonly ColumnTypes _types = new(settings);

    /// <summary>The statements that have changed tables since the snapshot began, up to <see cref="_scanned"/>.</summary>
    private readonly List<(LogPoint End, Statement Statement)> _since = [];

    /// <summary>Null if no changes follow, because then the user needs no right to read the log.</summary>
    private LogPoint? _scanned;

    /// <summary>Starts the transaction in which the rows are read.</summary>
    /// <param name="hasChanges">Whether changes follow. Otherwise no place in the log is needed, and nothing is locked.</param>
    /// <returns>Where the changes after these rows begin.</returns>
    public async Task<Position> BeginAsync(bool hasChanges, CancellationToken cancellation)
    {
        await session.QueryAsync("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", cancellation);
        // A limit that is set for applications would abort every long snapshot.
        await session.QueryAsync(state.IsMariaDb ? "SET max_statement_time = 0" : "SET max_execution_time = 0", cancellation);
        if (!hasChanges)
        {
            // The end is taken first, so that a later run with changes repeats some rather than skipping them.
            var end = state.HasLog ? await state.FindEndAsync(session, cancellation) : new Position(new LogPoint("none", 0), null, state.Identity);
            await session.QueryAsync(Begin, cancellation);
            return state.HasLog && state.IsMariaDb ? await state.FindSnapshotAsync(session, cancellation) : end;
        }

        if (state.IsMariaDb)
        {
            var place = await BeginWithoutXaAsync(cancellation);
            _scanned = place.Point;
            return place;
        }

        // MySQL does not tell the place of a snapshot, so writers must wait while both are taken. The lock ends with its connection.
        await using var guard = await server.OpenAsync(cancellation);
        if (settings.Locks)
        {
            await LockAsync(guard, cancellation);
        }
        else if (!state.HasGtids)
        {
            throw new ConnectException($"{MySqlConfig.Locking}=none needs gtid_mode=ON: a transaction is in the log before a snapshot sees it.");
        }

        var position = await state.FindEndAsync(guard, cancellation);
        await session.QueryAsync(Begin, cancellation);
        _scanned = position.Point;
        return position;
    }

    /// <param name="at">From <see cref="BeginAsync"/>.</param>
    /// <param name="next">Where the changes continue.</param>
    public async IAsyncEnumerable<SourceRecord> ReadAsync(LogPoint at, Position next, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var within = (next with { IsInSnapshot = true }).ToOffset();
        await foreach (var row in SnapshotRow.MarkAsync(ReadRowsAsync(cancellation), cancellation))
        {
            yield return envelope.Change(
                row.Table, "r", row.Table.KeyOf(row.Values), null, row.Table.RowOf(row.Values),
                new Origin(row.Mark, at, Envelope.NowUs).ToSource(envelope, settings, row.Table), row.IsLast ? next.ToOffset() : within);
        }

        context.Tell(Subject, null);
    }

    /// <summary>
    /// MariaDB logs the commit of an XA transaction before it shows the rows. A snapshot that begins in between would lack them, and so would the
    /// changes after its place.
    /// </summary>
    private async Task<Position> BeginWithoutXaAsync(CancellationToken cancellation)
    {
        var before = await state.FindEndAsync(session, cancellation);
        if ((await session.QueryAsync("XA RECOVER", cancellation)).Count > 0)
        {
            throw new RetriableException("The snapshot waits, because an XA transaction is prepared and has not ended. XA RECOVER lists it.");
        }

        await session.QueryAsync(Begin, cancellation);
        var place = await state.FindSnapshotAsync(session, cancellation);
        var commits = new List<(LogPoint End, Statement Statement)>();
        await LogReader.ScanAsync(server, before.Point, place.Point, StatementKind.CommitXa, commits, cancellation);
        return commits.Count == 0 ? place : throw new RetriableException("The snapshot begins again, because an XA transaction has just committed.");
    }

    /// <summary>
    /// The server hides later changes of rows from a snapshot, but not later names of tables. After a swap as gh-ost makes it, the name would give
    /// the rows of the copy as it was when the snapshot began: unfinished.
    /// </summary>
    private async Task CheckNotRenamedAsync(TableName name, CancellationToken cancellation)
    {
        if (_scanned is { } from)
        {
            var end = await state.FindEndAsync(session, cancellation);
            _scanned = await LogReader.ScanAsync(server, from, end.Point, StatementKind.Definition, _since, cancellation);
            if (_since.Exists(one => one.Statement.Renames && one.Statement.Touches(name)))
            {
                throw new RetriableException($"{name} was renamed or swapped during the snapshot. All rows are read again.");
            }
        }
    }

    private async Task LockAsync(Session guard, CancellationToken cancellation)
    {
        var tables = await _catalog.ListAsync(cancellation);
        await guard.QueryAsync($"SET lock_wait_timeout = {settings.LockSeconds}", cancellation);
        try
        {
            await guard.QueryAsync("FLUSH TABLES WITH READ LOCK", cancellation);
        }
        catch (ServerException e) when (e.Code is ServerException.RightMissing or ServerException.AccessDenied && tables.Count > 0)
        {
            // Hosted servers give nobody the global lock.
            await guard.QueryAsync($"LOCK TABLES {string.Join(", ", tables.Select(table => $"{table.Quoted} READ"))}", cancellation);
        }
    }

    private async IAsyncEnumerable<SnapshotRow> ReadRowsAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var tables = (await _catalog.ListAsync(cancellation)).Where(table => settings.HasRows(table.Database, table.Name)).ToList();
        foreach (var (index, name) in tables.Index())
        {
            context.Tell(Subject, $"Reads the rows of {name}, table {index + 1} of {tables.Count}.");
            // From here on the transaction keeps others from changing the table's columns.
            var definition = await _catalog.DescribeAsync(name, cancellation)
                ?? throw new RetriableException($"{name} was dropped during the snapshot, or the user may not read it.");
            await CheckNotRenamedAsync(name, cancellation);
            var (table, columns) = (_types.Capture(name, definition, settings.SourceSchema), definition.Columns);
            await foreach (var values in session.ReadAsync(
                $"SELECT {string.Join(", ", columns.Select(Select))} FROM {name.Quoted}",
                (i, bytes) => columns[i].IsBytes ? Convert.ToHexString(bytes.Span)
                    : warnings.WithoutInvalidDate(name, columns[i], Encoding.UTF8.GetString(bytes.Span)),
                cancellation))
            {
                yield return new SnapshotRow(table, values);
            }
        }
    }

    private static string Select(Column column) => (column.Kind, Session.Quote(column.Name)) switch
    {
        // The server would round a FLOAT to six digits, and a DOUBLE(M,D) to D. It writes the result of a product in full.
        (ColumnKind.Float or ColumnKind.Double, var name) => $"{name} * 1e0",
        // A YEAR(2) has its century in the log. The function gives 1900 for the year 0.
        (ColumnKind.Year, var name) when column.Length == 2 => $"IF(YEAR({name}) = 1900, 0, YEAR({name}))",
        (_, var name) => name,
    };
}

using System.Runtime.CompilerServices;

namespace Milena.Connectors.MySql;

/// <summary>
/// Reads a snapshot of the existing rows, if configured, and then their changes. After a failure it continues after the last record that it returned.
/// </summary>
/// <param name="position">Where an earlier run has left off; null for the first one.</param>
internal sealed class ChangeSource(Server server, MySqlSettings settings, ISourceTaskContext context, SnapshotProgress progress, Position? position)
    : IChangeSource
{
    private readonly Envelope _envelope = new(settings);
    private readonly CaptureWarnings _warnings = new(context);
    private Position? _position = position;
    private ChangeStream? _stream;
    private Position? _rest;
    private bool _hasSnapshot;

    public bool IsConnected => _stream is { HasEvents: true };

    public bool IsWithinChange => _stream is { IsWithinChange: true };

    /// <summary>Whether changes are read. Never in a preview, which must not take the place of the connector among the server's replicas.</summary>
    private bool HasChanges => settings.Snapshot != "initial_only" && !context.IsPreview;

    private MissedChanges Missed => new(settings, context, forget: () => (_position, _stream) = (null, null));

    public IAsyncEnumerable<SourceRecord> ReadAsync(CancellationToken cancellation) => Missed.WatchAsync(
        ReadOnAsync(cancellation),
        error => error is ServerException { IsLogMissing: true } ? $"the server cannot send its log from the offset: {error.Message}" : null,
        cancellation);

    public IReadOnlyDictionary<string, object?>? FindRest() =>
        _stream?.Rest is { } rest && !ReferenceEquals(rest, _rest) ? (_rest = rest).ToOffset() : null;

    public async Task RunAsync(string statement, CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        await session.QueryAsync(statement, cancellation);
    }

    public bool IsServerError(Exception error) => Server.IsServerError(error);

    public ConnectException Explain(Exception error) => server.Explain(error);

    /// <summary>The connections end with the sequence of <see cref="ReadAsync"/>.</summary>
    public ValueTask DisposeAsync()
    {
        _position = _stream?.Position ?? _position;
        _stream = null;
        return ValueTask.CompletedTask;
    }

    private async IAsyncEnumerable<SourceRecord> ReadOnAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        var state = await ServerState.ReadAsync(session, cancellation);
        var catalog = new TableCatalog(session, settings, state.IsMariaDb);
        var tables = await catalog.ListAsync(cancellation);
        ReportNotes(state, tables);
        if (HasChanges)
        {
            await state.CheckAsync(session, tables, cancellation);
            _warnings.WarnOfCascades(state.LogsCascades ? [] : await catalog.FindCascadingAsync(tables, cancellation));
        }

        var types = new ColumnTypes(settings, _warnings);
        var history = new TableHistory(server, session, state, settings, await CharacterSets.LoadAsync(session, cancellation), types);
        List<Statement> rewrites = [];
        var isBeginning = _position is null or { IsInSnapshot: true };
        if (settings.Snapshot is not ("no_data" or "schema_only") && (isBeginning || (settings.Snapshot == "always" && !_hasSnapshot)))
        {
            await using var reading = await server.OpenAsync(cancellation);
            var snapshot = new Snapshot(server, reading, state, settings, _envelope, context, types);
            var next = await snapshot.BeginAsync(HasChanges, cancellation);
            var at = next.Point;
            if (HasChanges)
            {
                await history.LoadAsync(cancellation);
                // Replay the changes since an earlier position after the snapshot, so that rows deleted meanwhile are also deleted in the topics.
                if (_position is { } earlier && await FindRewritesAsync(session, state, earlier, cancellation) is { } found)
                {
                    rewrites = found;
                    next = new Position(earlier.Point, earlier.Gtids, earlier.LogOf) { FileCreated = earlier.FileCreated };
                }
                else
                {
                    next = await CompleteAsync(session, state, next, cancellation);
                    if (_position is not null)
                    {
                        Missed.Report("the server's log does not continue at the offset");
                    }
                }
            }

            var read = await snapshot.ListAsync(cancellation);
            // The replay overwrites rows that DDL has converted or brought since, so an incremental snapshot reads those tables after it.
            progress.Reset(read.Where(table => !rewrites.Exists(statement => statement.Touches(table))).Select(ChunkSource.Named));
            // Store the position before the first row: after a crash, it tells from where the rows that have arrived must be followed.
            yield return SourceRecord.OfOffset(_envelope.Partition, (_position = next with { IsInSnapshot = true }).ToOffset());
            await foreach (var record in snapshot.ReadAsync(read, at, next, cancellation))
            {
                yield return record;
            }

            _hasSnapshot = true;
            _position = next;
        }
        else if (HasChanges)
        {
            _position = _position is null ? await state.FindEndAsync(session, cancellation) : _position with { IsInSnapshot = false };
            await history.LoadAsync(cancellation);
        }

        if (!HasChanges)
        {
            yield break;
        }

        if (await FindGapAsync(session, state, _position!, cancellation) is { } gap)
        {
            throw new MissedChangesException(gap);
        }

        _position = await CompleteAsync(session, state, _position!, cancellation);
        await using var added = new AddedTables(server, session, state, settings, _envelope, context, progress, types, _position)
        {
            Rewrites = rewrites,
        };
        await added.StartAsync(cancellation);
        yield return SourceRecord.OfOffset(_envelope.Partition, _position.ToOffset());
        _stream = new ChangeStream(settings, state, history, new StoredPrograms(session), added, _warnings, _envelope, _position);
        var events = new XaTransactions(server, session).ResolveAsync(ReadLog(state, _position, settings.ServerId, cancellation), cancellation);
        await foreach (var record in _stream.ReadAsync(events, cancellation))
        {
            yield return record;
        }

        throw new IOException("The server has stopped sending its log.");
    }

    private IAsyncEnumerable<LogEvent> ReadLog(ServerState state, Position from, uint serverId, CancellationToken cancellation) =>
        LogReader.ReadAsync(server, from.Point, from.Gtids is null ? null : GtidSet.Parse(from.Gtids, state.IsMariaDb), serverId, cancellation);

    /// <summary>Adds what lets a later run recognize the position: its GTIDs, and the time of its file.</summary>
    private async Task<Position> CompleteAsync(Session session, ServerState state, Position place, CancellationToken cancellation)
    {
        place = await state.WithGtidsAsync(session, place, cancellation);
        return place.FileCreated is null && place.LogOf == state.Identity
            ? place with { FileCreated = await LogReader.FindCreatedAsync(server, place.Point.File, cancellation) }
            : place;
    }

    /// <remarks>After a reset, the server would skip the new transactions that have the GTIDs or the places of those that were read.</remarks>
    private async Task<string?> FindGapAsync(Session session, ServerState state, Position from, CancellationToken cancellation)
    {
        if (from.FileCreated is { } created && from.LogOf == state.Identity)
        {
            var found = await LogReader.FindCreatedAsync(server, from.Point.File, cancellation);
            if (found is null ? (await state.FindEndAsync(session, cancellation)).Point.IsBefore(from.Point) : found != created)
            {
                return $"the server's log was reset after {from.Point} was read";
            }

            // The file is gone. No change is lost if the purged GTIDs are exactly the GTIDs of the offset.
            if (found is null && from.Gtids is not null && await state.FindPurgedGtidsAsync(session, cancellation) is var purged
                && (purged.Length == 0 || purged != GtidSet.Parse(from.Gtids, state.IsMariaDb).ToString()))
            {
                return $"the server cannot send its log from the offset, because the log was reset or purged after {from.Point} was read. "
                    + $"It begins behind the GTIDs '{purged}', and the offset has '{from.Gtids}'";
            }
        }

        return await state.FindGapAsync(session, from, cancellation);
    }

    /// <returns>The statements since a position that may have changed rows without logging them; null if the log does not continue there.</returns>
    private async Task<List<Statement>?> FindRewritesAsync(Session session, ServerState state, Position from, CancellationToken cancellation)
    {
        try
        {
            return await FindGapAsync(session, state, from, cancellation) is not null
                ? null
                : await ReadLog(state, from, 0, cancellation).Where(logged => logged.IsStatement).Select(Statement.Read)
                    .Where(statement => statement.RewritesRows).ToListAsync(cancellation);
        }
        catch (ServerException e) when (e.IsLogMissing)
        {
            return null;
        }
    }

    private void ReportNotes(ServerState state, List<TableName> tables)
    {
        var unused = settings.FindUnused([.. tables.Select(table => (table.Database, table.Name))]);
        context.ReportStatus(
            "tables", unused.Count == 0 ? null : $"At the start, no table that the user may read matched {string.Join(", ", unused)}.");
        context.ReportStatus(
            "columns",
            state.LogsColumns || !HasChanges
                ? null
                : "The server's log does not name columns, so the connector fails if a table is changed while it is stopped or far behind. "
                    + $"{TableHistory.Advice}.");
    }
}

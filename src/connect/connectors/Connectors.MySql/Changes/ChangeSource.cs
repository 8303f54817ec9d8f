using System.Runtime.CompilerServices;

namespace Milena.Connectors.MySql;

/// <summary>
/// Reads a snapshot of the existing rows, if configured, and then their changes. After a failure it continues after the
/// last record that it returned.
/// </summary>
/// <param name="position">Where an earlier run has left off; null for the first one.</param>
internal sealed class ChangeSource(
    Server server, MySqlSettings settings, ISourceTaskContext context, SnapshotProgress progress, Position? position)
    : IChangeSource
{
    private readonly Envelope _envelope = new(settings);
    private readonly CaptureWarnings _warnings = new(settings, context);
    private Position? _position = position;
    private ChangeStream? _stream;
    private Position? _lastIdlePosition;
    private bool _hasSnapshot;

    public bool IsConnected => _stream is { HasEvents: true };

    public bool IsWithinChange => _stream is { IsWithinChange: true };

    /// <summary>
    /// Whether the binlog is streamed. A preview never streams, because it would connect with the same replica id and
    /// displace the running connector.
    /// </summary>
    private bool StreamsChanges => settings.Snapshot != "initial_only" && !context.IsPreview;

    private MissedChanges MissedChangesHandler => new(settings, context, forget: ForgetPosition);

    public IAsyncEnumerable<SourceRecord> ReadAsync(CancellationToken cancellation) =>
        MissedChangesHandler.WatchAsync(ReadSnapshotAndChangesAsync(cancellation), DescribeMissingLog, cancellation);

    /// <summary>
    /// Returns the offset at which the stream is idle, or null if it is busy or that offset was already returned.
    /// </summary>
    public IReadOnlyDictionary<string, object?>? FindRest()
    {
        if (_stream?.IdlePosition is not { } idlePosition || ReferenceEquals(idlePosition, _lastIdlePosition))
        {
            return null;
        }

        _lastIdlePosition = idlePosition;
        return idlePosition.ToOffset();
    }

    public async Task RunAsync(string statement, CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        await session.QueryAsync(statement, cancellation);
    }

    public bool IsServerError(Exception error) => Server.IsServerError(error);

    public ConnectException Explain(Exception error) => server.Explain(error);

    /// <summary>
    /// Saves the position. The connections are closed when the enumeration of <see cref="ReadAsync"/> ends.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        _position = _stream?.Position ?? _position;
        _stream = null;
        return ValueTask.CompletedTask;
    }

    private void ForgetPosition()
    {
        _position = null;
        _stream = null;
    }

    private static string? DescribeMissingLog(Exception error)
    {
        var isLogMissing = error is ServerException { IsLogMissing: true };
        return isLogMissing ? $"the server cannot send its log from the offset: {error.Message}" : null;
    }

    private bool NeedsSnapshot()
    {
        var isInitialSnapshotPending = _position is null or { IsInSnapshot: true };
        return settings.Snapshot switch
        {
            "no_data" or "schema_only" => false,
            "always" => isInitialSnapshotPending || !_hasSnapshot,
            _ => isInitialSnapshotPending,
        };
    }

    private async IAsyncEnumerable<SourceRecord> ReadSnapshotAndChangesAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        var state = await ServerState.ReadAsync(session, cancellation);
        var catalog = new TableCatalog(session, settings, state.IsMariaDb);
        var tables = await catalog.ListAsync(cancellation);
        ReportStartupWarnings(state, tables);
        if (StreamsChanges)
        {
            await state.CheckAsync(session, tables, cancellation);
            var cascading = state.LogsCascades ? [] : await catalog.FindCascadingAsync(tables, cancellation);
            _warnings.WarnOfCascades(cascading, raisesAlert: settings.SyncsTables);
        }

        var types = new ColumnTypes(settings, _warnings);
        var history = new TableHistory(
            server, session, state, settings, await CharacterSets.LoadAsync(session, cancellation), types);
        List<Statement> rewrites = [];
        if (NeedsSnapshot())
        {
            await using var snapshotSession = await server.OpenAsync(cancellation);
            var snapshot = new Snapshot(server, snapshotSession, state, settings, _envelope, context, types);
            var streamStart = await snapshot.BeginAsync(StreamsChanges, cancellation);
            var snapshotPoint = streamStart.Point;
            if (StreamsChanges)
            {
                await history.LoadAsync(cancellation);
                (streamStart, rewrites) = await ChooseStreamStartAsync(session, state, streamStart, cancellation);
            }

            // With TableSync, incremental snapshots read all tables: only they delete what a topic has in excess.
            var snapshotTables = settings.SyncsTables && StreamsChanges ? [] : await snapshot.ListAsync(cancellation);
            // Replaying older changes can overwrite rows that later DDL converted or added. Leave such tables out of
            // the progress, so that an incremental snapshot reads them again after the replay.
            progress.Reset(
                snapshotTables.Where(table => !rewrites.Exists(statement => statement.Touches(table)))
                    .Select(ChunkSource.ToListedTable));
            // Store the position before the first row. After a crash, changes to the rows that were already delivered
            // must be replayed from this position.
            _position = streamStart with { IsInSnapshot = true };
            yield return SourceRecord.OfOffset(_envelope.Partition, _position.ToOffset());
            await foreach (var record in snapshot.ReadAsync(snapshotTables, snapshotPoint, streamStart, cancellation))
            {
                yield return record;
            }

            _hasSnapshot = true;
            _position = streamStart;
        }
        else if (StreamsChanges)
        {
            _position = _position is null
                ? await state.FindEndAsync(session, cancellation)
                : _position with { IsInSnapshot = false };
            await history.LoadAsync(cancellation);
        }

        if (!StreamsChanges)
        {
            yield break;
        }

        if (await FindGapAsync(session, state, _position!, cancellation) is { } gap)
        {
            throw new MissedChangesException(gap);
        }

        _position = await CompletePositionAsync(session, state, _position!, cancellation);
        await using var addedTables = new AddedTables(
            server, session, state, settings, _envelope, context, progress, types, _position)
        {
            Rewrites = rewrites,
        };
        await addedTables.StartAsync(cancellation);
        yield return SourceRecord.OfOffset(_envelope.Partition, _position.ToOffset());
        _stream = new ChangeStream(
            settings, state, history, new StoredPrograms(session), addedTables, _warnings, _envelope, _position);
        var events = new XaTransactions(server, session)
            .ResolveAsync(ReadLog(state, _position, settings.ServerId, cancellation), cancellation);
        await foreach (var record in _stream.ReadAsync(events, cancellation))
        {
            yield return record;
        }

        throw new IOException("The server has stopped sending its log.");
    }

    /// <summary>Chooses where streaming starts after a snapshot.</summary>
    /// <returns>That position, and the statements since then that may have changed rows without logging them.</returns>
    private async Task<(Position Start, List<Statement> Rewrites)> ChooseStreamStartAsync(
        Session session, ServerState state, Position snapshotPosition, CancellationToken cancellation)
    {
        // Replay the changes since an earlier position after the snapshot, so that rows deleted meanwhile are also
        // deleted in the topics.
        if (_position is { } earlier && await FindRewritesAsync(session, state, earlier, cancellation) is { } rewrites)
        {
            var replayStart = new Position(earlier.Point, earlier.Gtids, earlier.LogOf)
            {
                FileCreated = earlier.FileCreated,
            };
            return (replayStart, rewrites);
        }

        var start = await CompletePositionAsync(session, state, snapshotPosition, cancellation);
        if (_position is not null)
        {
            MissedChangesHandler.Report("the server's log does not continue at the offset");
        }

        return (start, []);
    }

    private IAsyncEnumerable<LogEvent> ReadLog(
        ServerState state, Position from, uint serverId, CancellationToken cancellation)
    {
        var gtids = from.Gtids is null ? null : GtidSet.Parse(from.Gtids, state.IsMariaDb);
        return LogReader.ReadAsync(server, from.Point, gtids, serverId, cancellation);
    }

    /// <summary>
    /// Adds the GTIDs and the binlog file's creation time, which a later run needs to validate the position.
    /// </summary>
    private async Task<Position> CompletePositionAsync(
        Session session, ServerState state, Position resumePosition, CancellationToken cancellation)
    {
        resumePosition = await state.WithGtidsAsync(session, resumePosition, cancellation);
        if (resumePosition.FileCreated is not null || resumePosition.LogOf != state.Identity)
        {
            return resumePosition;
        }

        return resumePosition with
        {
            FileCreated = await LogReader.FindFileCreationTimeAsync(server, resumePosition.Point.File, cancellation),
        };
    }

    /// <summary>
    /// Returns the reason why streaming from a position would miss changes, or null if none is found.
    /// </summary>
    /// <remarks>
    /// After a binlog reset, new transactions reuse the GTIDs and file positions of transactions that were already
    /// read, so the server would skip them.
    /// </remarks>
    private async Task<string?> FindGapAsync(
        Session session, ServerState state, Position from, CancellationToken cancellation)
    {
        if (from.FileCreated is { } created && from.LogOf == state.Identity)
        {
            var actualCreated = await LogReader.FindFileCreationTimeAsync(server, from.Point.File, cancellation);
            var wasReset = actualCreated != created;
            if (actualCreated is null)
            {
                var end = await state.FindEndAsync(session, cancellation);
                wasReset = end.Point.IsBefore(from.Point);
            }

            if (wasReset)
            {
                return $"the server's log was reset after {from.Point} was read";
            }

            // The file is gone. No change is lost if the purged GTIDs are exactly the GTIDs of the offset.
            if (actualCreated is null && from.Gtids is not null)
            {
                var purged = await state.FindPurgedGtidsAsync(session, cancellation);
                if (purged.Length == 0 || purged != GtidSet.Parse(from.Gtids, state.IsMariaDb).ToString())
                {
                    return $"the server cannot send its log from the offset, because the log was reset or purged after {from.Point} was read. "
                        + $"It begins behind the GTIDs '{purged}', and the offset has '{from.Gtids}'";
                }
            }
        }

        return await state.FindGapAsync(session, from, cancellation);
    }

    /// <returns>
    /// The statements since a position that may have changed rows without logging them; null if the log does not
    /// continue there.
    /// </returns>
    private async Task<List<Statement>?> FindRewritesAsync(
        Session session, ServerState state, Position from, CancellationToken cancellation)
    {
        try
        {
            if (await FindGapAsync(session, state, from, cancellation) is not null)
            {
                return null;
            }

            return await ReadLog(state, from, serverId: 0, cancellation)
                .Where(logEvent => logEvent.IsStatement)
                .Select(Statement.Read)
                .Where(statement => statement.RewritesRows)
                .ToListAsync(cancellation);
        }
        catch (ServerException e) when (e.IsLogMissing)
        {
            return null;
        }
    }

    private void ReportStartupWarnings(ServerState state, List<TableName> tables)
    {
        var unused = settings.FindUnused([.. tables.Select(table => (table.Database, table.Name))]);
        string? tablesWarning = null;
        if (unused.Count > 0)
        {
            tablesWarning = $"At the start, no table that the user may read matched {string.Join(", ", unused)}.";
        }

        string? columnsWarning = null;
        if (!state.LogsColumns && StreamsChanges)
        {
            columnsWarning = "The server's log does not name columns, so the connector fails if a table is changed while it is stopped or far behind. "
                + $"{TableHistory.FullMetadataAdvice}.";
        }

        context.ReportStatus("tables", tablesWarning);
        context.ReportStatus("columns", columnsWarning);
    }
}

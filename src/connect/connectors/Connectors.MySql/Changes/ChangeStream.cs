using System.Runtime.CompilerServices;

namespace Milena.Connectors.MySql;

/// <summary>Turns the events of the log into records.</summary>
/// <param name="from">
/// The position to resume from. If the next transaction was partly read, the server resends all of it, and the rows
/// already delivered are skipped.
/// </param>
internal sealed class ChangeStream(
    MySqlSettings settings,
    ServerState state,
    TableHistory history,
    StoredPrograms programs,
    AddedTables added,
    CaptureWarnings warnings,
    Envelope envelope,
    Position from)
{
    /// <summary>
    /// The current transaction's tables by table id. The value is null for a table that is not captured.
    /// </summary>
    private readonly Dictionary<long, LoggedTable?> _tables = [];
    private readonly Position _resumePosition = from;
    private GtidSet? _gtids = from.Gtids is null ? null : GtidSet.Parse(from.Gtids, state.IsMariaDb);
    private LoggedTransaction? _transaction;
    private BinlogPosition? _fileStart;
    private long? _fileCreated;
    private volatile Position? _idlePosition;

    /// <summary>The position after the last record that was returned.</summary>
    public Position Position { get; private set; } = from;

    /// <summary>
    /// The position after the last transaction, or null while a transaction is being read. Safe to read from any
    /// thread.
    /// </summary>
    public Position? IdlePosition => _idlePosition;

    /// <inheritdoc cref="IChangeSource.IsWithinChange"/>
    public bool IsWithinChange { get; private set; }

    public bool HasEvents { get; private set; }

    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        IAsyncEnumerable<LogEvent> events, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var logEvent in Ticks.AddAsync(events, () => added.Snapshot.Tick, cancellation))
        {
            if (logEvent is not null)
            {
                await foreach (var record in ReadEventAsync(logEvent, cancellation))
                {
                    yield return record;
                }
            }

            if (_transaction is null && added.Snapshot.IsDue)
            {
                await foreach (var record in added.Snapshot.ContinueAsync(Position.ToOffset(), cancellation))
                {
                    yield return record;
                }
            }
        }
    }

    private async IAsyncEnumerable<SourceRecord> ReadEventAsync(
        LogEvent logEvent, [EnumeratorCancellation] CancellationToken cancellation)
    {
        HasEvents = true;
        var endsTransaction = logEvent.Type is EventType.Xid or EventType.XaPrepare;
        if (logEvent.IsStatement)
        {
            var statement = Statement.Read(logEvent);
            await foreach (var record in ReadStatementAsync(logEvent, statement, cancellation))
            {
                yield return record;
            }

            endsTransaction = statement.Kind is StatementKind.Commit or StatementKind.Rollback
                or StatementKind.CommitXa or StatementKind.RollbackXa
                || !_transaction!.AwaitsCommit;
        }
        else if (RowsEvent.FindOperation(logEvent.Type) is not null)
        {
            await foreach (var record in ReadRowsAsync(new RowsEvent(logEvent), cancellation))
            {
                yield return record;
            }
        }
        else
        {
            await HandleMetadataEventAsync(logEvent, cancellation);
        }

        if (endsTransaction)
        {
            if (_transaction?.Gtid is { } gtid)
            {
                _gtids = _gtids?.With(gtid);
            }

            var next = new Position(logEvent.End, _gtids?.ToString(), state.Identity)
            {
                Time = logEvent.Time,
                FileCreated = _fileCreated,
            };
            if (settings.HasTransactions && _transaction?.Records.End(next.ToOffset()) is { } end)
            {
                yield return end;
            }

            _transaction = null;
            Position = next;
            _idlePosition = next;
        }

        if (_transaction is null)
        {
            added.Watermarks.Advance(logEvent.End, Position, endsTransaction);
        }
    }

    private async ValueTask HandleMetadataEventAsync(LogEvent logEvent, CancellationToken cancellation)
    {
        switch (logEvent.Type)
        {
            case var _ when logEvent.IsGtid:
                BeginTransaction(logEvent);
                break;
            case EventType.TableMap:
                var map = new ByteReader(logEvent.Body);
                var tableId = map.ReadLittleEndian(6);
                _ = map.ReadBytes(2); // Flags.
                _tables[tableId] = await history.FindAsync(map, logEvent.End, cancellation);
                break;
            case EventType.FormatDescription:
                BeginLogFile(logEvent);
                break;
            case EventType.Incident:
                throw new MissedChangesException(
                    $"the server has noted before {logEvent.End} that its log lacks changes");
            case EventType.TaggedGtid:
                throw new ConnectException(
                    $"The transaction at {logEvent.End} has a GTID with a tag, which is not supported.");
            case var type when !Enum.IsDefined(type) && !logEvent.IsIgnorable:
                throw new ConnectException(
                    $"The event before {logEvent.End} has the type {(int)type}, which is not supported.");
        }
    }

    private void BeginLogFile(LogEvent logEvent)
    {
        // After a reset, MariaDB continues with the new log, and skips the unsent rest of the old log.
        var fileStart = logEvent.End with { Position = 0 };
        if (_fileStart is { } previous && !previous.IsBefore(fileStart))
        {
            throw new MissedChangesException($"the server's log was reset after {Position.Point} was read");
        }

        _fileStart = fileStart;
        _fileCreated = logEvent.Time;
        if (_transaction is null && logEvent.End.File != Position.Point.File)
        {
            // Advance to the new file even if no transactions arrive, so that the server can safely purge older files.
            Position = Position with { Point = logEvent.End, LogOf = state.Identity, FileCreated = _fileCreated };
            _idlePosition = Position;
        }
    }

    private LoggedTransaction BeginTransaction(LogEvent first)
    {
        _idlePosition = null;
        _tables.Clear();
        _transaction = new LoggedTransaction(first, _resumePosition, settings, envelope);
        return _transaction;
    }

    private async IAsyncEnumerable<SourceRecord> ReadStatementAsync(
        LogEvent logEvent, Statement statement, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // An offset that Debezium has stored may point past the transaction's GTID event.
        var transaction = _transaction ?? BeginTransaction(logEvent);
        transaction.Track(statement, logEvent.End);
        if (statement.Kind is StatementKind.Definition or StatementKind.Other)
        {
            programs.Invalidate();
        }

        if (statement.Kind == StatementKind.Definition)
        {
            if (await added.TrackAsync(statement, history.Names, cancellation))
            {
                yield return SourceRecord.OfOffset(envelope.Partition, Position.ToOffset());
            }

            await history.TrackAsync(statement, cancellation);
        }

        if (statement.IsLoggedInsteadOfRows)
        {
            await CheckLoggedStatementAsync(statement, logEvent.End, cancellation);
        }

        if (FindTruncatedTable(statement) is { } name)
        {
            var table = await history.CaptureAsync(name, cancellation);
            transaction.CountRow(name);
            added.Snapshot.Apply(table, null, null);
            var records = transaction.Records.Truncate(
                table, CreateSourceField(logEvent, table, row: 0), Position.ToOffset());
            foreach (var record in DeliverChange(records))
            {
                yield return record;
            }
        }
        else if (statement.Kind == StatementKind.Truncate || statement.RewritesRows)
        {
            ReportChangesWithoutRecords(statement, logEvent.End);
        }
    }

    private void ReportChangesWithoutRecords(Statement statement, BinlogPosition end)
    {
        var tables = history.Names.Where(statement.Touches).ToList();
        var isReadAgain = settings.SyncsTables && !statement.DropsTables && !statement.RenamesTable;
        if (tables.Count == 0 || isReadAgain)
        {
            return;
        }

        if (statement.RemovesRows)
        {
            warnings.WarnOfRemovedRows(tables);
        }
        else
        {
            warnings.WarnOfChangesWithoutRecords(tables, end);
        }
    }

    /// <returns>Null unless the statement truncates a captured table and truncations become records.</returns>
    private TableName? FindTruncatedTable(Statement statement)
    {
        if (statement.Kind != StatementKind.Truncate || settings.Skips("t"))
        {
            return null;
        }

        var name = state.NormalizeName(statement.Tables[0]);
        return settings.IsCaptured(name) ? name : null;
    }

    private async Task CheckLoggedStatementAsync(
        Statement statement, BinlogPosition end, CancellationToken cancellation)
    {
        if (await programs.DescribeAffectedTableAsync(statement, history.Names, cancellation) is { } affectedTable)
        {
            throw new MissedChangesException(
                $"the log has a statement on {affectedTable} in place of its rows before {end}. Every session needs binlog_format=ROW");
        }

        // Do not warn about system tables: managed servers log their heartbeats as statements on them, and they cannot
        // have triggers.
        if (!statement.Tables.Any(table => table.Database == "mysql"))
        {
            warnings.WarnOfLoggedStatement(end);
        }
    }

    private async IAsyncEnumerable<SourceRecord> ReadRowsAsync(
        RowsEvent rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_transaction is not { } transaction || !_tables.TryGetValue(rows.TableId, out var table))
        {
            throw new MissedChangesException(
                $"the offset is in the middle of a transaction: the rows before {rows.Event.End} have no table");
        }

        if (table is null)
        {
            yield break;
        }

        var reader = rows.OpenRows(table);
        for (var row = 0; !reader.IsAtEnd; row++)
        {
            var values = await table.ReadAsync(reader, cancellation);
            var after = rows.Operation == "u" ? await table.ReadAsync(reader, cancellation) : values;
            transaction.CountRow(table.Name);
            if (settings.Skips(rows.Operation))
            {
                continue;
            }

            if (!transaction.IsRowAlreadyDelivered)
            {
                var oldRow = rows.Operation == "c" ? null : values;
                var newRow = rows.Operation == "d" ? null : after;
                added.Snapshot.Apply(table.Captured, oldRow, newRow);
            }

            added.Watermarks.TrackChange(table.Captured, after, transaction.IsMariaDbXaCommit);
            var source = CreateSourceField(rows.Event, table.Captured, row);
            var offset = Position.ToOffset();
            var records = rows.Operation switch
            {
                "c" => transaction.Records.Insert(table.Captured, values, source, offset),
                "u" => transaction.Records.Update(table.Captured, values, values, after, source, offset),
                _ => transaction.Records.Delete(table.Captured, values, source, offset),
            };
            foreach (var record in DeliverChange(records))
            {
                yield return record;
            }
        }
    }

    /// <summary>
    /// Only the last record of a change carries the new offset, so a restart never skips the rest of a change.
    /// </summary>
    private IEnumerable<SourceRecord> DeliverChange(IReadOnlyList<SourceRecord> records)
    {
        // A row that an earlier run delivered is dropped. Its records were still built, so that later records get the
        // correct sequence numbers within the transaction.
        if (_transaction!.IsRowAlreadyDelivered)
        {
            yield break;
        }

        var next = Position with
        {
            Transaction = _transaction.Id,
            Rows = _transaction.Rows,
            Time = _transaction.TimeUs / 1_000_000,
        };
        for (var i = 0; i < records.Count; i++)
        {
            IsWithinChange = i < records.Count - 1;
            yield return IsWithinChange ? records[i] : records[i] with { SourceOffset = next.ToOffset() };
        }

        Position = next;
    }

    private Struct CreateSourceField(LogEvent logEvent, CapturedTable table, int row)
    {
        var start = logEvent.End with { Position = logEvent.Start };
        var origin = new Origin(
            Snapshot: "false", start, _transaction!.TimeUs, logEvent.ServerId, _transaction.Gtid, row,
            _transaction.Thread);
        return origin.ToSource(envelope, settings, table);
    }
}

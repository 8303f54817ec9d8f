using System.Data.Common;
using System.Globalization;
using System.Runtime.ExceptionServices;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Polls one table or query. Rows are streamed from the server, so the whole result is never held in memory.
/// </summary>
internal sealed class TableReader(
    Database database,
    SourceSettings settings,
    TableName? table,
    string topic,
    IReadOnlyDictionary<string, object?> partition,
    TablePosition start,
    ISourceTaskContext context) : IAsyncDisposable
{
    private readonly Dialect _dialect = database.Dialect;
    private readonly ValueNotices _notices = new(context, FormatName(table));
    private readonly NullTimeWatch _nullTimeWatch = new(context, database.Dialect, FormatName(table));
    private readonly InitialPosition _initial = new(database.Dialect, settings);
    private readonly RecreatedTableCheck _recreation =
        new(database.Dialect, settings, table, FormatName(table), context);
    private TablePosition _position = start;
    private Cursor? _cursor;
    private string? _modeStatus;
    private DbCommand? _command;
    private DbDataReader? _rows;
    private List<ColumnReader> _columns = [];
    private Schema _schema = Schema.OfStruct(null);

    /// <summary>
    /// The columns of the running query: the table's columns, followed by any computed timestamp columns.
    /// </summary>
    private List<Column> _selectedColumns = [];
    private int _counterOrdinal;
    private int _rowsInPage;
    private RowFingerprint _emptyFingerprint;
    private bool _isMissing;

    /// <summary>
    /// Whether the running query is a catch-up query, which reads rows that the timestamp query would miss. See
    /// <see cref="Cursor.CatchUp"/>.
    /// </summary>
    private bool _isCatchUp;
    private bool _isCatchUpNext = true;
    private long _catchUpDueAt;

    /// <summary>
    /// The counter and fingerprint of the table's last row at the start of the running catch-up query.
    /// </summary>
    private (long Counter, long Print)? _catchUpEnd;

    /// <summary>
    /// The last row read, if the cursor has no counter. It is held back until the next row shows whether more rows have
    /// the same timestamp.
    /// </summary>
    private (Struct Value, RowTime Time)? _pendingRow;

    /// <summary>An error that the next call throws, because the current call still has rows to return.</summary>
    private ExceptionDispatchInfo? _failure;

    /// <summary>When to read next, as <see cref="Environment.TickCount64"/>.</summary>
    public long DueAt { get; private set; }

    public string Name => FormatName(table);

    /// <returns>The next rows; empty if there are none now.</returns>
    public async Task<IReadOnlyList<SourceRecord>> ReadAsync(DbConnection connection, CancellationToken cancellation)
    {
        var records = new List<SourceRecord>();
        try
        {
            Interlocked.Exchange(ref _failure, null)?.Throw();
            var rows = _rows ?? await StartQueryAsync(connection, cancellation);
            if (rows is null)
            {
                ScheduleRetry();
                return records;
            }

            if (_initial.TakeOffset(_position) is { } initialOffset)
            {
                records.Add(SourceRecord.OfOffset(partition, initialOffset));
            }

            while (records.Count < settings.BatchRows)
            {
                if (!await rows.ReadAsync(cancellation))
                {
                    await FinishQueryAsync(records);
                    break;
                }

                _rowsInPage++;
                ReadRow(rows, records);
            }

            return records;
        }
        catch (Exception e) when (records.Count > 0 && e is not OperationCanceledException)
        {
            // Return the rows that were read before the error.
            _failure = ExceptionDispatchInfo.Capture(e);
            await StopAsync();
            return records;
        }
        catch (DbException e) when (_dialect.IsMissingTable(e))
        {
            await StopAsync();
            OnTableMissing();
            ScheduleRetry();
            return records;
        }
        catch
        {
            await StopAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    /// <summary>Abandons the running query. The next read continues from the last position.</summary>
    public async ValueTask StopAsync()
    {
        var rows = _rows;
        var command = _command;
        _rows = null;
        _command = null;
        _pendingRow = null;
        try
        {
            if (rows is { IsClosed: false })
            {
                // Without Cancel, disposing the reader would fetch all remaining rows.
                command!.Cancel();
            }

            await (rows?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
        catch (Exception e) when (e is DbException or InvalidOperationException or IOException)
        {
            // The connection is already closed.
        }

        await (command?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private static string FormatName(TableName? table) => table?.ToString() ?? "the query";

    private string FromClause => table is null ? $"(\n{settings.Query}\n) milena_query" : _dialect.Quote(table);

    /// <summary>
    /// Schedules a retry for a table that cannot be read yet. The delay is capped at the default poll interval.
    /// </summary>
    private void ScheduleRetry()
    {
        var pause = settings.PollInterval < SourceSettings.DefaultPollInterval
            ? settings.PollInterval.Value
            : SourceSettings.DefaultPollInterval;
        DueAt = Environment.TickCount64 + (long)pause.TotalMilliseconds;
    }

    private void OnTableMissing()
    {
        _position = _recreation.MarkMissing(_position);
        if (!_isMissing)
        {
            _isMissing = true;
            var missing = table is null ? "a table of the query" : Name;
            context.ReportFailure($"table {Name}", $"Waits for {missing}: {database.Where} does not have it now.");
        }
    }

    /// <returns>Null if the table cannot be read yet.</returns>
    private async Task<DbDataReader?> StartQueryAsync(DbConnection connection, CancellationToken cancellation)
    {
        var columns = table is null
            ? await _dialect.DescribeQueryAsync(connection, settings.Query!, cancellation)
            : await _dialect.ListColumnsAsync(connection, table, cancellation);
        if (columns.Count == 0)
        {
            OnTableMissing();
            return null;
        }

        if (_isMissing)
        {
            _isMissing = false;
            context.ReportStatus($"table {Name}", null);
        }

        var cursor = Cursor.Choose(settings, _dialect, Name, columns, out var modeStatus);
        _isCatchUp = cursor.CatchUp is not null && _isCatchUpNext && Environment.TickCount64 >= _catchUpDueAt;
        _cursor = _isCatchUp ? cursor.CatchUp! : cursor;
        if (modeStatus != _modeStatus)
        {
            _modeStatus = modeStatus;
            context.ReportStatus($"mode of {Name}", modeStatus);
        }

        if (cursor.Times.Count > 0)
        {
            _position = await _initial.ResolveTimeAsync(connection, _position, cursor.Times[0], cancellation);
        }

        if (cursor.MissesNullTimes && settings.ExpectsNullTimes)
        {
            await _nullTimeWatch.CheckRowsAsync(connection, FromClause, cursor, cancellation);
        }

        _columns =
        [
            .. columns.Select(
                (column, index) => new ColumnReader(_dialect, column, index, settings, _notices)),
        ];
        _emptyFingerprint = new RowFingerprint(columns);
        if (!cursor.CountsApart && _position.TieBreaker is { } tieBreaker)
        {
            // The settings or the table have changed since the offset was stored.
            var counter = cursor.Times.Count > 0 ? tieBreaker : _position.Counter;
            _position = _position with { Counter = counter, TieBreaker = null };
        }

        _catchUpEnd = null;
        if (_cursor.Mode == ReadMode.Incrementing)
        {
            if (!await TryPrepareCounterAsync(connection, columns, _cursor, cancellation))
            {
                return null;
            }
        }
        else if (cursor.CatchUp is not { IsExact: true })
        {
            // Timestamps keep increasing when a table is recreated, so there is no need to detect that.
            _position = _position with { Incarnation = null, Row = null };
        }

        var limit = _dialect.ReadsInPages && _cursor.IsExact ? settings.BatchRows : (int?)null;
        _selectedColumns = [.. columns, .. cursor.Times.Where(time => time.Formula is not null)];
        _command = await TableQuery.CreateAsync(
            connection, _dialect, settings, FromClause, _selectedColumns, cursor, _isCatchUp, _position,
            _recreation.SettledCounter.Value, limit, cancellation);
        var schema = Schema.OfStruct(table?.Name, [.. _columns.Select(column => column.Field)]);
        if (!schema.Equals(_schema))
        {
            _schema = schema;
            WarnIfLogicalTypesMayBeLost();
        }

        _counterOrdinal = cursor.Counter is null ? -1 : columns.ToList().IndexOf(cursor.Counter);
        _rowsInPage = 0;
        _rows = await _command.ExecuteReaderAsync(cancellation);
        return _rows;
    }

    /// <summary>Finds where a query by the counter alone begins, and how far it may read.</summary>
    /// <returns>False if the table cannot be read yet.</returns>
    private async Task<bool> TryPrepareCounterAsync(
        DbConnection connection, IReadOnlyList<Column> columns, Cursor cursor, CancellationToken cancellation)
    {
        var rows = new RowLookup(connection, _dialect, FromClause, columns, _columns, cursor.Counter!);
        if (cursor.ReadsNullTimes)
        {
            _position = await _initial.ResolveNullTimeCounterAsync(rows, _position, cancellation);
        }

        var isBetweenPages = _dialect.ReadsInPages && _rowsInPage == settings.BatchRows;
        var position = await _recreation.FindPositionAsync(
            connection, rows, _position, cursor, _isCatchUp, isBetweenPages, cancellation);
        if (position is null)
        {
            return false;
        }

        _position = position;
        if (cursor.ReadsNullTimes && _recreation.SettledCounter.IsDue)
        {
            var last = await rows.FindRowAsync(upTo: null, cancellation);
            _recreation.SettledCounter.NoteHighestValue(last?.Counter);
        }
        else if (!cursor.ReadsNullTimes && _isCatchUp)
        {
            _catchUpEnd = await rows.FindRowAsync(upTo: null, cancellation);
        }

        return true;
    }

    private void WarnIfLogicalTypesMayBeLost()
    {
        if (settings.Config.Find(SourceConfig.Types) is null
            && _schema.Fields.Any(field => field.Schema.Name is not null)
            && LogicalTypes.MayLoseSchemas(settings.Config.Settings))
        {
            context.ReportStatus(
                "types",
                "JSON without a schema has decimals as Base64, and dates and times as numbers. "
                + $"{SourceConfig.Types}={SourceSettings.Plain} makes them readable, which changes the form of the records.");
        }
    }

    private void ReadRow(DbDataReader row, List<SourceRecord> records)
    {
        var value = new Struct(_schema);
        var fingerprint = _emptyFingerprint;
        var needsFingerprint = _cursor!.Mode == ReadMode.Incrementing;
        foreach (var column in _columns)
        {
            var cell = column.Read(row);
            value[column.Field.Name] = cell;
            if (needsFingerprint)
            {
                fingerprint.Add(cell);
            }
        }

        if (_cursor.Mode == ReadMode.Bulk)
        {
            records.Add(CreateRecord(value));
            return;
        }

        var hasTimes = _cursor.Times.Count > 0;
        var time = hasTimes ? ReadRowTime(row) : default;
        if (_cursor.IsExact)
        {
            var counter = Convert.ToInt64(row.GetValue(_counterOrdinal), CultureInfo.InvariantCulture);
            if (time.Invalid is { } invalid)
            {
                _position = _position with { Invalid = (invalid, counter) };
            }
            else if (!hasTimes || time.Valid is not null)
            {
                _position = GetPositionAfterRow(time.Valid, counter, fingerprint.Value);
            }

            records.Add(CreateRecord(value));
            return;
        }

        if (_pendingRow is { } previousRow)
        {
            if (time.IsAfter(previousRow.Time))
            {
                _position = _position.AdvancePast(previousRow.Time);
            }

            records.Add(CreateRecord(previousRow.Value));
        }

        _pendingRow = (value, time);
    }

    private TablePosition GetPositionAfterRow(WideTime? time, long counter, long fingerprint)
    {
        if (_cursor!.CountsApart)
        {
            return _position with { Time = time, TieBreaker = counter, Invalid = null };
        }

        if (_cursor.ReadsNullTimes)
        {
            return _position with { NullTimeCounter = counter, Row = fingerprint };
        }

        if (_isCatchUp)
        {
            return _position with { Counter = counter, Row = fingerprint };
        }

        var row = _cursor.Mode == ReadMode.Incrementing ? fingerprint : _position.Row;
        return _position with { Time = time, Counter = counter, Row = row, Invalid = null };
    }

    private async ValueTask FinishQueryAsync(List<SourceRecord> records)
    {
        if (_pendingRow is { } last)
        {
            _position = _position.AdvancePast(last.Time);
            records.Add(CreateRecord(last.Value));
            _pendingRow = null;
        }

        var isPageFull = _dialect.ReadsInPages && _cursor!.IsExact && _rowsInPage == settings.BatchRows;
        var isAutomaticBulk = _cursor!.Mode == ReadMode.Bulk && settings.Mode is null;
        var pollInterval = settings.PollInterval ?? SourceSettings.DefaultPollInterval;
        var pause = isAutomaticBulk ? settings.BulkInterval : pollInterval;
        var pauseMs = (long)pause.TotalMilliseconds;
        DueAt = Environment.TickCount64;
        if (!isPageFull && !_isCatchUp)
        {
            DueAt += pauseMs;
        }

        // A full page continues with the same query. Otherwise the catch-up and timestamp queries alternate.
        _isCatchUpNext = isPageFull ? _isCatchUp : !_isCatchUp;
        if (_isCatchUp && isAutomaticBulk)
        {
            _catchUpDueAt = Environment.TickCount64 + pauseMs;
        }
        else if (_isCatchUp && !isPageFull && _catchUpEnd is { } end)
        {
            // Skip to the table's last row: the timestamp query reads the rows that the catch-up did not match. If a
            // query suffix is set, it may limit the result, so only an empty result proves that the catch-up is done.
            var isComplete = settings.Suffix.Length == 0 || _rowsInPage == 0;
            var hasReachedEnd = _position.Counter >= end.Counter;
            if (isComplete && !hasReachedEnd)
            {
                _position = _position with { Counter = end.Counter, Row = end.Print };
            }
        }

        await _rows!.DisposeAsync();
        await _command!.DisposeAsync();
        _rows = null;
        _command = null;
    }

    private SourceRecord CreateRecord(Struct value)
    {
        var hasOffset = _cursor!.Mode != ReadMode.Bulk || _isCatchUp;
        var offset = hasOffset ? _position.ToOffset() : new Dictionary<string, object?>();
        return new SourceRecord(partition, offset, topic, _schema, value);
    }

    /// <summary>The row's first timestamp column that is not null.</summary>
    private RowTime ReadRowTime(DbDataReader row)
    {
        foreach (var column in _cursor!.Times)
        {
            var ordinal = _selectedColumns.IndexOf(column);
            if (!row.IsDBNull(ordinal))
            {
                if (_dialect.ReadTime(row, ordinal) is { } time)
                {
                    return new RowTime(TimeColumns.ToUtc(_dialect, column, time, settings.Clock));
                }

                return new RowTime(null, _dialect.ReadInvalidTime(row, ordinal));
            }
        }

        return default;
    }
}

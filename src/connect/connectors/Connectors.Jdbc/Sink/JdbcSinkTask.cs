using System.Data;
using System.Data.Common;
using System.Globalization;
using DataException = Milena.Connect.Api.DataException;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Writes each batch in one transaction. If a bad record fails the transaction, the batch is split and each half is
/// retried in its own transaction.
/// </summary>
/// <remarks>
/// Savepoints cannot be used instead: some databases lack them, and in SQL Server and SQLite an error can end the whole
/// transaction.
/// </remarks>
internal sealed class JdbcSinkTask(IEnumerable<DatabaseDialect> installed) : BatchSinkTask("database")
{
    /// <summary>
    /// Each partition's offset in the offset table. Earlier records are skipped if they are delivered again.
    /// </summary>
    private readonly Dictionary<SinkPartition, long?> _storedOffsets = [];

    private Database _database = null!;
    private SinkSettings _settings = null!;
    private RowFactory _factory = null!;
    private TableManager _tables = null!;
    private RowWriter _writer = null!;
    private OffsetTable? _offsetTable;
    private DbConnection? _connection;
    private int? _maxRetries;
    private int _consecutiveFailures;

    /// <summary>Whether the table metadata has already been reloaded during the current batch.</summary>
    private bool _hasReloadedTables;

    protected override string Destination => _database.Where;

    public override async ValueTask OpenAsync(
        IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation)
    {
        ForgetStoredOffsets(partitions);
        try
        {
            foreach (var partition in partitions)
            {
                if (await FindStoredOffsetAsync(partition, cancellation) is { } next)
                {
                    Context.Seek(partition, next);
                }
            }
        }
        catch (Exception e) when (IsTemporary(e) && !cancellation.IsCancellationRequested)
        {
            // The offsets are looked up again before the first record is written.
            await DisconnectAsync();
        }

        await ReleaseExclusiveConnectionAsync();
    }

    public override ValueTask CloseAsync(
        IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
    {
        ForgetStoredOffsets(partitions);
        return base.CloseAsync(partitions, areLost, cancellation);
    }

    public override async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await base.DisposeAsync();
    }

    protected override Task StartAsync(ConfigValues config, CancellationToken cancellation)
    {
        _database = Database.From(config, installed);
        _settings = SinkSettings.From(config);
        _factory = new RowFactory(_settings, _database.Dialect, Context);
        _tables = new TableManager(_settings, _database.Dialect, Context);
        _writer = new RowWriter(_database.Dialect, _tables, _settings.Placeholders);
        if (config.GetBoolean(SinkSettings.ExactlyOnceKey))
        {
            _offsetTable = new OffsetTable(
                _database.Dialect, config.GetString(SinkSettings.OffsetTableKey), Context.ConnectorName);
        }

        _maxRetries = config.Find(SinkSettings.RetriesKey) is null ? null : config.GetInt(SinkSettings.RetriesKey);
        if (config.Find(SourceConfig.Attempts) is not null)
        {
            _maxRetries = Math.Min(_maxRetries ?? int.MaxValue, config.GetInt(SourceConfig.Attempts) - 1);
        }

        return Task.CompletedTask;
    }

    protected override async Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        try
        {
            var unwritten = new List<SinkRecord>(records.Count);
            foreach (var record in records)
            {
                var nextOffset = await FindStoredOffsetAsync(GetPartition(record), cancellation) ?? 0;
                if (record.Origin.Offset >= nextOffset)
                {
                    unwritten.Add(record);
                }
                else if (record.History.LacksForkOf(nextOffset))
                {
                    throw CreateUnknownForkError(record.Origin, nextOffset);
                }
            }

            foreach (var batch in unwritten.Chunk(_settings.BatchSize))
            {
                _hasReloadedTables = false;
                await WriteBatchAsync(
                    batch, record => record, part => CommitBatchAsync(part, cancellation), cancellation);
            }
        }
        catch (Exception e) when (e is not ConnectException && IsTemporary(e) && !cancellation.IsCancellationRequested)
        {
            await DisconnectAsync();
            _consecutiveFailures++;
            if (_maxRetries is { } maxRetries && _consecutiveFailures > maxRetries)
            {
                throw new ConnectException(
                    $"{_database.Where} was away {_consecutiveFailures} times ({SinkSettings.RetriesKey}): {Reasons.Describe(e)}",
                    e);
            }

            throw new RetriableException(Reasons.Describe(e), e);
        }
        catch (DbException e)
        {
            throw new ConnectException($"{_database.Where} cannot write the records: {Reasons.Describe(e)}", e);
        }

        await ReleaseExclusiveConnectionAsync();
        _consecutiveFailures = 0;
    }

    protected override async ValueTask RejectAsync(
        SinkRecord record, DataException cause, CancellationToken cancellation)
    {
        await base.RejectAsync(record, cause, cancellation);
        if (_offsetTable is not null)
        {
            await WriteInTransactionAsync([], [record], cancellation);
        }
    }

    private ConnectException CreateUnknownForkError(RecordOrigin origin, long storedOffset) => new(
        $"{_database.Where} has stored the offset {storedOffset} for {origin.Topic}-{origin.Partition}. It is from "
        + "after a forced cutover, a restore or a recreation of the topic, which this cluster does not know. "
        + "Correct or delete the stored offset.");

    private static SinkPartition GetPartition(SinkRecord record) => new(record.Origin.Topic, record.Origin.Partition);

    /// <exception cref="BatchRejectedException">
    /// Nothing was written. The caller may split the batch and retry.
    /// </exception>
    private async Task CommitBatchAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        bool wasWritten;
        try
        {
            wasWritten = await TryWriteAsync(records, isDryRun: false, cancellation);
        }
        catch (Exception e) when (!_hasReloadedTables && MayBeCausedByChangedTable(e))
        {
            // A table may have changed since its statements were built.
            _tables.ClearCache();
            _hasReloadedTables = true;
            await CommitBatchAsync(records, cancellation);
            return;
        }
        catch (BatchRejectedException e) when (!Context.SkipsBadRecords && records.Count > 1)
        {
            await RejectFirstBadRecordAsync(records, cancellation);
            throw new ConnectException($"{_database.Where} refuses {records.Count} records: {e.Message}", e);
        }

        if (!wasWritten)
        {
            throw new BatchRejectedException("A table without transactions takes one row at a time.");
        }
    }

    /// <summary>
    /// Finds and rejects the first bad record by bisecting the batch with dry runs, so that no rows are committed. Each
    /// dry run also replays the valid records that precede the part being tested.
    /// </summary>
    private Task RejectFirstBadRecordAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var validCount = 0;
        return BatchSplitter.WriteAsync(
            records,
            async part =>
            {
                await TryWriteAsync([.. records.Take(validCount + part.Count)], isDryRun: true, cancellation);
                validCount += part.Count;
            },
            (record, error) => RejectAsync(record, error, cancellation));
    }

    /// <returns>
    /// False if no write was attempted, because it might need a rollback and a table is not transactional.
    /// </returns>
    /// <exception cref="BatchRejectedException">A record is bad, and nothing was written.</exception>
    private async Task<bool> TryWriteAsync(
        IReadOnlyList<SinkRecord> records, bool isDryRun, CancellationToken cancellation)
    {
        var connection = await ConnectAsync(cancellation);
        var rows = new List<Row>(records.Count);
        try
        {
            // Tables are created and altered before the transaction, because DDL would commit it in MySQL.
            foreach (var row in records.Select(_factory.CreateRow))
            {
                if (await _tables.PrepareAsync(connection, row, cancellation) is not { } statements)
                {
                    continue;
                }

                var mayNeedRollback = records.Count > 1 || isDryRun;
                if (!statements.HasTransactions && mayNeedRollback)
                {
                    return false;
                }

                rows.Add(row);
            }

            var completedRecords = isDryRun ? null : records;
            await WriteInTransactionAsync(rows, completedRecords, cancellation);
            return true;
        }
        catch (Exception e) when (IsDataError(e))
        {
            var message = e.Message;
            if (rows.Count == 1)
            {
                message = await _writer.ExplainAsync(connection, rows[0], e, cancellation);
            }

            throw new BatchRejectedException(message, e);
        }
    }

    /// <param name="completedRecords">
    /// The records whose offsets are stored with the rows. If null, the transaction is rolled back.
    /// </param>
    private async Task WriteInTransactionAsync(
        IReadOnlyList<Row> rows, IReadOnlyList<SinkRecord>? completedRecords, CancellationToken cancellation)
    {
        var connection = await ConnectAsync(cancellation);
        await using var transaction = await connection.BeginTransactionAsync(cancellation);
        await _writer.WriteAsync(connection, transaction, rows, cancellation);
        if (completedRecords is null)
        {
            await transaction.RollbackAsync(cancellation);
            return;
        }

        var trackedRecords = _offsetTable is null ? [] : completedRecords;
        var nextOffsets = trackedRecords
            .GroupBy(GetPartition)
            .ToDictionary(group => group.Key, group => group.Last().Origin.Offset + 1);
        foreach (var (partition, offset) in nextOffsets)
        {
            if (!await _offsetTable!.TryUpdateOffsetAsync(
                connection, transaction, partition, _storedOffsets[partition], offset, cancellation))
            {
                _storedOffsets.Remove(partition);
                throw new RetriableException(
                    $"Another task has written records of {partition.Topic}-{partition.Partition}. This one goes on behind them.");
            }
        }

        await transaction.CommitAsync(cancellation);
        foreach (var (partition, offset) in nextOffsets)
        {
            _storedOffsets[partition] = offset;
        }
    }

    /// <returns>
    /// The offset after the last record written; null if none was written yet, or there is no offset table.
    /// </returns>
    private async ValueTask<long?> FindStoredOffsetAsync(SinkPartition partition, CancellationToken cancellation)
    {
        if (!_storedOffsets.TryGetValue(partition, out var next) && _offsetTable is not null)
        {
            var connection = await ConnectAsync(cancellation);
            await _offsetTable.CreateAsync(connection, cancellation);
            next = await _offsetTable.FindAsync(connection, partition, cancellation);
            _storedOffsets[partition] = next;
        }

        return next;
    }

    /// <exception cref="ConnectException">The database refuses the connection.</exception>
    private async ValueTask<DbConnection> ConnectAsync(CancellationToken cancellation)
    {
        if (_connection is not null)
        {
            return _connection;
        }

        try
        {
            _connection = await _database.OpenAsync(cancellation);
            await using var command = _connection.CreateCommand();
            if (_database.BeforeWriting is { } statement)
            {
                command.CommandText = statement;
                await command.ExecuteNonQueryAsync(cancellation);
            }

            if (_database.Dialect.MaxMessageSqlLength is { } query)
            {
                command.CommandText = query;
                _writer.MaxMessageLength = Convert.ToInt64(
                    await command.ExecuteScalarAsync(cancellation), CultureInfo.InvariantCulture);
            }

            return _connection;
        }
        catch (DbException e) when (!_database.Dialect.IsTransient(e))
        {
            throw new ConnectException($"{_database.Where} refuses the connection: {Reasons.Describe(e)}", e);
        }
    }

    private void ForgetStoredOffsets(IEnumerable<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _storedOffsets.Remove(partition);
        }
    }

    /// <summary>
    /// Whether a record's values are known to have caused the error. Drivers throw standard .NET exceptions when they
    /// fail to convert a value.
    /// </summary>
    private bool IsDataError(Exception error) => !IsTemporary(error) && error switch
    {
        DbException failure => _database.Dialect.IsDataError(failure),
        _ => error is DataException or InvalidCastException or OverflowException or FormatException,
    };

    private bool MayBeCausedByChangedTable(Exception error) => error switch
    {
        BatchRejectedException => true,
        DbException => !IsTemporary(error),
        _ => false,
    };

    private bool IsTemporary(Exception error) =>
        _database.Dialect.IsTransient(error) || _connection is { State: not ConnectionState.Open };

    private ValueTask ReleaseExclusiveConnectionAsync() =>
        _database.Dialect.LocksOthersOut ? DisconnectAsync() : ValueTask.CompletedTask;

    private async ValueTask DisconnectAsync()
    {
        _tables?.ClearCache();

        // Only the offset table shows whether the last transaction was committed, so read it again.
        _storedOffsets.Clear();
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync();
        }
    }
}

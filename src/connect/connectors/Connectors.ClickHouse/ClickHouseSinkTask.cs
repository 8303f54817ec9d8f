using System.Security.Cryptography;
using System.Text;

namespace Milena.Connectors.ClickHouse;

/// <summary>Inserts records with one statement per table, where the server allows that.</summary>
internal sealed class ClickHouseSinkTask() : BatchSinkTask("server")
{
    private const string NamedTuples = "input_format_json_named_tuples_as_objects";

    private readonly Dictionary<string, string> _tableNamesByTopic = [];
    private readonly HashSet<string> _missingTables = [];
    private readonly HashSet<string> _topicsWithTombstones = [];
    private readonly Dictionary<string, SortedSet<string>> _fieldsWithoutColumn = [];
    private ClickHouseServer _server = null!;
    private TableCatalog _tables = null!;
    private RowInserter _inserter = null!;
    private ExactlyOnceWriter? _exactlyOnce;
    private ValueWriter? _writer;
    private Action<string, string>? _reportClamped;
    private bool _skipsMissingTables;
    private bool _createsTables;
    private bool _hasCheckedConfirmations;

    protected override string Destination => _server.Name;

    public override ValueTask<IReadOnlyDictionary<SinkPartition, long>> BeforeCommitAsync(
        IReadOnlyDictionary<SinkPartition, long> next, CancellationToken cancellation) =>
        new(_exactlyOnce?.LimitOffsets(next) ?? next);

    public override ValueTask CloseAsync(
        IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
    {
        _exactlyOnce?.ClosePartitions(partitions);
        return base.CloseAsync(partitions, areLost, cancellation);
    }

    public override ValueTask DisposeAsync()
    {
        _server?.Dispose();
        return base.DisposeAsync();
    }

    protected override Task StartAsync(ConfigValues config, CancellationToken cancellation)
    {
        _server = new ClickHouseServer(config);
        _tables = new TableCatalog(_server, TimeSpan.FromSeconds(config.GetLong(ClickHouseSinkConnector.RefreshEvery)));
        _inserter = new RowInserter(_server, _tables);
        if (config.GetBoolean(ClickHouseSinkConnector.ExactlyOnce))
        {
            _exactlyOnce = new ExactlyOnceWriter(new InsertJournal(_server, Context), _inserter, RejectAsync);
        }

        _skipsMissingTables = config.GetBoolean(ClickHouseSinkConnector.SkipsMissingTables);
        _createsTables = config.GetBoolean(ClickHouseSinkConnector.CreatesTables);
        if (config.GetBoolean(ClickHouseSinkConnector.ClampsTimes))
        {
            _reportClamped = (column, sentence) => Context.ReportStatus($"times of {column}", sentence);
        }

        foreach (var (topic, table) in ClickHouseSinkConnector.ParsePairs(config, ClickHouseSinkConnector.TableMap))
        {
            _tableNamesByTopic[topic] = table;
        }

        return Task.CompletedTask;
    }

    protected override async Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        try
        {
            await _inserter.ThrowIfViewStillFailsAsync(cancellation);
            _writer ??= new ValueWriter(await _server.HasSettingAsync(NamedTuples, cancellation), _reportClamped);
            if (_exactlyOnce is null)
            {
                await WriteAtLeastOnceAsync(records, cancellation);
            }
            else
            {
                await WriteExactlyOnceAsync(_exactlyOnce, records, cancellation);
            }
        }
        catch (Exception e) when (IsTemporary(e, cancellation))
        {
            var reason = e is OperationCanceledException ? "it does not respond in time" : e.GetBaseException().Message;
            throw new RetriableException(reason, e) { RetryAfter = (e as ProxyException)?.RetryAfter ?? default };
        }
        catch (ClickHouseException e)
        {
            throw new ConnectException($"{_server.Name} refuses: {e.Message}", e);
        }

        _inserter.CompleteBatch();
    }

    private static bool IsTemporary(Exception error, CancellationToken cancellation)
    {
        var isTimeout = error is OperationCanceledException && !cancellation.IsCancellationRequested;
        return isTimeout || error is HttpRequestException or ClickHouseException { IsTemporary: true };
    }

    private async Task WriteAtLeastOnceAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        await ReportUnconfirmedInsertsAsync(cancellation);
        var rows = await CreateRowsAsync(records, cancellation);
        foreach (var table in rows.GroupBy(row => row.Table))
        {
            foreach (var block in await _inserter.SplitIntoBlocksAsync([.. table], keepsOrder: false, cancellation))
            {
                await WriteBatchAsync(
                    block, row => row.Record, part => InsertRowsAsync(part, cancellation), cancellation);
            }
        }
    }

    private async Task WriteExactlyOnceAsync(
        ExactlyOnceWriter writer, IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        await Deduplication.CheckServerAsync(_server, cancellation);
        var batch = writer.BeginBatch(records).Where(record => !IsDone(record)).ToList();
        await writer.WriteRowsAsync(await CreateRowsAsync(batch, cancellation), cancellation);
    }

    private async Task<List<Row>> CreateRowsAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var rows = new List<Row>(records.Count);
        foreach (var record in records)
        {
            try
            {
                if (await CreateRowAsync(record, cancellation) is { } row)
                {
                    rows.Add(row);
                }
                else
                {
                    MarkDone(record);
                }
            }
            catch (DataException e)
            {
                await RejectAsync(record, e, cancellation);
            }
        }

        return rows;
    }

    /// <returns>Null for a record that is left out.</returns>
    private async ValueTask<Row?> CreateRowAsync(SinkRecord record, CancellationToken cancellation)
    {
        if (record.IsTombstone)
        {
            ReportTombstone(record.Topic);
            return null;
        }

        var name = _tableNamesByTopic.GetValueOrDefault(record.Topic, record.Topic);
        var fields = ValueWriter.FieldsOf(record.Value)
            ?? throw new DataException(
                "The value has no fields. Its converter must bring some, as org.apache.kafka.connect.json.JsonConverter does.");
        var table = await _tables.FindAsync(name, cancellation)
            ?? await CreateTableIfAllowedAsync(name, record, cancellation);
        if (table is null)
        {
            HandleMissingTable(name, record);
            return null;
        }

        if (_missingTables.Remove(name))
        {
            Context.ReportStatus($"table {name}", null);
        }

        var columnValues = new List<(string Column, ColumnType Type, object? Value)>();
        foreach (var (field, value) in fields)
        {
            if (!table.Columns.TryGetValue(field, out var type))
            {
                ReportFieldWithoutColumn(name, field);
            }
            else if (value is not null || type.IsNullable)
            {
                columnValues.Add((field, type, value));
            }
        }

        if (columnValues.Count == 0)
        {
            throw new DataException(
                $"No field has a column in the table {name}, which has {string.Join(", ", table.Columns.Keys)}.");
        }

        return new Row(
            record,
            name,
            columnValues.ConvertAll(field => Sql.QuoteName(field.Column)),
            _writer!.Write(columnValues, record.ValueSchema));
    }

    private void HandleMissingTable(string name, SinkRecord record)
    {
        var problem = $"The database {_server.Database} has no table '{name}'.";
        if (!_skipsMissingTables)
        {
            throw new ConnectException(
                $"{problem} Create it, name another in {ClickHouseSinkConnector.TableMap}, or set {ClickHouseSinkConnector.CreatesTables}=true.");
        }

        if (_missingTables.Add(name))
        {
            Context.ReportStatus($"table {name}", $"{problem} Its records are left out.");
        }

        Drop(record, problem);
    }

    private async Task ReportUnconfirmedInsertsAsync(CancellationToken cancellation)
    {
        if (_hasCheckedConfirmations)
        {
            return;
        }

        var isAsync = await _server.FindSettingAsync("async_insert", cancellation) == "1";
        if (isAsync && await _server.FindSettingAsync("wait_for_async_insert", cancellation) == "0")
        {
            Context.ReportStatus(
                "inserts", "With wait_for_async_insert=0, records that the server fails to write are lost unnoticed.");
        }

        _hasCheckedConfirmations = true;
    }

    private void ReportTombstone(string topic)
    {
        if (_topicsWithTombstones.Add(topic))
        {
            Context.ReportDataLoss(
                $"tombstones of {topic}", $"Tombstones of {topic} are left out, and delete no rows.");
        }
    }

    private void ReportFieldWithoutColumn(string table, string field)
    {
        if (!_fieldsWithoutColumn.TryGetValue(table, out var fields))
        {
            fields = new SortedSet<string>(StringComparer.Ordinal);
            _fieldsWithoutColumn[table] = fields;
        }

        if (fields.Add(field))
        {
            Context.ReportDataLoss(
                $"columns of {table}",
                $"The table {table} has no columns for these fields, which are left out: {string.Join(", ", fields)}");
        }
    }

    private async ValueTask<Table?> CreateTableIfAllowedAsync(
        string name, SinkRecord record, CancellationToken cancellation)
    {
        if (!_createsTables)
        {
            return null;
        }

        if (record.Value is not Struct value)
        {
            throw new DataException($"The table {name} is missing, and this record has no schema to make it of.");
        }

        var hasModernTypes = await _server.HasSettingAsync(Deduplication.TokenSetting, cancellation);
        var statement = TableCreator.BuildCreateStatement(name, value.Schema, hasModernTypes);
        if (_exactlyOnce is not null)
        {
            statement += $" SETTINGS {Deduplication.TableSetting}";
        }

        await _server.SendAsync(Encoding.UTF8.GetBytes(statement), "", cancellation);
        _tables.ClearCache();
        return await _tables.FindAsync(name, cancellation);
    }

    private async Task InsertRowsAsync(IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        var supportsToken = await _server.HasSettingAsync(Deduplication.TokenSetting, cancellation);
        var settings = supportsToken ? $"&{Deduplication.TokenSetting}={CreateDeduplicationToken(rows)}" : "";
        await _inserter.InsertRowsAsync(rows, settings, cancellation);
    }

    /// <summary>
    /// The deduplication token. It is the same for the same records, so that a server that already has them skips them.
    /// </summary>
    private string CreateDeduplicationToken(IReadOnlyList<Row> rows)
    {
        var text = new StringBuilder(Context.ConnectorName);
        foreach (var row in rows)
        {
            // Include the timestamp, because a topic that was deleted and created again has the same offsets.
            text.Append('\n').Append(row.Record.Origin).Append(' ').Append(row.Record.Timestamp?.UtcTicks);
        }

        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())));
    }
}

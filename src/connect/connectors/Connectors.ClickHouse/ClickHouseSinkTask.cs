using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace Milena.Connectors.ClickHouse;

/// <summary>Inserts records with one statement per table, where the server allows that.</summary>
internal sealed class ClickHouseSinkTask() : BatchSinkTask("server")
{
    private const string TokenSetting = "insert_deduplication_token";
    private const string NamedTuples = "input_format_json_named_tuples_as_objects";
    private const string OmittedDefaults = "input_format_defaults_for_omitted_fields";

    private readonly Dictionary<string, string> _tableNamesByTopic = [];
    private readonly HashSet<string> _missingTables = [];
    private readonly Dictionary<string, SortedSet<string>> _fieldsWithoutColumn = [];
    private ClickHouseServer _server = null!;
    private TableCatalog _tables = null!;
    private ValueWriter? _writer;
    private Action<string, string>? _reportClamped;
    private bool _skipsMissingTables;
    private bool _createsTables;

    /// <summary>Whether the tables were read again since the last batch that was written.</summary>
    private bool _hasRefreshedTables;

    /// <summary>
    /// The last materialized view error, with the suspect views' definitions at that time. Null if no view has failed.
    /// </summary>
    private (RetriableException Error, List<MaterializedView> Views)? _failedView;

    protected override string Destination => _server.Name;

    public override ValueTask DisposeAsync()
    {
        _server?.Dispose();
        return base.DisposeAsync();
    }

    protected override Task StartAsync(ConfigValues config, CancellationToken cancellation)
    {
        _server = new ClickHouseServer(config);
        _tables = new TableCatalog(_server, TimeSpan.FromSeconds(config.GetLong(ClickHouseSinkConnector.RefreshEvery)));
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
            // Do not retry until a suspect view changes. The insert would fail again, yet duplicate its rows each time.
            if (_failedView is { } failed)
            {
                var currentViews = await _tables.ReadViewsAsync(cancellation);
                var areUnchanged = failed.Views.TrueForAll(currentViews.Contains);
                if (areUnchanged)
                {
                    throw failed.Error;
                }
            }

            _failedView = null;
            _writer ??= new ValueWriter(await _server.HasSettingAsync(NamedTuples, cancellation), _reportClamped);
            await InsertRecordsAsync(records, cancellation);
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

        _tables.ForgetMissing();
        _hasRefreshedTables = false;
    }

    private static bool IsTemporary(Exception error, CancellationToken cancellation)
    {
        var isTimeout = error is OperationCanceledException && !cancellation.IsCancellationRequested;
        return isTimeout || error is HttpRequestException or ClickHouseException { IsTemporary: true };
    }

    private async Task InsertRecordsAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var rows = new List<Row>(records.Count);
        foreach (var record in records)
        {
            try
            {
                if (!record.IsTombstone && await CreateRowAsync(record, cancellation) is { } row)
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

        // Limit each statement to one block. The server writes blocks one at a time, so a bad row in a later block
        // would fail the statement after earlier rows had been written.
        var blockSize = await _server.FindSettingAsync("max_insert_block_size", cancellation);
        if (!int.TryParse(blockSize, CultureInfo.InvariantCulture, out var maxRows) || maxRows <= 0)
        {
            maxRows = int.MaxValue;
        }

        foreach (var table in rows.GroupBy(row => row.Table))
        {
            var statements = await SplitIntoStatementsAsync([.. table], cancellation);
            foreach (var block in statements.SelectMany(statement => statement.Chunk(maxRows)))
            {
                await WriteBatchAsync(
                    block, row => row.Record, part => InsertRowsAsync(part, cancellation), cancellation);
            }
        }
    }

    /// <summary>Divides the rows of one table into statements.</summary>
    private async Task<IEnumerable<IEnumerable<Row>>> SplitIntoStatementsAsync(
        List<Row> rows, CancellationToken cancellation)
    {
        if (await _server.FindSettingAsync(OmittedDefaults, cancellation) == "1"
            || rows.TrueForAll(row => row.HasColumnsOf(rows[0])))
        {
            return [rows];
        }

        // Without input_format_defaults_for_omitted_fields, a column that a row omits would become zero instead of its
        // default. So each statement may contain only rows with the same columns.
        if (await _tables.KeepsAllRowsAsync(rows[0].Table, cancellation))
        {
            return rows.GroupBy(row => string.Join(',', row.Columns));
        }

        // Row order matters in this table, so group only consecutive rows.
        List<List<Row>> runs = [[]];
        foreach (var row in rows)
        {
            if (runs[^1] is [var first, ..] && !row.HasColumnsOf(first))
            {
                runs.Add([]);
            }

            runs[^1].Add(row);
        }

        return runs;
    }

    /// <returns>Null for a record that is left out.</returns>
    private async ValueTask<Row?> CreateRowAsync(SinkRecord record, CancellationToken cancellation)
    {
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

    private void ReportFieldWithoutColumn(string table, string field)
    {
        if (!_fieldsWithoutColumn.TryGetValue(table, out var fields))
        {
            fields = new SortedSet<string>(StringComparer.Ordinal);
            _fieldsWithoutColumn[table] = fields;
        }

        if (fields.Add(field))
        {
            Context.ReportStatus(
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

        var statement = TableCreator.BuildCreateStatement(
            name, value.Schema, hasModernTypes: await _server.HasSettingAsync(TokenSetting, cancellation));
        await _server.SendAsync(Encoding.UTF8.GetBytes(statement), "", cancellation);
        _tables.ClearCache();
        return await _tables.FindAsync(name, cancellation);
    }

    private async Task InsertRowsAsync(IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        using var statement = new MemoryStream();
        var columns = string.Join(", ", rows.SelectMany(row => row.Columns).Distinct());
        statement.Write(
            Encoding.UTF8.GetBytes($"INSERT INTO {Sql.QuoteName(rows[0].Table)} ({columns}) FORMAT JSONEachRow\n"));
        foreach (var row in rows)
        {
            statement.Write(row.Line);
        }

        try
        {
            var supportsToken = await _server.HasSettingAsync(TokenSetting, cancellation);
            var token = supportsToken ? $"&{TokenSetting}={CreateDeduplicationToken(rows)}" : "";
            await _server.SendAsync(statement.GetBuffer().AsMemory(0, (int)statement.Length), token, cancellation);
        }
        catch (ClickHouseException e) when (e.IsSchemaMismatch && !_hasRefreshedTables)
        {
            _hasRefreshedTables = true;
            _tables.ClearCache();
            throw new RetriableException($"The table {rows[0].Table} has changed: {e.Message}", e);
        }
        catch (Exception e)
            when (e is ClickHouseException { IsBatchRejected: true }
                or ProxyException { StatusCode: HttpStatusCode.RequestEntityTooLarge })
        {
            throw new BatchRejectedException($"{_server.Name} refuses the record: {e.Message}", e);
        }
        catch (ClickHouseException e) when (e.IsFromView && !e.IsTemporary)
        {
            var (topic, partition, offset) = rows[0].Record.Origin with { Offset = rows[0].Record.LogOffset };
            var error = new RetriableException(
                $"A materialized view has failed on {rows.Count} records from {topic}-{partition}@{offset} on. The table {rows[0].Table} may have "
                + $"them, so bad records cannot be isolated. They are sent again when the view is changed: {e.Message}",
                e);
            var views = await _tables.ReadViewsAsync(cancellation);
            var suspectViews = views.Exists(e.IsFrom) ? views.FindAll(e.IsFrom) : views;
            _failedView = (error, suspectViews);
            throw error;
        }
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

    /// <param name="Columns">The column names, as written in the statement.</param>
    private sealed record Row(SinkRecord Record, string Table, List<string> Columns, byte[] Line)
    {
        public bool HasColumnsOf(Row other) => Columns.SequenceEqual(other.Columns);
    }
}

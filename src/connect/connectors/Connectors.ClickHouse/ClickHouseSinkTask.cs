using System.Security.Cryptography;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.ClickHouse;

/// <summary>
/// Inserts records with one statement per table. If the server refuses a statement, its records are split in halves until the bad ones are
/// isolated and rejected.
/// </summary>
internal sealed class ClickHouseSinkTask : SinkTask
{
    private const string TokenSetting = "insert_deduplication_token";
    private const string NamedTuples = "input_format_json_named_tuples_as_objects";

    /// <summary>The records of the current batch that are already written or rejected, so that a retry skips them.</summary>
    private readonly HashSet<RecordOrigin> _written = [];

    private readonly Dictionary<string, string> _names = [];
    private readonly HashSet<string> _missing = [];
    private readonly Dictionary<string, SortedSet<string>> _fieldsWithoutColumn = [];
    private ISinkTaskContext _context = null!;
    private ClickHouseServer _server = null!;
    private TableCatalog _tables = null!;
    private ValueWriter? _writer;
    private Action<string, string>? _tellClamped;
    private bool _skipsMissingTables;
    private bool _createsTables;
    private bool _isWaiting;

    /// <summary>Whether the tables were read again since the last batch that was written.</summary>
    private bool _hasLookedAgain;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        (_context, _server) = (context, new ClickHouseServer(config));
        _tables = new TableCatalog(_server, TimeSpan.FromSeconds(config.GetLong(ClickHouseSinkConnector.RefreshEvery)));
        (_skipsMissingTables, _createsTables) =
            (config.GetBoolean(ClickHouseSinkConnector.SkipsMissingTables), config.GetBoolean(ClickHouseSinkConnector.CreatesTables));
        if (config.GetBoolean(ClickHouseSinkConnector.ClampsTimes))
        {
            _tellClamped = (column, sentence) => context.Tell($"times of {column}", sentence);
        }

        foreach (var (topic, table) in ClickHouseSinkConnector.PairsOf(config, ClickHouseSinkConnector.TableMap))
        {
            _names[topic] = table;
        }

        return Task.CompletedTask;
    }

    public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0)
        {
            return;
        }

        try
        {
            _writer ??= new ValueWriter(await _server.HasSettingAsync(NamedTuples, cancellation), _tellClamped);
            await WriteAsync([.. records.Where(record => !record.IsTombstone && !_written.Contains(record.Origin))], cancellation);
        }
        catch (Exception e)
            when (e is HttpRequestException or ClickHouseException { IsPassing: true }
                || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            _isWaiting = true;
            var reason = e is OperationCanceledException ? "it does not answer in time" : e.GetBaseException().Message;
            _context.Tell("server", $"Waits for {_server.Name}: {reason}");
            throw new RetriableException($"{_server.Name} is away: {reason}", e) { RetryAfter = (e as ProxyException)?.RetryAfter ?? default };
        }
        catch (ClickHouseException e)
        {
            throw new ConnectException($"{_server.Name} refuses: {e.Message}", e);
        }

        _written.Clear();
        _tables.ForgetMissing();
        _hasLookedAgain = false;
        if (_isWaiting)
        {
            _isWaiting = false;
            _context.Tell("server", null);
        }
    }

    public override ValueTask DisposeAsync()
    {
        _server?.Dispose();
        return base.DisposeAsync();
    }

    private async Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var rows = new List<Row>(records.Count);
        foreach (var record in records)
        {
            try
            {
                if (await MakeRowAsync(record, cancellation) is { } row)
                {
                    rows.Add(row);
                }
            }
            catch (DataException e)
            {
                await RejectAsync(record, e, cancellation);
            }
        }

        // Use one statement per set of columns: a column that the statement names but a row omits would become zero instead of its default.
        foreach (var group in rows.GroupBy(row => (row.Table, row.Columns)))
        {
            await InsertAsync([.. group], cancellation);
        }
    }

    /// <returns>Null for a record that is left out.</returns>
    private async ValueTask<Row?> MakeRowAsync(SinkRecord record, CancellationToken cancellation)
    {
        var name = _names.GetValueOrDefault(record.Topic, record.Topic);
        var fields = ValueWriter.FieldsOf(record.Value)
            ?? throw new DataException(
                "The value has no fields. Its converter must bring some, as org.apache.kafka.connect.json.JsonConverter does.");
        var table = await _tables.FindAsync(name, cancellation) ?? await CreateAsync(name, record, cancellation);
        if (table is null)
        {
            var problem = $"The database {_server.Database} has no table '{name}'.";
            if (!_skipsMissingTables)
            {
                throw new ConnectException(
                    $"{problem} Create it, name another in {ClickHouseSinkConnector.TableMap}, or set {ClickHouseSinkConnector.CreatesTables}=true.");
            }

            if (_missing.Add(name))
            {
                _context.Tell($"table {name}", $"{problem} Its records are left out.");
            }

            return null;
        }

        if (_missing.Remove(name))
        {
            _context.Tell($"table {name}", null);
        }

        var known = new List<(string Column, ColumnType Type, object? Value)>();
        foreach (var (field, value) in fields)
        {
            if (!table.Columns.TryGetValue(field, out var type))
            {
                TellWithoutColumn(name, field);
            }
            else if (value is not null || type.IsNullable)
            {
                known.Add((field, type, value));
            }
        }

        return known.Count == 0
            ? throw new DataException($"No field has a column in the table {name}, which has {string.Join(", ", table.Columns.Keys)}.")
            : new Row(record, name, string.Join(", ", known.Select(one => Sql.Name(one.Column))), _writer!.Write(known, record.ValueSchema));
    }

    private void TellWithoutColumn(string table, string field)
    {
        if (!_fieldsWithoutColumn.TryGetValue(table, out var fields))
        {
            fields = _fieldsWithoutColumn[table] = new SortedSet<string>(StringComparer.Ordinal);
        }

        if (fields.Add(field))
        {
            _context.Tell(
                $"columns of {table}", $"The table {table} has no columns for these fields, which are left out: {string.Join(", ", fields)}");
        }
    }

    private async ValueTask<Table?> CreateAsync(string name, SinkRecord record, CancellationToken cancellation)
    {
        if (!_createsTables)
        {
            return null;
        }

        if (record.Value is not Struct value)
        {
            throw new DataException($"The table {name} is missing, and this record has no schema to make it of.");
        }

        var statement = TableMaker.StatementFor(name, value.Schema, hasMaps: await _server.HasSettingAsync(TokenSetting, cancellation));
        await _server.SendAsync(Encoding.UTF8.GetBytes(statement), "", cancellation);
        _tables.Forget();
        return await _tables.FindAsync(name, cancellation);
    }

    private async Task InsertAsync(IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        using var statement = new MemoryStream();
        statement.Write(Encoding.UTF8.GetBytes($"INSERT INTO {Sql.Name(rows[0].Table)} ({rows[0].Columns}) FORMAT JSONEachRow\n"));
        foreach (var row in rows)
        {
            statement.Write(row.Line);
        }

        try
        {
            var token = await _server.HasSettingAsync(TokenSetting, cancellation) ? $"&{TokenSetting}={TokenOf(rows)}" : "";
            await _server.SendAsync(statement.GetBuffer().AsMemory(0, (int)statement.Length), token, cancellation);
            _written.UnionWith(rows.Select(row => row.Record.Origin));
        }
        catch (ClickHouseException e) when (e.IsAboutTables && !_hasLookedAgain)
        {
            _hasLookedAgain = true;
            _tables.Forget();
            throw new RetriableException($"The table {rows[0].Table} has changed: {e.Message}", e);
        }
        catch (ClickHouseException e) when (!e.IsPassing && !e.IsRefusal && !e.IsAboutTables)
        {
            if (rows.Count == 1)
            {
                await RejectAsync(rows[0].Record, new DataException($"{_server.Name} refuses the record: {e.Message}", e), cancellation);
                return;
            }

            await InsertAsync([.. rows.Take(rows.Count / 2)], cancellation);
            await InsertAsync([.. rows.Skip(rows.Count / 2)], cancellation);
        }
    }

    private async ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        await _context.RejectAsync(record, cause, cancellation);
        _written.Add(record.Origin);
    }

    /// <summary>The deduplication token. It is the same for the same records, so that a server that already has them skips them.</summary>
    private string TokenOf(IReadOnlyList<Row> rows)
    {
        var text = new StringBuilder(_context.ConnectorName);
        foreach (var row in rows)
        {
            // Include the timestamp, because a topic that was deleted and created again has the same offsets.
            text.Append('\n').Append(row.Record.Origin).Append(' ').Append(row.Record.Timestamp?.UtcTicks);
        }

        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())));
    }

    /// <param name="Columns">The column names, as written in the statement.</param>
    private sealed record Row(SinkRecord Record, string Table, string Columns, byte[] Line);
}

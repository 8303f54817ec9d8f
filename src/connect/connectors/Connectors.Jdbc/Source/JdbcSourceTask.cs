using System.Data;
using System.Data.Common;
using System.Text.Json;
using Milena.Platform;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Reads its tables in turn, over one connection. While the database is unavailable, the task reports that and retries.
/// </summary>
internal sealed class JdbcSourceTask(IEnumerable<DatabaseDialect> installed) : SourceTask
{
    /// <summary>
    /// The longest that a poll waits for a table to become due, so that the task returns control to the worker
    /// regularly.
    /// </summary>
    private const long MaxWaitMs = 5000;
    private const int InitialBackoffMs = 500;

    private static readonly TimeSpan SlowStatementThreshold = TimeSpan.FromMinutes(1);

    private readonly List<TableReader> _tables = [];
    private ISourceTaskContext _context = null!;
    private Database _database = null!;
    private DbConnection? _connection;
    private string? _isolationStatement;
    private int? _maxAttempts;
    private TimeSpan _maxBackoff;
    private int _consecutiveFailures;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var settings = SourceSettings.From(config);
        _database = Database.From(config, installed);
        _context = context;
        _maxAttempts = config.Find(SourceConfig.Attempts) is null ? null : config.GetInt(SourceConfig.Attempts);
        _maxBackoff = config.GetMs(SourceConfig.Backoff);
        var isolation = config.GetString(SourceConfig.Isolation).ToUpperInvariant();
        _isolationStatement = isolation switch
        {
            "DEFAULT" => null,
            "SQL_SERVER_SNAPSHOT" => _database.Dialect.SetIsolation("SNAPSHOT"),
            _ => _database.Dialect.SetIsolation(isolation.Replace('_', ' ')),
        };
        if (settings.Query is not null)
        {
            var partition = new Dictionary<string, object?> { [TablePosition.QueryKey] = "query" };
            var position = TablePosition.From(await context.FindOffsetAsync(partition, cancellation));
            var prefix = config.Find(SourceConfig.Prefix);
            var topic = TableFilter.SanitizeTopicName(string.IsNullOrEmpty(prefix) ? context.ConnectorName : prefix);
            _tables.Add(new TableReader(_database, settings, null, topic, partition, position, context));
            return;
        }

        var tables = JsonSerializer.Deserialize<List<TableTopic>>(
            config.Settings.GetValueOrDefault(SourceConfig.Tables) ?? "[]")!;
        var connectionSettings = new DbConnectionStringBuilder { ConnectionString = _database.ConnectionString };
        var database = connectionSettings.TryGetValue("Database", out var name) ? name as string : null;
        foreach (var (table, topic) in tables)
        {
            var partitions = TablePosition.GetSourcePartitions(table, database).ToList();
            var partition = partitions[0];
            var position = TablePosition.Start;
            foreach (var candidate in partitions)
            {
                if (await context.FindOffsetAsync(candidate, cancellation) is { Count: > 0 } offset)
                {
                    // An offset in the oldest format, whose table name has no schema, is read but then stored in the
                    // newest format.
                    if (candidate.Count > 1)
                    {
                        partition = candidate;
                    }

                    position = TablePosition.From(offset);
                    break;
                }
            }

            _tables.Add(new TableReader(_database, settings, table, topic, partition, position, context));
        }
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        var nextTable = _tables.MinBy(table => table.DueAt);
        var waitMs = nextTable is null ? MaxWaitMs : Math.Min(nextTable.DueAt - Environment.TickCount64, MaxWaitMs);
        if (waitMs > 0)
        {
            if (_database.Dialect.LocksOthersOut)
            {
                await DisconnectAsync();
            }

            await Task.Delay(TimeSpan.FromMilliseconds(waitMs), cancellation);
            return [];
        }

        try
        {
            _connection ??= await ConnectAsync(cancellation);
            var records = await ReportIfHangingAsync(nextTable!, nextTable!.ReadAsync(_connection, cancellation));
            if (_consecutiveFailures > 0)
            {
                _consecutiveFailures = 0;
                _context.ReportStatus("database", null);
            }

            return records;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && (_database.Dialect.IsTransient(e) || _connection is { State: not ConnectionState.Open }))
        {
            await WaitForDatabaseAsync(e, cancellation);
            return [];
        }
        catch (DbException e)
        {
            throw new ConnectException(
                $"{nextTable!.Name} cannot be read from {_database.Where}: {Reasons.Describe(e)}", e);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await base.DisposeAsync();
    }

    /// <summary>
    /// Reports a statement that hangs, for example on a lock. Statements have no timeout, because a large table may
    /// take long.
    /// </summary>
    private async Task<T> ReportIfHangingAsync<T>(TableReader table, Task<T> reading)
    {
        await ((Task)reading).WaitAsync(SlowStatementThreshold).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!reading.IsCompleted)
        {
            _context.ReportFailure(
                "statement",
                $"{_database.Where} has given no rows of {table.Name} for a minute or more. The table may be locked.");
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _context.ReportFailure("statement", null);
        }

        return await reading;
    }

    private async Task<DbConnection> ConnectAsync(CancellationToken cancellation)
    {
        var connection = await _database.OpenAsync(cancellation);
        try
        {
            foreach (var statement in new[] { _isolationStatement, _database.Dialect.BeforeReading }.OfType<string>())
            {
                await using var command = connection.CreateCommand();
                command.CommandText = statement;
                await command.ExecuteNonQueryAsync(cancellation);
            }

            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    private async Task WaitForDatabaseAsync(Exception cause, CancellationToken cancellation)
    {
        await DisconnectAsync();
        _consecutiveFailures++;
        if (_consecutiveFailures >= _maxAttempts)
        {
            throw new ConnectException(
                $"{_database.Where} was away {_consecutiveFailures} times ({SourceConfig.Attempts}): {Reasons.Describe(cause)}",
                cause);
        }

        var backoff = new Backoff(TimeSpan.FromMilliseconds(InitialBackoffMs), _maxBackoff);
        _context.ReportFailure("database", $"Waits for {_database.Where}: {Reasons.Describe(cause)}");
        await backoff.WaitAsync(_consecutiveFailures, cancellation);
    }

    private async ValueTask DisconnectAsync()
    {
        foreach (var table in _tables)
        {
            await table.StopAsync();
        }

        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync();
        }
    }
}

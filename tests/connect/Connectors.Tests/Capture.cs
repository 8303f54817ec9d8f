using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests;

/// <summary>Runs a source of changes against a database as a worker does, and keeps its offset over restarts.</summary>
internal abstract class Capture(TestDatabase database) : ISourceTaskContext, IConnectorContext, IAsyncDisposable
{
    private SourceTask? _task;
    private string? _retryReason;

    public TestDatabase Database => database;

    /// <summary>Changes take effect at the next start.</summary>
    public Dictionary<string, string?> Settings { get; } = [];

    public IReadOnlyDictionary<string, object?>? Offset { get; set; }

    /// <summary>What the status says, by subject.</summary>
    public ConcurrentDictionary<string, string?> Notes { get; } = [];

    /// <summary>The notes that raise an alert.</summary>
    public ConcurrentDictionary<string, string?> Failures { get; } = [];

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) => new(Offset);

    public void Tell(string subject, string? sentence)
    {
        Notes[subject] = sentence;
        Failures[subject] = null;
    }

    public void TellTrouble(string subject, string? sentence)
    {
        Notes[subject] = sentence;
        Failures[subject] = sentence;
    }

    public void RequestNewTasks()
    {
    }

    public void Fail(Exception cause) => throw cause;

    public void Set(params (string Name, string Value)[] settings)
    {
        foreach (var (name, value) in settings)
        {
            Settings[name] = value;
        }
    }

    public void Run(params string[] statements) => database.Run(statements);

    public string Query(string query) => string.Join(';', database.Query(query));

    public async Task StartAsync()
    {
        await using var connector = CreateConnector();
        var config = connector.Config.Parse(Settings);
        await connector.StartAsync(this, config, default);
        _task = connector.CreateTask();
        await _task.StartAsync(
            this, connector.Config.Parse(Assert.Single(await connector.DivideAsync(1, default))), default);
    }

    /// <summary>Ends the task, and restarts behind the last record that counts.</summary>
    /// <param name="offset">Of that record; null for the last one that was read.</param>
    public async Task RestartAsync(IReadOnlyDictionary<string, object?>? offset = null)
    {
        Offset = offset ?? Offset;
        await DisposeAsync();
        await StartAsync();
    }

    /// <summary>Reads so many records, and no more may come with them.</summary>
    /// <param name="arrive">Whether they reach their topics.</param>
    public async Task<List<SourceRecord>> ReadAsync(int count, bool arrive = true)
    {
        var records =
            await PollLoop.RunAsync(() => PollAsync(arrive), records => records.Count >= count, () => Notes.Values);
        Assert.Equal(count, records.Count);
        return records;
    }

    /// <summary>Polls until a condition holds. No record may come meanwhile.</summary>
    public async Task ReadNothingUntilAsync(Func<bool> condition) =>
        Assert.Empty(
            await PollLoop.RunAsync(
                () => PollAsync(arrive: true), records => records.Count > 0 || condition(), () => Notes.Values));

    /// <summary>Polls until the database serves a query like this.</summary>
    public Task WaitForAsync(string query, string response) => ReadNothingUntilAsync(() => Query(query) == response);

    /// <summary>Polls until the offset is as wanted.</summary>
    public Task WaitForOffsetAsync(Func<IReadOnlyDictionary<string, object?>, bool> isWanted) =>
        ReadNothingUntilAsync(() => Offset is not null && isWanted(Offset));

    /// <summary>Polls until the task asks for another try.</summary>
    /// <returns>The reason.</returns>
    public async Task<string> WaitForRetryAsync()
    {
        _retryReason = null;
        await ReadNothingUntilAsync(() => _retryReason is not null);
        return _retryReason!;
    }

    /// <summary>Polls once. The records have not arrived yet, and include those that carry only an offset.</summary>
    /// <param name="idle">Ends the wait for a first record.</param>
    public async Task<IReadOnlyList<SourceRecord>> TakeAsync(CancellationToken idle = default)
    {
        try
        {
            return await _task!.PollAsync(idle);
        }
        catch (OperationCanceledException e) when (e.CancellationToken == idle)
        {
            return [];
        }
        catch (RetriableException e)
        {
            // The worker, too, pauses while the server is away.
            _retryReason = e.Message;
            await Task.Delay(50);
            return [];
        }
    }

    public async Task ArriveAsync(IReadOnlyList<SourceRecord> records)
    {
        if (records.Count > 0)
        {
            Offset = records[^1].SourceOffset;
            await _task!.ArrivedAsync(records, default);
        }
    }

    protected abstract SourceConnector CreateConnector();

    private async Task<IReadOnlyList<SourceRecord>> PollAsync(bool arrive)
    {
        var records = await TakeAsync();
        Offset = records.Count > 0 ? records[^1].SourceOffset : Offset;
        if (arrive)
        {
            await ArriveAsync(records);
        }

        return [.. records.Where(record => !record.IsOffsetAlone)];
    }

    public async ValueTask DisposeAsync()
    {
        if (_task is { } task)
        {
            _task = null;
            await task.DisposeAsync();
        }
    }
}

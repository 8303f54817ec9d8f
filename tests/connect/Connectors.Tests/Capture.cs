using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests;

/// <summary>
/// Runs a change data capture source against a database as a worker would, keeping its offset across restarts.
/// </summary>
internal abstract class Capture(TestDatabase database) : ISourceTaskContext, IConnectorContext, IAsyncDisposable
{
    private SourceTask? _task;
    private string? _retryReason;

    public TestDatabase Database => database;

    /// <summary>The connector settings. Changes take effect at the next start.</summary>
    public Dictionary<string, string?> Settings { get; } = [];

    public IReadOnlyDictionary<string, object?>? Offset { get; set; }

    /// <summary>The status messages that the task has reported, by subject.</summary>
    public ConcurrentDictionary<string, string?> Notes { get; } = [];

    /// <summary>The notes that raise an alert.</summary>
    public ConcurrentDictionary<string, string?> Failures { get; } = [];

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) => new(Offset);

    public void ReportStatus(string subject, string? sentence)
    {
        Notes[subject] = sentence;
        Failures[subject] = null;
    }

    public void ReportFailure(string subject, string? sentence)
    {
        Notes[subject] = sentence;
        Failures[subject] = sentence;
    }

    public void ReportDataLoss(string subject, string? sentence) => ReportFailure(subject, sentence);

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

    /// <summary>Stops the task, and starts a new one that resumes after the given offset.</summary>
    /// <param name="offset">The offset to resume after, or null for that of the last record read.</param>
    public async Task RestartAsync(IReadOnlyDictionary<string, object?>? offset = null)
    {
        Offset = offset ?? Offset;
        await DisposeAsync();
        await StartAsync();
    }

    /// <summary>The next poll resumes the task.</summary>
    public async Task PauseAsync() => await _task!.PausedAsync(default);

    /// <summary>Polls until <paramref name="count"/> records are read, and asserts that there were no more.</summary>
    /// <param name="arrive">Whether to tell the task that the records were delivered to their topics.</param>
    public async Task<List<SourceRecord>> ReadAsync(int count, bool arrive = true)
    {
        var records =
            await PollLoop.RunAsync(() => PollAsync(arrive), records => records.Count >= count, () => Notes.Values);
        Assert.Equal(count, records.Count);
        return records;
    }

    public Task<List<SourceRecord>> ReadAtLeastAsync(int count) =>
        PollLoop.RunAsync(() => PollAsync(arrive: true), records => records.Count >= count, () => Notes.Values);

    /// <summary>Polls until a condition holds, and asserts that no record is read in the meantime.</summary>
    public async Task ReadNothingUntilAsync(Func<bool> condition) =>
        Assert.Empty(
            await PollLoop.RunAsync(
                () => PollAsync(arrive: true), records => records.Count > 0 || condition(), () => Notes.Values));

    /// <summary>Polls until the query returns the expected response.</summary>
    public Task WaitForAsync(string query, string response) => ReadNothingUntilAsync(() => Query(query) == response);

    /// <summary>Polls until the offset matches the predicate.</summary>
    public Task WaitForOffsetAsync(Func<IReadOnlyDictionary<string, object?>, bool> isWanted) =>
        ReadNothingUntilAsync(() => Offset is not null && isWanted(Offset));

    /// <summary>Polls until the task throws a <see cref="RetriableException"/>.</summary>
    /// <returns>The exception's message.</returns>
    public async Task<string> WaitForRetryAsync()
    {
        _retryReason = null;
        await ReadNothingUntilAsync(() => _retryReason is not null);
        return _retryReason!;
    }

    /// <summary>Polls once without acknowledging delivery. The result includes offset-only records.</summary>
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
            // Back off while the server is unavailable, as the worker does.
            _retryReason = e.Message;
            await Task.Delay(50);
            return [];
        }
    }

    /// <summary>Stores the last record's offset, and tells the task that the records were delivered.</summary>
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

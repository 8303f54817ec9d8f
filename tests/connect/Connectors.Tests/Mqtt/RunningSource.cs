using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Mqtt;

/// <summary>
/// Runs a source connector like a worker. Polled records are marked as delivered before the next poll, unless
/// <see cref="HoldsBack"/> is set.
/// </summary>
internal sealed class RunningSource(Func<SourceConnector> create, params (string Name, string Value)[] settings)
    : IConnectorContext, ISourceTaskContext, IAsyncDisposable
{
    private readonly Dictionary<string, string?> _settings = settings.ToDictionary(
        setting => setting.Name, setting => (string?)setting.Value);
    private readonly Dictionary<string, IReadOnlyDictionary<string, object?>> _offsets = [];
    private readonly List<(SourceTask Task, SourceRecord Record)> _inFlight = [];
    private SourceConnector _connector = create();

    public string ConnectorName { get; init; } = "home";

    public ILogger Logger => NullLogger.Instance;

    public ConcurrentQueue<(string Position, string Cause, long Count)> Dropped { get; } = [];

    public ConcurrentDictionary<string, string> Reported { get; } = [];

    public List<SourceTask> Tasks { get; } = [];

    /// <summary>Whether records are marked as delivered only when the test calls <see cref="ArriveAsync"/>.</summary>
    public bool HoldsBack { get; init; }

    public void ReportStatus(string subject, string? sentence)
    {
        if (sentence is null)
        {
            Reported.TryRemove(subject, out _);
        }
        else
        {
            Reported[subject] = sentence;
        }
    }

    public void ReportDropped(string position, string cause, long count = 1) =>
        Dropped.Enqueue((position, cause, count));

    public void RequestNewTasks()
    {
    }

    public void Fail(Exception cause) => throw new InvalidOperationException("The connector fails.", cause);

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
            new(_offsets.GetValueOrDefault(KeyOf(partition)));

    public void Change(string name, string value) => _settings[name] = value;

    public async Task<RunningSource> StartAsync(int tasks = 1)
    {
        var config = _connector.Config.Parse(_settings);
        Assert.Empty(await _connector.FindProblemsAsync(config, default));
        await _connector.StartAsync(this, config, default);
        foreach (var own in await _connector.DivideAsync(tasks, default))
        {
            var task = _connector.CreateTask();
            Tasks.Add(task);
            await task.StartAsync(this, _connector.Config.Parse(own), default);
        }

        return this;
    }

    public async Task RestartAsync()
    {
        await DisposeAsync();
        _connector = create();
        await StartAsync();
    }

    /// <summary>Polls until at least <paramref name="count"/> records have been read.</summary>
    public async Task<IReadOnlyList<SourceRecord>> ReadAsync(int count) =>
        await ReadUntilAsync(records => records.Count >= count);

    /// <param name="isDone">Gets all records that were polled.</param>
    public Task<List<SourceRecord>> ReadUntilAsync(Func<List<SourceRecord>, bool> isDone) =>
        PollLoop.RunAsync(PollAsync, isDone, () => Reported.Values);

    /// <summary>
    /// Marks the oldest <paramref name="count"/> in-flight records as delivered and stores their offsets.
    /// </summary>
    public async Task ArriveAsync(int count)
    {
        foreach (var group in _inFlight.Take(count).GroupBy(entry => entry.Task))
        {
            await group.Key.ArrivedAsync([.. group.Select(entry => entry.Record)], default);
        }

        foreach (var (_, record) in _inFlight.Take(count))
        {
            _offsets[KeyOf(record.SourcePartition)] = record.SourceOffset;
        }

        _inFlight.RemoveRange(0, count);
    }

    public async ValueTask DisposeAsync()
    {
        if (!HoldsBack)
        {
            await ArriveAsync(_inFlight.Count);
        }

        _inFlight.Clear();
        foreach (var task in Tasks)
        {
            await task.DisposeAsync();
        }

        Tasks.Clear();
        await _connector.DisposeAsync();
    }

    private static string KeyOf(IReadOnlyDictionary<string, object?> partition) =>
        JsonSerializer.Serialize(partition.OrderBy(pair => pair.Key));

    private async Task<IReadOnlyList<SourceRecord>> PollAsync()
    {
        if (!HoldsBack)
        {
            await ArriveAsync(_inFlight.Count);
        }

        var records = new List<SourceRecord>();
        foreach (var task in Tasks)
        {
            foreach (var record in await task.PollAsync(default))
            {
                records.Add(record);
                _inFlight.Add((task, record));
            }
        }

        return records;
    }
}

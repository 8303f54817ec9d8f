using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests.Jdbc;

/// <summary>Runs the source as a worker does, and keeps its offsets over restarts.</summary>
internal sealed class TestSource : IConnectorContext, ISourceTaskContext, IAsyncDisposable
{
    private readonly Dictionary<string, string?> _settings;
    private readonly List<SourceTask> _tasks = [];
    private JdbcSourceConnector _connector = new() { Databases = TestDatabase.Installed };

    public TestSource(string url, params (string Name, string Value)[] settings)
    {
        _settings = new Dictionary<string, string?> { ["connection.url"] = url, ["poll.interval.ms"] = "20" };
        foreach (var (name, value) in settings)
        {
            _settings[name] = value;
        }
    }

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public ConcurrentDictionary<string, string> Reported { get; } = [];

    public Dictionary<string, IReadOnlyDictionary<string, object?>> Offsets { get; } = [];

    /// <summary>Released each time the connector requests a task reconfiguration.</summary>
    public SemaphoreSlim NewTasks { get; } = new(0);

    public Exception? Failure { get; private set; }

    public static string KeyOf(IReadOnlyDictionary<string, object?> partition) =>
        JsonSerializer.Serialize(partition.OrderBy(pair => pair.Key));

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

    public void RequestNewTasks() => NewTasks.Release();

    public void Fail(Exception cause) => Failure = cause;

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
            new(Offsets.GetValueOrDefault(KeyOf(partition)));

    public async Task<TestSource> StartAsync(int tasks = 1)
    {
        var config = _connector.Config.Parse(_settings);
        Assert.Empty(await _connector.FindProblemsAsync(config, default));
        await _connector.StartAsync(this, config, default);
        await DivideAsync(tasks);
        return this;
    }

    /// <summary>Stops the tasks, and starts new ones with fresh configurations from the connector.</summary>
    public async Task DivideAsync(int tasks = 1)
    {
        await StopTasksAsync();
        foreach (var settings in await _connector.DivideAsync(tasks, default))
        {
            var task = _connector.CreateTask();
            _tasks.Add(task);
            await task.StartAsync(this, _connector.Config.Parse(settings), default);
        }
    }

    /// <summary>Stops, and restarts from the offsets of the records that were read.</summary>
    public async Task RestartAsync()
    {
        await DisposeAsync();
        _connector = new JdbcSourceConnector { Databases = TestDatabase.Installed };
        await StartAsync();
    }

    /// <summary>Reads whole batches until there are at least <paramref name="count"/> records.</summary>
    public async Task<IReadOnlyList<SourceRecord>> ReadAsync(int count) =>
        await PollLoop.RunAsync(PollAsync, records => records.Count >= count, () => Reported.Values);

    /// <summary>Polls until a condition holds, and asserts that no record is read in the meantime.</summary>
    public async Task ReadNothingUntilAsync(Func<bool> condition) =>
        Assert.Empty(
            await PollLoop.RunAsync(PollAsync, records => records.Count > 0 || condition(), () => Reported.Values));

    /// <summary>Polls each task once, and stores the offsets of its records.</summary>
    public async Task<IReadOnlyList<SourceRecord>> PollAsync()
    {
        var records = new List<SourceRecord>();
        foreach (var task in _tasks)
        {
            foreach (var record in await task.PollAsync(default))
            {
                records.Add(record);
                Offsets[KeyOf(record.SourcePartition)] = record.SourceOffset;
            }
        }

        return records.FindAll(record => !record.IsOffsetAlone);
    }

    public async ValueTask DisposeAsync()
    {
        await StopTasksAsync();
        await _connector.DisposeAsync();
    }

    private async Task StopTasksAsync()
    {
        foreach (var task in _tasks)
        {
            await task.DisposeAsync();
        }

        _tasks.Clear();
    }
}

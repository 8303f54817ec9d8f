using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Http;

/// <summary>Runs a source as a worker does, and keeps its offsets over restarts.</summary>
internal sealed class TestSource(SourceConnector connector, Dictionary<string, string?> settings)
    : IConnectorContext, ISourceTaskContext, IAsyncDisposable
{
    private SourceTask? _task;

    public string ConnectorName => "shop";

    public ILogger Logger => NullLogger.Instance;

    public ConcurrentQueue<(string Position, string Cause, long Count)> Dropped { get; } = [];

    public ConcurrentDictionary<string, string> Reported { get; } = [];

    /// <summary>The stored offsets by source partition. Keys and values are JSON.</summary>
    public Dictionary<string, string> Offsets { get; } = [];

    public SourceTask Task => _task!;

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

    public void Fail(Exception cause) => throw new InvalidOperationException(cause.Message, cause);

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
        new(Offsets.TryGetValue(KeyOf(partition), out var offset) ? ParseOffset(offset) : null);

    public async Task<TestSource> StartAsync()
    {
        var config = connector.Config.Parse(settings);
        Assert.Empty(await connector.FindProblemsAsync(config, default));
        await connector.StartAsync(this, config, default);
        _task = connector.CreateTask();
        await _task.StartAsync(this, connector.Config.Parse((await connector.DivideAsync(1, default))[0]), default);
        return this;
    }

    /// <summary>Stops, and restarts from the stored offsets.</summary>
    public async Task RestartAsync()
    {
        await _task!.DisposeAsync();
        await StartAsync();
    }

    /// <summary>
    /// Polls until at least <paramref name="count"/> records are read, and acknowledges their delivery.
    /// </summary>
    public async Task<IReadOnlyList<SourceRecord>> ReadAsync(int count) =>
        await PollLoop.RunAsync(PollAsync, records => records.Count >= count, () => Reported.Values);

    /// <summary>Reads the next records without acknowledging their delivery.</summary>
    public Task<List<SourceRecord>> TakeAsync() =>
        PollLoop.RunAsync(
            () => _task!.PollAsync(default).AsTask(), records => records.Count > 0, () => Reported.Values);

    public async Task<IReadOnlyList<SourceRecord>> PollAsync()
    {
        var records = await _task!.PollAsync(default);
        StoreOffsets(records);
        await _task.ArrivedAsync(records, default);
        return records;
    }

    public void StoreOffsets(IEnumerable<SourceRecord> records)
    {
        foreach (var record in records)
        {
            Offsets[KeyOf(record.SourcePartition)] = JsonSerializer.Serialize(record.SourceOffset);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_task?.DisposeAsync() ?? ValueTask.CompletedTask);
        await connector.DisposeAsync();
    }

    private static Dictionary<string, object?> ParseOffset(string json)
    {
        var offset = new Dictionary<string, object?>();
        foreach (var (name, value) in JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(json)!)
        {
            offset[name] = value.ValueKind == JsonValueKind.Number ? value.GetInt64() : value.GetString();
        }

        return offset;
    }

    private static string KeyOf(IReadOnlyDictionary<string, object?> partition) =>
        JsonSerializer.Serialize(partition.OrderBy(pair => pair.Key));
}

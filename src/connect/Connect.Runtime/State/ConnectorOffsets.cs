using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>The offsets of one connector: in a topic of its own where its settings name one, else in that of the workers.</summary>
/// <remarks>What its own topic does not have is looked for in that of the workers, so that a connector that gets one goes on where it was.</remarks>
internal sealed class ConnectorOffsets : ISourceOffsets, IAsyncDisposable
{
    private readonly ISourceOffsets _workers;
    private readonly OffsetTopic? _own;

    public ConnectorOffsets(WorkerParts parts, IReadOnlyDictionary<string, string?> settings)
    {
        _workers = parts.Offsets;
        _own = TopicOf(parts, settings) is var topic && topic != parts.OffsetTopic ? new OffsetTopic(parts.Client, topic, parts.Logs.CreateLogger("Milena.Connect")) : null;
    }

    public static string TopicOf(WorkerParts parts, IReadOnlyDictionary<string, string?> settings) => settings.GetValueOrDefault(ExactlyOnce.OffsetsTopic) is { Length: > 0 } own ? own : parts.OffsetTopic;

    public async ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
        (_own is null ? null : await _own.FindAsync(connector, partition, cancellation)) ?? await _workers.FindAsync(connector, partition, cancellation);

    public async Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation)
    {
        var others = await _workers.ListAsync(connector, cancellation);
        return _own is null ? others : [.. (await _own.ListAsync(connector, cancellation)).Concat(others).DistinctBy(one => SourceMap.TextOf(one.Partition))];
    }

    public async Task WriteAsync(
        string connector, IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets, CancellationToken cancellation)
    {
        // There too, as the connector may go on without its own topic; and first, as what is forgotten must not come back from there.
        await _workers.WriteAsync(connector, offsets, cancellation);
        if (_own is not null)
        {
            await _own.WriteAsync(connector, offsets, cancellation);
        }
    }

    /// <summary>Tells the workers' topic what the connector's own one has got in a transaction. Does nothing where there is one topic.</summary>
    public Task CopyAsync(
        string connector, IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets, CancellationToken cancellation) =>
        _own is null ? Task.CompletedTask : _workers.WriteAsync(connector, offsets, cancellation);

    public ValueTask<OffsetRecords> RecordsOfAsync(
        string connector, IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets, CancellationToken cancellation) =>
        (_own ?? _workers).RecordsOfAsync(connector, offsets, cancellation);

    public ValueTask DisposeAsync() => _own?.DisposeAsync() ?? ValueTask.CompletedTask;
}

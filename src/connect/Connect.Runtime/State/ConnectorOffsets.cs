using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>
/// The offsets of one connector: in its own topic if its settings name one, otherwise in the workers' offsets topic.
/// </summary>
/// <remarks>
/// An offset missing from its own topic is looked up in the workers' topic, so that a connector that switches to its
/// own topic continues where it was.
/// </remarks>
internal sealed class ConnectorOffsets : ISourceOffsets, IAsyncDisposable
{
    private readonly ISourceOffsets _workerOffsets;
    private readonly OffsetTopic? _connectorTopic;

    public ConnectorOffsets(WorkerDependencies dependencies, IReadOnlyDictionary<string, string?> settings)
    {
        _workerOffsets = dependencies.Offsets;
        var topic = GetOffsetTopic(dependencies, settings);
        if (topic != dependencies.OffsetTopic)
        {
            _connectorTopic = new OffsetTopic(
                dependencies.Client, topic, dependencies.Logs.CreateLogger("Milena.Connect"));
        }
    }

    public static string GetOffsetTopic(
        WorkerDependencies dependencies, IReadOnlyDictionary<string, string?> settings) =>
        settings.GetValueOrDefault(ExactlyOnce.OffsetsTopic) is { Length: > 0 } topic
            ? topic
            : dependencies.OffsetTopic;

    public async ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(
        string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation)
    {
        if (_connectorTopic is not null
            && await _connectorTopic.FindAsync(connector, partition, cancellation) is { } offset)
        {
            return offset;
        }

        return await _workerOffsets.FindAsync(connector, partition, cancellation);
    }

    public async Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation)
    {
        var workerOffsets = await _workerOffsets.ListAsync(connector, cancellation);
        if (_connectorTopic is null)
        {
            return workerOffsets;
        }

        var connectorOffsets = await _connectorTopic.ListAsync(connector, cancellation);
        return
        [
            .. connectorOffsets.Concat(workerOffsets).DistinctBy(offset => SourceMap.ToCanonicalText(offset.Partition)),
        ];
    }

    public async Task WriteAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation)
    {
        // Also write to the workers' topic, in case the connector later stops using its own. Write that topic first:
        // it is the fallback, so an offset deleted only from the connector's topic would reappear.
        await _workerOffsets.WriteAsync(connector, offsets, cancellation);
        if (_connectorTopic is not null)
        {
            await _connectorTopic.WriteAsync(connector, offsets, cancellation);
        }
    }

    /// <summary>
    /// Copies offsets that a transaction wrote to the connector's own topic into the workers' topic. Does nothing
    /// without an own topic.
    /// </summary>
    public Task CopyAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation) =>
        _connectorTopic is null ? Task.CompletedTask : _workerOffsets.WriteAsync(connector, offsets, cancellation);

    public ValueTask<OffsetRecords> RecordsOfAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation) =>
        (_connectorTopic ?? _workerOffsets).RecordsOfAsync(connector, offsets, cancellation);

    public ValueTask DisposeAsync() => _connectorTopic?.DisposeAsync() ?? ValueTask.CompletedTask;
}

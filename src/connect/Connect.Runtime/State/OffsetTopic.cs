using Microsoft.Extensions.Logging;
using Milena.Client;

namespace Milena.Connect.Runtime;

/// <summary>The offsets of sources in one topic. It is created, and read whole, when it is first needed.</summary>
/// <remarks>Offsets written in a transaction become visible when the transaction commits.</remarks>
internal sealed class OffsetTopic : ISourceOffsets, IAsyncDisposable
{
    private const int Partitions = 25;

    private readonly OffsetReplay _offsets = new();
    private readonly CompactedTopic _records;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lazy<Task> _opening;
    private readonly string _topic;

    /// <param name="changed">Called after offsets were applied.</param>
    public OffsetTopic(MilenaClient client, string topic, ILogger logger, Action? changed = null)
    {
        _topic = topic;
        _records = new CompactedTopic(client, topic, Partitions, _offsets.Apply, changed, logger);
        _opening = new Lazy<Task>(() => Task.Run(() => _records.OpenAsync(_stopping.Token)));
    }

    /// <inheritdoc cref="CompactedTopic.HasLostRecords"/>
    public bool HasLostRecords => _records.HasLostRecords;

    /// <summary>Retries for as long as the cluster does not respond.</summary>
    public Task OpenAsync(CancellationToken cancellation) => _opening.Value.WaitAsync(cancellation);

    public async ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(
        string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        return _offsets.Find(connector, partition);
    }

    public async Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        return [.. _offsets.ListOffsets(connector)];
    }

    public async Task WriteAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation)
    {
        var batch = await RecordsOfAsync(connector, offsets, cancellation);
        await _records.WriteAsync(batch.Records, cancellation);
    }

    public async ValueTask<OffsetRecords> RecordsOfAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation)
    {
        await OpenAsync(cancellation);
        return new OffsetRecords(
            _topic, [.. offsets.Select(offset => _offsets.CreateRecord(connector, offset.Key, offset.Value))]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        if (_opening.IsValueCreated)
        {
            await _opening.Value.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _records.DisposeAsync();
        _stopping.Dispose();
    }

    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation);
        await _records.CatchUpAsync(cancellation);
    }
}

using Milena.Client;
using Milena.SchemaRegistry.Migrations;

namespace Milena.SchemaRegistry.Keys;

/// <summary>
/// Stores the encryption keys in a separate topic. The log is opened on first use, and the topic is created when the
/// first key is written. Thread-safe.
/// </summary>
/// <remarks>
/// Keys cannot share the topic of the schemas. After a lost write race, every registry rewrites the affected record,
/// and a registry that does not know the record's kind would write a tombstone.
/// </remarks>
internal sealed class KeyLog(RegistryLog schemas, RegistryOptions options) : IAsyncDisposable
{
    private const string DayMs = "86400000";

    /// <summary>
    /// Makes compaction run daily. With the defaults, a small topic would not roll its first segment for a week, and
    /// deleted keys would stay on disk until enough other records were written.
    /// </summary>
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["cleanup.policy"] = "compact",
        ["segment.ms"] = DayMs,
        ["max.compaction.lag.ms"] = DayMs,
    };

    private readonly Lock _lock = new();
    private readonly DataKeyMarkMigration _markMigration = new(schemas);
    private RegistryLog? _log;
    private bool _isDisposed;

    private string Topic => $"{options.Topic}_keys";

    /// <summary>Never responds from memory, because another registry may have deleted a key.</summary>
    public async Task<KeyState> ReadAsync(CancellationToken cancellation)
    {
        var log = await GetOrOpenLogAsync(cancellation);
        var state = await log.ReadAsync(cancellation, neverFromMemory: true);
        _markMigration.QueueMarkIfMissing(state.Keys);
        return state.Keys;
    }

    /// <returns>The id of the topic's newest fork, such as that of a restore; null if it has none.</returns>
    public async Task<long?> FindNewestForkAsync(CancellationToken cancellation)
    {
        var client = await schemas.GetClientAsync(cancellation);
        var histories = await client.Admin.DescribeLogHistoriesAsync([Topic], cancellation);
        return histories[Topic].Forks.All.LastOrDefault()?.Id;
    }

    /// <summary>Writers would otherwise make new keys under the versions with which records are encrypted.</summary>
    /// <exception cref="Http.RejectedException">There were data keys, and their topic is missing or empty.</exception>
    public async Task RequireNotLostAsync(CancellationToken cancellation)
    {
        // The mark is written after the first key, so it is read first.
        var schemaState = await schemas.ReadAsync(cancellation);
        if (!schemaState.HasDataKeys)
        {
            return;
        }

        var log = await GetOrOpenLogAsync(cancellation);
        var keyState = await log.ReadAsync(cancellation, neverFromMemory: true);
        if (keyState.NextOffset == 0)
        {
            throw RegistryErrors.NotPermitted(
                $"The topic {Topic} has lost its encryption keys, and new keys would take their versions. Restore it. "
                    + "To go on without it, register the KEK with POST /dek-registry/v1/keks?force=true.");
        }
    }

    /// <inheritdoc cref="RegistryLog.WriteAsync"/>
    public async Task<T> WriteAsync<T>(
        Func<KeyState, WriteDecision<T>> decide, CancellationToken cancellation, bool needsWrittenState = false)
    {
        var log = await GetOrOpenLogAsync(cancellation);
        var result = await log.WriteAsync(state => decide(state.Keys), cancellation, needsWrittenState);
        if (DataKeyMark.IsMissing(log.State.Keys, schemas.State))
        {
            await schemas.WriteAsync(
                state => new WriteDecision<bool>(true, DataKeyMark.DecideWrite(state)), cancellation);
        }

        return result;
    }

    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _isDisposed = true;
        }

        return _log?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private async Task<RegistryLog> GetOrOpenLogAsync(CancellationToken cancellation)
    {
        var client = await schemas.GetClientAsync(cancellation);
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_log is null)
            {
                _log = new RegistryLog(
                    options with { Topic = Topic, TopicSettings = Settings }, schemas.Logger);
                _log.Open(client, createTopic: false);
            }

            return _log;
        }
    }
}

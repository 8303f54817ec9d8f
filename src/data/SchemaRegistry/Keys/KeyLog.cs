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
    private RegistryLog? _log;
    private bool _isDisposed;

    /// <summary>Never responds from memory, because another registry may have deleted a key.</summary>
    public async Task<KeyState> ReadAsync(CancellationToken cancellation)
    {
        var log = await GetOrOpenLogAsync(cancellation);
        var state = await log.ReadAsync(cancellation, neverFromMemory: true);
        return state.Keys;
    }

    /// <inheritdoc cref="RegistryLog.WriteAsync"/>
    public async Task<T> WriteAsync<T>(
        Func<KeyState, WriteDecision<T>> decide, CancellationToken cancellation, bool needsWrittenState = false)
    {
        var log = await GetOrOpenLogAsync(cancellation);
        return await log.WriteAsync(state => decide(state.Keys), cancellation, needsWrittenState);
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
                    options with { Topic = $"{options.Topic}_keys", TopicSettings = Settings }, schemas.Logger);
                _log.Open(client, createTopic: false);
            }

            return _log;
        }
    }
}

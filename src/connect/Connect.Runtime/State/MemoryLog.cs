using Milena.Client;

namespace Milena.Connect.Runtime;

/// <summary>The log of a standalone worker: it applies each record at once, and keeps none.</summary>
/// <param name="apply">Called for every record in order, by one thread at a time.</param>
/// <param name="changed">Called after records were applied.</param>
internal sealed class MemoryLog(Action<ConsumedRecord<string, byte[]>> apply, Action? changed) : IStateLog
{
    private readonly Lock _writeLock = new();
    private long _lastOffset;

    public Task OpenAsync(CancellationToken cancellation) => Task.CompletedTask;

    public Task CatchUpAsync(CancellationToken cancellation) => Task.CompletedTask;

    public Task<long> WriteAsync(IReadOnlyList<KeyValuePair<string, byte[]?>> records, CancellationToken cancellation)
    {
        lock (_writeLock)
        {
            foreach (var (key, value) in records)
            {
                _lastOffset++;
                apply(new ConsumedRecord<string, byte[]>("", 0, _lastOffset, default, key, value, []));
            }

            changed?.Invoke();
            return Task.FromResult(_lastOffset);
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

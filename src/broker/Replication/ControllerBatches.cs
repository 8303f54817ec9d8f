using Milena.Platform;

namespace Milena.Replication;

/// <summary>
/// Sends the replicas' items to the controller: many items per request, one request at a time, repeated until the controller responds.
/// </summary>
/// <param name="maxBatch">The maximum number of replicas in one request.</param>
/// <param name="maxBackoff">The longest pause between two attempts. The first pause is 100 ms, and each further one doubles.</param>
/// <remarks>Thread-safe. A request with an unknown outcome is sent again, so it must be harmless if the controller handles it twice.</remarks>
internal abstract class ControllerBatches<T>(Func<long?> brokerEpoch, int maxBatch, TimeSpan maxBackoff, TimeProvider time) : IDisposable
    where T : class
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly Dictionary<ReplicaId, T> _open = [];
    private bool _sending;

    public void Dispose() => _stopped.Cancel();

    /// <summary>Sends one request.</summary>
    /// <returns>False if any item has no response yet, for example because the whole request was rejected.</returns>
    protected abstract Task<bool> RequestAsync(IReadOnlyDictionary<ReplicaId, T> batch, long brokerEpoch, TimeSpan timeout);

    /// <summary>Logs that <paramref name="count"/> items still wait for the controller.</summary>
    protected abstract void Pending(int count, string reason);

    /// <returns>The replica's earlier item that this item replaces, if any.</returns>
    protected T? Put(ReplicaId id, T item)
    {
        T? replacedItem;
        lock (_gate)
        {
            replacedItem = _open.GetValueOrDefault(id);
            _open[id] = item;
            if (_sending || _stopped.IsCancellationRequested)
            {
                return replacedItem;
            }

            _sending = true;
        }

        _ = SupervisedLoop.Restarts((error, _) => Pending(_open.Count, error.Message)).Start(SendAllAsync, _stopped.Token);
        return replacedItem;
    }

    protected T? Find(ReplicaId id)
    {
        lock (_gate)
        {
            return _open.GetValueOrDefault(id);
        }
    }

    protected T? Remove(ReplicaId id)
    {
        lock (_gate)
        {
            return _open.Remove(id, out var item) ? item : null;
        }
    }

    /// <summary>Removes an item that has its response. A newer item that has replaced it meanwhile stays.</summary>
    protected void Close(ReplicaId id, T item)
    {
        lock (_gate)
        {
            if (_open.TryGetValue(id, out var pendingItem) && ReferenceEquals(pendingItem, item))
            {
                _open.Remove(id);
            }
        }
    }

    private async Task SendAllAsync()
    {
        var pause = MinBackoff;
        while (TakeOpen() is { } batch)
        {
            var responded = false;
            try
            {
                if (brokerEpoch() is { } epoch)
                {
                    responded = await RequestAsync(batch, epoch, Timeout).ConfigureAwait(false);
                }
            }
            catch (Exception e)
            {
                // After any failure (no controller, a timeout, a lost connection) all items stay pending and are sent again.
                Pending(batch.Count, e.Message);
            }

            if (responded)
            {
                pause = MinBackoff;
                continue;
            }

            await Task.Delay(pause, time, _stopped.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = pause * 2 < maxBackoff ? pause * 2 : maxBackoff;
        }
    }

    private Dictionary<ReplicaId, T>? TakeOpen()
    {
        lock (_gate)
        {
            if (_open.Count == 0 || _stopped.IsCancellationRequested)
            {
                _sending = false;
                return null;
            }

            return new(_open.Take(maxBatch));
        }
    }
}

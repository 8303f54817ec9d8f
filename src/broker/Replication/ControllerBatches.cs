using Milena.Platform;

namespace Milena.Replication;

/// <summary>
/// Sends the replicas' items to the controller: many items per request, one request at a time, repeated until the
/// controller responds.
/// </summary>
/// <param name="maxBatch">The maximum number of replicas in one request.</param>
/// <param name="maxBackoff">
/// The longest pause between two attempts, unless the outage is long. The first pause is 100 ms, and each further one
/// doubles.
/// </param>
/// <remarks>
/// Thread-safe. A request with an unknown outcome is sent again, so it must be harmless if the controller handles it
/// twice.
/// </remarks>
internal abstract class ControllerBatches<T>(
    Func<long?> brokerEpoch, int maxBatch, TimeSpan maxBackoff, TimeProvider time) : IDisposable
    where T : class
{
    /// <summary>A failover ends within these attempts. After them, the cluster may be overloaded.</summary>
    private const int QuickAttempts = 40;

    private static readonly TimeSpan LongOutageBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly Dictionary<ReplicaId, T> _pendingItems = [];
    private bool _isSending;

    public void Dispose() => _stopped.Cancel();

    /// <summary>Sends one request.</summary>
    /// <returns>False if any item has no response yet, for example because the whole request was rejected.</returns>
    protected abstract Task<bool> RequestAsync(
        IReadOnlyDictionary<ReplicaId, T> batch, long brokerEpoch, TimeSpan timeout);

    /// <summary>Logs that <paramref name="count"/> items still wait for the controller.</summary>
    protected abstract void Pending(int count, string reason);

    /// <returns>The replica's earlier item that this item replaces, if any.</returns>
    protected T? EnqueueItem(ReplicaId id, T item)
    {
        T? replacedItem;
        lock (_gate)
        {
            replacedItem = _pendingItems.GetValueOrDefault(id);
            _pendingItems[id] = item;
            if (_isSending || _stopped.IsCancellationRequested)
            {
                return replacedItem;
            }

            _isSending = true;
        }

        _ = SupervisedLoop.Restarts((error, _) => Pending(_pendingItems.Count, error.Message))
            .Start(SendAllAsync, _stopped.Token);
        return replacedItem;
    }

    protected T? FindPending(ReplicaId id)
    {
        lock (_gate)
        {
            return _pendingItems.GetValueOrDefault(id);
        }
    }

    protected T? RemovePending(ReplicaId id)
    {
        lock (_gate)
        {
            return _pendingItems.Remove(id, out var item) ? item : null;
        }
    }

    /// <summary>Removes an item that has its response. A newer item that has replaced it meanwhile stays.</summary>
    protected void RemoveAnswered(ReplicaId id, T item)
    {
        lock (_gate)
        {
            if (_pendingItems.TryGetValue(id, out var pendingItem) && ReferenceEquals(pendingItem, item))
            {
                _pendingItems.Remove(id);
            }
        }
    }

    private async Task SendAllAsync()
    {
        var failures = 0L;
        while (GetNextBatchOrStopSending() is { } batch)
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
                // After any failure (no controller, a timeout, a lost connection) all items stay pending and are sent
                // again.
                Pending(batch.Count, e.Message);
            }

            if (responded)
            {
                failures = 0;
                continue;
            }

            await Task.Delay(ChooseBackoff(failures), time, _stopped.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            failures++;
        }
    }

    private TimeSpan ChooseBackoff(long earlierFailures)
    {
        if (earlierFailures >= QuickAttempts)
        {
            return maxBackoff > LongOutageBackoff ? maxBackoff : LongOutageBackoff;
        }

        return new Backoff(MinBackoff, maxBackoff).GetDelay(earlierFailures + 1);
    }

    private Dictionary<ReplicaId, T>? GetNextBatchOrStopSending()
    {
        lock (_gate)
        {
            if (_pendingItems.Count == 0 || _stopped.IsCancellationRequested)
            {
                _isSending = false;
                return null;
            }

            return new(_pendingItems.Take(maxBatch));
        }
    }
}

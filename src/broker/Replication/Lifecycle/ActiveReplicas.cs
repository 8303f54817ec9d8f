using System.Collections.Concurrent;

namespace Milena.Replication;

/// <summary>
/// The replicas that have changed since the last check for due flushes, so that the check never visits idle ones.
/// </summary>
/// <remarks>Any thread may add, but only one thread may take. A replica is queued at most once.</remarks>
internal sealed class ActiveReplicas
{
    private readonly ConcurrentQueue<Replica> _queue = new();

    public void Add(Replica replica)
    {
        var wasActive = replica.ExchangeActive(true);
        if (!wasActive)
        {
            _queue.Enqueue(replica);
        }
    }

    /// <summary>Dequeues the queued replicas. Those added during the enumeration stay for the next call.</summary>
    public IEnumerable<Replica> Take()
    {
        for (var remaining = _queue.Count; remaining > 0 && _queue.TryDequeue(out var replica); remaining--)
        {
            replica.ExchangeActive(false);
            yield return replica;
        }
    }
}

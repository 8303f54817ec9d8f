using System.Collections.Concurrent;

namespace Milena.Threading;

/// <summary>
/// Passes work to a thread pool in order, and keeps all but a few waiting items out of the pool's own queue.
/// Thread-safe.
/// </summary>
/// <remarks>
/// One failover wakes tens of thousands of replicas. The quorum's heartbeats use the same pool, and would time out if
/// queued behind them. Running items do not count against the limit, so a blocked item does not delay the others.
/// </remarks>
public sealed class FairWorkQueue(Action<IThreadPoolWorkItem> queueInPool) : IThreadPoolWorkItem
{
    public const int MaxInPool = 32;

    private readonly ConcurrentQueue<IThreadPoolWorkItem> _work = new();
    private int _waitingCount;

    public void Queue(IThreadPoolWorkItem work)
    {
        _work.Enqueue(work);
        var waitingCount = Interlocked.Increment(ref _waitingCount);
        if (waitingCount <= MaxInPool)
        {
            queueInPool(this);
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        // Pass this place in the pool's queue on to an item that has none, before running work that may block.
        var waitingCount = Interlocked.Decrement(ref _waitingCount);
        if (waitingCount >= MaxInPool)
        {
            queueInPool(this);
        }

        if (_work.TryDequeue(out var work))
        {
            work.Execute();
        }
    }
}

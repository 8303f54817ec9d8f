using System.Runtime.CompilerServices;

namespace Milena.RestProxy.Records;

/// <summary>
/// An awaitable that groups concurrent requests into rounds, so that their records share batches. Thread-safe.
/// </summary>
/// <remarks>
/// Otherwise, a producer without linger would send each record in its own batch, before the next request is read, and
/// a batch costs more than an HTTP request. A round is one thread pool work item. It is queued behind the pending work,
/// and then resumes, one after the other, all requests that started waiting in the meantime. On an idle node this adds
/// no delay. Each open request waits at most once, which limits the size of a round.
/// </remarks>
internal sealed class SendRounds : INotifyCompletion, IThreadPoolWorkItem
{
    private readonly Lock _lock = new();
    private List<Action> _waiting = [];

    public bool IsCompleted => false;

    public SendRounds GetAwaiter() => this;

    /// <summary>Needed for <c>await</c>. A round has no result.</summary>
    public void GetResult()
    {
    }

    public void OnCompleted(Action continuation)
    {
        lock (_lock)
        {
            _waiting.Add(continuation);
            var isRoundQueued = _waiting.Count > 1;
            if (isRoundQueued)
            {
                return;
            }
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    public void Execute()
    {
        List<Action> round;
        lock (_lock)
        {
            round = _waiting;
            _waiting = new List<Action>(round.Count);
        }

        round.ForEach(continuation => continuation());
    }
}

using System.Runtime.CompilerServices;

namespace Milena.RestProxy.Records;

/// <summary>
/// An awaitable that groups concurrent requests into rounds, so that their records share batches. Thread-safe.
/// </summary>
/// <remarks>
/// A producer without linger sends a record before the next request is read, and a batch costs more than a request.
/// A round is queued behind the thread pool's pending work, and then resumes its requests one after the other.
/// On an idle node that adds no delay. Each open request waits at most once, which bounds the size of a round.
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

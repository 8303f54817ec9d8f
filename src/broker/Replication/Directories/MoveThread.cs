using Milena.Storage;

namespace Milena.Replication;

/// <summary>A thread that runs the steps of the moves assigned to it, one at a time.</summary>
internal sealed class MoveThread(IThreadFactory threads, int number) : IDisposable
{
    private readonly IWorkThread _thread = threads.StartWorkThread($"milena.move-{number}");
    private int _moves;

    /// <summary>The number of unfinished moves assigned to this thread.</summary>
    public int Moves => Volatile.Read(ref _moves);

    public void OnMoveStarted() => Interlocked.Increment(ref _moves);

    public void OnMoveEnded() => Interlocked.Decrement(ref _moves);

    /// <returns>False if the node is stopping: the action is not run.</returns>
    public bool Enqueue(Action action) => _thread.Enqueue(action);

    /// <summary>Waits until the queued actions have run.</summary>
    public void Dispose() => _thread.Dispose();
}

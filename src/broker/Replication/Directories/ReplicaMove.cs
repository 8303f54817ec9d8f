using Milena.Storage;

namespace Milena.Replication;

/// <summary>The move of a replica from its log directory to another directory of the same broker.</summary>
/// <param name="thread">Runs all disk operations of the move, so that they never overlap.</param>
internal sealed class ReplicaMove(Replica replica, LogDirectory target, MoveThread thread)
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isTargetReported;
    private volatile bool _isCancelled;

    public Replica Replica => replica;

    public LogDirectory Target => target;

    public MoveThread Thread => thread;

    /// <summary>
    /// True once the new directory is being reported to the controller. The controller records the move first; the logs
    /// are swapped afterwards.
    /// </summary>
    public bool IsTargetReported
    {
        get => _isTargetReported;
        set => _isTargetReported = value;
    }

    public bool IsCancelled => _isCancelled;

    /// <summary>Completes when the replica has moved, or when an abandoned move is cleaned up.</summary>
    public Task Ended => _ended.Task;

    public void Cancel() => _isCancelled = true;

    public void End()
    {
        if (_ended.TrySetResult())
        {
            thread.OnMoveEnded();
        }
    }
}

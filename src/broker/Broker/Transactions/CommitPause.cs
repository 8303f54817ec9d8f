namespace Milena.Broker.Transactions;

/// <summary>
/// Holds back the ends of the transactions that this broker coordinates, so that a backup can read the offsets of all
/// partitions and groups between two commits. Thread-safe.
/// </summary>
/// <remarks>
/// A pause ends by itself, and cannot be extended. It promises nothing: the backup checks that no transaction ended.
/// </remarks>
public sealed class CommitPause(TimeProvider time)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _release;
    private volatile Task _pause = Task.CompletedTask;

    /// <summary>Completes when transactions may end.</summary>
    public Task Ended => _pause;

    public void Begin(TimeSpan duration)
    {
        lock (_gate)
        {
            if (_pause.IsCompleted)
            {
                _release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _pause = Task.WhenAny(_release.Task, Task.Delay(duration, time));
            }
        }
    }

    public void End()
    {
        lock (_gate)
        {
            _release?.TrySetResult();
            _pause = Task.CompletedTask;
        }
    }
}

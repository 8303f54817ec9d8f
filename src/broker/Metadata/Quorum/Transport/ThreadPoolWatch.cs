namespace Milena.Metadata.Quorum;

/// <summary>
/// Silences a node in the quorum while its thread pool makes no progress at all. Such a node serves no client, so the
/// others must fence it, or elect another leader.
/// </summary>
/// <param name="readProgress">The numbers of work items that the pool has completed, and that wait in it.</param>
internal sealed class ThreadPoolWatch(TimeProvider time, Func<(long Completed, long Pending)> readProgress)
{
    /// <summary>Shorter than the time after which nodes restart whose leader does not respond over Akka.</summary>
    public static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private long _completed = -1;
    private long _progressAt;

    public static ThreadPoolWatch Shared { get; } =
        new(TimeProvider.System, () => (ThreadPool.CompletedWorkItemCount, ThreadPool.PendingWorkItemCount));

    public bool IsStuck()
    {
        var (completed, pending) = readProgress();
        lock (_gate)
        {
            if (completed != _completed || pending == 0)
            {
                _completed = completed;
                _progressAt = time.GetTimestamp();
            }

            return time.GetElapsedTime(_progressAt) > StuckAfter;
        }
    }

    /// <summary>Completes at once, unless the pool is stuck. It then completes when the pool runs work again.</summary>
    public Task WaitWhileStuckAsync(CancellationToken cancellation) => IsStuck()
        ? QuorumThreads.WaitAsync(Task.Run(() => true, CancellationToken.None), cancellation)
        : Task.CompletedTask;
}

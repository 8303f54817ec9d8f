namespace Milena.Replication;

/// <summary>
/// The requests that wait until this broker leads a partition. A new leader wakes only those of its own partition.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class LeaderWaiters(Func<Guid, int, bool> isLeading)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(Guid TopicId, int Partition), List<TaskCompletionSource>> _waiting = [];

    /// <returns>False if the wait was cancelled first.</returns>
    public async Task<bool> WaitAsync((Guid TopicId, int Partition) partition, CancellationToken cancellationToken)
    {
        var becameLeader = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (isLeading(partition.TopicId, partition.Partition))
            {
                return true;
            }

            _waiting.TryAdd(partition, []);
            _waiting[partition].Add(becameLeader);
        }

        await becameLeader.Task.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            var waiters = _waiting[partition];
            waiters.Remove(becameLeader);
            if (waiters.Count == 0)
            {
                _waiting.Remove(partition);
            }
        }

        return becameLeader.Task.IsCompleted;
    }

    /// <summary>Call it once requests can see that this broker leads the partition.</summary>
    public void Wake((Guid TopicId, int Partition) partition)
    {
        lock (_gate)
        {
            if (_waiting.TryGetValue(partition, out var waiters))
            {
                waiters.ForEach(waiter => waiter.TrySetResult());
            }
        }
    }
}

using Milena.Model;

namespace Milena.Broker.Producing;

/// <summary>
/// Queues a partition's batches in arrival order while the local replica is becoming leader, or while an earlier batch
/// waits for schemas or for transaction verification.
/// </summary>
/// <remarks>
/// Clients learn of a new leader from the metadata slightly before its replica has taken over. A producer that is
/// refused in that moment waits for up to a second before it retries, and may resend its in-flight batches out of
/// order.
/// </remarks>
public sealed class WaitingBatches(BrokerContext broker)
{
    /// <summary>
    /// The maximum wait for leadership. It is short because it delays all later responses on the connection.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<Key, Queue> _queues = [];

    // Read without the lock, for every batch: most of the time there is no queue.
    private volatile bool _hasQueues;

    /// <summary>
    /// The key of a queue: a partition, or one producer in a partition if only its transaction must be verified.
    /// </summary>
    /// <param name="ProducerId">-1 for all producers.</param>
    public readonly record struct Key(Guid TopicId, int Partition, long ProducerId = -1);

    private sealed class Queue(Task last)
    {
        public Task Last { get; set; } = last;

        public int Length { get; set; }
    }

    /// <summary>Whether a batch has to wait.</summary>
    /// <param name="error">The result of the leader lookup; None if this broker leads the partition.</param>
    public bool MustWait(in Key partition, ErrorCode error)
    {
        if (error == ErrorCode.NotLeaderOrFollower && broker.IsAboutToLead(partition.TopicId, partition.Partition))
        {
            return true;
        }

        if (!_hasQueues)
        {
            return false;
        }

        lock (_gate)
        {
            return _queues.ContainsKey(partition);
        }
    }

    /// <summary>
    /// Runs an action once this broker leads the partition, or the wait for that is over, and when all earlier actions
    /// of the partition have ended.
    /// </summary>
    public Task<T> RunAsync<T>(Key partition, Func<ValueTask<T>> action)
    {
        lock (_gate)
        {
            if (!_queues.TryGetValue(partition, out var queue))
            {
                queue = new Queue(WaitForLeadershipAsync(partition));
                _queues.Add(partition, queue);
                _hasQueues = true;
            }

            queue.Length++;
            var turn = RunInTurnAsync(partition, queue, queue.Last, action);
            queue.Last = turn;
            return turn;
        }
    }

    private Task WaitForLeadershipAsync(Key partition)
    {
        // The wait sets a timer, and most queues are for the transactions of a running leader.
        var replicas = broker.Replicas.Directory;
        if (replicas.IsLeading(partition.TopicId, partition.Partition))
        {
            return Task.CompletedTask;
        }

        return replicas.WhenLeadingAsync([(partition.TopicId, partition.Partition)], MaxWait, broker.Time);
    }

    private async Task<T> RunInTurnAsync<T>(Key partition, Queue queue, Task previous, Func<ValueTask<T>> action)
    {
        // Always yield: the caller holds the lock, so the action must not run yet. The failure of an earlier action
        // goes to that action's caller. Stay on the connection's event loop, because every transaction passes here.
        await previous.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing
            | ConfigureAwaitOptions.ForceYielding
            | ConfigureAwaitOptions.ContinueOnCapturedContext);
        try
        {
            return await action();
        }
        finally
        {
            lock (_gate)
            {
                queue.Length--;
                if (queue.Length == 0)
                {
                    _queues.Remove(partition);
                    _hasQueues = _queues.Count > 0;
                }
            }
        }
    }
}

using Milena.Replication;

namespace Milena.Broker.Fetching;

/// <summary>The partitions of a follower's session that may have changed, in the order of their changes.</summary>
/// <remarks>
/// A follower follows thousands of partitions, most of them idle, and fetches thousands of times a second. The cost of
/// a fetch must therefore depend on the changes since the last one, not on the number of partitions. Thread-safe.
/// </remarks>
/// <param name="gathering">Decides how long the session's fetches wait for more records.</param>
public sealed class ReadyPartitions(FetchLinger gathering)
{
    // Lock order: _watchGate, then the lock of a replica's waiters, then _gate. No thread takes them in the opposite
    // order.
    private readonly Lock _gate = new();
    private readonly Lock _watchGate = new();
    private readonly Queue<FetchPartitionState> _ready = new();
    private bool _ended;

    public FetchLinger Linger => gathering;

    /// <summary>Woken when a partition changes between two reads.</summary>
    public FetchWait Changed { get; } = new();

    /// <summary>Marks a partition for the next read, without waking a waiting fetch.</summary>
    public void Add(FetchPartitionState partition)
    {
        lock (_gate)
        {
            if (partition is { IsReady: false, IsForgotten: false })
            {
                partition.IsReady = true;
                _ready.Enqueue(partition);
            }
        }
    }

    /// <summary>
    /// Marks the partition as ready whenever the replica changes from now on. Call this before reading the partition.
    /// </summary>
    public void Watch(FetchPartitionState partition, Replica replica)
    {
        if (ReferenceEquals(partition.Watch?.Replica, replica))
        {
            return;
        }

        lock (_watchGate)
        {
            if (_ended || partition.IsForgotten)
            {
                return;
            }

            partition.Watch?.Dispose();
            partition.Watch = new PartitionWatcher(partition, this, replica);
        }
    }

    /// <summary>
    /// Removes a partition from the session. If it is added again it gets a new state, and nothing may be served for
    /// the old one.
    /// </summary>
    public void Forget(FetchPartitionState partition)
    {
        lock (_watchGate)
        {
            lock (_gate)
            {
                partition.IsForgotten = true;
            }

            partition.Watch?.Dispose();
        }
    }

    /// <summary>Ends the session. A fetch that is still running gets no more notifications.</summary>
    public void End(IEnumerable<FetchPartitionState> partitions)
    {
        lock (_watchGate)
        {
            _ended = true;
            foreach (var partition in partitions)
            {
                partition.Watch?.Dispose();
            }
        }
    }

    /// <summary>Takes all ready partitions. A later change makes a partition ready again.</summary>
    public void TakeInto(ICollection<FetchPartitionState> partitions)
    {
        lock (_gate)
        {
            while (_ready.TryDequeue(out var partition))
            {
                partition.IsReady = false;
                if (!partition.IsForgotten)
                {
                    partitions.Add(partition);
                }
            }
        }
    }
}

/// <summary>Makes a partition of a follower's session ready when its replica has something new.</summary>
public sealed class PartitionWatcher : IFetchWaiter, IDisposable
{
    private readonly FetchPartitionState _partition;
    private readonly ReadyPartitions _ready;

    public PartitionWatcher(FetchPartitionState partition, ReadyPartitions ready, Replica replica)
    {
        _partition = partition;
        _ready = ready;
        Replica = replica;
        replica.Waiters.Add(this);
        replica.AppendWaiters.Add(this);
    }

    /// <summary>The watched replica. A partition may get another replica later.</summary>
    public Replica Replica { get; }

    public void Wake()
    {
        _ready.Add(_partition);
        _ready.Changed.Wake();
    }

    public void Dispose()
    {
        Replica.Waiters.Remove(this);
        Replica.AppendWaiters.Remove(this);
    }
}

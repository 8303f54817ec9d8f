using Milena.Replication;

namespace Milena.Broker.Fetching;

/// <summary>
/// The partitions that one fetch reads, and the signal to read them again. Disposed when the fetch is served.
/// </summary>
internal interface IFetchScope : IDisposable
{
    IReadOnlyCollection<FetchPartitionState> Partitions { get; }

    /// <summary>Call this before each read. Changes from then on wake the next wait.</summary>
    void BeginRead();

    /// <summary>Call this before the first wait, and before the read that precedes it.</summary>
    void Subscribe();

    FetchWait Changed { get; }
}

/// <summary>The scope of a fetch that reads every partition of its request or session, as a consumer's does.</summary>
internal sealed class NamedPartitions(
    IReadOnlyList<FetchPartitionState> partitions, FetchReader reader, FetchLimits limits) : IFetchScope
{
    private IReadOnlyList<Replica> _replicas = [];

    // Created lazily, because most fetches find records at once.
    private FetchWait? _changed;

    public IReadOnlyCollection<FetchPartitionState> Partitions => partitions;

    public FetchWait Changed => _changed ??= new FetchWait();

    public void BeginRead() => _changed?.Rearm();

    public void Subscribe()
    {
        _replicas = reader.GetReadableReplicas(partitions, limits);
        foreach (var replica in _replicas)
        {
            replica.Waiters.Add(Changed);
            if (limits.Follower is not null)
            {
                replica.AppendWaiters.Add(Changed);
            }
        }
    }

    public void Dispose()
    {
        foreach (var replica in _replicas)
        {
            replica.Waiters.Remove(Changed);
            if (limits.Follower is not null)
            {
                replica.AppendWaiters.Remove(Changed);
            }
        }
    }
}

/// <summary>
/// The scope of a fetch in a follower's session. It reads only the partitions that the request lists, and those that
/// have changed since the previous fetch.
/// </summary>
internal sealed class ChangedPartitions(ReadyPartitions ready) : IFetchScope
{
    // A set, so that a partition that changes repeatedly is read once.
    private readonly HashSet<FetchPartitionState> _partitions = [];

    public IReadOnlyCollection<FetchPartitionState> Partitions => _partitions;

    public FetchWait Changed => ready.Changed;

    public void BeginRead()
    {
        Changed.Rearm();
        ready.TakeInto(_partitions);
    }

    public void Subscribe()
    {
        // The session stays subscribed between fetches.
    }

    public void Dispose()
    {
        // Requeue the partitions that must be read again. Those that just returned records go last, so that a lagging
        // partition does not starve the others.
        foreach (var partition in _partitions.Where(partition => !partition.IsSettled)
            .OrderBy(partition => partition.IsServed))
        {
            ready.Add(partition);
        }
    }
}

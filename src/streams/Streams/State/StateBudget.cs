namespace Milena.Streams;

/// <summary>State in memory that any thread may move to the disk.</summary>
internal interface ISpillable
{
    /// <summary>The memory that spilling would free. Read without a lock, so it may be out of date.</summary>
    long SpillableBytes { get; }

    /// <summary>Spills until the memory is no longer full. Does nothing if the state is in use right now.</summary>
    /// <remarks>It does not throw: an error belongs to the owner of the state.</remarks>
    void TrySpill();
}

/// <summary>Counts the memory of all stores that share it, and decides which of them spills. Thread-safe.</summary>
internal sealed class StateBudget(long maxBytes)
{
    private const int MinShares = 32;

    /// <summary>The holders that have or restore entries. The array is replaced, never changed.</summary>
    private volatile ISpillable[] _holders = [];
    private readonly Lock _holdersLock = new();
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public bool IsFull => Bytes > maxBytes;

    /// <summary>
    /// The smallest amount of memory that is worth writing to disk. A holder may keep twice as much however full the
    /// memory is, so it shrinks as holders are added.
    /// </summary>
    public long MinSpillBytes => maxBytes / Math.Max(MinShares, 4 * _holders.Length);

    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    public void AddHolder(ISpillable holder)
    {
        lock (_holdersLock)
        {
            _holders = [.. _holders, holder];
        }
    }

    public void RemoveHolder(ISpillable holder)
    {
        lock (_holdersLock)
        {
            _holders = Array.FindAll(_holders, other => other != holder);
        }
    }

    /// <summary>
    /// Spills the largest holder, if it has far more than the caller. Otherwise a store that has filled the memory and
    /// become idle would keep it, while the busy ones went to the disk for nearly every record.
    /// </summary>
    public void SpillLargerHolder(long ownBytes)
    {
        var largest = _holders.MaxBy(holder => holder.SpillableBytes);
        if (largest is not null && largest.SpillableBytes > 2 * ownBytes)
        {
            largest.TrySpill();
        }
    }
}

internal static class SpillLocks
{
    /// <summary>
    /// Runs an action under another store's lock, unless that would have to wait: two stores that wait for each other
    /// would deadlock. A lock that the calling thread holds guards a change that is half done, so it counts as taken.
    /// </summary>
    public static void RunIfIdle(this Lock storeLock, Action spill)
    {
        if (storeLock.IsHeldByCurrentThread || !storeLock.TryEnter())
        {
            return;
        }

        try
        {
            spill();
        }
        finally
        {
            storeLock.Exit();
        }
    }
}

using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>A partition, identified by both topic id and topic name.</summary>
internal readonly record struct SharePartitionKey(Guid TopicId, TopicPartition Partition)
{
    /// <summary>Leaves the name out, because keys are hashed for every record.</summary>
    public override int GetHashCode() => HashCode.Combine(TopicId, Partition.Partition);
}

/// <summary>
/// One partition's data in a share fetch response: whole batches, and the offset ranges in them that this consumer has
/// acquired.
/// </summary>
/// <param name="locks">The locks of the acquired offsets, in order.</param>
internal sealed class AcquiredRecords(
    List<RecordLock> locks, ReadOnlyMemory<byte> batches, bool checkCrcs, Action release)
{
    private int _index;

    public FetchedRecords Records { get; } = new(
        PartitionPosition.At(locks[0].Partition.Partition, new CommittedOffset(locks[0].Offset)),
        batches,
        locks[0].Offset,
        aborted: null,
        checkCrcs,
        release);

    /// <summary>The lock that <see cref="TryAdvanceToAcquired"/> has found.</summary>
    public RecordLock Current => locks[_index];

    public bool IsExhausted => Records.NextOffset > locks[^1].Offset;

    /// <summary>
    /// Advances to a record's offset, and returns whether this consumer has acquired it. Acquired offsets that are
    /// passed on the way have no record. They are acknowledged as gaps, or the broker would deliver them again.
    /// </summary>
    public bool TryAdvanceToAcquired(long offset)
    {
        for (; _index < locks.Count && Current.Offset < offset; _index++)
        {
            Current.Owner.Acknowledge(Current, ShareAckType.Gap);
        }

        return _index < locks.Count && Current.Offset == offset;
    }

    /// <summary>Takes the lock of the record that was just read.</summary>
    public RecordLock TakeCurrent() => locks[_index++];

    /// <summary>Call it when all records have been read.</summary>
    public void FinishReading()
    {
        // Acknowledges the rest of the acquired offsets as gaps.
        TryAdvanceToAcquired(long.MaxValue);
        Records.Release();
    }

    /// <summary>Abandons the unread records. They return to the group when their locks expire.</summary>
    public void Drop()
    {
        locks[0].Owner.LoseLocks(locks.Skip(_index));
        Records.Release();
    }
}

/// <summary>The memory of one response, which goes back to the pool when the last partition in it is read.</summary>
internal sealed class SharedFetchResponse(Answer<ShareFetchResponse> response)
{
    private int _referenceCount = 1;

    public ShareFetchResponse Message => response.Message;

    public void AddReference() => Interlocked.Increment(ref _referenceCount);

    public void Release()
    {
        if (Interlocked.Decrement(ref _referenceCount) == 0)
        {
            response.Dispose();
        }
    }
}

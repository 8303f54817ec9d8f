using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>A partition, identified by both topic id and topic name.</summary>
internal readonly record struct SharePartitionKey(Guid TopicId, TopicPartition Partition);

/// <summary>
/// One partition's data in a share fetch response: whole batches, and the offset ranges in them that this consumer has
/// acquired.
/// </summary>
internal sealed class AcquiredRecords
{
    private readonly ShareLane _lane;
    private readonly IReadOnlyList<ShareFetchResponse.AcquiredRecordsStruct> _ranges;
    private readonly long _expiresAt;
    private int _rangeIndex;
    private long _nextOffset;

    /// <param name="lastsUntil">
    /// The timestamp at which the acquisition locks expire, and the broker gives the records to other consumers.
    /// </param>
    public AcquiredRecords(
        ShareLane lane,
        SharePartitionKey partition,
        ShareFetchResponse.PartitionData data,
        long lastsUntil,
        bool checkCrcs,
        Action release)
    {
        _lane = lane;
        Partition = partition;
        _ranges = data.AcquiredRecords;
        _expiresAt = lastsUntil;
        Session = lane.Session;
        _nextOffset = _ranges[0].FirstOffset;
        Records = new FetchedRecords(
            PartitionPosition.At(partition.Partition, new CommittedOffset(_nextOffset)),
            data.Records.Memory,
            _nextOffset,
            aborted: null,
            checkCrcs,
            release);
    }

    public SharePartitionKey Partition { get; }

    public FetchedRecords Records { get; }

    /// <summary>The share session in which the records were acquired. When it ends, they return to the group.</summary>
    public int Session { get; }

    public bool IsExpired(TimeProvider time) => Session != _lane.Session || time.GetTimestamp() >= _expiresAt;

    /// <summary>
    /// Advances to a record's offset, and returns whether this consumer has acquired it. Acquired offsets that are
    /// passed on the way have no record, and are acknowledged as gaps.
    /// </summary>
    public bool TryAdvanceToAcquired(long offset, out int deliveryCount)
    {
        deliveryCount = 0;
        while (_rangeIndex < _ranges.Count && _ranges[_rangeIndex].LastOffset < offset)
        {
            AcknowledgeGapBefore(_ranges[_rangeIndex].LastOffset + 1);
            _rangeIndex++;
            _nextOffset = _rangeIndex < _ranges.Count ? _ranges[_rangeIndex].FirstOffset : long.MaxValue;
        }

        if (_rangeIndex == _ranges.Count || offset < _ranges[_rangeIndex].FirstOffset)
        {
            return false;
        }

        AcknowledgeGapBefore(offset);
        _nextOffset = offset + 1;
        deliveryCount = _ranges[_rangeIndex].DeliveryCount;
        return true;
    }

    public void Acknowledge(long offset, Acknowledgement how) =>
        _lane.QueueAcknowledgement(this, offset, offset, (sbyte)how);

    public Task<ErrorCode> RenewAsync(long offset) => _lane.RenewAsync(this, offset);

    /// <summary>Call it when all records have been read.</summary>
    public void FinishReading()
    {
        // Acknowledges the rest of the acquired ranges as gaps.
        TryAdvanceToAcquired(long.MaxValue, out _);
        Drop();
    }

    /// <summary>Abandons the unread records. They return to the group when their locks expire.</summary>
    public void Drop()
    {
        Records.Release();
        _lane.OnFetchReleased();
    }

    /// <summary>
    /// Acknowledges offsets without records as gaps. Otherwise the broker would deliver them again and again.
    /// </summary>
    private void AcknowledgeGapBefore(long offset)
    {
        if (_nextOffset < offset)
        {
            _lane.QueueAcknowledgement(this, _nextOffset, offset - 1, ShareLane.GapAckType);
        }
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

using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>A partition, identified by both topic id and topic name.</summary>
internal readonly record struct SharePartitionKey(Guid TopicId, TopicPartition Partition);

/// <summary>One partition's data in a share fetch response: whole batches, and the offset ranges in them that this consumer has acquired.</summary>
internal sealed class AcquiredRecords
{
    private readonly ShareLane _lane;
    private readonly IReadOnlyList<ShareFetchResponse.AcquiredRecordsStruct> _ranges;
    private readonly long _expiresAt;
    private int _range;
    private long _next;

    /// <param name="lastsUntil">The timestamp at which the acquisition locks expire, and the broker gives the records to other consumers.</param>
    public AcquiredRecords(
        ShareLane lane, SharePartitionKey partition, ShareFetchResponse.PartitionData data, long lastsUntil, bool checkCrcs, Action release)
    {
        _lane = lane;
        Partition = partition;
        _ranges = data.AcquiredRecords;
        _expiresAt = lastsUntil;
        Session = lane.Session;
        _next = _ranges[0].FirstOffset;
        Records = new FetchedRecords(
            PartitionPosition.At(partition.Partition, new CommittedOffset(_next)), data.Records.Memory, _next, aborted: null, checkCrcs, release);
    }

    public SharePartitionKey Partition { get; }

    public FetchedRecords Records { get; }

    /// <summary>The share session in which the records were acquired. When it ends, they return to the group.</summary>
    public int Session { get; }

    public bool IsOver(TimeProvider time) => Session != _lane.Session || time.GetTimestamp() >= _expiresAt;

    /// <summary>Whether this consumer has acquired a record, and its delivery count. Acknowledges skipped acquired offsets as gaps.</summary>
    public bool IsOwn(long offset, out int deliveryCount)
    {
        deliveryCount = 0;
        while (_range < _ranges.Count && _ranges[_range].LastOffset < offset)
        {
            PassOver(_ranges[_range].LastOffset + 1);
            _range++;
            _next = _range < _ranges.Count ? _ranges[_range].FirstOffset : long.MaxValue;
        }

        if (_range == _ranges.Count || offset < _ranges[_range].FirstOffset)
        {
            return false;
        }

        PassOver(offset);
        _next = offset + 1;
        deliveryCount = _ranges[_range].DeliveryCount;
        return true;
    }

    public void Respond(long offset, Acknowledgement how) => _lane.Respond(this, offset, offset, (sbyte)how);

    public Task<ErrorCode> RenewAsync(long offset) => _lane.RenewAsync(this, offset);

    /// <summary>Call it when all records have been read.</summary>
    public void Leave()
    {
        // Acknowledges the rest of the acquired ranges as gaps.
        IsOwn(long.MaxValue, out _);
        Drop();
    }

    /// <summary>Abandons the unread records. They return to the group when their locks expire.</summary>
    public void Drop()
    {
        Records.Release();
        _lane.Left();
    }

    /// <summary>Acknowledges offsets without records as gaps. Otherwise the broker would deliver them again and again.</summary>
    private void PassOver(long offset)
    {
        if (_next < offset)
        {
            _lane.Respond(this, _next, offset - 1, ShareLane.Gap);
        }
    }
}

/// <summary>The memory of one response, which goes back to the pool when the last partition in it is read.</summary>
internal sealed class SharedFetchResponse(Answer<ShareFetchResponse> response)
{
    private int _readers = 1;

    public ShareFetchResponse Message => response.Message;

    public void Keep() => Interlocked.Increment(ref _readers);

    public void Release()
    {
        if (Interlocked.Decrement(ref _readers) == 0)
        {
            response.Dispose();
        }
    }
}

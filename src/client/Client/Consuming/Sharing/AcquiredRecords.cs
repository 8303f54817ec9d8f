using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>One partition of a topic, by both of its names.</summary>
internal readonly record struct SharedPartition(Guid TopicId, TopicPartition Partition);

/// <summary>What one answer gave this consumer of one partition: whole batches, and which of their records are its own.</summary>
internal sealed class AcquiredRecords
{
    private readonly ShareLane _lane;
    private readonly IReadOnlyList<ShareFetchResponse.AcquiredRecordsStruct> _ranges;
    private readonly long _lastsUntil;
    private int _range;
    private long _next;

    /// <param name="lastsUntil">The timestamp at which the broker gives the records to others.</param>
    public AcquiredRecords(ShareLane lane, SharedPartition partition, ShareFetchResponse.PartitionData data, long lastsUntil, bool checkCrcs, Action release)
    {
        (_lane, Partition, _ranges, _lastsUntil, Session) = (lane, partition, data.AcquiredRecords, lastsUntil, lane.Session);
        _next = _ranges[0].FirstOffset;
        Records = new FetchedRecords(PartitionPosition.At(partition.Partition, new CommittedOffset(_next)), data.Records.Memory, _next, aborted: null, checkCrcs, release);
    }

    public SharedPartition Partition { get; }

    public FetchedRecords Records { get; }

    /// <summary>The session in which they were given: with its end they have gone back to the group.</summary>
    public int Session { get; }

    public bool IsOver(TimeProvider time) => Session != _lane.Session || time.GetTimestamp() >= _lastsUntil;

    /// <summary>Whether a record is this consumer's, and how often it was delivered. Offsets that were passed over have no record.</summary>
    public bool IsOwn(long offset, out int deliveryCount)
    {
        deliveryCount = 0;
        while (_range < _ranges.Count && _ranges[_range].LastOffset < offset)
        {
            PassOver(_ranges[_range].LastOffset + 1);
            _next = ++_range < _ranges.Count ? _ranges[_range].FirstOffset : long.MaxValue;
        }

        if (_range == _ranges.Count || offset < _ranges[_range].FirstOffset)
        {
            return false;
        }

        PassOver(offset);
        (_next, deliveryCount) = (offset + 1, _ranges[_range].DeliveryCount);
        return true;
    }

    public void Answer(long offset, Acknowledgement how) => _lane.Answer(this, offset, offset, (sbyte)how);

    public Task<ErrorCode> RenewAsync(long offset) => _lane.RenewAsync(this, offset);

    /// <summary>All records are read.</summary>
    public void Leave()
    {
        IsOwn(long.MaxValue, out _);
        Drop();
    }

    /// <summary>The rest is not read, and goes back to the group by itself.</summary>
    public void Drop()
    {
        Records.Release();
        _lane.Left();
    }

    /// <summary>The broker is to know that there is nothing, or it would deliver it again and again.</summary>
    private void PassOver(long to)
    {
        if (_next < to)
        {
            _lane.Answer(this, _next, to - 1, ShareLane.Gap);
        }
    }
}

/// <summary>The memory of one answer, which goes back to the pool when the last partition in it is read.</summary>
internal sealed class SharedFetchAnswer(Answer<ShareFetchResponse> answer)
{
    private int _readers = 1;

    public ShareFetchResponse Message => answer.Message;

    public void Keep() => Interlocked.Increment(ref _readers);

    public void Release()
    {
        if (Interlocked.Decrement(ref _readers) == 0)
        {
            answer.Dispose();
        }
    }
}

using Milena.Client;
using Milena.Model;

namespace Milena.RestProxy.V2;

/// <summary>Which records an instance has at hand, which ones its client has got, and what may be committed of them. No I/O.</summary>
/// <remarks>
/// Records count as processed when their client comes back: one that fails with an answer in its hands has the group read them again. Safe for several threads, because a group
/// may take partitions away beside a read.
/// </remarks>
internal sealed class ReadProgress
{
    private readonly Lock _lock = new();
    private readonly LinkedList<ConsumedRecord<byte[], byte[]>> _ready = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _given = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _processed = [];
    private readonly Dictionary<TopicPartition, long> _left = [];

    public bool HasReady
    {
        get
        {
            lock (_lock)
            {
                return _ready.Count > 0;
            }
        }
    }

    public void Fetched(IReadOnlyList<ConsumedRecord<byte[], byte[]>> records)
    {
        lock (_lock)
        {
            foreach (var record in records)
            {
                _ready.AddLast(record);
            }
        }
    }

    public bool TryTake(out ConsumedRecord<byte[], byte[]> record)
    {
        lock (_lock)
        {
            record = _ready.First?.Value!;
            if (record is not null)
            {
                _ready.RemoveFirst();
            }

            return record is not null;
        }
    }

    /// <summary>The client gets these records.</summary>
    public void Given(IEnumerable<ConsumedRecord<byte[], byte[]>> records)
    {
        lock (_lock)
        {
            foreach (var record in records)
            {
                _given[record.TopicPartition] = new CommittedOffset(record.Offset + 1, LeaderEpoch: record.LeaderEpoch);
            }
        }
    }

    /// <summary>The client does not get these records now, and is the first to get them.</summary>
    public void PutBack(IEnumerable<ConsumedRecord<byte[], byte[]>> records)
    {
        lock (_lock)
        {
            foreach (var record in records.Reverse())
            {
                if (_left.TryGetValue(record.TopicPartition, out var left))
                {
                    // The partition went meanwhile. If it comes back, reading goes on here.
                    _left[record.TopicPartition] = Math.Min(left, record.Offset);
                }
                else
                {
                    _ready.AddFirst(record);
                }
            }
        }
    }

    /// <summary>The client has come back, and is done with what it has got.</summary>
    public void Processed()
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in _given)
            {
                _processed[partition] = offset;
            }

            _given.Clear();
        }
    }

    /// <summary>What is processed and not committed.</summary>
    /// <param name="held">The partitions that the instance has now. A group takes no offsets of others from it, and none at all where one of them is with it.</param>
    public IReadOnlyDictionary<TopicPartition, CommittedOffset> ToCommit(IReadOnlyCollection<TopicPartition> held)
    {
        lock (_lock)
        {
            return _processed.Where(one => held.Contains(one.Key)).ToDictionary();
        }
    }

    /// <summary>The group goes on at these offsets, or behind them.</summary>
    public void Committed(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in offsets)
            {
                foreach (var known in new[] { _given, _processed })
                {
                    if (known.TryGetValue(partition, out var own) && own.Offset <= offset.Offset)
                    {
                        known.Remove(partition);
                    }
                }
            }
        }
    }

    /// <summary>The group takes partitions away, if only until it has shared them out anew.</summary>
    /// <param name="positions">The next offset to be fetched of each, null where it is not known.</param>
    /// <returns>What is to be committed before others read on.</returns>
    public IReadOnlyDictionary<TopicPartition, CommittedOffset> Revoked(IReadOnlyDictionary<TopicPartition, long?> positions)
    {
        lock (_lock)
        {
            foreach (var (partition, position) in positions)
            {
                if ((_ready.FirstOrDefault(record => record.TopicPartition == partition)?.Offset ?? position) is { } next)
                {
                    _left[partition] = next;
                }

                Drop(partition);
            }

            return _processed.Where(one => positions.ContainsKey(one.Key)).ToDictionary();
        }
    }

    /// <summary>The group gives a partition to this instance.</summary>
    /// <returns>Where the client was in it, if this instance had it before; null otherwise.</returns>
    public long? Assigned(TopicPartition partition)
    {
        lock (_lock)
        {
            return _left.Remove(partition, out var left) ? left : null;
        }
    }

    /// <summary>The client goes to another place of a partition.</summary>
    public void Moved(TopicPartition partition)
    {
        lock (_lock)
        {
            Drop(partition);
            _given.Remove(partition);
            _processed.Remove(partition);
        }
    }

    public void Clear()
    {
        lock (_lock)
        {
            _ready.Clear();
            _given.Clear();
            _processed.Clear();
            _left.Clear();
        }
    }

    private void Drop(TopicPartition partition)
    {
        for (var node = _ready.First; node is not null;)
        {
            var next = node.Next;
            if (node.Value.TopicPartition == partition)
            {
                _ready.Remove(node);
            }

            node = next;
        }
    }
}

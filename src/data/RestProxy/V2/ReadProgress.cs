using Milena.Model;

namespace Milena.RestProxy.V2;

/// <summary>Tracks which records an instance has buffered, which its client has received, and which may be committed. No I/O.</summary>
/// <remarks>
/// Records count as processed only when the client returns for more, so the group reads them again if the client fails before that. Thread-safe,
/// because a rebalance may revoke partitions during a read.
/// </remarks>
internal sealed class ReadProgress
{
    private readonly Lock _lock = new();
    private readonly LinkedList<ConsumedRecord<byte[], byte[]>> _ready = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _given = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _processed = [];

    /// <summary>For each revoked partition, where reading continues if it is assigned again.</summary>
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

    /// <summary>Notes that the client receives these records.</summary>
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

    /// <summary>Returns undelivered records to the front of the buffer.</summary>
    public void PutBack(IEnumerable<ConsumedRecord<byte[], byte[]>> records)
    {
        lock (_lock)
        {
            foreach (var record in records.Reverse())
            {
                if (_left.TryGetValue(record.TopicPartition, out var resumeOffset))
                {
                    // The partition was revoked in the meantime. If it is assigned again, reading continues at this record.
                    _left[record.TopicPartition] = Math.Min(resumeOffset, record.Offset);
                }
                else
                {
                    _ready.AddFirst(record);
                }
            }
        }
    }

    /// <summary>Marks all records that the client has received as processed.</summary>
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

    /// <summary>The offsets that are processed but not yet committed.</summary>
    /// <param name="assignment">
    /// The partitions that the instance has now. Others are left out, because one of them would make the group refuse the whole commit.
    /// </param>
    public IReadOnlyDictionary<TopicPartition, CommittedOffset> ToCommit(IReadOnlyCollection<TopicPartition> assignment)
    {
        lock (_lock)
        {
            return _processed.Where(pair => assignment.Contains(pair.Key)).ToDictionary();
        }
    }

    /// <summary>Notes committed offsets, and forgets own offsets that are not ahead of them.</summary>
    public void Committed(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in offsets)
            {
                foreach (var uncommittedOffsets in new[] { _given, _processed })
                {
                    if (uncommittedOffsets.TryGetValue(partition, out var uncommitted) && uncommitted.Offset <= offset.Offset)
                    {
                        uncommittedOffsets.Remove(partition);
                    }
                }
            }
        }
    }

    /// <summary>Notes that partitions are revoked, possibly only until the rebalance ends.</summary>
    /// <param name="positions">The next fetch offset of each partition; null if unknown.</param>
    /// <returns>The offsets to commit before other members continue.</returns>
    public IReadOnlyDictionary<TopicPartition, CommittedOffset> Revoked(IReadOnlyDictionary<TopicPartition, long?> positions)
    {
        lock (_lock)
        {
            foreach (var (partition, position) in positions)
            {
                var firstBuffered = _ready.FirstOrDefault(record => record.TopicPartition == partition);
                var resumeOffset = firstBuffered?.Offset ?? position;
                if (resumeOffset is not null)
                {
                    _left[partition] = resumeOffset.Value;
                }

                Drop(partition);
            }

            return _processed.Where(pair => positions.ContainsKey(pair.Key)).ToDictionary();
        }
    }

    /// <summary>Notes that a partition is assigned to this instance.</summary>
    /// <returns>The client's position if this instance had the partition before; otherwise null.</returns>
    public long? Assigned(TopicPartition partition)
    {
        lock (_lock)
        {
            return _left.Remove(partition, out var resumeOffset) ? resumeOffset : null;
        }
    }

    /// <summary>Forgets a partition's records and offsets, after a seek or when it is unassigned.</summary>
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

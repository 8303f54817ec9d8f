using Milena.Model;

namespace Milena.RestProxy.V2;

/// <summary>
/// Tracks which records an instance has buffered, which its client has received, and which may be committed. No I/O.
/// </summary>
/// <remarks>
/// Records count as processed only when the client returns for more, so the group reads them again if the client fails
/// before that. Thread-safe, because a rebalance may revoke partitions during a read.
/// </remarks>
internal sealed class ReadProgress
{
    private readonly Lock _lock = new();
    private readonly LinkedList<ConsumedRecord<byte[], byte[]>> _bufferedRecords = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _deliveredOffsets = [];
    private readonly Dictionary<TopicPartition, CommittedOffset> _processedOffsets = [];

    /// <summary>For each revoked partition, where reading continues if it is assigned again.</summary>
    private readonly Dictionary<TopicPartition, long> _resumeOffsets = [];

    public bool HasBufferedRecords
    {
        get
        {
            lock (_lock)
            {
                return _bufferedRecords.Count > 0;
            }
        }
    }

    public void BufferRecords(IReadOnlyList<ConsumedRecord<byte[], byte[]>> records)
    {
        lock (_lock)
        {
            foreach (var record in records)
            {
                _bufferedRecords.AddLast(record);
            }
        }
    }

    public bool TryTake(out ConsumedRecord<byte[], byte[]> record)
    {
        lock (_lock)
        {
            record = _bufferedRecords.First?.Value!;
            if (record is not null)
            {
                _bufferedRecords.RemoveFirst();
            }

            return record is not null;
        }
    }

    /// <summary>Marks the records as delivered to the client.</summary>
    public void MarkDelivered(IEnumerable<ConsumedRecord<byte[], byte[]>> records)
    {
        lock (_lock)
        {
            foreach (var record in records)
            {
                _deliveredOffsets[record.TopicPartition] = new CommittedOffset(
                    record.Offset + 1, LeaderEpoch: record.LeaderEpoch);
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
                if (_resumeOffsets.TryGetValue(record.TopicPartition, out var resumeOffset))
                {
                    // The partition was revoked in the meantime. If it is assigned again, reading continues at this
                    // record.
                    _resumeOffsets[record.TopicPartition] = Math.Min(resumeOffset, record.Offset);
                }
                else
                {
                    _bufferedRecords.AddFirst(record);
                }
            }
        }
    }

    /// <summary>Marks all records that the client has received as processed.</summary>
    public void MarkProcessed()
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in _deliveredOffsets)
            {
                _processedOffsets[partition] = offset;
            }

            _deliveredOffsets.Clear();
        }
    }

    /// <summary>The offsets that are processed but not yet committed.</summary>
    /// <param name="assignment">
    /// The partitions that the instance has now. Others are left out, because one of them would make the group refuse
    /// the whole commit.
    /// </param>
    public IReadOnlyDictionary<TopicPartition, CommittedOffset> GetOffsetsToCommit(
        IReadOnlyCollection<TopicPartition> assignment)
    {
        lock (_lock)
        {
            return _processedOffsets.Where(pair => assignment.Contains(pair.Key)).ToDictionary();
        }
    }

    /// <summary>Removes the delivered and processed offsets that the given committed offsets already cover.</summary>
    public void MarkCommitted(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        lock (_lock)
        {
            foreach (var (partition, offset) in offsets)
            {
                foreach (var uncommittedOffsets in new[] { _deliveredOffsets, _processedOffsets })
                {
                    if (uncommittedOffsets.TryGetValue(partition, out var uncommitted)
                        && uncommitted.Offset <= offset.Offset)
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
    public IReadOnlyDictionary<TopicPartition, CommittedOffset> RevokePartitions(
        IReadOnlyDictionary<TopicPartition, long?> positions)
    {
        lock (_lock)
        {
            foreach (var (partition, position) in positions)
            {
                var firstBuffered = _bufferedRecords.FirstOrDefault(record => record.TopicPartition == partition);
                var resumeOffset = firstBuffered?.Offset ?? position;
                if (resumeOffset is not null)
                {
                    _resumeOffsets[partition] = resumeOffset.Value;
                }

                DropBufferedRecords(partition);
            }

            return _processedOffsets.Where(pair => positions.ContainsKey(pair.Key)).ToDictionary();
        }
    }

    /// <summary>Removes and returns the resume offset of a partition that has just been assigned.</summary>
    /// <returns>The client's position if this instance had the partition before; otherwise null.</returns>
    public long? TakeResumeOffset(TopicPartition partition)
    {
        lock (_lock)
        {
            return _resumeOffsets.Remove(partition, out var resumeOffset) ? resumeOffset : null;
        }
    }

    /// <summary>Forgets a partition's records and offsets, after a seek or when it is unassigned.</summary>
    public void ResetPartition(TopicPartition partition)
    {
        lock (_lock)
        {
            DropBufferedRecords(partition);
            _deliveredOffsets.Remove(partition);
            _processedOffsets.Remove(partition);
        }
    }

    public void Clear()
    {
        lock (_lock)
        {
            _bufferedRecords.Clear();
            _deliveredOffsets.Clear();
            _processedOffsets.Clear();
            _resumeOffsets.Clear();
        }
    }

    private void DropBufferedRecords(TopicPartition partition)
    {
        for (var node = _bufferedRecords.First; node is not null;)
        {
            var next = node.Next;
            if (node.Value.TopicPartition == partition)
            {
                _bufferedRecords.Remove(node);
            }

            node = next;
        }
    }
}

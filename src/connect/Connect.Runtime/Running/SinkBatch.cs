using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Records that a sink has not taken yet.</summary>
internal sealed class SinkBatch
{
    private readonly Dictionary<SinkPartition, long> _nextOffsets = [];

    public List<SinkRecord> Records { get; } = [];

    /// <summary>For each partition, the offset after its last record, even if that record was skipped.</summary>
    public IReadOnlyDictionary<SinkPartition, long> NextOffsets => _nextOffsets;

    /// <param name="record">Null for a skipped record.</param>
    public void Add(SinkPartition partition, long offset, SinkRecord? record)
    {
        _nextOffsets[partition] = offset + 1;
        if (record is not null)
        {
            Records.Add(record);
        }
    }

    /// <summary>
    /// For each partition, the offset of its first record that is not done, or the offset after its last record.
    /// </summary>
    public Dictionary<SinkPartition, long> FindResumeOffsets(Func<SinkRecord, bool> isDone, SinkHistories histories)
    {
        var next = new Dictionary<SinkPartition, long>(_nextOffsets);
        foreach (var record in Records.Where(record => !isDone(record)))
        {
            var origin = histories.ToLogOrigin(record.Origin);
            var partition = new SinkPartition(origin.Topic, origin.Partition);
            next[partition] = Math.Min(next[partition], origin.Offset);
        }

        return next;
    }

    /// <summary>Drops the records of partitions that were revoked, or that are now read from another offset.</summary>
    public void Remove(IReadOnlyCollection<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            if (_nextOffsets.Remove(partition))
            {
                Records.RemoveAll(
                    record => record.Origin.Topic == partition.Topic && record.Origin.Partition == partition.Partition);
            }
        }
    }

    public void Clear()
    {
        _nextOffsets.Clear();
        Records.Clear();
    }
}

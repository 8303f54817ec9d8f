using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Records that a sink has not taken yet.</summary>
internal sealed class SinkBatch
{
    private readonly Dictionary<SinkPartition, long> _next = [];

    public List<SinkRecord> Records { get; } = [];

    /// <summary>For each partition the offset after its last record, whether the sink is to get that one or it was left out.</summary>
    public IReadOnlyDictionary<SinkPartition, long> Next => _next;

    /// <param name="record">Null for one that is left out.</param>
    public void Add(SinkPartition partition, long offset, SinkRecord? record)
    {
        _next[partition] = offset + 1;
        if (record is not null)
        {
            Records.Add(record);
        }
    }

    /// <summary>These partitions are another task's now, or are read from another place.</summary>
    public void Remove(IReadOnlyCollection<SinkPartition> partitions)
    {
        foreach (var partition in partitions.Where(_next.Remove))
        {
            Records.RemoveAll(record => record.Origin.Topic == partition.Topic && record.Origin.Partition == partition.Partition);
        }
    }

    public void Clear()
    {
        _next.Clear();
        Records.Clear();
    }
}

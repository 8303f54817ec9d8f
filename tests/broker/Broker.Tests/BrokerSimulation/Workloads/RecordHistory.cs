namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>What producers and consumers were told about the offsets of one partition.</summary>
internal sealed class RecordHistory(SimulatedPartition partition)
{
    private readonly SortedDictionary<long, RecordContent> _contentByOffset = [];

    /// <summary>In the order of their offsets.</summary>
    public IEnumerable<StoredRecord> Records => _contentByOffset.Select(pair => new StoredRecord(pair.Key, pair.Value));

    /// <exception cref="ViolationException">The offset has shown another record before.</exception>
    public void AddRecord(StoredRecord record)
    {
        _contentByOffset.TryAdd(record.Offset, record.Content);
        var earlier = _contentByOffset[record.Offset];
        if (earlier != record.Content)
        {
            throw new ViolationException(
                $"Offset {record.Offset} of {partition} has held {earlier}, and now holds {record.Content}.");
        }
    }

    public void AddRecords(List<StoredRecord> records) => records.ForEach(AddRecord);

    /// <exception cref="ViolationException">A record from that offset on is not in the log.</exception>
    public void CheckNoneIsLost(List<StoredRecord> log, long startOffset = 0)
    {
        AddRecords(log);
        if (Records.Where(record => record.Offset >= startOffset).Except(log).FirstOrDefault() is { } lost)
        {
            throw new ViolationException($"{partition} has lost {lost.Content} at offset {lost.Offset}.");
        }
    }
}

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Updates and deletes keys in a compacted topic. Each replica must end with each key's last value.</summary>
internal sealed class CompactionWorkload(SimulatedCluster cluster, SimulatedPartition partition) : IWorkload
{
    /// <summary>Enough keys that a tombstone is sometimes a key's last record until it expires.</summary>
    private const int KeyCount = 300;
    private const double TombstoneShare = 0.3;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(500);

    private readonly SimulatedClient _client = cluster.CreateClient("compaction");
    private readonly RecordHistory _history = new(partition);

    /// <summary>Tombstones expire so soon that a replica can miss them during one fault.</summary>
    public static (string, string)[] TopicConfigs { get; } =
        [("cleanup.policy", "compact"), ("delete.retention.ms", "2000"), ("segment.ms", "2000")];

    public Task RunAsync()
    {
        var producer = new IdempotentProducer(_client, partition);
        return _client.RepeatThroughFaultsAsync(
            MaxPause, () => producer.SendBatchesAsync(CreateRecord, _history.AddRecord));
    }

    public Task CheckAsync()
    {
        var expected = FindLiveRecords(_history.Records);
        foreach (var (broker, log) in cluster.GetLogs(partition))
        {
            var difference = FindLiveRecords(ReplicaComparison.ReadLog(log).SelectMany(batch => batch.Records));
            difference.SymmetricExceptWith(expected);
            if (difference.FirstOrDefault() is { } record)
            {
                var problem = expected.Contains(record) ? "lacks" : "has the outdated";
                throw new ViolationException(
                    $"{partition} on {broker} {problem} record {record.Content} of offset {record.Offset}.");
            }
        }

        return Task.CompletedTask;
    }

    private static HashSet<StoredRecord> FindLiveRecords(IEnumerable<StoredRecord> records) =>
    [
        .. records.GroupBy(record => record.Content.Key)
            .Select(versions => versions.Last())
            .Where(record => record.Content.Value is not null),
    ];

    private RecordContent CreateRecord()
    {
        var value = _client.Random.Chance(TombstoneShare) ? null : $"{_client.Random.Next()}";
        return new RecordContent($"{_client.Random.Next(KeyCount)}", value);
    }
}

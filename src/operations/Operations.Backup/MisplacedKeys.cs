using Milena.Client;
using Milena.Model;
using SavedRecord = Milena.Client.ConsumedRecord<byte[], byte[]>;

namespace Milena.Operations.Backup;

/// <summary>Counts the records of an indexed topic that no read by key finds. Thread-safe.</summary>
/// <remarks>RestoreRecords can write such records. They are restored too, because consumers read them.</remarks>
internal sealed class MisplacedKeys(BackupTopic topic)
{
    private readonly Lock _lock = new();
    private readonly KeyPartitioning _partitioning =
        KeyPartitioner.Parse(topic.Settings.GetValueOrDefault(KeyPartitioner.Setting));
    private long _count;
    private string? _example;

    public void CheckRecord(int partition, SavedRecord record)
    {
        if (record.Key is not { } key || HashToPartition(key) == partition)
        {
            return;
        }

        lock (_lock)
        {
            _count++;
            _example ??= $"offset {record.Offset} of partition {partition}";
        }
    }

    /// <returns>Null if all keys are in their partitions.</returns>
    public string? CreateNote()
    {
        using var _ = _lock.EnterScope();
        if (_count == 0)
        {
            return null;
        }

        return $"In the topic '{topic.Name}', reads by key miss records whose key belongs in another partition: "
            + $"{_count}, such as the one at {_example}. Consumers get them. Append those again that a key needs.";
    }

    private int HashToPartition(byte[] key) => _partitioning == KeyPartitioning.Crc32
        ? Partitioners.PartitionByCrc32(key, topic.Partitions.Count)
        : Murmur2Hash.PartitionOf(key, topic.Partitions.Count);
}

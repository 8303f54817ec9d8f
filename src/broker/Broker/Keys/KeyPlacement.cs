using System.IO.Hashing;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Broker.Keys;

/// <summary>
/// Rejects keys that a lookup could never find: keys that hash to another partition, and keys that are too long.
/// </summary>
/// <param name="next">The next check to apply to each record; null for none.</param>
internal sealed class KeyPlacement(MetadataImage image, TopicPartition partition, IRecordCheck? next = null)
    : IRecordCheck
{
    private readonly int _partitionCount = image.FindTopic(partition.Topic)?.Partitions.Length ?? 1;
    private readonly KeyPartitioning _partitioning =
        KeyPartitioner.FindRequired(image.ConfigOf(ConfigResource.Topic(partition.Topic)));

    public string? FindProblem(in RecordView record)
    {
        if (record.HasKey && FindProblem(record.Key) is { } problem)
        {
            return problem;
        }

        return next?.FindProblem(record);
    }

    public string? FindProblem(ReadOnlySpan<byte> key) =>
        KeyIndexes.CheckLimits(key.Length) ?? CheckPartition(key, "topic with a key index");

    /// <param name="kind">Describes the topic in the error message, such as "topic with a key index".</param>
    /// <returns>Null if the key belongs in the partition.</returns>
    public string? CheckPartition(ReadOnlySpan<byte> key, string kind)
    {
        if (_partitionCount == 1)
        {
            return null;
        }

        var expected = HashToPartition(key);
        if (expected == partition.Partition)
        {
            return null;
        }

        var advice = _partitioning == KeyPartitioning.Crc32
            ? $"The topic has {KeyPartitioner.Setting}=crc32. Use librdkafka's default partitioner, or a current "
                + "Milena client."
            : "Use the partitioner of Kafka's Java client; with librdkafka, set partitioner=murmur2_random, or create "
                + $"the topic with {KeyPartitioner.Setting}=crc32.";
        return $"This key belongs in partition {expected} of the {kind}, not in {partition.Partition}. {advice}";
    }

    /// <returns>Null if any partition of the topic takes the key.</returns>
    public int? FindRequiredPartition(byte[]? key) =>
        key is null || _partitioning == KeyPartitioning.None ? null : HashToPartition(key);

    private int HashToPartition(ReadOnlySpan<byte> key) => _partitioning == KeyPartitioning.Crc32
        ? (int)(Crc32.HashToUInt32(key) % (uint)_partitionCount)
        : Murmur2Hash.PartitionOf(key, _partitionCount);
}

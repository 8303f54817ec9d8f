using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Groups;

/// <summary>Offsets of a mirror's source that one response carries in place of the stored ones. Thread-safe.</summary>
/// <remarks>Their results may not have arrived, so they must not be in the group if the source is lost.</remarks>
public sealed class UnstoredOffsets
{
    private readonly ConcurrentDictionary<(string Group, TopicPartition Partition), (long Offset, string Metadata)>
        _offsets = new();

    public void Add(string group, TopicPartition partition, long offset, string metadata) =>
        _offsets[(group, partition)] = (offset, metadata);

    internal void ApplyTo(OffsetFetchResponse.OffsetFetchResponseTopics topic, string topicName, string group)
    {
        foreach (var partition in topic.Partitions.Where(partition => partition.ErrorCode == ErrorCode.None))
        {
            if (_offsets.TryGetValue((group, new(topicName, partition.PartitionIndex)), out var found))
            {
                partition.CommittedOffset = found.Offset;
                partition.Metadata = found.Metadata;
            }
        }
    }
}

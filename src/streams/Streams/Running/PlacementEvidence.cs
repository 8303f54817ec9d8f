using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Finds the common partitioners that cannot have placed the keys of some topics. Thread-safe.</summary>
/// <remarks>
/// Unlike <see cref="KeyPlacement"/>, it checks every record. The findings are committed with the offsets, as the entry
/// <c>misfits</c> after those of <see cref="TaskTimes"/>, so they last as long as the state that they concern.
/// </remarks>
internal sealed class PlacementEvidence(IEnumerable<string> topics)
{
    private const string Entry = "misfits";

    private readonly ConcurrentDictionary<string, Misfits> _misfits =
        new(topics.Distinct().Select(topic => KeyValuePair.Create(topic, Misfits.None)));

    /// <summary>The partitioners that would have put some key of a topic elsewhere. The values are stored.</summary>
    [Flags]
    private enum Misfits
    {
        None = 0,
        Murmur2 = 1,
        Crc32 = 2,
    }

    /// <summary>Whether a topic has a key outside the partition that Java's partitioner chooses.</summary>
    public bool HasOtherPartitioner => _misfits.Any(topic => topic.Value.HasFlag(Misfits.Murmur2));

    /// <summary>Whether neither Java's partitioner nor librdkafka's explains all keys of a topic.</summary>
    public bool HasMixedPartitioners => _misfits.Any(topic => topic.Value == (Misfits.Murmur2 | Misfits.Crc32));

    public void Observe(
        IReadOnlyList<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> records, ClusterView cluster)
    {
        // Records of one partition are adjacent, so the topic is looked up only when it changes.
        string? topic = null;
        var partitionCount = 0;
        var known = Misfits.None;
        foreach (var record in records)
        {
            if (record.Topic != topic)
            {
                topic = record.Topic;
                var isChecked = _misfits.TryGetValue(topic, out known);
                partitionCount = isChecked ? CountFreePartitions(cluster, topic) : 0;
            }

            if (partitionCount < 2 || record.Key.Array is null)
            {
                continue;
            }

            var found = FindMisfits(record.Key, record.Partition, partitionCount);
            if (!known.HasFlag(found))
            {
                known = AddMisfits(topic, found);
            }
        }
    }

    /// <summary>Adds what is known about a partition's topic to the offset that is being committed.</summary>
    public CommittedOffset AddTo(TopicPartition partition, CommittedOffset offset)
    {
        var misfits = _misfits.GetValueOrDefault(partition.Topic);
        if (misfits == Misfits.None)
        {
            return offset;
        }

        return offset with { Metadata = $"{offset.Metadata} {TaskTimes.FormatEntry(Entry, (long)misfits)}" };
    }

    /// <summary>Takes over what was committed with offsets.</summary>
    public void Restore(IReadOnlyDictionary<TopicPartition, CommittedOffset> committed)
    {
        foreach (var (partition, offset) in committed.Where(offset => _misfits.ContainsKey(offset.Key.Topic)))
        {
            foreach (var (_, value) in TaskTimes.ParseEntries(offset.Metadata).Where(entry => entry.Name == Entry))
            {
                AddMisfits(partition.Topic, (Misfits)value);
            }
        }
    }

    /// <returns>0 if the broker enforces the placement of the topic's keys.</returns>
    private static int CountFreePartitions(ClusterView cluster, string topic) =>
        cluster.Topics.GetValueOrDefault(topic) is { KeyPartitioning: KeyPartitioning.None } view
            ? view.Partitions.Length
            : 0;

    private static Misfits FindMisfits(ReadOnlySpan<byte> key, int partition, int partitionCount)
    {
        var misfits = Misfits.None;
        if (Murmur2Hash.PartitionOf(key, partitionCount) != partition)
        {
            misfits |= Misfits.Murmur2;
        }

        if (Partitioners.PartitionByCrc32(key, partitionCount) != partition)
        {
            misfits |= Misfits.Crc32;
        }

        return misfits;
    }

    private Misfits AddMisfits(string topic, Misfits found) =>
        _misfits.AddOrUpdate(topic, found, (_, known) => known | found);
}

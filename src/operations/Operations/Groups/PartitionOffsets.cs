using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>Asks for offsets of many partitions without waiting for those that have no leader now.</summary>
public static class PartitionOffsets
{
    /// <returns>
    /// The offset of each partition that exists and has a leader. Omits partitions in which no record matches the
    /// query.
    /// </returns>
    public static async Task<IReadOnlyDictionary<TopicPartition, long>> FindAsync(
        MilenaClient client,
        IReadOnlyCollection<TopicPartition> partitions,
        OffsetSpec spec,
        CancellationToken cancellation)
    {
        if (partitions.Count == 0)
        {
            return new Dictionary<TopicPartition, long>();
        }

        // Leave out partitions without a leader. The client would retry them until its timeout, and delay the responses
        // for all others.
        var topics = await client.Admin.DescribeTopicsAsync(
            partitions.Select(partition => partition.Topic).Distinct(), cancellation: cancellation)
            .ConfigureAwait(false);
        var partitionsWithLeader = topics.Values.Values
            .SelectMany(topic =>
                topic.Partitions.Where(partition => partition.Leader is not null)
                    .Select(partition => new TopicPartition(topic.Name, partition.Partition)))
            .ToHashSet();
        var found = await client.Admin.ListOffsetsAsync(
            partitions.Where(partitionsWithLeader.Contains).ToDictionary(partition => partition, _ => spec),
            cancellation: cancellation).ConfigureAwait(false);
        return found.Values.Where(pair => pair.Value.Offset is not null)
            .ToDictionary(pair => pair.Key, pair => pair.Value.Offset!.Value);
    }
}

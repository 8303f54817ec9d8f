using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;

namespace Milena.Operations.Topics;

/// <summary>A group that has committed offsets in a topic.</summary>
/// <param name="State">The group's state, such as Stable or Empty.</param>
/// <param name="Committed">The offset of the next record that the group reads, for each partition.</param>
public sealed record TopicReader(string Group, string State, IReadOnlyDictionary<int, long> Committed)
{
    /// <summary>
    /// How many records of the topic the group has not read yet, not counting partitions whose end offset is unknown.
    /// </summary>
    public long LagIn(TopicDetails topic) => topic.Partitions.Sum(GetPartitionLag);

    private long GetPartitionLag(PartitionDetails partition)
    {
        if (partition.End is not { } end || !Committed.TryGetValue(partition.State.Partition, out var committed))
        {
            return 0;
        }

        var firstUnread = Math.Max(committed, partition.First ?? 0);
        return Math.Max(0, end - firstUnread);
    }
}

public static class TopicReaders
{
    extension(AdminClient admin)
    {
        /// <summary>
        /// The groups that read a topic, in the order of their names. Those whose offsets this client may not see are
        /// left out.
        /// </summary>
        /// <remarks>Brokers store offsets by group, so the offsets of all groups must be requested.</remarks>
        /// <exception cref="ClientException">A broker does not list its groups.</exception>
        public async Task<IReadOnlyList<TopicReader>> ListReadersAsync(
            string topic, CancellationToken cancellation = default)
        {
            var groups = await admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
            var offsets =
                await admin.OffsetsOfGroupsAsync(groups.Select(group => group.Id), cancellation).ConfigureAwait(false);
            return
            [
                .. groups.Where(group => offsets.ContainsKey(group.Id))
                    .Select(
                        group => new TopicReader(group.Id, group.State, SelectTopicOffsets(topic, offsets[group.Id])))
                    .Where(reader => reader.Committed.Count > 0)
                    .OrderBy(reader => reader.Group, StringComparer.Ordinal),
            ];
        }
    }

    private static Dictionary<int, long> SelectTopicOffsets(
        string topic, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets) =>
        offsets.Where(offset => offset.Key.Topic == topic)
            .ToDictionary(offset => offset.Key.Partition, offset => offset.Value.Offset);
}

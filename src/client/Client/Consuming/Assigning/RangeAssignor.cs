using Milena.Model;

namespace Milena.Client;

/// <remarks>
/// Topics with the same subscribers and partition count are co-partitioned: partition 3 of all of them goes to one
/// member. If members have racks, the assignment minimizes cross-rack reads (KIP-881), and otherwise stays as close to
/// contiguous ranges as possible.
/// </remarks>
internal sealed class RangeAssignor : Assignor
{
    public override string Name => "range";

    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var sortedMembers = SortMembers(members).ToList();
        var subscribers = sortedMembers.Index()
            .SelectMany(member => member.Item.Topics.Distinct(), (member, topic) => (topic, member.Index))
            .ToLookup(pair => pair.topic, pair => pair.Index);
        var assignments = members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        var topicGroups = topics.Keys
            .Where(subscribers.Contains)
            .Order(StringComparer.Ordinal)
            .GroupBy(topic => (topics[topic].Partitions, Subscribers: string.Join(',', subscribers[topic])));
        foreach (var coPartitionedTopics in topicGroups)
        {
            // All topics of the group get the same assignment, so the first one stands for them.
            var firstTopic = coPartitionedTopics.First();
            var readers = subscribers[firstTopic].Select(index => sortedMembers[index] with { Topics = [firstTopic] })
                .ToList();
            var assignees = AssignContiguousRanges(coPartitionedTopics.Key.Partitions, readers.Count);
            if (readers.Exists(reader => !string.IsNullOrEmpty(reader.Rack)))
            {
                var racks = coPartitionedTopics.Select(topic => topics[topic].Racks)
                    .OfType<IReadOnlyList<IReadOnlySet<string>>>()
                    .ToList();
                var units = assignees.Select(
                    (owner, partition) =>
                        new AssignmentUnit(firstTopic, owner, racks.ConvertAll(topic => topic[partition])));
                assignees = PartitionBalancer.Balance(readers, [.. units]);
            }

            foreach (var topic in coPartitionedTopics)
            {
                for (var partition = 0; partition < assignees.Length; partition++)
                {
                    var member = readers[assignees[partition]];
                    assignments[member.MemberId].Add(new TopicPartition(topic, partition));
                }
            }
        }

        return assignments;
    }

    /// <returns>
    /// For each partition, the index of its member. If there is a remainder, the first members get one extra partition.
    /// </returns>
    private static int[] AssignContiguousRanges(int partitions, int members)
    {
        var assignees = new List<int>();
        for (var member = 0; member < members; member++)
        {
            var rangeLength = (partitions + members - 1 - member) / members;
            assignees.AddRange(Enumerable.Repeat(member, rangeLength));
        }

        return [.. assignees];
    }
}

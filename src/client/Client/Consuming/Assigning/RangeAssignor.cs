using Milena.Model;

namespace Milena.Client;

/// <remarks>
/// Topics with the same subscribers and partition count are co-partitioned: partition 3 of all of them goes to one member. If members have racks,
/// the ranges change as little as is needed for the fewest reads from another rack (KIP-881).
/// </remarks>
internal sealed class RangeAssignor : Assignor
{
    public override string Name => "range";

    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var ordered = InOrder(members).ToList();
        var subscribers = ordered.Index().SelectMany(member => member.Item.Topics.Distinct(), (member, topic) => (topic, member.Index))
            .ToLookup(pair => pair.topic, pair => pair.Index);
        var assignments = members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        foreach (var alike in topics.Keys.Where(subscribers.Contains).Order(StringComparer.Ordinal)
            .GroupBy(topic => (topics[topic].Partitions, Subscribers: string.Join(',', subscribers[topic]))))
        {
            var first = alike.First();
            var readers = subscribers[first].Select(index => ordered[index] with { Topics = [first] }).ToList();
            var assignees = Ranges(alike.Key.Partitions, readers.Count);
            if (readers.Exists(reader => !string.IsNullOrEmpty(reader.Rack)))
            {
                var racks = alike.Select(topic => topics[topic].Racks).OfType<IReadOnlyList<IReadOnlySet<string>>>().ToList();
                var units = assignees.Select((owner, partition) => new AssignmentUnit(first, owner, racks.ConvertAll(topic => topic[partition])));
                assignees = PartitionBalancer.Balance(readers, [.. units]);
            }

            foreach (var topic in alike)
            {
                for (var partition = 0; partition < assignees.Length; partition++)
                {
                    assignments[readers[assignees[partition]].MemberId].Add(new TopicPartition(topic, partition));
                }
            }
        }

        return assignments;
    }

    /// <returns>For each partition, the index of its member. The first members take the partitions that do not divide evenly.</returns>
    private static int[] Ranges(int partitions, int members) =>
        [.. Enumerable.Range(0, members).SelectMany(member => Enumerable.Repeat(member, (partitions + members - 1 - member) / members))];
}

using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Divides each topic separately into ranges of partitions. Topics with the same partition count and members are
/// divided alike.
/// </summary>
internal sealed class RangeAssignor : IPartitionAssignor
{
    public const string AssignorName = "range";

    public string Name => AssignorName;

    public IReadOnlyDictionary<string, PartitionSet> Assign(IReadOnlyList<Subscriber> members)
    {
        var assignments = members.ToDictionary(
            member => member.Id, _ => new List<PartitionId>(), StringComparer.Ordinal);

        // Static members come first, sorted by instance id, so they keep their ranges when their member ids change.
        var orderedMembers = members
            .OrderBy(member => member.InstanceId is null)
            .ThenBy(member => member.InstanceId ?? member.Id, StringComparer.Ordinal);
        var subscribersByTopic = orderedMembers
            .SelectMany(member => member.Topics.Select(topic => (Topic: topic, MemberId: member.Id)))
            .GroupBy(entry => (entry.Topic.Id, PartitionCount: entry.Topic.Partitions.Length), entry => entry.MemberId);
        foreach (var subscribers in subscribersByTopic)
        {
            var topic = subscribers.Key;
            var memberIds = subscribers.ToList();
            var (minRangeSize, largerRangeCount) = Math.DivRem(topic.PartitionCount, memberIds.Count);
            var rangeStart = 0;
            for (var index = 0; index < memberIds.Count; index++)
            {
                var rangeSize = index < largerRangeCount ? minRangeSize + 1 : minRangeSize;
                for (var partition = rangeStart; partition < rangeStart + rangeSize; partition++)
                {
                    assignments[memberIds[index]].Add(new PartitionId(topic.Id, partition));
                }

                rangeStart += rangeSize;
            }
        }

        return assignments.ToDictionary(pair => pair.Key, pair => PartitionSet.Of(pair.Value), StringComparer.Ordinal);
    }
}

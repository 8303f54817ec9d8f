using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>
/// Gives each partition to at least one member, and each member at least one partition of every topic that it
/// subscribes to.
/// </summary>
/// <remarks>
/// Members that share a partition share its records. Moving a partition costs nothing, so the assignment is not sticky.
/// </remarks>
internal sealed class SimpleAssignor : IPartitionAssignor
{
    public string Name => "simple";

    public IReadOnlyDictionary<string, PartitionSet> Assign(IReadOnlyList<Subscriber> members)
    {
        var assignments = members.OrderBy(member => member.Id, StringComparer.Ordinal)
            .ToDictionary(member => member.Id, _ => new List<PartitionId>(), StringComparer.Ordinal);
        var topics = members.SelectMany(
            member => member.Topics.Select(topic => (topic.Id, topic.Partitions.Length, Member: member.Id)))
            .GroupBy(entry => (entry.Id, entry.Length), entry => entry.Member);
        // Each topic starts with the member at which the previous topic ended, which spreads partitions that do not
        // divide evenly.
        var firstMemberIndex = 0;
        foreach (var topic in topics.OrderBy(topic => topic.Key.Id))
        {
            var subscribers = topic.Order(StringComparer.Ordinal).ToList();
            var (topicId, partitionCount) = topic.Key;
            if (partitionCount == 0)
            {
                continue;
            }

            for (var index = 0; index < Math.Max(partitionCount, subscribers.Count); index++)
            {
                var memberId = subscribers[(firstMemberIndex + index) % subscribers.Count];
                assignments[memberId].Add(new PartitionId(topicId, index % partitionCount));
            }

            firstMemberIndex += partitionCount;
        }

        return assignments.ToDictionary(
            share => share.Key, share => PartitionSet.Of(share.Value), StringComparer.Ordinal);
    }
}

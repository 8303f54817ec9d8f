using Milena.Model;

namespace Milena.Client;

internal sealed class RoundRobinAssignor : Assignor
{
    public override string Name => "roundrobin";

    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var assignments = members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        var sortedMembers = SortMembers(members).ToList();
        var next = 0;
        foreach (var (topic, topicInfo) in topics.OrderBy(topic => topic.Key, StringComparer.Ordinal))
        {
            if (!sortedMembers.Exists(member => member.Topics.Contains(topic)))
            {
                continue;
            }

            for (var partition = 0; partition < topicInfo.Partitions; partition++)
            {
                while (!sortedMembers[next].Topics.Contains(topic))
                {
                    next = (next + 1) % sortedMembers.Count;
                }

                assignments[sortedMembers[next].MemberId].Add(new TopicPartition(topic, partition));
                next = (next + 1) % sortedMembers.Count;
            }
        }

        return assignments;
    }
}

using Milena.Model;

namespace Milena.Client;

internal sealed class RoundRobinAssignor : Assignor
{
    public override string Name => "roundrobin";

    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var shares = members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        var circle = InOrder(members).ToList();
        var next = 0;
        foreach (var (topic, partitions) in topics.OrderBy(topic => topic.Key, StringComparer.Ordinal))
        {
            if (!circle.Exists(member => member.Topics.Contains(topic)))
            {
                continue;
            }

            for (var partition = 0; partition < partitions.Partitions; partition++)
            {
                while (!circle[next].Topics.Contains(topic))
                {
                    next = (next + 1) % circle.Count;
                }

                shares[circle[next].MemberId].Add(new TopicPartition(topic, partition));
                next = (next + 1) % circle.Count;
            }
        }

        return shares;
    }
}

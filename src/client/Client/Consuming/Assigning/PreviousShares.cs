using Milena.Model;

namespace Milena.Client;

/// <summary>The partitions that each member owned before the rebalance, as input for the sticky assignors.</summary>
internal sealed class PreviousShares
{
    private const int NoGeneration = -1;

    /// <param name="members">In the order in which the Java client goes through them.</param>
    /// <param name="topics">Partitions of other topics are ignored.</param>
    /// <param name="read">Returns the partitions and the generation that a member claims.</param>
    public PreviousShares(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics,
        Func<MemberSubscription, (IReadOnlyList<TopicPartition> Partitions, int? Generation)> read)
    {
        Members = members;
        var said = members.Select(member => (Member: member, Share: read(member))).ToList();
        var generations = members.ToDictionary(member => member.MemberId, member => member.Generation);
        var owners = new Dictionary<TopicPartition, string>();
        HashSet<string> subscribed = [];
        foreach (var (member, (partitions, generation)) in said)
        {
            if (subscribed.Count == 0)
            {
                subscribed = [.. member.Topics];
            }
            else if (member.Topics.Count != subscribed.Count || !subscribed.SetEquals(member.Topics))
            {
                HaveAllTheSameTopics = false;
            }

            Owned[member.MemberId] = [];
            foreach (var partition in partitions.Where(partition => topics.ContainsKey(partition.Topic)))
            {
                Claim(partition, member.MemberId, generation ?? NoGeneration, owners, generations);
            }
        }

        NoteOlder(said);
    }

    public IReadOnlyList<MemberSubscription> Members { get; }

    public bool HaveAllTheSameTopics { get; private set; } = true;

    /// <summary>The partitions of each member whose claim is valid.</summary>
    public Dictionary<string, List<TopicPartition>> Owned { get; } = [];

    /// <summary>Partitions that two members claim with the same generation. Neither claim counts.</summary>
    public HashSet<TopicPartition> Contested { get; } = [];

    /// <summary>The owner of a partition in a generation before the newest.</summary>
    public Dictionary<TopicPartition, string> Older { get; } = [];

    private void Claim(
        TopicPartition partition, string member, int generation, Dictionary<TopicPartition, string> owners, Dictionary<string, int> generations)
    {
        if (owners.TryGetValue(partition, out var other))
        {
            if (generation < generations[other])
            {
                return;
            }

            Owned[other].Remove(partition);
            if (generation == generations[other])
            {
                Contested.Add(partition);
                owners[partition] = member;
                return;
            }
        }

        Owned[member].Add(partition);
        owners[partition] = member;
    }

    private void NoteOlder(List<(MemberSubscription Member, (IReadOnlyList<TopicPartition> Partitions, int? Generation) Share)> said)
    {
        var newest = said.Max(one => one.Share.Generation ?? NoGeneration);
        var found = new Dictionary<TopicPartition, int>();
        foreach (var (member, (partitions, known)) in said.Where(one => (one.Share.Generation ?? NoGeneration) < newest))
        {
            var generation = known ?? NoGeneration;
            foreach (var partition in partitions.Where(partition => !found.TryGetValue(partition, out var before) || generation > before))
            {
                (found[partition], Older[partition]) = (generation, member.MemberId);
            }
        }
    }
}

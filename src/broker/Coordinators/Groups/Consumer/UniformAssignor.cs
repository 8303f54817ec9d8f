using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Gives all members the same number of partitions, as far as their subscriptions allow. Members keep their current
/// partitions where possible.
/// </summary>
internal sealed class UniformAssignor : IPartitionAssignor
{
    public const string AssignorName = "uniform";

    /// <summary>
    /// Limits the balancing passes. With subscriptions that overlap only a little, further passes gain too little.
    /// </summary>
    private const int MaxPasses = 100;

    public string Name => AssignorName;

    public IReadOnlyDictionary<string, PartitionSet> Assign(IReadOnlyList<Subscriber> members)
    {
        var shares = members.OrderBy(member => member.Id, StringComparer.Ordinal)
            .Select(member => new Share(member))
            .ToList();
        var subscribersByTopic = shares.SelectMany(
            share => share.Member.Topics.Select(topic => (topic.Id, topic.Partitions.Length, Share: share)))
            .GroupBy(entry => (entry.Id, entry.Length), entry => entry.Share)
            .OrderBy(topic => topic.Key.Id)
            .ToDictionary(topic => topic.Key, topic => topic.ToList());
        var owners = KeepCurrentPartitions(shares, subscribersByTopic.Keys);
        var hasEqualSubscriptions = subscribersByTopic.Values.All(topic => topic.Count == shares.Count);
        if (hasEqualSubscriptions)
        {
            RevokeExcessPartitions(shares, subscribersByTopic.Keys.Sum(topic => topic.Length), owners);
        }

        foreach (var (topic, eligible) in subscribersByTopic)
        {
            AssignUnownedPartitions(topic.Id, topic.Length, eligible, owners);
        }

        if (!hasEqualSubscriptions)
        {
            BalancePartitions(subscribersByTopic, owners);
        }

        return shares.ToDictionary(
            share => share.Member.Id, share => PartitionSet.Of(share.Partitions), StringComparer.Ordinal);
    }

    private static void AssignUnownedPartitions(
        Guid topicId, int partitionCount, List<Share> subscribers, Dictionary<PartitionId, Share> owners)
    {
        // The member with the fewest partitions comes first; in a tie, the earlier member.
        var queue = new PriorityQueue<Share, (int Count, int Order)>(
            subscribers.Select((share, order) => (share, (share.Partitions.Count, order))));
        for (var partition = 0; partition < partitionCount; partition++)
        {
            var id = new PartitionId(topicId, partition);
            if (!owners.ContainsKey(id))
            {
                queue.TryDequeue(out var leastLoaded, out var priority);
                leastLoaded!.Partitions.Add(id);
                owners.Add(id, leastLoaded);
                queue.Enqueue(leastLoaded, (leastLoaded.Partitions.Count, priority.Order));
            }
        }
    }

    /// <summary>Lets each member keep its current partitions of the topics that it still subscribes to.</summary>
    private static Dictionary<PartitionId, Share> KeepCurrentPartitions(
        List<Share> shares, IEnumerable<(Guid Id, int Length)> topics)
    {
        var partitionCounts = topics.ToDictionary(topic => topic.Id, topic => topic.Length);
        var owners = new Dictionary<PartitionId, Share>(partitionCounts.Values.Sum());
        foreach (var share in shares)
        {
            var subscribed = share.Member.Topics.Select(topic => topic.Id).ToHashSet();
            foreach (var partition in share.Member.Current)
            {
                if (subscribed.Contains(partition.Topic)
                    && partition.Partition < partitionCounts[partition.Topic]
                    && owners.TryAdd(partition, share))
                {
                    share.Partitions.Add(partition);
                }
            }
        }

        return owners;
    }

    /// <summary>
    /// Takes partitions away from members that have more than an equal part. Only for groups whose members all
    /// subscribe to the same topics.
    /// </summary>
    private static void RevokeExcessPartitions(
        List<Share> shares, int partitionCount, Dictionary<PartitionId, Share> owners)
    {
        var (minQuota, extraPartitions) = Math.DivRem(partitionCount, shares.Count);
        foreach (var share in shares.OrderByDescending(share => share.Partitions.Count))
        {
            var quota = extraPartitions > 0 ? minQuota + 1 : minQuota;
            if (extraPartitions > 0 && share.Partitions.Count >= quota)
            {
                extraPartitions--;
            }

            while (share.Partitions.Count > quota)
            {
                owners.Remove(share.Partitions[^1]);
                share.Partitions.RemoveAt(share.Partitions.Count - 1);
            }
        }
    }

    /// <summary>
    /// Moves each partition to a subscriber that has at least two partitions fewer than its owner, until no such move
    /// is left.
    /// </summary>
    private static void BalancePartitions(
        Dictionary<(Guid Id, int Length), List<Share>> subscribers, Dictionary<PartitionId, Share> owners)
    {
        var hasMoved = true;
        for (var pass = 0; hasMoved && pass < MaxPasses; pass++)
        {
            hasMoved = false;
            foreach (var (topic, eligible) in subscribers)
            {
                for (var partition = 0; partition < topic.Length; partition++)
                {
                    var id = new PartitionId(topic.Id, partition);
                    var owner = owners[id];
                    var leastLoaded = eligible.MinBy(share => share.Partitions.Count)!;
                    if (owner.Partitions.Count > leastLoaded.Partitions.Count + 1)
                    {
                        owner.Partitions.Remove(id);
                        leastLoaded.Partitions.Add(id);
                        owners[id] = leastLoaded;
                        hasMoved = true;
                    }
                }
            }
        }
    }

    /// <summary>A member and the partitions assigned to it so far.</summary>
    private sealed class Share(Subscriber member)
    {
        public Subscriber Member { get; } = member;

        public List<PartitionId> Partitions { get; } = [];
    }
}

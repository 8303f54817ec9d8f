using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// The partitions that a member reports as its own, and the generation in which it got them (-1 if not reported).
/// </summary>
internal sealed record OwnershipClaim(IReadOnlyList<TopicPartition> Partitions, int Generation)
{
    private const int NoGeneration = -1;

    /// <summary>
    /// Reads the user data of KIP-54: topics with their partitions, and then the generation, which old clients leave
    /// out.
    /// </summary>
    /// <returns>An empty claim if the data is missing or unreadable.</returns>
    public static OwnershipClaim Read(ReadOnlyMemory<byte>? userData)
    {
        var data = userData.GetValueOrDefault();
        var reader = new ProtocolReader(data);
        var partitions = new List<TopicPartition>();
        const int minTopicBytes = sizeof(short) + sizeof(int);
        var topicCount = reader.ReadArrayLength(compact: false, nullable: false, minTopicBytes);
        for (var i = 0; i < topicCount && !reader.Failed; i++)
        {
            var topic = reader.ReadString(compact: false);
            var partitionCount = reader.ReadArrayLength(compact: false, nullable: false, sizeof(int));
            for (var j = 0; j < partitionCount && !reader.Failed; j++)
            {
                partitions.Add(new TopicPartition(topic, reader.ReadInt32()));
            }
        }

        if (reader.Failed)
        {
            return new OwnershipClaim([], NoGeneration);
        }

        var hasGeneration = data.Length - reader.Position >= sizeof(int);
        var generation = hasGeneration ? reader.ReadInt32() : NoGeneration;
        return new OwnershipClaim(partitions, generation);
    }

    public byte[] ToUserData()
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        var topics = Partitions.GroupBy(partition => partition.Topic)
            .OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .ToList();
        writer.WriteInt32(topics.Count);
        foreach (var topic in topics)
        {
            writer.WriteString(compact: false, nullable: false, topic.Key);
            writer.WriteInt32(topic.Count());
            foreach (var partition in topic)
            {
                writer.WriteInt32(partition.Partition);
            }
        }

        writer.WriteInt32(Generation);
        return buffer.ToArray();
    }
}

/// <summary>
/// The base of both sticky assignors. Determines each partition's current owner, then computes the new assignment with
/// <see cref="PartitionBalancer"/>.
/// </summary>
internal abstract class StickyAssignorBase : Assignor
{
    private const int NoOwner = -1;

    /// <remarks>
    /// A cooperative assignor leaves a partition unassigned while a member other than its new owner may be reading it
    /// (KIP-429). That member revokes it when it receives the result, and the group rebalances again.
    /// </remarks>
    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var sortedMembers = SortMembers(members).ToList();
        var owners = ResolveOwners(sortedMembers);
        var subscribedTopics = members
            .SelectMany(member => member.Topics)
            .Distinct()
            .Where(topics.ContainsKey)
            .Order(StringComparer.Ordinal);
        var partitions = subscribedTopics
            .SelectMany(
                topic => Enumerable.Range(0, topics[topic].Partitions),
                (topic, partition) => new TopicPartition(topic, partition))
            .ToList();
        var assignees = PartitionBalancer.Balance(sortedMembers, partitions.ConvertAll(CreateUnit));

        var assignments = members.ToDictionary(member => member.MemberId, _ => new List<TopicPartition>());
        foreach (var (partition, assignee) in partitions.Zip(assignees))
        {
            var mustBeRevokedFirst =
                IsCooperative && owners.TryGetValue(partition, out var owner) && owner.Member != assignee;
            if (!mustBeRevokedFirst)
            {
                assignments[sortedMembers[assignee].MemberId].Add(partition);
            }
        }

        return assignments;

        AssignmentUnit CreateUnit(TopicPartition partition)
        {
            var owner = owners.TryGetValue(partition, out var claim) ? claim.Member : NoOwner;
            var racks = topics[partition.Topic].Racks;
            IReadOnlyList<IReadOnlySet<string>> replicaRacks = racks is null ? [] : [racks[partition.Partition]];
            return new AssignmentUnit(partition.Topic, owner, replicaRacks);
        }
    }

    protected abstract OwnershipClaim ClaimOf(MemberSubscription member);

    /// <summary>
    /// The claim of the latest generation wins. If two members have that generation, neither owns the partition.
    /// </summary>
    private Dictionary<TopicPartition, (int Member, int Generation)> ResolveOwners(List<MemberSubscription> members)
    {
        var owners = new Dictionary<TopicPartition, (int Member, int Generation)>();
        foreach (var (member, claim) in members.Select(ClaimOf).Index())
        {
            foreach (var partition in claim.Partitions)
            {
                if (!owners.TryGetValue(partition, out var rival) || rival.Generation < claim.Generation)
                {
                    owners[partition] = (member, claim.Generation);
                }
                else if (rival.Generation == claim.Generation && rival.Member != member)
                {
                    owners[partition] = (NoOwner, claim.Generation);
                }
            }
        }

        return owners;
    }
}

/// <remarks>
/// Members revoke all partitions before they join, so their previous assignment is sent in the assignor's user data.
/// </remarks>
internal sealed class StickyAssignor : StickyAssignorBase
{
    public override string Name => "sticky";

    public override byte[]? UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation) =>
        assigned is null ? null : new OwnershipClaim([.. assigned], generation).ToUserData();

    protected override OwnershipClaim ClaimOf(MemberSubscription member) => OwnershipClaim.Read(member.UserData);
}

internal sealed class CooperativeStickyAssignor : StickyAssignorBase
{
    public override string Name => "cooperative-sticky";

    public override bool IsCooperative => true;

    public override byte[] UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation)
    {
        using var buffer = new MessageBuffer();
        new ProtocolWriter(buffer).WriteInt32(generation);
        return buffer.ToArray();
    }

    /// <remarks>
    /// Before version 2 of the subscription, the generation is only in the user data. The Java client writes just the
    /// generation there, while librdkafka writes it after the list of partitions.
    /// </remarks>
    protected override OwnershipClaim ClaimOf(MemberSubscription member)
    {
        var generation = member switch
        {
            { Generation: >= 0 } => member.Generation,
            { UserData: { Length: sizeof(int) } data } => new ProtocolReader(data).ReadInt32(),
            _ => OwnershipClaim.Read(member.UserData).Generation,
        };
        return new OwnershipClaim(member.Owned, generation);
    }
}

using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>The common part of both sticky assignors: finds the current owners, and balances with as few moves as possible.</summary>
internal abstract class StickyAssignorBase : Assignor
{
    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics) =>
        ShareOut(members, topics).Shares;

    /// <returns>The assignments, and the partitions in them that another member still owns.</returns>
    protected (Dictionary<string, List<TopicPartition>> Shares, IReadOnlySet<TopicPartition> Moving) ShareOut(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var read = members.SelectMany(member => member.Topics).ToHashSet();
        topics = topics.Where(topic => read.Contains(topic.Key)).ToDictionary();
        var before = new PreviousShares([.. JavaOrder.Of(members, member => JavaOrder.HashOf(member.MemberId))], topics, ReadShare);
        if (before.HaveAllTheSameTopics)
        {
            var even = new EvenShares(before, topics);
            return (even.Share(), even.Moving);
        }

        var shares = new BalancedShares(before, topics).Share();
        var added = members.SelectMany(member => shares[member.MemberId].Except(member.Owned));
        return (shares, added.Intersect(members.SelectMany(member => member.Owned.Except(shares[member.MemberId]))).ToHashSet());
    }

    /// <returns>The member's previous partitions and their generation. The generation is null if the member does not know it.</returns>
    protected abstract (IReadOnlyList<TopicPartition> Partitions, int? Generation) ReadShare(MemberSubscription member);
}

/// <remarks>Members revoke all partitions before they join, so their previous assignment is sent in the assignor's user data.</remarks>
internal sealed class StickyAssignor : StickyAssignorBase
{
    public override string Name => "sticky";

    public override byte[]? UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation)
    {
        if (assigned is null)
        {
            return null;
        }

        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        var topics = JavaOrder.Of([.. assigned.GroupBy(partition => partition.Topic)], topic => JavaOrder.HashOf(topic.Key)).ToList();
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

        writer.WriteInt32(generation);
        return buffer.ToArray();
    }

    protected override (IReadOnlyList<TopicPartition> Partitions, int? Generation) ReadShare(MemberSubscription member)
    {
        if (member.UserData is not { IsEmpty: false } data)
        {
            return ([], null);
        }

        var reader = new ProtocolReader(data);
        var partitions = new List<TopicPartition>();
        for (var topics = reader.ReadArrayLength(compact: false, nullable: false, sizeof(short) + sizeof(int)); topics > 0
            && !reader.Failed; topics--)
        {
            var topic = reader.ReadString(compact: false);
            for (var count = reader.ReadArrayLength(compact: false, nullable: false, sizeof(int)); count > 0 && !reader.Failed; count--)
            {
                partitions.Add(new TopicPartition(topic, reader.ReadInt32()));
            }
        }

        // An unreadable assignment counts as empty. Old clients do not send the generation.
        return reader.Failed ? ([], -1) : (partitions, reader.Position == data.Length ? null : reader.ReadInt32());
    }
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
    /// A partition that another member still owns stays unassigned. That member revokes it when it receives the result, and the
    /// group rebalances again.
    /// </remarks>
    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var (shares, moving) = ShareOut(members, topics);
        foreach (var share in shares.Values)
        {
            share.RemoveAll(moving.Contains);
        }

        return shares;
    }

    protected override (IReadOnlyList<TopicPartition> Partitions, int? Generation) ReadShare(MemberSubscription member)
    {
        if (member.Generation >= 0 || member.UserData is not { } data)
        {
            return (member.Owned, member.Generation >= 0 ? member.Generation : null);
        }

        var reader = new ProtocolReader(data);
        var generation = reader.ReadInt32();
        return (member.Owned, reader.Failed ? -1 : generation);
    }
}

using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>What both sticky assignors do: see who has what, and share out anew with as few moves as an even result allows.</summary>
internal abstract class StickyAssignorBase : Assignor
{
    public override Dictionary<string, List<TopicPartition>> Assign(IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics) =>
        ShareOut(members, topics).Shares;

    /// <returns>The shares, and which partitions in them another member reads still.</returns>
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

    /// <returns>What the member had, and the generation that gave it; null where the member does not know.</returns>
    protected abstract (IReadOnlyList<TopicPartition> Partitions, int? Generation) ReadShare(MemberSubscription member);
}

/// <remarks>Members give up everything before they join, so what they had travels in the bytes of the assignor.</remarks>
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
        for (var topics = reader.ReadArrayLength(compact: false, nullable: false, sizeof(short) + sizeof(int)); topics > 0 && !reader.Failed; topics--)
        {
            var topic = reader.ReadString(compact: false);
            for (var count = reader.ReadArrayLength(compact: false, nullable: false, sizeof(int)); count > 0 && !reader.Failed; count--)
            {
                partitions.Add(new TopicPartition(topic, reader.ReadInt32()));
            }
        }

        // A share that cannot be read counts as none. Old members do not send the generation.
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

    /// <remarks>A partition that another member still reads is given to nobody: that member gives it up on hearing the result, and the group shares out once more.</remarks>
    public override Dictionary<string, List<TopicPartition>> Assign(IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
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

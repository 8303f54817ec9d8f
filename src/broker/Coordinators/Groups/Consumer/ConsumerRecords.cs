using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Consumer groups as records of <c>__consumer_offsets</c>, in Kafka's schemas.</summary>
internal static class ConsumerRecords
{
    public static CoordinatorRecord OfEpoch(ConsumerGroup group) => new(
        new ConsumerGroupMetadataKey { GroupId = group.Id },
        new ConsumerGroupMetadataValue { Epoch = group.Epoch, MetadataHash = group.TopicsHash });

    public static CoordinatorRecord OfAssignment(ConsumerGroup group) => new(
        new ConsumerGroupTargetAssignmentMetadataKey { GroupId = group.Id },
        new ConsumerGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = group.AssignmentEpoch,
            AssignmentTimestamp = group.AssignedAtMs,
        });

    public static CoordinatorRecord OfTarget(string groupId, string memberId, PartitionSet? target)
    {
        var key = new ConsumerGroupTargetAssignmentMemberKey { GroupId = groupId, MemberId = memberId };
        if (target is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        var topics = target.ByTopic.Select(topic => new ConsumerGroupTargetAssignmentMemberValue.TopicPartition
        {
            TopicId = topic.Topic,
            Partitions = topic.Partitions
        });
        var value = new ConsumerGroupTargetAssignmentMemberValue { TopicPartitions = [.. topics] };
        return new CoordinatorRecord(key, value);
    }

    /// <summary>The record of a member's metadata and subscription.</summary>
    public static CoordinatorRecord OfMember(string groupId, ConsumerMember member) => new(
        new ConsumerGroupMemberMetadataKey { GroupId = groupId, MemberId = member.Id },
        new ConsumerGroupMemberMetadataValue
        {
            InstanceId = member.InstanceId,
            RackId = member.Rack,
            ClientId = member.ClientId,
            ClientHost = member.ClientHost,
            SubscribedTopicNames = [.. member.Topics],
            SubscribedTopicRegex = member.Pattern,
            RebalanceTimeoutMs = member.RebalanceTimeoutMs,
            ServerAssignor = member.Assignor,
            ClassicMemberMetadata = member.Classic?.ToRecord(),
        });

    /// <summary>The record of a member's current assignment.</summary>
    public static CoordinatorRecord OfCurrentAssignment(string groupId, ConsumerMember member) => new(
        new ConsumerGroupCurrentMemberAssignmentKey { GroupId = groupId, MemberId = member.Id },
        new ConsumerGroupCurrentMemberAssignmentValue
        {
            MemberEpoch = member.Epoch,
            PreviousMemberEpoch = member.PreviousEpoch,
            State = (sbyte)member.State,
            AssignedPartitions = ToTopicPartitions(member.Share, member.Since),
            PartitionsPendingRevocation = ToTopicPartitions(member.Revoking, member.Since),
        });

    public static CoordinatorRecord OfPattern(string groupId, string pattern, ResolvedPattern? resolved)
    {
        var key = new ConsumerGroupRegularExpressionKey { GroupId = groupId, RegularExpression = pattern };
        if (resolved is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        var value = new ConsumerGroupRegularExpressionValue
        {
            Topics = [.. resolved.Topics],
            Version = resolved.MetadataOffset,
            Timestamp = resolved.AtMs,
        };
        return new CoordinatorRecord(key, value);
    }

    /// <summary>Appends the tombstones of a member, in the order that Kafka requires on replay.</summary>
    public static void DeleteMember(string groupId, string memberId, CoordinatorEffects effects)
    {
        effects.Append(
            new(new ConsumerGroupCurrentMemberAssignmentKey { GroupId = groupId, MemberId = memberId }, Value: null));
        effects.Append(OfTarget(groupId, memberId, target: null));
        effects.Append(new(new ConsumerGroupMemberMetadataKey { GroupId = groupId, MemberId = memberId }, Value: null));
    }

    /// <summary>Appends the tombstones of a group, its members and its regular expressions.</summary>
    public static void Delete(ConsumerGroup group, CoordinatorEffects effects)
    {
        foreach (var member in group.Members)
        {
            DeleteMember(group.Id, member.Id, effects);
        }

        foreach (var pattern in group.Patterns.All.Keys)
        {
            effects.Append(OfPattern(group.Id, pattern, resolved: null));
        }

        effects.Append(new(new ConsumerGroupTargetAssignmentMetadataKey { GroupId = group.Id }, Value: null));
        effects.Append(new(new ConsumerGroupMetadataKey { GroupId = group.Id }, Value: null));
    }

    private static List<ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions> ToTopicPartitions(
        PartitionSet partitions, PartitionEpochs assignmentEpochs) =>
        [.. partitions.ByTopic.Select(topic => new ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions
        {
            TopicId = topic.Topic,
            Partitions = topic.Partitions,
            AssignmentEpochs = topic.Partitions.ConvertAll(
                partition => assignmentEpochs[new PartitionId(topic.Topic, partition)]),
        })];
}

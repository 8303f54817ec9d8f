using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>Share groups as records of <c>__consumer_offsets</c>, in Kafka's schemas.</summary>
internal static class ShareGroupRecords
{
    public static CoordinatorRecord OfEpoch(ShareGroup group) => new(
        new ShareGroupMetadataKey { GroupId = group.Id },
        new ShareGroupMetadataValue { Epoch = group.Epoch, MetadataHash = group.TopicsHash });

    public static CoordinatorRecord OfAssignment(ShareGroup group) => new(
        new ShareGroupTargetAssignmentMetadataKey { GroupId = group.Id },
        new ShareGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = group.AssignmentEpoch,
            AssignmentTimestamp = group.AssignedAtMs,
        });

    public static CoordinatorRecord OfTarget(string groupId, string memberId, PartitionSet? target)
    {
        var key = new ShareGroupTargetAssignmentMemberKey { GroupId = groupId, MemberId = memberId };
        if (target is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        var topics = target.ByTopic.Select(topic => new ShareGroupTargetAssignmentMemberValue.TopicPartition
        {
            TopicId = topic.Topic,
            Partitions = topic.Partitions
        });
        return new CoordinatorRecord(key, new ShareGroupTargetAssignmentMemberValue { TopicPartitions = [.. topics] });
    }

    /// <summary>The record of a member's metadata and subscription.</summary>
    public static CoordinatorRecord OfMember(string groupId, ShareMember member) => new(
        new ShareGroupMemberMetadataKey { GroupId = groupId, MemberId = member.Id },
        new ShareGroupMemberMetadataValue
        {
            RackId = member.Rack,
            ClientId = member.ClientId,
            ClientHost = member.ClientHost,
            SubscribedTopicNames = [.. member.Topics]
        });

    public static CoordinatorRecord OfCurrentAssignment(string groupId, ShareMember member) => new(
        new ShareGroupCurrentMemberAssignmentKey { GroupId = groupId, MemberId = member.Id },
        new ShareGroupCurrentMemberAssignmentValue
        {
            MemberEpoch = member.Epoch,
            PreviousMemberEpoch = member.PreviousEpoch,
            AssignedPartitions = [.. member.Share.ByTopic.Select(
                topic => new ShareGroupCurrentMemberAssignmentValue.TopicPartitions
                {
                    TopicId = topic.Topic,
                    Partitions = topic.Partitions
                })],
        });

    /// <summary>The record of the partitions whose states exist, are being created or are being deleted.</summary>
    public static CoordinatorRecord OfStates(ShareGroup group, MetadataImage cluster)
    {
        return new(
            new ShareGroupStatePartitionMetadataKey { GroupId = group.Id },
            new ShareGroupStatePartitionMetadataValue
            {
                InitializedTopics = ToTopicPartitions(group.Initialized),
                InitializingTopics = ToTopicPartitions(group.Initializing),
                DeletingTopics = [.. group.Deleting.Select(topic => new ShareGroupStatePartitionMetadataValue.TopicInfo
                {
                    TopicId = topic,
                    TopicName = GetTopicName(topic)
                })],
            });

        string GetTopicName(Guid topic) => cluster.FindTopic(topic)?.Name ?? "";

        List<ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo> ToTopicPartitions(PartitionSet partitions) =>
            [.. partitions.ByTopic.Select(topic => new ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo
            {
                TopicId = topic.Topic,
                TopicName = GetTopicName(topic.Topic),
                Partitions = topic.Partitions
            })];
    }

    /// <summary>Appends the tombstones of a member, in the order that Kafka requires on replay.</summary>
    public static void DeleteMember(string groupId, string memberId, CoordinatorEffects effects)
    {
        effects.Append(
            new(new ShareGroupCurrentMemberAssignmentKey { GroupId = groupId, MemberId = memberId }, Value: null));
        effects.Append(OfTarget(groupId, memberId, target: null));
        effects.Append(new(new ShareGroupMemberMetadataKey { GroupId = groupId, MemberId = memberId }, Value: null));
    }

    /// <summary>Appends the tombstones of a group and all its members.</summary>
    public static void Delete(ShareGroup group, CoordinatorEffects effects)
    {
        foreach (var member in group.Members)
        {
            DeleteMember(group.Id, member.Id, effects);
        }

        effects.Append(new(new ShareGroupTargetAssignmentMetadataKey { GroupId = group.Id }, Value: null));
        effects.Append(new(new ShareGroupStatePartitionMetadataKey { GroupId = group.Id }, Value: null));
        effects.Append(new(new ShareGroupMetadataKey { GroupId = group.Id }, Value: null));
    }
}

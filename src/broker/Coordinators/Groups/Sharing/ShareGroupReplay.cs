using Milena.Coordinators.Groups.Assigned;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>Replays the records of share groups.</summary>
internal sealed class ShareGroupReplay : GroupReplay<ShareGroup>
{
    public ShareGroupReplay(GroupTable groups, ShareWork work)
        : base(groups, id => new ShareGroup(id, work))
    {
        On<ShareGroupMetadataKey, ShareGroupMetadataValue>(ApplyEpoch);
        On<ShareGroupCurrentMemberAssignmentKey, ShareGroupCurrentMemberAssignmentValue>(ApplyCurrentAssignment);
        On<ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue>(ApplyMember);
        On<ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue>(ApplyStates);
        On<ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue>(ApplyAssignmentEpoch);
        On<ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue>(ApplyTargetAssignment);
    }

    private static void ApplyAssignmentEpoch(
        ShareGroup group, ShareGroupTargetAssignmentMetadataKey key, ShareGroupTargetAssignmentMetadataValue? recorded)
    {
        group.AssignmentEpoch = recorded?.AssignmentEpoch ?? 0;
        group.AssignedAtMs = recorded?.AssignmentTimestamp ?? 0;
    }

    private static void ApplyTargetAssignment(
        ShareGroup group, ShareGroupTargetAssignmentMemberKey key, ShareGroupTargetAssignmentMemberValue? recorded)
    {
        if (recorded is null)
        {
            group.SetTarget(key.MemberId, null);
            return;
        }

        var target = PartitionSet.Of(recorded.TopicPartitions, topic => topic.TopicId, topic => topic.Partitions);
        group.SetTarget(key.MemberId, target);
    }

    private void ApplyEpoch(ShareGroup group, ShareGroupMetadataKey key, ShareGroupMetadataValue? recorded)
    {
        if (recorded is null)
        {
            Forget(group);
            return;
        }

        group.Epoch = recorded.Epoch;
        group.TopicsHash = recorded.MetadataHash;
    }

    private static void ApplyMember(
        ShareGroup group, ShareGroupMemberMetadataKey key, ShareGroupMemberMetadataValue? recorded)
    {
        if (recorded is null)
        {
            group.RemoveMember(key.MemberId, out _);
            return;
        }

        if (!group.TryGetMember(key.MemberId, out var member))
        {
            member = ShareMember.CreatePlaceholder(key.MemberId);
        }

        group.Set(member with
        {
            ClientId = recorded.ClientId,
            ClientHost = recorded.ClientHost,
            Rack = recorded.RackId,
            Topics = [.. recorded.SubscribedTopicNames.Distinct().Order(StringComparer.Ordinal)],
        });
    }

    private static void ApplyCurrentAssignment(
        ShareGroup group, ShareGroupCurrentMemberAssignmentKey key, ShareGroupCurrentMemberAssignmentValue? recorded)
    {
        if (!group.TryGetMember(key.MemberId, out var member))
        {
            if (recorded is null)
            {
                return;
            }

            member = ShareMember.CreatePlaceholder(key.MemberId);
        }

        group.Set(member with
        {
            Epoch = recorded?.MemberEpoch ?? 0,
            PreviousEpoch = recorded?.PreviousMemberEpoch ?? 0,
            Share = PartitionSet.Of(
                recorded?.AssignedPartitions ?? [], topic => topic.TopicId, topic => topic.Partitions),
        });
    }

    private static void ApplyStates(
        ShareGroup group, ShareGroupStatePartitionMetadataKey key, ShareGroupStatePartitionMetadataValue? recorded)
    {
        group.Initialized = PartitionSet.Of(
            recorded?.InitializedTopics ?? [], topic => topic.TopicId, topic => topic.Partitions);
        group.Initializing = PartitionSet.Of(
            recorded?.InitializingTopics ?? [], topic => topic.TopicId, topic => topic.Partitions);
        group.Deleting = recorded is null ? [] : [.. recorded.DeletingTopics.Select(topic => topic.TopicId)];
    }
}

using Milena.Coordinators.Groups.Assigned;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Replays the records of consumer groups.</summary>
internal sealed class ConsumerReplay : GroupReplay<ConsumerGroup>
{
    public ConsumerReplay(GroupTable groups)
        : base(groups, id => new ConsumerGroup(id))
    {
        On<ConsumerGroupMetadataKey, ConsumerGroupMetadataValue>(ApplyEpoch);
        On<ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue>(ApplyCurrentAssignment);
        On<ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue>(ApplyMember);
        On<ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue>(ApplyAssignmentEpoch);
        On<ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue>(ApplyTargetAssignment);
        On<ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue>(ApplyPattern);

        // Kafka before 4.1 kept topic metadata under this key. A hash in the group's record has replaced it.
        Ignore<ConsumerGroupPartitionMetadataKey>();
    }

    private void ApplyEpoch(ConsumerGroup group, ConsumerGroupMetadataKey key, ConsumerGroupMetadataValue? recorded)
    {
        if (recorded is null)
        {
            Forget(group);
            return;
        }

        group.Epoch = recorded.Epoch;
        group.TopicsHash = recorded.MetadataHash;
        group.InvalidateState();
    }

    private static void ApplyAssignmentEpoch(
        ConsumerGroup group,
        ConsumerGroupTargetAssignmentMetadataKey key,
        ConsumerGroupTargetAssignmentMetadataValue? recorded)
    {
        group.AssignmentEpoch = recorded?.AssignmentEpoch ?? 0;
        group.AssignedAtMs = recorded?.AssignmentTimestamp ?? 0;
        group.InvalidateState();
    }

    private static void ApplyTargetAssignment(
        ConsumerGroup group,
        ConsumerGroupTargetAssignmentMemberKey key,
        ConsumerGroupTargetAssignmentMemberValue? recorded)
    {
        if (recorded is null)
        {
            group.SetTarget(key.MemberId, null);
            return;
        }

        var target = PartitionSet.Of(recorded.TopicPartitions, topic => topic.TopicId, topic => topic.Partitions);
        group.SetTarget(key.MemberId, target);
    }

    private static void ApplyPattern(
        ConsumerGroup group, ConsumerGroupRegularExpressionKey key, ConsumerGroupRegularExpressionValue? recorded)
    {
        if (recorded is null)
        {
            group.SetPattern(key.RegularExpression, null);
            return;
        }

        var resolved = new ResolvedPattern([.. recorded.Topics], recorded.Version, recorded.Timestamp);
        group.SetPattern(key.RegularExpression, resolved);
    }

    private static void ApplyMember(
        ConsumerGroup group, ConsumerGroupMemberMetadataKey key, ConsumerGroupMemberMetadataValue? recorded)
    {
        if (recorded is null)
        {
            group.RemoveMember(key.MemberId, out _);
            return;
        }

        var member = new ConsumerMember(
            key.MemberId,
            recorded.ClientId,
            recorded.ClientHost,
            recorded.RackId,
            [.. recorded.SubscribedTopicNames.Distinct().Order(StringComparer.Ordinal)],
            recorded.ServerAssignor,
            recorded.RebalanceTimeoutMs)
        {
            InstanceId = recorded.InstanceId,
            Pattern = recorded.SubscribedTopicRegex,
            Classic = recorded.ClassicMemberMetadata is { } classic ? ClassicMetadata.FromRecord(classic) : null,
        };
        if (group.TryGetMember(key.MemberId, out var former))
        {
            member = member.WithAssignmentOf(former);
        }

        group.Set(member);
    }

    private static void ApplyCurrentAssignment(
        ConsumerGroup group,
        ConsumerGroupCurrentMemberAssignmentKey key,
        ConsumerGroupCurrentMemberAssignmentValue? recorded)
    {
        if (recorded is null)
        {
            // Clear only the assignment. A later tombstone removes the member itself.
            if (group.TryGetMember(key.MemberId, out var known))
            {
                group.Set(known.WithAssignmentOf(ConsumerMember.CreatePlaceholder(key.MemberId)));
            }

            return;
        }

        if (!group.TryGetMember(key.MemberId, out var member))
        {
            member = ConsumerMember.CreatePlaceholder(key.MemberId);
        }

        group.Set(member with
        {
            Epoch = recorded.MemberEpoch,
            PreviousEpoch = recorded.PreviousMemberEpoch,
            State = (MemberState)recorded.State,
            Share = PartitionSet.Of(recorded.AssignedPartitions, topic => topic.TopicId, topic => topic.Partitions),
            Revoking = PartitionSet.Of(
                recorded.PartitionsPendingRevocation, topic => topic.TopicId, topic => topic.Partitions),
            Since = PartitionEpochs.Of(ReadAssignmentEpochs(recorded)),
        });
    }

    private static IEnumerable<(PartitionId Partition, int Epoch)> ReadAssignmentEpochs(
        ConsumerGroupCurrentMemberAssignmentValue recorded)
    {
        foreach (var topic in recorded.AssignedPartitions.Concat(recorded.PartitionsPendingRevocation))
        {
            // Records of brokers before 4.3 have no assignment epochs.
            var epochs = topic.AssignmentEpochs;
            for (var index = 0; index < topic.Partitions.Count; index++)
            {
                var epoch = epochs is not null && index < epochs.Count ? epochs[index] : recorded.MemberEpoch;
                yield return (new PartitionId(topic.TopicId, topic.Partitions[index]), epoch);
            }
        }
    }
}

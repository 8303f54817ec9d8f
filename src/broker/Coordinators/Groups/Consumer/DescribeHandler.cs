using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>ConsumerGroupDescribe, versions 0 and 1.</summary>
/// <remarks>
/// The caller fills in the authorized operations, and hides the topics that the principal may not see.
/// </remarks>
internal sealed class DescribeHandler(GroupTable groups, TargetAssignments targets)
{
    private const sbyte ClassicMemberType = 0;
    private const sbyte ConsumerMemberType = 1;

    public void Handle(in CoordinatorRequest envelope, ConsumerGroupDescribeRequest request, in Step step)
    {
        var response = new ConsumerGroupDescribeResponse();
        foreach (var groupId in request.GroupIds)
        {
            if (groups.TryGet(groupId, out ConsumerGroup? group))
            {
                response.Groups.Add(DescribeGroup(group, step.Cluster));
                continue;
            }

            response.Groups.Add(new()
            {
                GroupId = groupId,
                ErrorCode = ErrorCode.GroupIdNotFound,
                ErrorMessage = ErrorText.Clip(groups.GetNotFoundMessage(groupId, ConsumerGroup.TypeName)),
            });
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private ConsumerGroupDescribeResponse.DescribedGroup DescribeGroup(ConsumerGroup group, MetadataImage cluster) =>
        new()
        {
            GroupId = group.Id,
            GroupState = group.State.ToString(),
            GroupEpoch = group.Epoch,
            AssignmentEpoch = group.AssignmentEpoch,
            AssignorName = targets.AssignorNameOf(group),
            Members = [.. group.Members.Select(member => new ConsumerGroupDescribeResponse.Member
            {
                MemberId = member.Id,
                InstanceId = member.InstanceId,
                RackId = member.Rack,
                MemberEpoch = member.Epoch,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                SubscribedTopicNames = [.. member.Topics],
                SubscribedTopicRegex = member.Pattern ?? "",
                Assignment = ToAssignment(member.Share, cluster),
                TargetAssignment = ToAssignment(group.GetTarget(member.Id), cluster),
                MemberType = member.Classic is null ? ConsumerMemberType : ClassicMemberType,
            })],
        };

    /// <summary>Topics that were deleted meanwhile have no name, and are left out.</summary>
    private static ConsumerGroupDescribeResponse.AssignmentStruct ToAssignment(
        PartitionSet partitions, MetadataImage cluster) => new()
        {
            TopicPartitions = [.. partitions.ByTopic.Where(topic => cluster.FindTopic(topic.Topic) is not null)
            .Select(topic => new ConsumerGroupDescribeResponse.TopicPartitionsStruct
            {
                TopicId = topic.Topic,
                TopicName = cluster.FindTopic(topic.Topic)!.Name,
                Partitions = topic.Partitions,
            })],
        };
}

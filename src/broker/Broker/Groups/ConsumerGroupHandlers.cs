using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>
/// ConsumerGroupHeartbeat: members join, stay in and leave consumer groups. They must be allowed to describe the topics
/// that they name.
/// </summary>
public sealed class ConsumerGroupHeartbeatHandler(GroupRouting routing)
    : GuardedApiHandler<ConsumerGroupHeartbeatRequest>(
        ApiKey.ConsumerGroupHeartbeat,
        new(0, 1),
        [new(Operation.Read, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ConsumerGroupHeartbeatRequest request)
    {
        if (request.SubscribedTopicNames?.Exists(topic => !context.Allows(Operation.Describe, Resource.Topic(topic)))
            == true)
        {
            return new ConsumerGroupHeartbeatResponse { ErrorCode = ErrorCode.TopicAuthorizationFailed };
        }

        // An empty group id has no coordinator, even though its hash points at a partition.
        if (request.GroupId.Length == 0)
        {
            return new ConsumerGroupHeartbeatResponse { ErrorCode = ErrorCode.InvalidRequest };
        }

        var result = await routing.RequestAsync(
            context,
            request.GroupId,
            request,
            maySeeTopic: topic => context.WouldAllow(Operation.Describe, Resource.Topic(topic)));
        return result.Response ?? new ConsumerGroupHeartbeatResponse { ErrorCode = result.Error };
    }

    protected override Resource ResourceOf(ConsumerGroupHeartbeatRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(ConsumerGroupHeartbeatRequest request, short version, ErrorCode error) =>
        new ConsumerGroupHeartbeatResponse { ErrorCode = error };
}

/// <summary>
/// Describes consumer groups, each by its own coordinator. A group with topics that the client may not see is not
/// described.
/// </summary>
public sealed class ConsumerGroupDescribeHandler(GroupRouting routing) : ApiHandler<ConsumerGroupDescribeRequest>(
    ApiKey.ConsumerGroupDescribe,
    new(0, 1),
    [new(Operation.Describe, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ConsumerGroupDescribeRequest request)
    {
        var groups = await routing.DescribeAsync(
            context,
            request.GroupIds,
            groupIds => new ConsumerGroupDescribeRequest { GroupIds = groupIds },
            response => response.Groups,
            (group, error) => new() { GroupId = group, ErrorCode = error });
        foreach (var group in groups.Where(group => group.ErrorCode == ErrorCode.None))
        {
            if (request.IncludeAuthorizedOperations)
            {
                group.AuthorizedOperations = context.AuthorizedOperations(Resource.Group(group.GroupId));
            }

            if (!GetAssignedTopics(group).All(topic => context.Allows(Operation.Describe, Resource.Topic(topic))))
            {
                group.ErrorCode = ErrorCode.TopicAuthorizationFailed;
                group.ErrorMessage = "The group reads a topic on which this user lacks the Describe permission.";
                group.Members = [];
            }
        }

        return new ConsumerGroupDescribeResponse { Groups = groups };
    }

    private static IEnumerable<string> GetAssignedTopics(ConsumerGroupDescribeResponse.DescribedGroup group) =>
        group.Members
            .SelectMany(member => member.Assignment.TopicPartitions.Concat(member.TargetAssignment.TopicPartitions))
            .Select(topic => topic.TopicName)
            .Distinct();
}

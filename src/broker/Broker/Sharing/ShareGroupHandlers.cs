using Milena.Broker.Groups;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Sharing;

/// <summary>
/// ShareGroupHeartbeat: members join, stay in and leave share groups. They must be allowed to describe the topics that
/// they subscribe to.
/// </summary>
public sealed class ShareGroupHeartbeatHandler(BrokerContext broker, GroupRouting routing)
    : GuardedApiHandler<ShareGroupHeartbeatRequest>(
        ApiKey.ShareGroupHeartbeat,
        new(1, 1),
        [new(Operation.Read, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ShareGroupHeartbeatRequest request)
    {
        if (!Features.SharesGroups(broker.Image))
        {
            return new ShareGroupHeartbeatResponse
            {
                ErrorCode = ErrorCode.UnsupportedVersion,
                ErrorMessage = $"Share groups need level 1 of {Features.ShareVersionName}: kafka-features raises it."
            };
        }

        if (request.SubscribedTopicNames?.Exists(topic => !context.Allows(Operation.Describe, Resource.Topic(topic)))
            == true)
        {
            return new ShareGroupHeartbeatResponse { ErrorCode = ErrorCode.TopicAuthorizationFailed };
        }

        // A joining member needs the group's latest offsets from the sources of mirrors.
        if (request is { MemberEpoch: 0, SubscribedTopicNames: { } topics } && !broker.Image.Mirrors.IsEmpty)
        {
            var partitions = topics.Distinct().SelectMany(ListPartitions);
            if (!await broker.TryRefreshOffsetsAsync(request.GroupId, isShare: true, partitions, unstored: new()))
            {
                return new ShareGroupHeartbeatResponse { ErrorCode = ErrorCode.CoordinatorLoadInProgress };
            }
        }

        // An empty group id has no coordinator, even though its hash points at a partition.
        if (request.GroupId.Length == 0)
        {
            return new ShareGroupHeartbeatResponse { ErrorCode = ErrorCode.InvalidRequest };
        }

        var result = await routing.RequestAsync(context, request.GroupId, request);
        return result.Response ?? new ShareGroupHeartbeatResponse { ErrorCode = result.Error };
    }

    protected override Resource ResourceOf(ShareGroupHeartbeatRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(ShareGroupHeartbeatRequest request, short version, ErrorCode error) =>
        new ShareGroupHeartbeatResponse { ErrorCode = error };

    private IEnumerable<TopicPartition> ListPartitions(string topic) =>
        Enumerable.Range(0, broker.Image.FindTopic(topic)?.Partitions.Length ?? 0)
            .Select(partition => new TopicPartition(topic, partition));
}

/// <summary>
/// Describes share groups, each by its own coordinator. A group with topics that the client may not see is not
/// described.
/// </summary>
public sealed class ShareGroupDescribeHandler(GroupRouting routing) : ApiHandler<ShareGroupDescribeRequest>(
    ApiKey.ShareGroupDescribe,
    new(1, 1),
    [new(Operation.Describe, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ShareGroupDescribeRequest request)
    {
        var groups = await routing.DescribeAsync(
            context,
            request.GroupIds,
            groupIds => new ShareGroupDescribeRequest { GroupIds = groupIds },
            response => response.Groups,
            (group, error) => new() { GroupId = group, ErrorCode = error });
        foreach (var group in groups.Where(group => group.ErrorCode == ErrorCode.None))
        {
            if (request.IncludeAuthorizedOperations)
            {
                group.AuthorizedOperations = context.AuthorizedOperations(Resource.Group(group.GroupId));
            }

            var assignedTopics = group.Members.SelectMany(member => member.Assignment.TopicPartitions);
            if (!assignedTopics.All(topic => context.Allows(Operation.Describe, Resource.Topic(topic.TopicName))))
            {
                group.ErrorCode = ErrorCode.TopicAuthorizationFailed;
                group.ErrorMessage = "The group reads a topic on which this user lacks the Describe permission.";
                group.Members = [];
            }
        }

        return new ShareGroupDescribeResponse { Groups = groups };
    }
}

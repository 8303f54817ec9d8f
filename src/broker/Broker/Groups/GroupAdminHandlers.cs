using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>Describes groups, each by its own coordinator.</summary>
public sealed class DescribeGroupsHandler(GroupRouting routing) : ApiHandler<DescribeGroupsRequest>(
    ApiKey.DescribeGroups, new(0, 6), [new(Operation.Describe, ResourceType.Group)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeGroupsRequest request)
    {
        var groups = await routing.DescribeAsync(
            context,
            request.Groups,
            groupIds => new DescribeGroupsRequest { Groups = groupIds },
            response => response.Groups,
            (group, error) => new() { GroupId = group, ErrorCode = error });
        if (request.IncludeAuthorizedOperations)
        {
            foreach (var group in groups.Where(group => group.ErrorCode == ErrorCode.None))
            {
                group.AuthorizedOperations = context.AuthorizedOperations(Resource.Group(group.GroupId));
            }
        }

        return new DescribeGroupsResponse { Groups = groups };
    }
}

/// <summary>Lists the groups that this broker coordinates.</summary>
public sealed class ListGroupsHandler(GroupRouting routing) : ApiHandler<ListGroupsRequest>(
    ApiKey.ListGroups,
    new(0, 5),
    [new(Operation.Describe, ResourceType.Cluster), new(Operation.Describe, ResourceType.Group)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ListGroupsRequest request)
    {
        var requests = routing.LocalPartitions.Select(partition => routing.RequestAsync(context, partition, request))
            .ToList();
        var response = new ListGroupsResponse();
        foreach (var pending in requests)
        {
            var result = await pending;
            if (result.Response is ListGroupsResponse listed)
            {
                response.Groups.AddRange(listed.Groups);
            }
            else if (result.Error != ErrorCode.NotCoordinator)
            {
                // Fail the whole request: the client would take a partial list for a complete one.
                return new ListGroupsResponse { ErrorCode = result.Error };
            }
        }

        if (!context.WouldAllow(Operation.Describe, Resource.Cluster))
        {
            response.Groups.RemoveAll(group => !context.WouldAllow(Operation.Describe, Resource.Group(group.GroupId)));
        }

        return response;
    }
}

/// <summary>Deletes groups without members, each by its own coordinator.</summary>
public sealed class DeleteGroupsHandler(GroupRouting routing) : ApiHandler<DeleteGroupsRequest>(
    ApiKey.DeleteGroups, new(0, 2), [new(Operation.Delete, ResourceType.Group)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DeleteGroupsRequest request)
    {
        var groups = request.GroupsNames.Distinct().ToList();
        var rejected = context.TakeRejected(groups, Operation.Delete, Resource.Group);
        var results = await routing.ScatterAsync(
            context,
            groups,
            group => group,
            groupIds => new DeleteGroupsRequest { GroupsNames = groupIds },
            response => response.Results,
            (group, error) => new() { GroupId = group, ErrorCode = error });
        results.AddRange(rejected.Select(group => new DeleteGroupsResponse.DeletableGroupResult
        {
            GroupId = group,
            ErrorCode = ErrorCode.GroupAuthorizationFailed
        }));
        return new DeleteGroupsResponse { Results = results };
    }
}

/// <summary>Deletes committed offsets. Unknown partitions are rejected without involving the coordinator.</summary>
public sealed class OffsetDeleteHandler(BrokerContext broker, GroupRouting routing)
    : GuardedApiHandler<OffsetDeleteRequest>(
        ApiKey.OffsetDelete,
        new(0, 0),
        [new(Operation.Delete, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, OffsetDeleteRequest request)
    {
        var topicErrors = context.TakeRejected(request.Topics, Operation.Read, topic => Resource.Topic(topic.Name))
            .Select(topic => CreateTopicError(topic.Name, topic.Partitions, ErrorCode.TopicAuthorizationFailed))
            .ToList();
        foreach (var topic in request.Topics)
        {
            var unknownPartitions = topic.Partitions.FindAll(
                partition => broker.Image.FindTopic(topic.Name)?.Find(partition.PartitionIndex) is null);
            topic.Partitions.RemoveAll(unknownPartitions.Contains);
            if (unknownPartitions.Count > 0)
            {
                topicErrors.Add(CreateTopicError(topic.Name, unknownPartitions, ErrorCode.UnknownTopicOrPartition));
            }
        }

        request.Topics.RemoveAll(topic => topic.Partitions.Count == 0);
        var result = await routing.RequestAsync(context, request.GroupId, request);
        if (result.Response is not OffsetDeleteResponse response)
        {
            return new OffsetDeleteResponse { ErrorCode = result.Error };
        }

        if (response.ErrorCode == ErrorCode.None)
        {
            response.Topics.AddRange(topicErrors);
        }

        return response;
    }

    protected override Resource ResourceOf(OffsetDeleteRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(OffsetDeleteRequest request, short version, ErrorCode error) =>
        new OffsetDeleteResponse { ErrorCode = error };

    private static OffsetDeleteResponse.OffsetDeleteResponseTopic CreateTopicError(
        string topic, List<OffsetDeleteRequest.OffsetDeleteRequestPartition> partitions, ErrorCode error) => new()
        {
            Name = topic,
            Partitions = partitions.ConvertAll(
                partition => new OffsetDeleteResponse.OffsetDeleteResponsePartition
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = error,
                }),
        };
}

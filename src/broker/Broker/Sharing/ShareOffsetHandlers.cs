using Milena.Broker.Groups;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Sharing;

/// <summary>
/// Reports the progress of share groups. The group coordinators supply the partitions, the share coordinators the
/// offsets, and the leaders the end offsets for the lag.
/// </summary>
public sealed class DescribeShareGroupOffsetsHandler(
    BrokerContext broker, GroupRouting routing, ShareStates states, BrokerRequests otherBrokers)
    : ApiHandler<DescribeShareGroupOffsetsRequest>(
        ApiKey.DescribeShareGroupOffsets,
        new(0, 1),
        [new(Operation.Describe, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    private const long UnknownOffset = -1;
    private const long LatestTimestamp = -1;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DescribeShareGroupOffsetsRequest request)
    {
        var rejected = context.TakeRejected(request.Groups, Operation.Describe, group => Resource.Group(group.GroupId));
        // Check the topics before asking the coordinator, because its response reveals whether a topic exists.
        var deniedTopicsByGroup = request.Groups
            .SelectMany(
                group => context.TakeRejected(
                    group.Topics ?? [], Operation.Describe, topic => Resource.Topic(topic.TopicName))
                    .Select(topic => (group.GroupId, Topic: topic)))
            .ToLookup(entry => entry.GroupId, entry => entry.Topic);
        var groups = await routing.ScatterAsync(
            context,
            request.Groups,
            group => group.GroupId,
            subset => new DescribeShareGroupOffsetsRequest { Groups = subset },
            response => response.Groups,
            (group, error) => new() { GroupId = group.GroupId, ErrorCode = error });
        foreach (var group in groups)
        {
            // A request for all topics may return unauthorized ones. Drop them without an error.
            context.TakeRejected(group.Topics, Operation.Describe, topic => Resource.Topic(topic.TopicName));
            await FillGroupOffsetsAsync(group);
            if (group.ErrorCode == ErrorCode.None)
            {
                group.Topics.AddRange(deniedTopicsByGroup[group.GroupId].Select(CreateUnauthorizedTopic));
            }
        }

        var response = new DescribeShareGroupOffsetsResponse();
        foreach (var group in rejected)
        {
            response.Groups.Add(new() { GroupId = group.GroupId, ErrorCode = ErrorCode.GroupAuthorizationFailed });
        }

        response.Groups.AddRange(groups);
        return response;
    }

    private Task FillGroupOffsetsAsync(DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group)
    {
        var lookups = new List<Task>();
        foreach (var topic in group.Topics)
        {
            foreach (var partition in topic.Partitions.Where(partition => partition.ErrorCode == ErrorCode.None))
            {
                var id = new SharePartitionId(group.GroupId, topic.TopicId, partition.PartitionIndex);
                lookups.Add(FillOffsetAndLagAsync(id, partition));
            }
        }

        return Task.WhenAll(lookups);
    }

    private static DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic CreateUnauthorizedTopic(
        DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestTopic topic) => new()
        {
            TopicName = topic.TopicName,
            Partitions = topic.Partitions.ConvertAll(
                partition => new DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition
                {
                    PartitionIndex = partition,
                    StartOffset = UnknownOffset,
                    ErrorCode = ErrorCode.TopicAuthorizationFailed,
                }),
        };

    private async Task FillOffsetAndLagAsync(
        SharePartitionId id, DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition partition)
    {
        var request = new ReadShareGroupStateSummaryRequest
        {
            GroupId = id.Group,
            Topics = [new() { TopicId = id.TopicId, Partitions = [new() { Partition = id.Partition }] }]
        };
        var result = await states.RequestAsync(id, request, CancellationToken.None);
        if (result.Response is not ReadShareGroupStateSummaryResponse response)
        {
            partition.ErrorCode = result.Error;
            return;
        }

        var summary = response.Results[0].Partitions[0];
        partition.ErrorCode = summary.ErrorCode;
        partition.ErrorMessage = summary.ErrorMessage;
        partition.StartOffset = summary.StartOffset;
        partition.LeaderEpoch = summary.LeaderEpoch;
        if (summary.StartOffset < 0 || summary.DeliveryCompleteCount < 0)
        {
            return;
        }

        var end = await GetEndOffsetAsync(id);
        if (end >= 0)
        {
            partition.Lag = Math.Max(0, end - summary.StartOffset - summary.DeliveryCompleteCount);
        }
    }

    private async Task<long> GetEndOffsetAsync(SharePartitionId id)
    {
        if (broker.FindLeader(id.TopicId, id.Partition, currentLeaderEpoch: -1, out var replica) == ErrorCode.None)
        {
            return replica!.HighWatermark;
        }

        if (broker.Image.FindTopic(id.TopicId) is not { } topic
            || topic.Find(id.Partition) is not { Leader: >= 0 } registration
            || registration.Leader == broker.BrokerId)
        {
            return UnknownOffset;
        }

        try
        {
            var request = new ListOffsetsRequest
            {
                ReplicaId = -1,
                Topics =
                [
                    new()
                    {
                        Name = topic.Name,
                        Partitions = [new() { PartitionIndex = id.Partition, Timestamp = LatestTimestamp }],
                    },
                ]
            };
            var response =
                await otherBrokers.RequestAsync(registration.Leader, request, Timeout, CancellationToken.None);
            return response.Topics[0].Partitions[0] is { ErrorCode: ErrorCode.None } found
                ? found.Offset
                : UnknownOffset;
        }
        catch (Exception e) when (BrokerRequests.IsNoResponse(e))
        {
            return UnknownOffset;
        }
    }
}

/// <summary>Sets the start offsets of an empty share group.</summary>
public sealed class AlterShareGroupOffsetsHandler(GroupRouting routing)
    : GuardedApiHandler<AlterShareGroupOffsetsRequest>(
        ApiKey.AlterShareGroupOffsets,
        new(0, 0),
        [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AlterShareGroupOffsetsRequest request)
    {
        var rejected = context.TakeRejected(request.Topics, Operation.Read, topic => Resource.Topic(topic.TopicName));
        var result = CoordinatorResult.Failed(ErrorCode.InvalidGroupId);
        if (request.GroupId.Length > 0)
        {
            result = await routing.RequestAsync(context, request.GroupId, request);
        }

        var response = result.Response as AlterShareGroupOffsetsResponse
            ?? new AlterShareGroupOffsetsResponse { ErrorCode = result.Error };
        response.Responses.AddRange(
            rejected.Select(topic => new AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponseTopic
            {
                TopicName = topic.TopicName,
                Partitions = topic.Partitions.ConvertAll(
                    partition => new AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = ErrorCode.TopicAuthorizationFailed
                    }),
            }));
        return response;
    }

    protected override Resource ResourceOf(AlterShareGroupOffsetsRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(AlterShareGroupOffsetsRequest request, short version, ErrorCode error) =>
        new AlterShareGroupOffsetsResponse { ErrorCode = error };
}

/// <summary>Deletes the offsets of an empty share group for some topics.</summary>
public sealed class DeleteShareGroupOffsetsHandler(GroupRouting routing)
    : GuardedApiHandler<DeleteShareGroupOffsetsRequest>(
        ApiKey.DeleteShareGroupOffsets,
        new(0, 0),
        [new(Operation.Delete, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, DeleteShareGroupOffsetsRequest request)
    {
        var rejected = context.TakeRejected(request.Topics, Operation.Read, topic => Resource.Topic(topic.TopicName));
        var result = CoordinatorResult.Failed(ErrorCode.InvalidGroupId);
        if (request.GroupId.Length > 0)
        {
            result = await routing.RequestAsync(context, request.GroupId, request);
        }

        var response = result.Response as DeleteShareGroupOffsetsResponse
            ?? new DeleteShareGroupOffsetsResponse { ErrorCode = result.Error };
        response.Responses.AddRange(
            rejected.Select(topic => new DeleteShareGroupOffsetsResponse.DeleteShareGroupOffsetsResponseTopic
            {
                TopicName = topic.TopicName,
                ErrorCode = ErrorCode.TopicAuthorizationFailed
            }));
        return response;
    }

    protected override Resource ResourceOf(DeleteShareGroupOffsetsRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(
        DeleteShareGroupOffsetsRequest request, short version, ErrorCode error) =>
        new DeleteShareGroupOffsetsResponse { ErrorCode = error };
}

using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>
/// Maps a group to its partition of the offsets topic, and sends requests to the coordinator of that partition.
/// </summary>
public sealed class GroupRouting(BrokerContext broker, CoordinatorDirectory coordinators)
{
    /// <summary>Null while the offsets topic does not exist.</summary>
    public TopicPartition? PartitionOf(string groupId)
    {
        if (broker.Image.FindTopic(TopicNames.ConsumerOffsets) is not { } topic)
        {
            return null;
        }

        return new TopicPartition(topic.Name, GroupCoordinator.PartitionFor(groupId, topic.Partitions.Length));
    }

    /// <summary>The partitions whose coordinators run on this broker.</summary>
    public IReadOnlyList<TopicPartition> LocalPartitions =>
        [.. coordinators.All.Where(partition => partition.Topic == TopicNames.ConsumerOffsets)];

    public Task<CoordinatorResult> RequestAsync(RequestContext context, string groupId, IRequestMessage request) =>
        RequestAsync(groupId, CreateCoordinatorRequest(context, request));

    /// <summary>
    /// As <see cref="RequestAsync(RequestContext, string, IRequestMessage)"/>, for a request that may find topics by a
    /// regular expression.
    /// </summary>
    public Task<CoordinatorResult> RequestAsync(
        RequestContext context, string groupId, IRequestMessage request, Func<string, bool> maySeeTopic) =>
        RequestAsync(groupId, CreateCoordinatorRequest(context, request) with { MaySeeTopic = maySeeTopic });

    /// <summary>
    /// As <see cref="RequestAsync(RequestContext, string, IRequestMessage)"/>, for a request of a group that may lack
    /// internal topics.
    /// </summary>
    /// <param name="topicsToCreate">As in <see cref="CoordinatorRequest.TopicsToCreate"/>.</param>
    public Task<CoordinatorResult> RequestAsync(
        RequestContext context,
        string groupId,
        IRequestMessage request,
        List<CreateTopicsRequest.CreatableTopic> topicsToCreate) =>
        RequestAsync(groupId, CreateCoordinatorRequest(context, request) with { TopicsToCreate = topicsToCreate });

    /// <summary>
    /// As <see cref="RequestAsync(RequestContext, string, IRequestMessage)"/>, for an OffsetFetch in empty topics.
    /// </summary>
    /// <param name="emptyTopics">As in <see cref="CoordinatorRequest.EmptyTopics"/>.</param>
    public Task<CoordinatorResult> RequestAsync(
        RequestContext context, string groupId, IRequestMessage request, IReadOnlyDictionary<Guid, long> emptyTopics) =>
        RequestAsync(groupId, CreateCoordinatorRequest(context, request) with { EmptyTopics = emptyTopics });

    public Task<CoordinatorResult> RequestAsync(
        RequestContext context, TopicPartition partition, IRequestMessage request) =>
        coordinators.RequestAsync(partition, CreateCoordinatorRequest(context, request));

    /// <summary>
    /// As <see cref="RequestAsync(RequestContext, string, IRequestMessage)"/>, for a request that is a part of a
    /// producer's transaction.
    /// </summary>
    /// <param name="entry">As in <see cref="CoordinatorRequest.Entry"/>.</param>
    public Task<CoordinatorResult> RequestAsync(
        RequestContext context, string groupId, IRequestMessage request, TransactionalProducer producer, long? entry) =>
        RequestAsync(groupId, CreateCoordinatorRequest(context, request) with { Producer = producer, Entry = entry });

    /// <summary>
    /// Splits a request for several groups by coordinator partition, sends all parts at once, and collects each group's
    /// result.
    /// </summary>
    /// <param name="requestFor">Creates the request for the groups of one coordinator.</param>
    /// <param name="partsOf">Extracts the per-group results from a response.</param>
    /// <param name="failed">Creates the error result for a group whose coordinator cannot respond.</param>
    public async Task<List<TPart>> ScatterAsync<TKey, TResponse, TPart>(
        RequestContext context,
        IEnumerable<TKey> keys,
        Func<TKey, string> groupOf,
        Func<List<TKey>, IRequestMessage<TResponse>> requestFor,
        Func<TResponse, IEnumerable<TPart>> partsOf,
        Func<TKey, ErrorCode, TPart> failed)
        where TResponse : IResponseMessage
    {
        var requests = new List<(List<TKey> Keys, Task<CoordinatorResult> Result)>();
        foreach (var grouping in keys.GroupBy(key => PartitionOf(groupOf(key))))
        {
            var partitionKeys = grouping.ToList();
            if (grouping.Key is { } partition)
            {
                requests.Add((partitionKeys, RequestAsync(context, partition, requestFor(partitionKeys))));
            }
            else
            {
                requests.Add((partitionKeys, Task.FromResult(CoordinatorResult.Failed(ErrorCode.NotCoordinator))));
            }
        }

        var parts = new List<TPart>();
        foreach (var request in requests)
        {
            var result = await request.Result;
            if (result.Response is TResponse response)
            {
                parts.AddRange(partsOf(response));
            }
            else
            {
                parts.AddRange(request.Keys.Select(key => failed(key, result.Error)));
            }
        }

        return parts;
    }

    /// <summary>
    /// Describes groups through their coordinators. The result begins with the errors for unauthorized groups.
    /// </summary>
    public async Task<List<TGroup>> DescribeAsync<TResponse, TGroup>(
        RequestContext context,
        List<string> groupIds,
        Func<List<string>, IRequestMessage<TResponse>> requestFor,
        Func<TResponse, IEnumerable<TGroup>> groupsOf,
        Func<string, ErrorCode, TGroup> failed)
        where TResponse : IResponseMessage
    {
        var rejected = context.TakeRejected(groupIds, Operation.Describe, Resource.Group);
        var described = await ScatterAsync(context, groupIds, groupId => groupId, requestFor, groupsOf, failed);
        return [.. rejected.Select(groupId => failed(groupId, ErrorCode.GroupAuthorizationFailed)), .. described];
    }

    private static CoordinatorRequest CreateCoordinatorRequest(RequestContext context, IRequestMessage request) =>
        new(request, context.ApiVersion, context.ClientId ?? "", $"/{context.Connection.RemoteAddress}", ReplyTo: null!)
        {
            ClientSoftwareName = context.Connection.SoftwareName,
        };

    private Task<CoordinatorResult> RequestAsync(string groupId, CoordinatorRequest request)
    {
        if (PartitionOf(groupId) is not { } partition)
        {
            return Task.FromResult(CoordinatorResult.Failed(ErrorCode.NotCoordinator));
        }

        return coordinators.RequestAsync(partition, request);
    }
}

/// <summary>Handles a request about a single group by forwarding it to the group's coordinator.</summary>
/// <param name="failed">Creates an error response from the request, its version and the error code.</param>
/// <param name="check">Validates a request before its group is looked up.</param>
public sealed class OneGroupHandler<TRequest>(
    ApiKey key,
    VersionRange versions,
    GroupRouting routing,
    Func<TRequest, string> groupOf,
    Func<TRequest, short, ErrorCode, IResponseMessage> failed,
    Func<TRequest, short, ErrorCode>? check = null)
    : GuardedApiHandler<TRequest>(key, versions, [new(Operation.Read, ResourceType.Group)])
    where TRequest : class, IRequestMessage
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, TRequest request)
    {
        var error = check?.Invoke(request, context.ApiVersion) ?? ErrorCode.None;
        if (error != ErrorCode.None)
        {
            return failed(request, context.ApiVersion, error);
        }

        // An empty group id has no coordinator, even though its hash points at a partition.
        if (groupOf(request).Length == 0)
        {
            return failed(request, context.ApiVersion, ErrorCode.InvalidGroupId);
        }

        var result = await routing.RequestAsync(context, groupOf(request), request);
        return result.Response ?? failed(request, context.ApiVersion, result.Error);
    }

    protected override Resource ResourceOf(TRequest request) => Resource.Group(groupOf(request));

    protected override IResponseMessage Reject(TRequest request, short version, ErrorCode error) =>
        failed(request, version, error);
}

/// <summary>The handlers of membership requests, which differ only in their messages.</summary>
public static class MembershipHandlers
{
    private const short JoinNullableProtocolNameVersion = 7;
    private const short SyncProtocolFieldsVersion = 5;

    public static IEnumerable<IApiHandler> All(GroupRouting routing) =>
    [
        new OneGroupHandler<JoinGroupRequest>(
            ApiKey.JoinGroup,
            new(0, 9),
            routing,
            request => request.GroupId,
            (request, version, error) => new JoinGroupResponse
            {
                ErrorCode = error,
                MemberId = request.MemberId,
                ProtocolName = version >= JoinNullableProtocolNameVersion ? null : "",
            }),
        new OneGroupHandler<SyncGroupRequest>(
            ApiKey.SyncGroup,
            new(0, 5),
            routing,
            request => request.GroupId,
            (_, _, error) =>
                new SyncGroupResponse { ErrorCode = ReplaceLoadingError(error, ErrorCode.RebalanceInProgress) },
            ValidateSyncRequest),
        new OneGroupHandler<HeartbeatRequest>(
            ApiKey.Heartbeat,
            new(0, 4),
            routing,
            request => request.GroupId,
            (_, _, error) => new HeartbeatResponse { ErrorCode = ReplaceLoadingError(error, ErrorCode.None) }),
        new OneGroupHandler<LeaveGroupRequest>(
            ApiKey.LeaveGroup,
            new(0, 5),
            routing,
            request => request.GroupId,
            (_, _, error) => new LeaveGroupResponse { ErrorCode = error }),
    ];

    /// <summary>
    /// Replaces COORDINATOR_LOAD_IN_PROGRESS, which consumers do not expect in these responses: Java's throws it from
    /// poll(), and others end their sessions.
    /// </summary>
    private static ErrorCode ReplaceLoadingError(ErrorCode error, ErrorCode replacement) =>
        error == ErrorCode.CoordinatorLoadInProgress ? replacement : error;

    private static ErrorCode ValidateSyncRequest(SyncGroupRequest request, short version)
    {
        var lacksProtocol = request.ProtocolType is null || request.ProtocolName is null;
        if (version >= SyncProtocolFieldsVersion && lacksProtocol)
        {
            return ErrorCode.InconsistentGroupProtocol;
        }

        return ErrorCode.None;
    }
}

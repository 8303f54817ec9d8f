using Milena.Broker.Handlers;
using Milena.Coordinators.Groups.Streams;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>
/// StreamsGroupHeartbeat: stream threads join, stay in and leave streams groups. They must be allowed to describe the
/// topics of their topology. Missing internal topics are created with the rights and the quota of the member.
/// </summary>
public sealed class StreamsGroupHeartbeatHandler(BrokerContext broker, GroupRouting routing)
    : GuardedApiHandler<StreamsGroupHeartbeatRequest>(
        ApiKey.StreamsGroupHeartbeat, new(0, 0),
        [
            new(Operation.Read, ResourceType.Group),
            new(Operation.Describe, ResourceType.Topic),
            new(Operation.Create, ResourceType.Cluster),
            new(Operation.Create, ResourceType.Topic),
        ])
{
    /// <summary>How long a heartbeat waits for the controller. The next heartbeat tries again.</summary>
    private const int CreationTimeoutMs = 5_000;

    /// <summary>The heartbeat interval after the topics were created: the next heartbeat can assign tasks.</summary>
    private const int IntervalAfterCreationMs = 200;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, StreamsGroupHeartbeatRequest request)
    {
        if (!Features.HasStreamsGroups(broker.Image))
        {
            return CreateErrorResponse(
                ErrorCode.UnsupportedVersion,
                $"Streams groups need level 1 of {Features.StreamsVersionName}: kafka-features raises it.");
        }

        if (!GetTopologyTopics(request).All(topic => context.Allows(Operation.Describe, Resource.Topic(topic))))
        {
            return CreateErrorResponse(ErrorCode.TopicAuthorizationFailed);
        }

        // An empty group id has no coordinator, even though its hash points at a partition.
        if (request.GroupId.Length == 0)
        {
            return CreateErrorResponse(ErrorCode.InvalidRequest, "GroupId can't be empty.");
        }

        var missingTopics = new List<CreateTopicsRequest.CreatableTopic>();
        var result = await routing.RequestAsync(context, request.GroupId, request, missingTopics);
        if (result.Response is not StreamsGroupHeartbeatResponse response)
        {
            return CreateErrorResponse(result.Error);
        }

        if (response.Status?.Find(status => status.StatusCode == (sbyte)StreamsStatus.MissingInternalTopics)
            is { } status)
        {
            var failures = await CreateInternalTopicsAsync(context, missingTopics);
            if (failures.Count > 0)
            {
                status.StatusDetail = ErrorText.Clip(string.Join("; ", failures.Prepend(status.StatusDetail)));
            }
            else
            {
                response.HeartbeatIntervalMs = Math.Min(response.HeartbeatIntervalMs, IntervalAfterCreationMs);
            }
        }

        return response;
    }

    protected override Resource ResourceOf(StreamsGroupHeartbeatRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(StreamsGroupHeartbeatRequest request, short version, ErrorCode error) =>
        CreateErrorResponse(error);

    private static StreamsGroupHeartbeatResponse CreateErrorResponse(ErrorCode error, string? message = null) =>
        new() { ErrorCode = error, ErrorMessage = message, Status = [] };

    private static IEnumerable<string> GetTopologyTopics(StreamsGroupHeartbeatRequest request) =>
        (request.Topology?.Subtopologies ?? [])
            .SelectMany(subtopology => subtopology.SourceTopics
                .Concat(subtopology.RepartitionSinkTopics)
                .Concat(subtopology.RepartitionSourceTopics.Select(topic => topic.Name))
                .Concat(subtopology.StateChangelogTopics.Select(topic => topic.Name)))
            .Distinct();

    /// <returns>Why topics were not created, in sentences for the member's log.</returns>
    private async Task<List<string>> CreateInternalTopicsAsync(
        RequestContext context, List<CreateTopicsRequest.CreatableTopic> topics)
    {
        var failures = new List<string>();
        var denied = context.TakeRejected(
            topics, Operation.Create, topic => Resource.Topic(topic.Name), Resource.Cluster);
        if (denied.Count > 0)
        {
            var names = string.Join(", ", denied.Select(topic => topic.Name));
            failures.Add($"This user lacks the Create permission for the internal topics {names}.");
        }

        failures.AddRange(
            SignedLogAccess.TakeRejected(context, topics).Select(topic => $"{topic.Name}: {SignedLogAccess.Error}"));
        var quota = new MutationQuota(broker, context, strictFrom: 0);
        var overQuota = quota.TakeExceeding(topics, topic => topic.Name, topic => topic.NumPartitions);
        if (overQuota.Count > 0)
        {
            failures.Add(MutationQuota.ExceededMessage);
        }

        if (topics.Count == 0)
        {
            return failures;
        }

        var request = new CreateTopicsRequest { Topics = topics, TimeoutMs = CreationTimeoutMs };
        var (response, error) = await ControllerCalls.RequestAsync(broker, request, CreationTimeoutMs);
        if (response is null)
        {
            failures.Add($"Creation failed: {error}.");
            return failures;
        }

        foreach (var topic in response.Topics)
        {
            quota.RefundIfRefused(topic.Name, topic.ErrorCode);
            if (topic.ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
            {
                failures.Add($"Creation failed: {topic.Name} ({topic.ErrorMessage ?? topic.ErrorCode.ToString()}).");
            }
        }

        return failures;
    }
}

/// <summary>
/// Describes streams groups, each by its own coordinator. A group with topics that the client may not see is not
/// described.
/// </summary>
public sealed class StreamsGroupDescribeHandler(GroupRouting routing) : ApiHandler<StreamsGroupDescribeRequest>(
    ApiKey.StreamsGroupDescribe,
    new(0, 0),
    [new(Operation.Describe, ResourceType.Group), new(Operation.Describe, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, StreamsGroupDescribeRequest request)
    {
        var groups = await routing.DescribeAsync(
            context,
            request.GroupIds,
            groupIds => new StreamsGroupDescribeRequest { GroupIds = groupIds },
            response => response.Groups,
            (group, error) => new() { GroupId = group, ErrorCode = error });
        foreach (var group in groups.Where(group => group.ErrorCode == ErrorCode.None))
        {
            if (request.IncludeAuthorizedOperations)
            {
                group.AuthorizedOperations = context.AuthorizedOperations(Resource.Group(group.GroupId));
            }

            if (!GetTopologyTopics(group).All(topic => context.Allows(Operation.Describe, Resource.Topic(topic))))
            {
                group.ErrorCode = ErrorCode.TopicAuthorizationFailed;
                group.ErrorMessage = "The group's topology has a topic on which this user lacks the Describe permission.";
                group.Topology = null;
                group.Members = [];
            }
        }

        return new StreamsGroupDescribeResponse { Groups = groups };
    }

    private static IEnumerable<string> GetTopologyTopics(StreamsGroupDescribeResponse.DescribedGroup group) =>
        (group.Topology?.Subtopologies ?? [])
            .SelectMany(subtopology => subtopology.SourceTopics
                .Concat(subtopology.RepartitionSinkTopics)
                .Concat(subtopology.RepartitionSourceTopics.Select(topic => topic.Name))
                .Concat(subtopology.StateChangelogTopics.Select(topic => topic.Name)))
            .Distinct();
}

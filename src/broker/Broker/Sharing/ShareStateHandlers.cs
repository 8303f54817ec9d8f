using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Sharing;

/// <summary>
/// Handles an inter-broker request about share partition state. It splits the request among the local share
/// coordinators, and merges their responses.
/// </summary>
/// <param name="idsOf">Lists the share partitions in a request.</param>
/// <param name="partOf">Creates a request for a subset of the share partitions.</param>
/// <param name="resultsOf">Extracts the results from a coordinator's response, by topic.</param>
/// <param name="failure">Creates the error result for a partition.</param>
/// <param name="addTopic">Adds the results of one topic to the merged response.</param>
public sealed class ShareStateHandler<TRequest, TResponse, TResult>(
    ApiKey key,
    VersionRange versions,
    BrokerContext broker,
    ShareStates states,
    CoordinatorDirectory coordinators,
    Func<TRequest, IEnumerable<SharePartitionId>> idsOf,
    Func<TRequest, IReadOnlySet<SharePartitionId>, IRequestMessage> partOf,
    Func<TResponse, IEnumerable<(Guid TopicId, List<TResult> Results)>> resultsOf,
    Func<int, ErrorCode, TResult> failure,
    Action<TResponse, Guid, List<TResult>> addTopic)
        : GuardedApiHandler<TRequest>(key, versions, [new(Operation.ClusterAction, ResourceType.Cluster)])
    where TRequest : class, IRequestMessage
    where TResponse : class, IResponseMessage, new()
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, TRequest request)
    {
        var failed = new List<(SharePartitionId, ErrorCode)>();
        var requests = new List<(IReadOnlySet<SharePartitionId> Ids, Task<CoordinatorResult> Result)>();
        foreach (var part in idsOf(request).Distinct().GroupBy(FindCoordinatorPartition))
        {
            if (part.Key is { } partition)
            {
                var ids = part.ToHashSet();
                requests.Add(
                    (ids, coordinators.RequestAsync(partition, partOf(request, ids), context.ApiVersion, "", "")));
            }
            else
            {
                foreach (var id in part)
                {
                    var error = IsKnownPartition(id) ? ErrorCode.NotCoordinator : ErrorCode.UnknownTopicOrPartition;
                    failed.Add((id, error));
                }
            }
        }

        var responses = new List<TResponse>();
        foreach (var (ids, pending) in requests)
        {
            var result = await pending;
            if (result.Response is TResponse response)
            {
                responses.Add(response);
            }
            else
            {
                failed.AddRange(ids.Select(id => (id, result.Error)));
            }
        }

        return MergeResponses(responses, failed);
    }

    protected override IResponseMessage Reject(TRequest request, short version, ErrorCode error) =>
        MergeResponses([], [.. idsOf(request).Distinct().Select(id => (id, error))]);

    private bool IsKnownPartition(SharePartitionId id) =>
        broker.Image.FindTopic(id.TopicId)?.Find(id.Partition) is not null;

    private TopicPartition? FindCoordinatorPartition(SharePartitionId id) =>
        IsKnownPartition(id) ? states.PartitionOf(id) : null;

    private TResponse MergeResponses(List<TResponse> responses, List<(SharePartitionId Id, ErrorCode Error)> failed)
    {
        var results = responses.SelectMany(resultsOf)
            .SelectMany(topic => topic.Results.Select(result => (topic.TopicId, Result: result)));
        var failures = failed.Select(entry => (entry.Id.TopicId, Result: failure(entry.Id.Partition, entry.Error)));
        var merged = new TResponse();
        foreach (var topic in results.Concat(failures).GroupBy(entry => entry.TopicId, entry => entry.Result))
        {
            addTopic(merged, topic.Key, [.. topic]);
        }

        return merged;
    }
}

/// <summary>
/// Creates the handlers of the five share group state APIs, which differ only in their message types.
/// </summary>
public static class ShareStateHandlers
{
    public static IEnumerable<IApiHandler> All(
        BrokerContext broker, ShareStates states, CoordinatorDirectory coordinators) =>
    [
        CreateInitializeHandler(broker, states, coordinators),
        CreateReadHandler(broker, states, coordinators),
        CreateWriteHandler(broker, states, coordinators),
        CreateDeleteHandler(broker, states, coordinators),
        CreateSummaryHandler(broker, states, coordinators),
    ];

    private static ShareStateHandler<
        InitializeShareGroupStateRequest,
        InitializeShareGroupStateResponse,
        InitializeShareGroupStateResponse.PartitionResult>
        CreateInitializeHandler(BrokerContext broker, ShareStates states, CoordinatorDirectory coordinators)
    {
        return new(
            ApiKey.InitializeShareGroupState, new(0, 0), broker, states, coordinators,
            idsOf: request => request.Topics.SelectMany(topic => topic.Partitions.Select(
                partition => new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition))),
            partOf: (request, ids) => new InitializeShareGroupStateRequest
            {
                GroupId = request.GroupId,
                Topics = request.Topics.ConvertAll(topic => new InitializeShareGroupStateRequest.InitializeStateData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.FindAll(
                        partition => ids.Contains(new(request.GroupId, topic.TopicId, partition.Partition))),
                }),
            },
            resultsOf: response => response.Results.Select(topic => (topic.TopicId, topic.Partitions)),
            failure: (partition, error) => new() { Partition = partition, ErrorCode = error },
            addTopic: (response, topicId, results) =>
                response.Results.Add(new() { TopicId = topicId, Partitions = results }));
    }

    private static ShareStateHandler<
        ReadShareGroupStateRequest,
        ReadShareGroupStateResponse,
        ReadShareGroupStateResponse.PartitionResult>
        CreateReadHandler(BrokerContext broker, ShareStates states, CoordinatorDirectory coordinators)
    {
        return new(
            ApiKey.ReadShareGroupState, new(0, 0), broker, states, coordinators,
            idsOf: request => request.Topics.SelectMany(topic => topic.Partitions.Select(
                partition => new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition))),
            partOf: (request, ids) => new ReadShareGroupStateRequest
            {
                GroupId = request.GroupId,
                Topics = request.Topics.ConvertAll(topic => new ReadShareGroupStateRequest.ReadStateData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.FindAll(
                        partition => ids.Contains(new(request.GroupId, topic.TopicId, partition.Partition))),
                }),
            },
            resultsOf: response => response.Results.Select(topic => (topic.TopicId, topic.Partitions)),
            failure: (partition, error) => new() { Partition = partition, ErrorCode = error },
            addTopic: (response, topicId, results) =>
                response.Results.Add(new() { TopicId = topicId, Partitions = results }));
    }

    private static ShareStateHandler<
        WriteShareGroupStateRequest,
        WriteShareGroupStateResponse,
        WriteShareGroupStateResponse.PartitionResult>
        CreateWriteHandler(BrokerContext broker, ShareStates states, CoordinatorDirectory coordinators)
    {
        return new(
            ApiKey.WriteShareGroupState, new(0, 1), broker, states, coordinators,
            idsOf: request => request.Topics.SelectMany(topic => topic.Partitions.Select(
                partition => new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition))),
            partOf: (request, ids) => new WriteShareGroupStateRequest
            {
                GroupId = request.GroupId,
                Topics = request.Topics.ConvertAll(topic => new WriteShareGroupStateRequest.WriteStateData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.FindAll(
                        partition => ids.Contains(new(request.GroupId, topic.TopicId, partition.Partition))),
                }),
            },
            resultsOf: response => response.Results.Select(topic => (topic.TopicId, topic.Partitions)),
            failure: (partition, error) => new() { Partition = partition, ErrorCode = error },
            addTopic: (response, topicId, results) =>
                response.Results.Add(new() { TopicId = topicId, Partitions = results }));
    }

    private static ShareStateHandler<
        DeleteShareGroupStateRequest,
        DeleteShareGroupStateResponse,
        DeleteShareGroupStateResponse.PartitionResult>
        CreateDeleteHandler(BrokerContext broker, ShareStates states, CoordinatorDirectory coordinators)
    {
        return new(
            ApiKey.DeleteShareGroupState, new(0, 0), broker, states, coordinators,
            idsOf: request => request.Topics.SelectMany(topic => topic.Partitions.Select(
                partition => new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition))),
            partOf: (request, ids) => new DeleteShareGroupStateRequest
            {
                GroupId = request.GroupId,
                Topics = request.Topics.ConvertAll(topic => new DeleteShareGroupStateRequest.DeleteStateData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.FindAll(
                        partition => ids.Contains(new(request.GroupId, topic.TopicId, partition.Partition))),
                }),
            },
            resultsOf: response => response.Results.Select(topic => (topic.TopicId, topic.Partitions)),
            failure: (partition, error) => new() { Partition = partition, ErrorCode = error },
            addTopic: (response, topicId, results) =>
                response.Results.Add(new() { TopicId = topicId, Partitions = results }));
    }

    private static ShareStateHandler<
        ReadShareGroupStateSummaryRequest,
        ReadShareGroupStateSummaryResponse,
        ReadShareGroupStateSummaryResponse.PartitionResult>
        CreateSummaryHandler(BrokerContext broker, ShareStates states, CoordinatorDirectory coordinators)
    {
        return new(
            ApiKey.ReadShareGroupStateSummary, new(0, 1), broker, states, coordinators,
            idsOf: request => request.Topics.SelectMany(topic => topic.Partitions.Select(
                partition => new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition))),
            partOf: (request, ids) => new ReadShareGroupStateSummaryRequest
            {
                GroupId = request.GroupId,
                Topics = request.Topics.ConvertAll(topic => new ReadShareGroupStateSummaryRequest.ReadStateSummaryData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.FindAll(
                        partition => ids.Contains(new(request.GroupId, topic.TopicId, partition.Partition))),
                }),
            },
            resultsOf: response => response.Results.Select(topic => (topic.TopicId, topic.Partitions)),
            failure: (partition, error) => new() { Partition = partition, ErrorCode = error },
            addTopic: (response, topicId, results) =>
                response.Results.Add(new() { TopicId = topicId, Partitions = results }));
    }
}

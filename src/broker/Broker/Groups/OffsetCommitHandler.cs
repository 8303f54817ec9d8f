using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>Commits offsets. Unknown partitions are rejected without involving the coordinator.</summary>
/// <remarks>
/// If a topic was recreated and this broker's metadata is stale, its name resolves to the old topic id, and the offset
/// would not apply to the new topic. A commit by name therefore succeeds only after the ids have been verified against
/// the controller's latest metadata.
/// </remarks>
public sealed class OffsetCommitHandler(BrokerContext broker, GroupRouting routing)
    : GuardedApiHandler<OffsetCommitRequest>(
        ApiKey.OffsetCommit,
        new(2, 10),
        [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    private const short TopicIdVersion = 10;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, OffsetCommitRequest request)
    {
        var rejectedTopics = new List<OffsetCommitResponse.OffsetCommitResponseTopic>();
        var forwarded = ResolveTopics(context, request, rejectedTopics);
        if (forwarded.Topics.Count == 0)
        {
            return new OffsetCommitResponse { Topics = rejectedTopics };
        }

        // Send the commit before the first await, so that commits reach the coordinator in request order.
        var commit = routing.RequestAsync(context, request.GroupId, forwarded);
        var areTopicIdsCurrent = true;
        if (context.ApiVersion < TopicIdVersion)
        {
            areTopicIdsCurrent = await broker.TryCatchUpAsync() && AreTopicIdsCurrent(forwarded);
        }

        var result = await commit;
        if (!areTopicIdsCurrent && result.Response is not null)
        {
            result = CoordinatorResult.Failed(ErrorCode.CoordinatorNotAvailable);
        }

        var response = result.Response as OffsetCommitResponse ?? CreateError(forwarded, result.Error);
        response.Topics.InsertRange(0, rejectedTopics);
        if (response.Topics.Count > 1)
        {
            response.Topics = MergeByTopic(response.Topics);
        }

        return response;
    }

    protected override Resource ResourceOf(OffsetCommitRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(OffsetCommitRequest request, short version, ErrorCode error) =>
        CreateError(request, error);

    private bool AreTopicIdsCurrent(OffsetCommitRequest request)
    {
        foreach (var topic in request.Topics)
        {
            if (broker.Image.FindTopic(topic.Name) is { } latest && latest.Id != topic.TopicId)
            {
                return false;
            }
        }

        return true;
    }

    /// <returns>The request for the coordinator: the client's own, unless a topic must be left out.</returns>
    private OffsetCommitRequest ResolveTopics(
        RequestContext context,
        OffsetCommitRequest request,
        List<OffsetCommitResponse.OffsetCommitResponseTopic> rejectedTopics)
    {
        var resolvedTopics = new List<OffsetCommitRequest.OffsetCommitRequestTopic>(request.Topics.Count);
        foreach (var topic in request.Topics)
        {
            if (TryResolveTopic(context, topic, rejectedTopics))
            {
                resolvedTopics.Add(topic);
            }
        }

        if (resolvedTopics.Count == request.Topics.Count)
        {
            return request;
        }

        return new OffsetCommitRequest
        {
            GroupId = request.GroupId,
            GenerationIdOrMemberEpoch = request.GenerationIdOrMemberEpoch,
            MemberId = request.MemberId,
            GroupInstanceId = request.GroupInstanceId,
            RetentionTimeMs = request.RetentionTimeMs,
            Topics = resolvedTopics,
        };
    }

    /// <summary>
    /// Fills in the topic's name and id. Unknown or unauthorized topics and partitions are added to
    /// <paramref name="rejectedTopics"/> as errors instead.
    /// </summary>
    /// <returns>False if the topic has no partition to commit.</returns>
    private bool TryResolveTopic(
        RequestContext context,
        OffsetCommitRequest.OffsetCommitRequestTopic topic,
        List<OffsetCommitResponse.OffsetCommitResponseTopic> rejectedTopics)
    {
        var byId = context.ApiVersion >= TopicIdVersion;
        var topicImage = byId ? broker.Image.FindTopic(topic.TopicId) : broker.Image.FindTopic(topic.Name);
        var isNameKnown = topicImage is not null || !byId;
        if (isNameKnown && !context.Allows(Operation.Read, Resource.Topic(topicImage?.Name ?? topic.Name)))
        {
            rejectedTopics.Add(CreateTopicError(topic, ErrorCode.TopicAuthorizationFailed));
            return false;
        }

        if (topicImage is null)
        {
            var error = byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
            rejectedTopics.Add(CreateTopicError(topic, error));
            return false;
        }

        topic.Name = topicImage.Name;
        topic.TopicId = topicImage.Id;
        if (HasUnknownPartition(topic, topicImage))
        {
            var unknownPart = TakeUnknownPartitions(topic, topicImage);
            rejectedTopics.Add(CreateTopicError(unknownPart, ErrorCode.UnknownTopicOrPartition));
        }

        return topic.Partitions.Count > 0;
    }

    private static bool HasUnknownPartition(OffsetCommitRequest.OffsetCommitRequestTopic topic, TopicImage topicImage)
    {
        foreach (var partition in topic.Partitions)
        {
            if (topicImage.Find(partition.PartitionIndex) is null)
            {
                return true;
            }
        }

        return false;
    }

    private static OffsetCommitRequest.OffsetCommitRequestTopic TakeUnknownPartitions(
        OffsetCommitRequest.OffsetCommitRequestTopic topic, TopicImage topicImage)
    {
        var unknownPartitions = topic.Partitions.FindAll(IsUnknown);
        topic.Partitions.RemoveAll(IsUnknown);
        return new() { Name = topic.Name, TopicId = topic.TopicId, Partitions = unknownPartitions };

        bool IsUnknown(OffsetCommitRequest.OffsetCommitRequestPartition partition) =>
            topicImage.Find(partition.PartitionIndex) is null;
    }

    private static OffsetCommitResponse CreateError(OffsetCommitRequest request, ErrorCode error) =>
        new() { Topics = request.Topics.ConvertAll(topic => CreateTopicError(topic, error)) };

    private static OffsetCommitResponse.OffsetCommitResponseTopic CreateTopicError(
        OffsetCommitRequest.OffsetCommitRequestTopic topic, ErrorCode error) => new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(partition => new OffsetCommitResponse.OffsetCommitResponsePartition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = error,
            }),
        };

    private static List<OffsetCommitResponse.OffsetCommitResponseTopic> MergeByTopic(
        List<OffsetCommitResponse.OffsetCommitResponseTopic> topics) =>
    [
        .. topics.GroupBy(topic => (topic.Name, topic.TopicId)).Select(
            entries => new OffsetCommitResponse.OffsetCommitResponseTopic
            {
                Name = entries.Key.Name,
                TopicId = entries.Key.TopicId,
                Partitions = [.. entries.SelectMany(topic => topic.Partitions)],
            })
    ];
}

using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>Commits offsets. Unknown partitions are rejected without involving the coordinator.</summary>
/// <remarks>
/// If a topic was recreated and this broker's metadata is stale, its name resolves to the old topic id, and the offset
/// would be purged with the old topic. A commit by name from a non-member therefore succeeds only after the ids have
/// been verified against the controller's latest metadata. Members need no such check: they fetch their offsets first,
/// which updates the broker's metadata.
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
        var response = new OffsetCommitResponse();
        var resolvedTopics = new List<OffsetCommitRequest.OffsetCommitRequestTopic>();
        foreach (var topic in request.Topics)
        {
            ResolveTopic(context, topic, resolvedTopics, response);
        }

        if (resolvedTopics.Count == 0)
        {
            return response;
        }

        var forwarded = new OffsetCommitRequest
        {
            GroupId = request.GroupId,
            GenerationIdOrMemberEpoch = request.GenerationIdOrMemberEpoch,
            MemberId = request.MemberId,
            GroupInstanceId = request.GroupInstanceId,
            RetentionTimeMs = request.RetentionTimeMs,
            Topics = resolvedTopics,
        };
        // Send the commit before the first await, so that commits reach the coordinator in request order.
        var commit = routing.RequestAsync(context, request.GroupId, forwarded);
        var areTopicIdsCurrent = true;
        var isFromOutsideGroup = request.GenerationIdOrMemberEpoch < 0;
        if (context.ApiVersion < TopicIdVersion && isFromOutsideGroup)
        {
            areTopicIdsCurrent = await AreTopicIdsCurrentAsync(resolvedTopics);
        }

        var result = await commit;
        if (!areTopicIdsCurrent && result.Response is not null)
        {
            result = CoordinatorResult.Failed(ErrorCode.CoordinatorNotAvailable);
        }

        if (result.Response is OffsetCommitResponse committed)
        {
            response.Topics.AddRange(committed.Topics);
        }
        else
        {
            response.Topics.AddRange(resolvedTopics.Select(topic => CreateTopicError(topic, result.Error)));
        }

        if (response.Topics.Count > 1)
        {
            response.Topics = MergeByTopic(response.Topics);
        }

        return response;
    }

    protected override Resource ResourceOf(OffsetCommitRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(OffsetCommitRequest request, short version, ErrorCode error) =>
        new OffsetCommitResponse { Topics = request.Topics.ConvertAll(topic => CreateTopicError(topic, error)) };

    private async Task<bool> AreTopicIdsCurrentAsync(List<OffsetCommitRequest.OffsetCommitRequestTopic> topics)
    {
        if (!await broker.TryCatchUpAsync())
        {
            return false;
        }

        return !topics.Exists(topic => broker.Image.FindTopic(topic.Name) is { } latest && latest.Id != topic.TopicId);
    }

    /// <summary>
    /// Fills in the topic's name and id, and adds it to <paramref name="resolvedTopics"/>. Unknown or unauthorized
    /// topics and partitions are added to <paramref name="response"/> as errors instead.
    /// </summary>
    private void ResolveTopic(
        RequestContext context,
        OffsetCommitRequest.OffsetCommitRequestTopic topic,
        List<OffsetCommitRequest.OffsetCommitRequestTopic> resolvedTopics,
        OffsetCommitResponse response)
    {
        var byId = context.ApiVersion >= TopicIdVersion;
        var topicImage = byId ? broker.Image.FindTopic(topic.TopicId) : broker.Image.FindTopic(topic.Name);
        var isNameKnown = topicImage is not null || !byId;
        if (isNameKnown && !context.Allows(Operation.Read, Resource.Topic(topicImage?.Name ?? topic.Name)))
        {
            response.Topics.Add(CreateTopicError(topic, ErrorCode.TopicAuthorizationFailed));
            return;
        }

        if (topicImage is null)
        {
            var error = byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
            response.Topics.Add(CreateTopicError(topic, error));
            return;
        }

        var unknownPartitions = topic.Partitions.FindAll(
            partition => topicImage.Find(partition.PartitionIndex) is null);
        topic.Partitions.RemoveAll(unknownPartitions.Contains);
        topic.Name = topicImage.Name;
        topic.TopicId = topicImage.Id;
        if (unknownPartitions.Count > 0)
        {
            var unknownPart = new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                Partitions = unknownPartitions,
            };
            response.Topics.Add(CreateTopicError(unknownPart, ErrorCode.UnknownTopicOrPartition));
        }

        if (topic.Partitions.Count > 0)
        {
            resolvedTopics.Add(topic);
        }
    }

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

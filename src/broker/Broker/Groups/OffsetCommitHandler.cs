using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>Commits offsets of the partitions that exist; the others get an error from this handler.</summary>
/// <remarks>
/// A name may belong to a new topic that this broker has not seen yet, and the offset would then be purged with the former topic. So a commit by name
/// from outside the group is confirmed only against the controller's latest metadata. Members have fetched their offsets first, which brings the
/// broker up to date.
/// </remarks>
public sealed class OffsetCommitHandler(BrokerContext broker, GroupRouting routing) : GuardedApiHandler<OffsetCommitRequest>(
    ApiKey.OffsetCommit, new(2, 10), [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    private const short TopicIdVersion = 10;

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, OffsetCommitRequest request)
    {
        var response = new OffsetCommitResponse();
        var known = new List<OffsetCommitRequest.OffsetCommitRequestTopic>();
        foreach (var topic in request.Topics)
        {
            ResolveTopic(context, topic, known, response);
        }

        if (known.Count == 0)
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
            Topics = known,
        };
        // The commit takes its place in the coordinator's mailbox before anything is awaited.
        var commit = routing.RequestAsync(context, request.GroupId, forwarded);
        var isCurrent = context.ApiVersion >= TopicIdVersion || request.GenerationIdOrMemberEpoch >= 0 || await AreCurrentAsync(known);
        var result = await commit;
        result = isCurrent || result.Response is null ? result : CoordinatorResult.Failed(ErrorCode.CoordinatorNotAvailable);
        response.Topics.AddRange(
            result.Response is OffsetCommitResponse committed ? committed.Topics : known.Select(topic => Respond(topic, result.Error)));
        if (response.Topics.Count > 1) response.Topics = Merge(response.Topics);
        return response;
    }

    protected override Resource ResourceOf(OffsetCommitRequest request) => Resource.Group(request.GroupId);

    protected override IResponseMessage Reject(OffsetCommitRequest request, short version, ErrorCode error) =>
        new OffsetCommitResponse { Topics = request.Topics.ConvertAll(topic => Respond(topic, error)) };

    private async Task<bool> AreCurrentAsync(List<OffsetCommitRequest.OffsetCommitRequestTopic> topics) =>
        await broker.TryCatchUpAsync() && topics.TrueForAll(topic => broker.Image.FindTopic(topic.Name) is not { } now || now.Id == topic.TopicId);

    /// <summary>Fills in name and id of a topic that exists; what does not exist, or the client may not read, gets its error at once.</summary>
    private void ResolveTopic(
        RequestContext context,
        OffsetCommitRequest.OffsetCommitRequestTopic topic,
        List<OffsetCommitRequest.OffsetCommitRequestTopic> known,
        OffsetCommitResponse response)
    {
        var byId = context.ApiVersion >= TopicIdVersion;
        var found = byId ? broker.Image.FindTopic(topic.TopicId) : broker.Image.FindTopic(topic.Name);
        if ((found is not null || !byId) && !context.Allows(Operation.Read, Resource.Topic(found?.Name ?? topic.Name)))
        {
            response.Topics.Add(Respond(topic, ErrorCode.TopicAuthorizationFailed));
            return;
        }

        if (found is null)
        {
            response.Topics.Add(Respond(topic, byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition));
            return;
        }

        var missing = topic.Partitions.FindAll(partition => found.Find(partition.PartitionIndex) is null);
        topic.Partitions.RemoveAll(missing.Contains);
        topic.Name = found.Name;
        topic.TopicId = found.Id;
        if (missing.Count > 0)
        {
            var absent = new OffsetCommitRequest.OffsetCommitRequestTopic { Name = topic.Name, TopicId = topic.TopicId, Partitions = missing };
            response.Topics.Add(Respond(absent, ErrorCode.UnknownTopicOrPartition));
        }

        if (topic.Partitions.Count > 0)
        {
            known.Add(topic);
        }
    }

    private static OffsetCommitResponse.OffsetCommitResponseTopic Respond(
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

    private static List<OffsetCommitResponse.OffsetCommitResponseTopic> Merge(List<OffsetCommitResponse.OffsetCommitResponseTopic> topics) =>
    [
        .. topics.GroupBy(topic => (topic.Name, topic.TopicId)).Select(entries => new OffsetCommitResponse.OffsetCommitResponseTopic
        {
            Name = entries.Key.Name,
            TopicId = entries.Key.TopicId,
            Partitions = [.. entries.SelectMany(topic => topic.Partitions)],
        })
    ];
}

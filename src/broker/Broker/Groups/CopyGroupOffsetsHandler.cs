using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Groups;

/// <summary>
/// Handles CopyGroupOffsets, a Milena-specific API with which a mirror reads and sets group offsets. It requires the
/// same permissions as an offset commit.
/// </summary>
public sealed class CopyGroupOffsetsHandler(BrokerContext broker, GroupRouting routing)
    : ApiHandler<CopyGroupOffsetsRequest>(
        ApiKey.CopyGroupOffsets,
        new(0, 0),
        [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, CopyGroupOffsetsRequest request)
    {
        var groupErrors = context.TakeRejected(request.Groups, Operation.Read, group => Resource.Group(group.GroupId))
            .Select(group => CreateErrorResult(group, ErrorCode.GroupAuthorizationFailed))
            .ToList();
        var image = broker.Image;
        var groupsWithDeniedTopics = request.Groups.FindAll(group => !CanReadChangedTopics(context, image, group));
        var groups = await routing.ScatterAsync(
            context,
            request.Groups.Except(groupsWithDeniedTopics),
            group => group.GroupId,
            subset => new CopyGroupOffsetsRequest { Groups = subset },
            response => response.Groups,
            CreateErrorResult);
        foreach (var group in groups)
        {
            group.Offsets.RemoveAll(offset => !context.WouldAllow(Operation.Read, Resource.Topic(offset.Topic)));
        }

        var topicErrors = groupsWithDeniedTopics.Select(
            group => CreateErrorResult(group, ErrorCode.TopicAuthorizationFailed));
        return new CopyGroupOffsetsResponse { Groups = [.. groups, .. groupErrors, .. topicErrors] };
    }

    private static bool CanReadChangedTopics(
        RequestContext context, MetadataImage image, CopyGroupOffsetsRequest.GroupChanges group)
    {
        var topicIds = group.Changes.Select(change => change.TopicId).Distinct();
        return topicIds.All(id => context.Allows(Operation.Read, Resource.Topic(image.FindTopic(id)?.Name ?? "")));
    }

    private static CopyGroupOffsetsResponse.CopiedGroup CreateErrorResult(
        CopyGroupOffsetsRequest.GroupChanges group, ErrorCode error) =>
        new() { GroupId = group.GroupId, ErrorCode = error };
}

using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Sharing;

/// <summary>Applies the acknowledgements of a share consumer, without fetching more records.</summary>
public sealed class ShareAcknowledgeHandler(ShareRequests requests, ShareSessions sessions)
    : GuardedApiHandler<ShareAcknowledgeRequest>(
        ApiKey.ShareAcknowledge,
        new(1, 2),
        [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, ShareAcknowledgeRequest request)
    {
        if (requests.ValidateGroupAndMember(request.GroupId, request.MemberId)
            is { Error: not ErrorCode.None } rejection)
        {
            return new ShareAcknowledgeResponse { ErrorCode = rejection.Error, ErrorMessage = rejection.Message };
        }

        var group = request.GroupId!;
        var member = request.MemberId!;
        var error = sessions.ContinueOrBeginSession(
            group, member, request.ShareSessionEpoch, mayBegin: false, context.Connection, [], [], out var session,
            out var isLast);
        if (error != ErrorCode.None)
        {
            return new ShareAcknowledgeResponse { ErrorCode = error };
        }

        var response = new ShareAcknowledgeResponse { AcquisitionLockTimeoutMs = requests.GetLockDurationMs(group) };
        foreach (var (id, pendingOutcome) in StartAcknowledgements(context, request, group, member))
        {
            var outcome = await pendingOutcome;
            AddPartitionResult(context, response, id, outcome);
        }

        if (isLast)
        {
            sessions.End(session!);
        }

        return response;
    }

    protected override Resource ResourceOf(ShareAcknowledgeRequest request) => Resource.Group(request.GroupId ?? "");

    protected override IResponseMessage Reject(ShareAcknowledgeRequest request, short version, ErrorCode error) =>
        new ShareAcknowledgeResponse { ErrorCode = error };

    private List<(SharePartitionId Id, Task<ShareRequests.Outcome> Outcome)> StartAcknowledgements(
        RequestContext context, ShareAcknowledgeRequest request, string group, string member)
    {
        var pending = new List<(SharePartitionId, Task<ShareRequests.Outcome>)>();
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                var id = new SharePartitionId(group, topic.TopicId, partition.PartitionIndex);
                var acknowledgements = partition.AcknowledgementBatches.ConvertAll(
                    batch => new Acknowledgement(batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes)
                    {
                        IsUnread = batch.IsUnread,
                    });
                pending.Add((id, requests.AcknowledgeAsync(context, id, member, acknowledgements, request.IsRenewAck)));
            }
        }

        return pending;
    }

    private void AddPartitionResult(
        RequestContext context, ShareAcknowledgeResponse response, SharePartitionId id, ShareRequests.Outcome outcome)
    {
        var topicResponse = response.Responses.Find(topic => topic.TopicId == id.TopicId);
        if (topicResponse is null)
        {
            topicResponse = new() { TopicId = id.TopicId };
            response.Responses.Add(topicResponse);
        }

        var (leader, epoch, address) = requests.FindLeaderHint(context, id, outcome.Error);
        topicResponse.Partitions.Add(new()
        {
            PartitionIndex = id.Partition,
            ErrorCode = outcome.Error,
            ErrorMessage = outcome.Message,
            CurrentLeader = new() { LeaderId = leader, LeaderEpoch = epoch },
        });
        if (address is not null && !response.NodeEndpoints.Exists(node => node.NodeId == address.Id))
        {
            response.NodeEndpoints.Add(
                new() { NodeId = address.Id, Host = address.Host, Port = address.Port, Rack = address.Rack });
        }
    }
}

using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Sharing;

/// <summary>Applies the acknowledgements of a share consumer, without fetching more records.</summary>
public sealed class ShareAcknowledgeHandler(ShareRequests requests, ShareSessions sessions) : GuardedApiHandler<ShareAcknowledgeRequest>(
    ApiKey.ShareAcknowledge, new(1, 2), [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ShareAcknowledgeRequest request)
    {
        if (requests.Check(request.GroupId, request.MemberId) is { Error: not ErrorCode.None } wrong)
        {
            return new ShareAcknowledgeResponse { ErrorCode = wrong.Error, ErrorMessage = wrong.Message };
        }

        var group = request.GroupId!;
        var member = request.MemberId!;
        var error = sessions.Continue(
            group, member, request.ShareSessionEpoch, mayBegin: false, context.Connection, [], [], out var session, out var isLast);
        if (error != ErrorCode.None)
        {
            return new ShareAcknowledgeResponse { ErrorCode = error };
        }

        var response = new ShareAcknowledgeResponse { AcquisitionLockTimeoutMs = requests.LockMsOf(group) };
        var pending = request.Topics.SelectMany(topic => topic.Partitions.Select(partition =>
        {
            var id = new SharePartitionId(group, topic.TopicId, partition.PartitionIndex);
            var responses = partition.AcknowledgementBatches.ConvertAll(
                batch => new Acknowledgement(batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes));
            return (Id: id, Outcome: requests.AcknowledgeAsync(context, id, member, responses, request.IsRenewAck));
        })).ToList();
        foreach (var (id, taken) in pending)
        {
            var outcome = await taken;
            if (response.Responses.Find(topic => topic.TopicId == id.TopicId) is not { } topic)
            {
                response.Responses.Add(topic = new() { TopicId = id.TopicId });
            }

            var (leader, epoch, address) = requests.LeaderOf(context, id, outcome.Error);
            topic.Partitions.Add(new()
            {
                PartitionIndex = id.Partition,
                ErrorCode = outcome.Error,
                ErrorMessage = outcome.Message,
                CurrentLeader = new() { LeaderId = leader, LeaderEpoch = epoch },
            });
            if (address is not null && !response.NodeEndpoints.Exists(node => node.NodeId == address.Id))
            {
                response.NodeEndpoints.Add(new() { NodeId = address.Id, Host = address.Host, Port = address.Port, Rack = address.Rack });
            }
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
}

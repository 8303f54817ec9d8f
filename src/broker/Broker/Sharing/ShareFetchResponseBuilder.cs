using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Sharing;

/// <summary>Builds the response to one ShareFetch. Partitions with nothing to report are left out.</summary>
internal sealed class ShareFetchResponseBuilder(RequestContext context, ShareRequests requests, int lockMs)
{
    private readonly Dictionary<SharePartitionId, ShareFetchResponse.PartitionData> _partitions = [];

    public ShareFetchResponse Response { get; } = new() { AcquisitionLockTimeoutMs = lockMs };

    public void AddAcquiredRecords(SharePartitionId id, in ShareRead read)
    {
        var data = GetOrAddPartition(id);
        data.Records = read.Records;
        data.AcquiredRecords = [.. read.Acquired.Select(range => new ShareFetchResponse.AcquiredRecordsStruct
        {
            FirstOffset = range.First,
            LastOffset = range.Last,
            DeliveryCount = range.DeliveryCount
        })];
    }

    public void AddFetchError(SharePartitionId id, ShareRequests.Outcome outcome)
    {
        var data = GetOrAddPartition(id);
        data.ErrorCode = outcome.Error;
        data.ErrorMessage = outcome.Message;
        AddLeaderHint(id, data, outcome.Error);
    }

    public void AddAcknowledgeResult(SharePartitionId id, ShareRequests.Outcome outcome)
    {
        var data = GetOrAddPartition(id);
        data.AcknowledgeErrorCode = outcome.Error;
        data.AcknowledgeErrorMessage = outcome.Message;
        AddLeaderHint(id, data, outcome.Error);
    }

    private ShareFetchResponse.PartitionData GetOrAddPartition(SharePartitionId id)
    {
        if (_partitions.TryGetValue(id, out var data))
        {
            return data;
        }

        if (Response.Responses.Find(topic => topic.TopicId == id.TopicId) is not { } topic)
        {
            topic = new() { TopicId = id.TopicId };
            Response.Responses.Add(topic);
        }

        data = new()
        {
            PartitionIndex = id.Partition,
            Records = Records.Empty,
            CurrentLeader = new() { LeaderId = -1, LeaderEpoch = -1 },
        };
        topic.Partitions.Add(data);
        _partitions.Add(id, data);
        return data;
    }

    private void AddLeaderHint(SharePartitionId id, ShareFetchResponse.PartitionData data, ErrorCode error)
    {
        var (leader, epoch, address) = requests.FindLeaderHint(context, id, error);
        if (leader >= 0)
        {
            data.CurrentLeader = new() { LeaderId = leader, LeaderEpoch = epoch };
        }

        if (address is not null && !Response.NodeEndpoints.Exists(node => node.NodeId == address.Id))
        {
            Response.NodeEndpoints.Add(
                new() { NodeId = address.Id, Host = address.Host, Port = address.Port, Rack = address.Rack });
        }
    }
}

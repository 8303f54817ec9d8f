using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Converts a leader's status to and from a DescribeQuorum response.</summary>
internal static class QuorumDescription
{
    public static DescribeQuorumResponse Of(QuorumStatus status, DescribeQuorumRequest request)
    {
        if (status.Role != QuorumRole.Leader)
        {
            return new DescribeQuorumResponse
            {
                ErrorCode = ErrorCode.NotLeaderOrFollower,
                ErrorMessage = "This replica does not lead the metadata quorum."
            };
        }

        // As in Kafka, a request that names anything besides the metadata partition gets an error for that partition
        // too.
        var isForMetadata =
            request.Topics is [{ TopicName: QuorumMessages.Topic, Partitions: [{ PartitionIndex: 0 }] }];
        List<DescribeQuorumResponse.Node> nodes = isForMetadata ? [.. status.Voters.All.Select(Of)] : [];
        return new DescribeQuorumResponse
        {
            Topics = [.. request.Topics.Select(topic => new DescribeQuorumResponse.TopicData
            {
                TopicName = topic.TopicName,
                Partitions = [.. topic.Partitions.Select(partition =>
                    isForMetadata
                        ? Of(status)
                        : new()
                        {
                            PartitionIndex = partition.PartitionIndex,
                            ErrorCode = ErrorCode.UnknownTopicOrPartition,
                            ErrorMessage = null,
                        })],
            })],
            Nodes = nodes,
        };
    }

    public static DescribeQuorumRequest Request() =>
        new() { Topics = [new() { TopicName = QuorumMessages.Topic, Partitions = [new() { PartitionIndex = 0 }] }] };

    /// <summary>The replicas in a leader's response; null if the response is an error.</summary>
    public static IReadOnlyList<ReplicaStatus>? ReplicasOf(DescribeQuorumResponse response)
    {
        if (response is { ErrorCode: ErrorCode.None, Topics: [{ Partitions: [{ ErrorCode: ErrorCode.None } partition] }] })
        {
            return [.. partition.CurrentVoters.Select(voter => Of(voter, isVoter: true)),
                .. partition.Observers.Select(observer => Of(observer, isVoter: false))];
        }

        return null;
    }

    private static ReplicaStatus Of(DescribeQuorumResponse.ReplicaState replica, bool isVoter) => new(
        new ReplicaKey(replica.ReplicaId, replica.ReplicaDirectoryId), isVoter, replica.LogEndOffset,
        replica.LastFetchTimestamp, replica.LastCaughtUpTimestamp);

    private static DescribeQuorumResponse.Node Of(Voter voter) => new()
    {
        NodeId = voter.Key.Id,
        Listeners = [.. voter.Endpoints.Select(endpoint =>
            new DescribeQuorumResponse.Listener { Name = endpoint.Name, Host = endpoint.Host, Port = endpoint.Port })],
    };

    private static DescribeQuorumResponse.PartitionData Of(QuorumStatus status) => new()
    {
        LeaderId = status.LeaderId ?? -1,
        LeaderEpoch = status.Epoch,
        HighWatermark = status.HighWatermark,
        CurrentVoters = [.. status.Replicas.Where(replica => replica.IsVoter).Select(Of)],
        Observers = [.. status.Replicas.Where(replica => !replica.IsVoter).Select(Of)],
    };

    private static DescribeQuorumResponse.ReplicaState Of(ReplicaStatus replica) => new()
    {
        ReplicaId = replica.Key.Id,
        ReplicaDirectoryId = replica.Key.DirectoryId,
        LogEndOffset = replica.LogEndOffset,
        LastFetchTimestamp = replica.LastFetchTimestampMs,
        LastCaughtUpTimestamp = replica.LastCaughtUpTimestampMs,
    };
}

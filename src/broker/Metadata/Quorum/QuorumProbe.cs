using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>What a <see cref="QuorumProbe"/> has found at an address.</summary>
public enum ProbeResult
{
    NoResponse,
    Responds,
    OtherCluster,

    /// <summary>A node of this cluster with another id or directory, for example after a disk was replaced.</summary>
    OtherReplica,
}

/// <summary>
/// A request that changes no election. It asks which replica is at an address, and tells it the sender's cluster,
/// address and <see cref="LogLineage"/>.
/// </summary>
/// <remarks>
/// It is a BeginQuorumEpoch whose epoch is the complement of the log's, and so negative. The receiver checks the
/// cluster and the addressee of that request, and then rejects it as outdated.
/// </remarks>
public static class QuorumProbe
{
    /// <param name="addressee">An id of -1 or an empty directory id matches any.</param>
    /// <param name="senderId">-1 unless the sender is a voter.</param>
    public static BeginQuorumEpochRequest CreateRequest(
        string clusterId, ReplicaKey addressee, int senderId, IEnumerable<QuorumEndpoint> sender, LogLineage log) =>
        QuorumMessages.Begin(clusterId, senderId, addressee, ~log.LastEpoch, log.RecoveryEpoch, [.. sender]);

    public static ProbeResult ReadResult(IResponseMessage? response)
    {
        if (response is not BeginQuorumEpochResponse begin)
        {
            return ProbeResult.NoResponse;
        }

        if (begin.ErrorCode == ErrorCode.InconsistentClusterId)
        {
            return ProbeResult.OtherCluster;
        }

        return QuorumMessages.Partition(begin)?.ErrorCode == ErrorCode.InvalidVoterKey
            ? ProbeResult.OtherReplica
            : ProbeResult.Responds;
    }

    internal static bool IsProbe(BeginQuorumEpochRequest.PartitionData request) => request.LeaderEpoch < 0;

    /// <summary>The epoch of the sender's log, for a probe as for a leader's request.</summary>
    internal static int ReadLogEpoch(BeginQuorumEpochRequest.PartitionData request) =>
        IsProbe(request) ? ~request.LeaderEpoch : request.LeaderEpoch;
}

using Milena.Metadata.Migrations;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Keeps the replicas that a forced recovery has left out apart from the recovered quorum.</summary>
/// <remarks>
/// Each request names the <see cref="LogLineage"/> of its sender. A rejection names no epoch, so that a former member
/// has none to adopt.
/// </remarks>
public sealed partial class QuorumMachine
{
    private const ErrorCode FormerMember = ErrorCode.StaleControllerEpoch;

    /// <returns>The response for a former member; null for any other sender.</returns>
    /// <exception cref="FormerMemberException">This replica is the former member.</exception>
    private IResponseMessage? CheckSenderLog(IRequestMessage request)
    {
        if (FindSenderLineage(request) is not { } sender)
        {
            return null;
        }

        if (_log.Lineage.IsLeftOutBy(sender))
        {
            throw new FormerMemberException();
        }

        return sender.IsLeftOutBy(_log.Lineage) ? CreateFormerMemberResponse(request) : null;
    }

    private LogLineage? FindSenderLineage(IRequestMessage request) => request switch
    {
        VoteRequest vote when vote.ClusterId == _self.ClusterId && QuorumMessages.Partition(vote) is { } log =>
            new(vote.RecoveryEpoch, log.LastOffsetEpoch),
        FetchRequest fetch when fetch.ClusterId == _self.ClusterId && QuorumMessages.Partition(fetch) is { } log =>
            new(fetch.RecoveryEpoch, log.LastFetchedEpoch),
        EndQuorumEpochRequest end when end.ClusterId == _self.ClusterId && QuorumMessages.Partition(end) is { } log =>
            new(end.RecoveryEpoch, log.LeaderEpoch),
        BeginQuorumEpochRequest begin
            when begin.ClusterId == _self.ClusterId && QuorumMessages.Partition(begin) is { } log =>
            new(begin.RecoveryEpoch, QuorumProbe.ReadLogEpoch(log)),
        _ => null,
    };

    private static IResponseMessage CreateFormerMemberResponse(IRequestMessage request) => request switch
    {
        VoteRequest => new VoteResponse { ErrorCode = FormerMember },
        FetchRequest => new FetchResponse { ErrorCode = FormerMember },
        EndQuorumEpochRequest => new EndQuorumEpochResponse { ErrorCode = FormerMember },
        _ => new BeginQuorumEpochResponse { ErrorCode = FormerMember },
    };

    /// <summary>Guards the epochs of responses, which a replica with an empty log may have passed on.</summary>
    private void RequireNoRecoveryBefore(int epoch)
    {
        if (UnrecordedRecoveries.LiesBetween(_log.LastEpoch, epoch))
        {
            throw new FormerMemberException();
        }
    }

    private static void RequireNotRejectedAsFormerMember(IResponseMessage? response)
    {
        if (response is VoteResponse { ErrorCode: FormerMember }
            or FetchResponse { ErrorCode: FormerMember }
            or BeginQuorumEpochResponse { ErrorCode: FormerMember })
        {
            throw new FormerMemberException();
        }
    }
}

using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Keeps the replicas that a forced recovery has left out apart from the recovered quorum.</summary>
/// <remarks>
/// A rejection names no epoch. Version 0.4.0 ignores it, but would adopt an epoch, and could then win the next one
/// with the votes of other former members.
/// </remarks>
public sealed partial class QuorumMachine
{
    private const ErrorCode FormerMember = ErrorCode.StaleControllerEpoch;

    /// <returns>The response for a former member; null for any other sender.</returns>
    /// <exception cref="FormerMemberException">This replica is the former member.</exception>
    private IResponseMessage? CheckSenderLog(IRequestMessage request)
    {
        if (FindSenderLogEpoch(request) is not { } epoch)
        {
            return null;
        }

        RequireNoRecoveryBefore(epoch);
        return RecoveryEpochs.AreSeparated(epoch, _log.LastEpoch) ? CreateFormerMemberResponse(request) : null;
    }

    private int? FindSenderLogEpoch(IRequestMessage request) => request switch
    {
        VoteRequest vote when vote.ClusterId == _self.ClusterId => QuorumMessages.Partition(vote)?.LastOffsetEpoch,
        FetchRequest fetch when fetch.ClusterId == _self.ClusterId => QuorumMessages.Partition(fetch)?.LastFetchedEpoch,
        EndQuorumEpochRequest end when end.ClusterId == _self.ClusterId => QuorumMessages.Partition(end)?.LeaderEpoch,
        BeginQuorumEpochRequest begin
            when begin.ClusterId == _self.ClusterId && QuorumMessages.Partition(begin) is { } partition =>
            QuorumProbe.ReadLogEpoch(partition),
        _ => null,
    };

    private static IResponseMessage CreateFormerMemberResponse(IRequestMessage request) => request switch
    {
        VoteRequest => new VoteResponse { ErrorCode = FormerMember },
        FetchRequest => new FetchResponse { ErrorCode = FormerMember },
        EndQuorumEpochRequest => new EndQuorumEpochResponse { ErrorCode = FormerMember },
        _ => new BeginQuorumEpochResponse { ErrorCode = FormerMember },
    };

    private void RequireNoRecoveryBefore(int epoch)
    {
        if (RecoveryEpochs.AreSeparated(_log.LastEpoch, epoch))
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

using System.Collections.Immutable;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Changes of the voter set in a running quorum: one at a time, each in force as soon as it is appended (KIP-853).
/// </summary>
/// <remarks>
/// Consecutive voter sets differ in one voter, so their majorities overlap. A change is refused until the leader has
/// committed a record of its own epoch: before that, it might not know of a change that an earlier leader committed.
/// </remarks>
public sealed partial class QuorumMachine
{
    /// <summary>
    /// The pending change. It waits for a new voter to catch up, then for its record to be committed.
    /// </summary>
    private sealed record VoterChange(
        long RequestId,
        Voter? Newcomer,
        long DeadlineMs,
        bool AckWhenCommitted,
        Func<ErrorCode, string?, IResponseMessage> Response)
    {
        /// <summary>The ApiVersions request to the new voter, at the address that it will have as a voter.</summary>
        public RequestSlot Probe { get; } = new();

        /// <summary>The new voter responded at that address and supports the quorum's kraft.version.</summary>
        public bool IsReached { get; set; }

        /// <summary>Null until the record is appended.</summary>
        public long? Offset { get; set; }

        public bool HasResponse { get; set; }
    }

    private VoterChange? _voterChange;

    private bool AddressIsOutdated =>
        _log.Voters.Find(_self.Key.Id) is { } own && own.Key == _self.Key && !own.HasEndpoints(_self.Endpoints);

    private void OnAddVoter(long requestId, AddRaftVoterRequest request)
    {
        var newcomer = ParseNewVoter(request);
        var error = ValidateClusterAndRole(request.ClusterId);
        if (error == ErrorCode.None)
        {
            error = ValidateAddVoter(newcomer);
        }

        if (error != ErrorCode.None)
        {
            RespondWhenDurable(requestId, CreateAddVoterResponse(error, null));
            return;
        }

        var waitMs = Math.Clamp(request.TimeoutMs, 0, _settings.VoterChangeMaxMs);
        _voterChange = new VoterChange(
            requestId, newcomer, _now + waitMs, request.AckWhenCommitted, CreateAddVoterResponse);
    }

    private ErrorCode ValidateAddVoter(Voter? newcomer)
    {
        if (newcomer is null)
        {
            return ErrorCode.InvalidRequest;
        }

        if (!CanChangeVoters)
        {
            return ErrorCode.RequestTimedOut;
        }

        return _log.Voters.Find(newcomer.Key.Id) is null ? ErrorCode.None : ErrorCode.DuplicateVoter;
    }

    /// <summary>
    /// The voter to add. Null if the request is incomplete, or has no endpoint with the same listener name as this
    /// replica's.
    /// </summary>
    private Voter? ParseNewVoter(AddRaftVoterRequest request)
    {
        var listenerName = _self.Endpoints[0].Name;
        var endpoints = request.Listeners.DistinctBy(listener => listener.Name)
            .OrderBy(listener => listener.Name != listenerName)
            .Select(listener => new QuorumEndpoint(listener.Name, listener.Host, listener.Port)).ToImmutableArray();
        var isComplete = request.VoterId >= 0 && request.VoterDirectoryId != Guid.Empty
            && endpoints.Any(endpoint => endpoint.Name == listenerName)
            && endpoints.All(endpoint => endpoint.Host.Length > 0 && endpoint.Port > 0);
        return isComplete ? new Voter(new ReplicaKey(request.VoterId, request.VoterDirectoryId), endpoints) : null;
    }

    private void OnRemoveVoter(long requestId, RemoveRaftVoterRequest request)
    {
        var key = new ReplicaKey(request.VoterId, request.VoterDirectoryId);
        var error = ValidateClusterAndRole(request.ClusterId);
        if (error == ErrorCode.None)
        {
            error = ValidateRemoveVoter(key);
        }

        if (error != ErrorCode.None)
        {
            RespondWhenDurable(requestId, CreateRemoveVoterResponse(error, null));
            return;
        }

        _voterChange = new VoterChange(
            requestId,
            Newcomer: null,
            _now + _settings.VoterChangeMaxMs,
            AckWhenCommitted: true,
            CreateRemoveVoterResponse);
        AppendVoters(_log.Voters.Without(request.VoterId));
    }

    private ErrorCode ValidateRemoveVoter(ReplicaKey key)
    {
        if (key.Id < 0 || key.DirectoryId == Guid.Empty)
        {
            return ErrorCode.InvalidRequest;
        }

        if (!CanChangeVoters)
        {
            return ErrorCode.RequestTimedOut;
        }

        var isRemovable = _log.Voters.Contains(key) && _log.Voters.Count > 1;
        return isRemovable ? ErrorCode.None : ErrorCode.VoterNotFound;
    }

    private void OnUpdateVoter(long requestId, UpdateRaftVoterRequest request)
    {
        var key = new ReplicaKey(request.VoterId, request.VoterDirectoryId);
        ImmutableArray<QuorumEndpoint> endpoints =
            [.. request.Listeners.Select(listener => new QuorumEndpoint(listener.Name, listener.Host, listener.Port))];
        var error = ValidateClusterAndRole(request.ClusterId);
        if (error == ErrorCode.None)
        {
            error = ValidateUpdateVoter(key, endpoints, request.CurrentLeaderEpoch);
        }

        if (error != ErrorCode.None || _log.Voters.Find(key.Id)!.HasEndpoints(endpoints))
        {
            RespondWhenDurable(requestId, CreateUpdateVoterResponse(error, null));
            return;
        }

        _voterChange = new VoterChange(
            requestId,
            Newcomer: null,
            _now + _settings.VoterChangeMaxMs,
            AckWhenCommitted: true,
            CreateUpdateVoterResponse);
        AppendVoters(_log.Voters.With(new Voter(key, endpoints)));
    }

    private ErrorCode ValidateUpdateVoter(ReplicaKey key, ImmutableArray<QuorumEndpoint> endpoints, int leaderEpoch)
    {
        if (!CanChangeVoters)
        {
            return ErrorCode.RequestTimedOut;
        }

        if (leaderEpoch != Epoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        if (endpoints.IsEmpty)
        {
            return ErrorCode.InvalidRequest;
        }

        return _log.Voters.Contains(key) ? ErrorCode.None : ErrorCode.VoterNotFound;
    }

    private UpdateRaftVoterResponse CreateUpdateVoterResponse(ErrorCode error, string? message)
    {
        var leaderAddress = GetLeaderAddress();
        return new UpdateRaftVoterResponse
        {
            ErrorCode = error,
            CurrentLeader = new()
            {
                LeaderId = LeaderId ?? -1,
                LeaderEpoch = Epoch,
                Host = leaderAddress?.Host ?? "",
                Port = leaderAddress?.Port ?? 0,
            },
        };
    }

    private UpdateRaftVoterRequest CreateUpdateVoterRequest() => new()
    {
        ClusterId = _self.ClusterId,
        CurrentLeaderEpoch = Epoch,
        VoterId = _self.Key.Id,
        VoterDirectoryId = _self.Key.DirectoryId,
        Listeners = [.. _self.Endpoints.Select(endpoint =>
            new UpdateRaftVoterRequest.Listener { Name = endpoint.Name, Host = endpoint.Host, Port = endpoint.Port })],
        KRaftVersionFeature = new() { MinSupportedVersion = 0, MaxSupportedVersion = VoterSet.KRaftVersion },
    };

    private void OnUpdateVoterResponse(QuorumOutput.Send sent, UpdateRaftVoterResponse? response)
    {
        // A successful update arrives through the log, so wait longer before asking again.
        var wait = response is { ErrorCode: ErrorCode.None } ? _settings.FetchTimeoutMs : _settings.ElectionTimeoutMs;
        _updateVoterSlot.TryEnd(sent.Token, _now + wait);
    }

    private void OnNewVoterResponse(QuorumOutput.Send sent, ApiVersionsResponse? response)
    {
        if (_voterChange is not { Newcomer: { } newcomer } change || !change.Probe.TryEnd(sent.Token, long.MaxValue))
        {
            // The voter change that sent this probe has ended.
            return;
        }

        if (response is not { ErrorCode: ErrorCode.None })
        {
            FailVoterChange(
                ErrorCode.RequestTimedOut,
                $"Nothing responds at {newcomer.Peer.Host}:{newcomer.Peer.Port}, where voter {newcomer.Key} is to be reached.");
        }
        else if (!QuorumApis.CanVote(response))
        {
            FailVoterChange(
                ErrorCode.InvalidRequest,
                $"The node at {newcomer.Peer.Host}:{newcomer.Peer.Port} does not know kraft.version {VoterSet.KRaftVersion}.");
        }
        else
        {
            change.IsReached = true;
        }
    }

    private static AddRaftVoterResponse CreateAddVoterResponse(ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message ?? DescribeVoterChangeError(error) };

    private static RemoveRaftVoterResponse CreateRemoveVoterResponse(ErrorCode error, string? message) =>
        new() { ErrorCode = error, ErrorMessage = message ?? DescribeVoterChangeError(error) };

    private ErrorCode ValidateClusterAndRole(string? clusterId)
    {
        if (clusterId is not null && clusterId != _self.ClusterId)
        {
            return ErrorCode.InconsistentClusterId;
        }

        return Role == QuorumRole.Leader ? ErrorCode.None : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>Whether this leader knows all earlier voter changes, and none is pending.</summary>
    private bool CanChangeVoters =>
        HighWatermark > _leadership!.EpochStart && _log.VotersOffset < HighWatermark && _voterChange is null;

    private static string? DescribeVoterChangeError(ErrorCode error) => error switch
    {
        ErrorCode.None => null,
        ErrorCode.NotLeaderOrFollower => "This replica does not lead the metadata quorum.",
        ErrorCode.RequestTimedOut => "The change was not decided in time, or another one is under way: try again.",
        ErrorCode.DuplicateVoter => "A voter of this id is in the quorum; remove it first.",
        ErrorCode.VoterNotFound => "The quorum has no voter of this id and directory that others could do without.",
        ErrorCode.InvalidRequest =>
            "A voter needs an id, a directory id and, to be added, an address under the name of the quorum's listener.",
        ErrorCode.InconsistentClusterId => "The request is for another cluster.",
        _ => null,
    };

    private void AppendVoters(VoterSet voters)
    {
        AppendAsLeader(ControlRecords.ToBatch(_now, voters.ToRecord()));
        if (_voterChange is { } change)
        {
            change.Offset = _log.VotersOffset;
            if (!change.AckWhenCommitted)
            {
                RespondToVoterChange(change, ErrorCode.None, null);
            }
        }

        // A smaller voter set may already have a majority for more records.
        AdvanceHighWatermark();
    }

    private void ProceedVoterChange()
    {
        if (_voterChange is { Offset: null, Newcomer: { } newcomer } change)
        {
            if (change.Probe.IsDue(_now))
            {
                SendRequest(
                    change.Probe,
                    newcomer.Peer,
                    new ApiVersionsRequest { ClientSoftwareName = "milena", ClientSoftwareVersion = "1" });
            }

            // Add the voter only if it was caught up recently, so that it does not delay the next commits.
            if (change.IsReached
                && _leadership!.Find(newcomer.Key) is { LastCaughtUpMs: { } caughtUp }
                && caughtUp + _settings.FetchTimeoutMs >= _now)
            {
                AppendVoters(_log.Voters.With(newcomer));
                return;
            }
        }
        else if (_voterChange is null && AddressIsOutdated && CanChangeVoters)
        {
            AppendVoters(_log.Voters.With(new Voter(_self.Key, _self.Endpoints)));
        }

        if (_voterChange is { } waiting && _now >= waiting.DeadlineMs)
        {
            FailVoterChange(ErrorCode.RequestTimedOut, null);
        }
    }

    private void EndVoterChange()
    {
        if (_voterChange is { Offset: { } offset } change && offset < HighWatermark)
        {
            _voterChange = null;
            RespondToVoterChange(change, ErrorCode.None, null);
        }

        if (!IsVoter && _log.VotersOffset < HighWatermark)
        {
            // A removed leader leads until its removal is committed. Then the remaining voters elect a new one.
            Resign();
        }
    }

    /// <summary>
    /// Completes the pending change with an error. If its record was appended, it may still be committed.
    /// </summary>
    private void FailVoterChange(ErrorCode error, string? message)
    {
        if (_voterChange is { } change)
        {
            _voterChange = null;
            RespondToVoterChange(change, error, message);
        }
    }

    private void RespondToVoterChange(VoterChange change, ErrorCode error, string? message)
    {
        if (!change.HasResponse)
        {
            change.HasResponse = true;
            RespondWhenDurable(change.RequestId, change.Response(error, message));
        }
    }
}

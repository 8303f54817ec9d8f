using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Looking for a leader, and standing for election.</summary>
public sealed partial class QuorumMachine
{
    private VoteTally _tally = new();
    private RequestSlot _discovery = new();

    /// <summary>Adopts the epoch and leader that a message reports, if they are new.</summary>
    /// <param name="leader">Null if the message names no leader, or its address is unknown.</param>
    private void AdoptEpochAndLeader(int epoch, QuorumPeer? leader)
    {
        RequireNoRecoveryBefore(epoch);
        if (epoch < Epoch || (leader?.Id == _self.Key.Id && epoch == Epoch))
        {
            return;
        }

        // A leader of a later epoch with this replica's own id is this node with a former, lost disk. It cannot be
        // followed.
        var leaderToFollow = leader is { } named && named.Id != _self.Key.Id ? leader : null;
        if (epoch > Epoch)
        {
            EndLeadership();
            SetElectionState(new ElectionState(epoch, leaderToFollow?.Id, Voted: null));
            if (leaderToFollow is { } newLeader)
            {
                EnterFollower(newLeader);
            }
            else
            {
                EnterUnattached();
            }
        }
        else if (leaderToFollow is { } found
            && Role is QuorumRole.Unattached or QuorumRole.Prospective or QuorumRole.Candidate)
        {
            SetElectionState(_election with { LeaderId = found.Id });
            EnterFollower(found);
        }
    }

    /// <summary>The leader's address: from the message, or else from the voter set in the log.</summary>
    private QuorumPeer? ResolveLeaderAddress(int leaderId, QuorumPeer? reportedEndpoint)
    {
        if (leaderId < 0)
        {
            return null;
        }

        return reportedEndpoint ?? (_log.Voters.Find(leaderId) is { } voter ? AddressOf(voter) : null);
    }

    private void EnterUnattached()
    {
        Role = QuorumRole.Unattached;
        _leader = null;
        _discovery = new RequestSlot();
        _roleEndsMs = _now + NextElectionTimeoutMs();
    }

    private long GetUnattachedDeadline()
    {
        var deadline = long.MaxValue;
        if (MayBeCandidate)
        {
            // A sole voter has no other leader to wait for.
            deadline = _log.Voters.Count == 1 ? _now : _roleEndsMs;
        }

        return IsElectionStateDurable && _discovery.DueMs is { } due ? Math.Min(deadline, due) : deadline;
    }

    private void ProceedUnattached()
    {
        if (MayBeCandidate && (_now >= _roleEndsMs || _log.Voters.Count == 1))
        {
            EnterProspective();
            return;
        }

        if (IsElectionStateDurable && _discovery.IsDue(_now))
        {
            SearchForLeader(ListDiscoveryPeers());
        }
    }

    private void SearchForLeader(List<QuorumPeer> peers)
    {
        if (peers.Count > 0)
        {
            SendRequest(_discovery, peers[_random.Next(peers.Count)],
                QuorumMessages.Fetch(_self.ClusterId, _self.Key, Epoch, _log, HighWatermark, _settings));
        }
        else
        {
            _discovery.SetEarliestSendTime(_now + _settings.ElectionTimeoutMs);
        }
    }

    private void EnterProspective()
    {
        SetElectionState(_election with { LeaderId = null });
        Role = QuorumRole.Prospective;
        _leader = null;
        _tally = new VoteTally();
        _tally.Record(_self.Key, granted: true);
        _roleEndsMs = _now + NextElectionTimeoutMs();
    }

    private void EnterCandidate()
    {
        SetElectionState(new ElectionState(Epoch + 1, LeaderId: null, Voted: _self.Key));
        Role = QuorumRole.Candidate;
        _tally = new VoteTally();
        _tally.Record(_self.Key, granted: true);
        _roleEndsMs = _now + NextElectionTimeoutMs();
    }

    private long GetCampaignDeadline()
    {
        if (!IsElectionStateDurable)
        {
            return _roleEndsMs;
        }

        return ListPendingVoters()
            .Aggregate(
                _roleEndsMs,
                (deadline, voter) => Math.Min(deadline, _tally.GetOrAddSlot(voter.Key).DueMs ?? long.MaxValue));
    }

    private IEnumerable<Voter> ListPendingVoters() => OtherVoters.Where(voter => !_tally.HasVoted(voter.Key));

    private void ProceedCampaign()
    {
        // A candidate's own vote, like any other, counts only once it is on disk.
        if (!IsVoter)
        {
            EnterUnattached();
        }
        else if (_tally.IsWon(_log.Voters) && (Role == QuorumRole.Prospective || IsElectionStateDurable))
        {
            OnMajorityGranted();
        }
        else if (_now >= _roleEndsMs)
        {
            // A prospective replica searches for a leader before it starts another pre-vote.
            if (Role == QuorumRole.Prospective)
            {
                EnterUnattached();
            }
            else
            {
                // A majority granted the pre-vote a moment ago, so the voters or their disks are probably slow.
                _extension.RecordTimeout(_now);
                EnterProspective();
            }
        }
        else if (IsElectionStateDurable)
        {
            RequestVotes();
        }
    }

    private void OnMajorityGranted()
    {
        if (Role == QuorumRole.Prospective)
        {
            EnterCandidate();
        }
        else
        {
            EnterLeader();
        }
    }

    private void RequestVotes()
    {
        foreach (var voter in ListPendingVoters())
        {
            var slot = _tally.GetOrAddSlot(voter.Key);
            if (slot.IsDue(_now))
            {
                SendRequest(
                    slot,
                    AddressOf(voter),
                    QuorumMessages.Vote(
                        _self.ClusterId, _self.Key, voter.Key, Epoch, Role == QuorumRole.Prospective, _log));
            }
        }
    }

    private void OnVote(long requestId, VoteRequest request)
    {
        if (QuorumMessages.Partition(request) is not { } partitionRequest)
        {
            _outputs.Add(new QuorumOutput.Drop(requestId));
            return;
        }

        var error = CheckSender(request.ClusterId, request.VoterId, partitionRequest.VoterDirectoryId);
        var granted = false;
        if (error == ErrorCode.None)
        {
            AdoptEpochAndLeader(partitionRequest.ReplicaEpoch, leader: null);
            error = partitionRequest.ReplicaEpoch < Epoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.None;
            granted = error == ErrorCode.None && TryGrantVote(partitionRequest);
        }

        RespondWhenDurable(requestId, CreateVoteResponse(error, granted));
    }

    /// <summary>
    /// Refuses a request meant for another cluster, or for the replica that this node had before its disk was emptied.
    /// </summary>
    private ErrorCode CheckSender(string? clusterId, int voterId, Guid voterDirectoryId)
    {
        if (clusterId is not null && clusterId != _self.ClusterId)
        {
            return ErrorCode.InconsistentClusterId;
        }

        var isForThisReplica = (voterId < 0 || voterId == _self.Key.Id)
            && (voterDirectoryId == Guid.Empty || voterDirectoryId == _self.Key.DirectoryId);
        return isForThisReplica ? ErrorCode.None : ErrorCode.InvalidVoterKey;
    }

    /// <summary>Only a wrong cluster id fails a whole request. Other errors are reported for the partition.</summary>
    private static ErrorCode ToTopLevelError(ErrorCode error) =>
        error == ErrorCode.InconsistentClusterId ? error : ErrorCode.None;

    private bool TryGrantVote(VoteRequest.PartitionData partitionRequest)
    {
        var candidate = new ReplicaKey(partitionRequest.ReplicaId, partitionRequest.ReplicaDirectoryId);
        if (!_log.IsCoveredBy(partitionRequest.LastOffsetEpoch, partitionRequest.LastOffset))
        {
            return false;
        }

        if (partitionRequest.PreVote)
        {
            // A replica that leads, or whose leader serves it, refuses pre-votes: no election is needed.
            return Role != QuorumRole.Leader && !HasLeaderContactAt(_now);
        }

        if (Role is not (QuorumRole.Unattached or QuorumRole.Prospective)
            || (_election.Voted is { } voted && voted != candidate))
        {
            return false;
        }

        SetElectionState(_election with { Voted = candidate });
        EnterUnattached();
        return true;
    }

    private VoteResponse CreateVoteResponse(ErrorCode error, bool granted) => new()
    {
        ErrorCode = ToTopLevelError(error),
        Topics = [new()
        {
            TopicName = QuorumMessages.Topic,
            Partitions =
            [
                new() { ErrorCode = error, LeaderId = LeaderId ?? -1, LeaderEpoch = Epoch, VoteGranted = granted },
            ],
        }],
        NodeEndpoints = GetLeaderAddress() is { } at ? [new() { NodeId = at.Id, Host = at.Host, Port = at.Port }] : [],
    };

    private void OnVoteResponse(QuorumOutput.Send sent, VoteRequest request, VoteResponse? response)
    {
        var partitionRequest = QuorumMessages.Partition(request)!;
        var voter = new ReplicaKey(request.VoterId, partitionRequest.VoterDirectoryId);
        var isCurrent = _tally.GetOrAddSlot(voter).TryEnd(sent.Token, _now + _settings.RetryBackoffMs);
        if (response is not { ErrorCode: ErrorCode.None } || QuorumMessages.Partition(response) is not { } result)
        {
            if (isCurrent)
            {
                _tally.RecordUnreachable(voter);
                BackOffIfElectionIsLost();
            }

            return;
        }

        // Ignore the leader named by a granting voter, which has lost contact with it. Following that leader again
        // would abort every election.
        var reportedEndpoint = response.NodeEndpoints.Find(endpoint => endpoint.NodeId == result.LeaderId);
        QuorumPeer? reportedLeader = reportedEndpoint is null
            ? null
            : new QuorumPeer(reportedEndpoint.NodeId, reportedEndpoint.Host, reportedEndpoint.Port);
        var leader = result.VoteGranted ? null : ResolveLeaderAddress(result.LeaderId, reportedLeader);
        AdoptEpochAndLeader(result.LeaderEpoch, leader);
        var isForCurrentElection = Role == (partitionRequest.PreVote ? QuorumRole.Prospective : QuorumRole.Candidate)
            && partitionRequest.ReplicaEpoch == Epoch;
        if (!isCurrent || !isForCurrentElection || result.ErrorCode != ErrorCode.None)
        {
            return;
        }

        _tally.Record(voter, result.VoteGranted);
        BackOffIfElectionIsLost();
    }

    /// <summary>
    /// Ends a hopeless election early. A random backoff decides which of two competing candidates tries again first.
    /// </summary>
    private void BackOffIfElectionIsLost()
    {
        if (_tally.IsLost(_log.Voters) || (Role == QuorumRole.Candidate && _tally.IsStuck(_log.Voters)))
        {
            _roleEndsMs = Math.Min(_roleEndsMs, _now + 1 + _random.Next(_settings.ElectionBackoffMaxMs));
        }
    }
}

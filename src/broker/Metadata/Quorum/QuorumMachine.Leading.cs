using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>Leading: serving fetches, advancing the high watermark, and resigning.</summary>
public sealed partial class QuorumMachine
{
    /// <summary>A fetch that waits for new records, a new high watermark or its deadline.</summary>
    private sealed record ParkedFetch(
        long RequestId, ReplicaKey Replica, FetchRequest.FetchPartition Asked, int MaxBytes, long DeadlineMs);

    private readonly List<ParkedFetch> _parkedFetches = [];
    private readonly Dictionary<ReplicaKey, RequestSlot> _endEpochSlots = [];

    /// <summary>Null unless this replica leads.</summary>
    private QuorumLeaderState? _leadership;

    /// <summary>
    /// A response renews its receiver's contact and leases. A leader that waits longer than usual for a majority may
    /// have been replaced, so meanwhile it rejects the voters' fetches and holds back the observers'.
    /// </summary>
    private bool MayServeFetches => Role == QuorumRole.Leader && HasLeaderContactAt(_now);

    /// <summary>
    /// The status of the voters, ordered by id, followed by the observers. Empty unless this replica leads.
    /// </summary>
    public IReadOnlyList<ReplicaStatus> Replicas(long nowMs)
    {
        if (Role != QuorumRole.Leader)
        {
            return [];
        }

        var observers = _leadership!.Replicas.Where(
            replica => replica.Value.HasFetched && !_log.Voters.Contains(replica.Key))
            .Select(replica => replica.Key).OrderBy(key => key.Id).ThenBy(key => key.DirectoryId);
        return
        [
            .. _log.Voters.All.Select(voter => voter.Key).Concat(observers).Select(key => GetReplicaStatus(key, nowMs)),
        ];
    }

    private ReplicaStatus GetReplicaStatus(ReplicaKey key, long nowMs)
    {
        if (key == _self.Key)
        {
            return new ReplicaStatus(key, true, _log.EndOffset, nowMs, nowMs);
        }

        var isVoter = _log.Voters.Contains(key);
        var replica = _leadership!.Find(key);
        if (replica is not { HasFetched: true })
        {
            // The log end offset and both timestamps are unknown.
            return new ReplicaStatus(key, isVoter, -1, -1, -1);
        }

        var logEndOffset = replica.HasAcknowledged ? replica.FetchOffset : -1;
        return new ReplicaStatus(key, isVoter, logEndOffset, replica.LastFetchMs, replica.LastCaughtUpMs ?? -1);
    }

    private void EnterLeader()
    {
        var granting = _tally.Granting.ToList();
        SetElectionState(_election with { LeaderId = _self.Key.Id });
        Role = QuorumRole.Leader;
        _leader = null;
        _leadership = new QuorumLeaderState(Epoch, _log.EndOffset, _now);
        AppendAsLeader(CreateFirstBatchOfEpoch(granting));
        AdvanceHighWatermark();
    }

    /// <summary>
    /// The leader change record, and the voter set if the log does not declare one yet. That set carries this replica's
    /// current address, which may have changed.
    /// </summary>
    private byte[] CreateFirstBatchOfEpoch(List<ReplicaKey> granting)
    {
        var change = new LeaderChangeMessage
        {
            // Kafka writes version 0 only, and its tools fail on version 1. The voters' directory ids are in the voters
            // record.
            Version = 0,
            LeaderId = _self.Key.Id,
            Voters = [.. _log.Voters.All.Select(voter => new LeaderChangeMessage.Voter { VoterId = voter.Key.Id })],
            GrantingVoters = [.. granting.Select(key => new LeaderChangeMessage.Voter { VoterId = key.Id })],
        };
        IMessage[] voters = _log.VotersOffset < 0
            ?
            [
                new KRaftVersionRecord { KRaftVersion = VoterSet.KRaftVersion },
                _log.Voters.With(new Voter(_self.Key, _self.Endpoints)).ToRecord(),
            ]
            : [];
        return ControlRecords.ToBatch(_now, [change, .. voters]);
    }

    private long GetLeaderDeadline()
    {
        var deadline = GetCheckQuorumDeadline();
        var mayServe = MayServeFetches;
        foreach (var fetch in _parkedFetches.Where(fetch => mayServe || IsFromVoter(fetch)))
        {
            deadline = Math.Min(deadline, fetch.DeadlineMs);
        }

        foreach (var voter in OtherVoters)
        {
            deadline = Math.Min(deadline, GetBeginEpochDueMs(_leadership!.GetOrAddReplica(voter.Key)));
        }

        return Math.Min(deadline, _voterChange?.DeadlineMs ?? long.MaxValue);
    }

    /// <summary>
    /// When to send BeginQuorumEpoch. It is repeated while a voter does not fetch, because that voter may not know the
    /// leader, and while the leader has no contact, which only the response restores.
    /// </summary>
    private long GetBeginEpochDueMs(QuorumLeaderState.Replica replica)
    {
        var contactMs = Math.Min(replica.LastFetchMs, replica.ConfirmedMs);
        var quietUntil = replica.HasFetched ? contactMs + (_settings.FetchTimeoutMs / 2) : 0;
        return replica.Begin.DueMs is { } due ? Math.Max(due, quietUntil) : long.MaxValue;
    }

    private long GetMajorityFetchMs(long nowMs) => _leadership!.MajorityFetchMs(_log.Voters, _self.Key, nowMs);

    private long GetMajorityArrivalMs() => _leadership!.MajorityArrivalMs(_log.Voters, _self.Key, _now);

    /// <summary>While a majority fetches, the leader waits for a slow confirmation, but not for ever.</summary>
    private long GetCheckQuorumDeadline()
    {
        var silentSinceMs = Math.Min(
            GetMajorityArrivalMs() + _extension.Ms, GetMajorityFetchMs(_now) + _extension.LongMs);
        return Math.Max(silentSinceMs + _settings.CheckQuorumTimeoutMs, _stallGrace.EndsMs);
    }

    private void ProceedLeader()
    {
        if (GetCheckQuorumDeadline() <= _now)
        {
            // A majority may follow another leader by now, so this leader could never commit another record.
            _extension.RecordTimeout(_now);
            Resign();
            return;
        }

        foreach (var voter in OtherVoters)
        {
            var replica = _leadership!.GetOrAddReplica(voter.Key);
            if (GetBeginEpochDueMs(replica) <= _now)
            {
                replica.BeginSentMs = _now;
                SendRequest(
                    replica.Begin,
                    AddressOf(voter),
                    QuorumMessages.Begin(
                        _self.ClusterId, _self.Key.Id, voter.Key, Epoch, _log.Voters.RecoveryEpoch, _self.Endpoints));
            }
        }

        _leadership!.RemoveSilentObservers(_log.Voters, _now - _settings.ObserverTimeoutMs);
        CompleteParkedFetches();
        ProceedVoterChange();
    }

    private void OnBeginResponse(
        QuorumOutput.Send sent, BeginQuorumEpochRequest request, BeginQuorumEpochResponse? response)
    {
        var partitionRequest = QuorumMessages.Partition(request)!;
        var isReached = response is not null;
        if (Role == QuorumRole.Leader && partitionRequest.LeaderEpoch == Epoch)
        {
            var voter = _leadership!.GetOrAddReplica(new ReplicaKey(request.VoterId, partitionRequest.VoterDirectoryId));
            var pauseMs = isReached ? _settings.FetchTimeoutMs / 2 : _settings.RetryBackoffMs;
            var isCurrent = voter.Begin.TryEnd(sent.Token, _now + pauseMs);
            if (isCurrent && IsAcceptance(response))
            {
                voter.ConfirmedMs = Math.Max(voter.ConfirmedMs, voter.BeginSentMs);
            }
        }

        if (response is { ErrorCode: ErrorCode.None } && QuorumMessages.Partition(response) is { } result)
        {
            var reportedEndpoint = response.NodeEndpoints.Find(endpoint => endpoint.NodeId == result.LeaderId);
            QuorumPeer? reportedLeader = reportedEndpoint is null
                ? null
                : new QuorumPeer(reportedEndpoint.NodeId, reportedEndpoint.Host, reportedEndpoint.Port);
            AdoptEpochAndLeader(result.LeaderEpoch, ResolveLeaderAddress(result.LeaderId, reportedLeader));
        }
    }

    private bool IsAcceptance(BeginQuorumEpochResponse? response) =>
        response is { ErrorCode: ErrorCode.None }
        && QuorumMessages.Partition(response) is { ErrorCode: ErrorCode.None } result
        && result.LeaderEpoch == Epoch;

    private void OnFetch(long requestId, FetchRequest request)
    {
        if (QuorumMessages.Partition(request) is not { } partitionRequest)
        {
            _outputs.Add(new QuorumOutput.Drop(requestId));
            return;
        }

        var rejected = ValidateFetch(
            request.ClusterId, request.ReplicaState.ReplicaId, partitionRequest.CurrentLeaderEpoch);
        if (rejected is null && partitionRequest.FetchOffset < 0)
        {
            rejected = ErrorCode.InvalidRequest;
        }

        if (rejected is { } error)
        {
            var rejection = CreateFetchResponse(error);
            rejection.ErrorCode = ToTopLevelError(error);
            RespondWhenDurable(requestId, rejection);
            return;
        }

        var replica = new ReplicaKey(request.ReplicaState.ReplicaId, partitionRequest.ReplicaDirectoryId);
        var needsSnapshot = _log.IsOutOfReach(partitionRequest.LastFetchedEpoch, partitionRequest.FetchOffset);
        var epochEnd = _log.EndOf(partitionRequest.LastFetchedEpoch);
        var diverges = needsSnapshot
            || epochEnd.Epoch != partitionRequest.LastFetchedEpoch
            || epochEnd.EndOffset < partitionRequest.FetchOffset;
        var previousArrivalMs = GetMajorityArrivalMs();

        // After a silence in which the voters may have elected another leader, a fetch may be an old one that the
        // network or a socket's buffer has kept.
        var isConfirmation = _now - GetMajorityFetchMs(_now) < _settings.FetchTimeoutMs;
        var isTracked = false;
        if (replica.Id >= 0)
        {
            long? ackedOffset = diverges ? null : partitionRequest.FetchOffset;
            isTracked = _leadership!.TryRecordFetch(
                replica, _log.Voters.Contains(replica), ackedOffset, _log.EndOffset, _now, _settings.MaxReplicas);
        }

        // Only a fetch that shortens the majority's silence records it. Otherwise every fetch would record it again.
        if (_log.Voters.Contains(replica) && GetMajorityArrivalMs() > previousArrivalMs)
        {
            _extension.RecordDelay(_now - previousArrivalMs - _settings.FetchMaxWaitMs, _now);
        }

        if (isTracked && isConfirmation)
        {
            _leadership!.GetOrAddReplica(replica).ConfirmedMs = _now;
        }

        if (diverges)
        {
            RespondWhenDurable(
                requestId,
                needsSnapshot ? CreateSnapshotOffer(_log.Snapshot!.Value) : CreateDivergingResponse(epochEnd));
            return;
        }

        AdvanceHighWatermark();
        if (!isTracked && !MayServeFetches)
        {
            RespondWhenDurable(requestId, CreateFetchResponse(ErrorCode.NotLeaderOrFollower));
            return;
        }

        var maxWaitMs = isTracked ? Math.Min(request.MaxWaitMs, _settings.FetchTimeoutMs) : 0;
        ServeOrParkFetch(
            new ParkedFetch(
                requestId,
                replica,
                partitionRequest,
                Math.Min(request.MaxBytes, _settings.FetchMaxBytes),
                _now + maxWaitMs));
    }

    private FetchResponse CreateDivergingResponse(EpochEnd end)
    {
        var response = CreateFetchResponse(ErrorCode.None);
        response.Responses[0].Partitions[0].DivergingEpoch = new() { Epoch = end.Epoch, EndOffset = end.EndOffset };
        return response;
    }

    private FetchResponse CreateSnapshotOffer(SnapshotId snapshot)
    {
        var response = CreateFetchResponse(ErrorCode.None);
        response.Responses[0].Partitions[0].SnapshotId = new()
        {
            EndOffset = snapshot.EndOffset,
            Epoch = snapshot.Epoch,
        };
        return response;
    }

    private ErrorCode? ValidateFetch(string? clusterId, int replicaId, int leaderEpoch)
    {
        if (clusterId is not null && clusterId != _self.ClusterId)
        {
            return ErrorCode.InconsistentClusterId;
        }

        if (leaderEpoch > Epoch)
        {
            return ErrorCode.UnknownLeaderEpoch;
        }

        // A fetch with this replica's own id is refused: it can only come from this node with a former, lost disk.
        if (Role != QuorumRole.Leader || replicaId == _self.Key.Id)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        return leaderEpoch >= 0 && leaderEpoch < Epoch ? ErrorCode.FencedLeaderEpoch : null;
    }

    private void ServeOrParkFetch(ParkedFetch fetch)
    {
        // A new fetch means that the replica has abandoned its earlier one. Complete that one, so that fetches do not
        // pile up.
        if (_parkedFetches.Find(parkedFetch => parkedFetch.Replica == fetch.Replica) is { } earlier)
        {
            _parkedFetches.Remove(earlier);
            ServeFetch(earlier);
        }

        if (Role != QuorumRole.Leader || CanCompleteFetch(fetch))
        {
            ServeFetch(fetch);
        }
        else
        {
            _parkedFetches.Add(fetch);
        }
    }

    private bool IsFromVoter(ParkedFetch fetch) => _log.Voters.Contains(fetch.Replica);

    private bool CanCompleteFetch(ParkedFetch fetch)
    {
        var isDue = fetch.DeadlineMs <= _now
            || fetch.Asked.FetchOffset < _log.EndOffset
            || HighWatermark > fetch.Asked.HighWatermark;
        return isDue && (IsFromVoter(fetch) || MayServeFetches);
    }

    private void CompleteParkedFetches()
    {
        if (_parkedFetches.Exists(CanCompleteFetch))
        {
            var ready = _parkedFetches.FindAll(CanCompleteFetch);
            _parkedFetches.RemoveAll(ready.Contains);
            ready.ForEach(ServeFetch);
        }
    }

    private void ServeFetch(ParkedFetch fetch)
    {
        if (!MayServeFetches)
        {
            RespondWhenDurable(fetch.RequestId, CreateFetchResponse(ErrorCode.NotLeaderOrFollower));
            return;
        }

        // A leader's responses need not wait for the election state: its vote was on disk before it became leader.
        var response = CreateFetchResponse(ErrorCode.None);
        _outputs.Add(fetch.Asked.FetchOffset < _log.EndOffset
            ? new QuorumOutput.RespondWithRecords(fetch.RequestId, response, fetch.Asked.FetchOffset, fetch.MaxBytes)
            : new QuorumOutput.Respond(fetch.RequestId, response));
    }

    private FetchResponse CreateFetchResponse(ErrorCode error)
    {
        var partition = new FetchResponse.PartitionData
        {
            ErrorCode = error,
            HighWatermark = error == ErrorCode.None ? HighWatermark : -1,
            LogStartOffset = _log.StartOffset,
            CurrentLeader = new() { LeaderId = LeaderId ?? -1, LeaderEpoch = Epoch },
            Records = Records.Empty,
        };
        return new FetchResponse
        {
            Responses =
            [
                new() { Topic = QuorumMessages.Topic, TopicId = QuorumMessages.TopicId, Partitions = [partition] },
            ],
            NodeEndpoints = GetLeaderAddress() is { } at
                ? [new() { NodeId = at.Id, Host = at.Host, Port = at.Port }]
                : [],
        };
    }

    /// <summary>
    /// Commits the records that a majority of the voters has flushed, once they include a record of the leader's own
    /// epoch.
    /// </summary>
    /// <remarks>
    /// A majority alone does not commit a record of an earlier epoch: a leader of an epoch in between may still replace
    /// it (Raft, 5.4.2).
    /// </remarks>
    private void AdvanceHighWatermark()
    {
        if (Role != QuorumRole.Leader)
        {
            return;
        }

        var majorityOffset = _leadership!.MajorityOffset(_log.Voters, _self.Key, _log.FlushedOffset);
        if (majorityOffset <= _leadership.EpochStart || majorityOffset <= HighWatermark)
        {
            return;
        }

        MoveHighWatermark(majorityOffset);
        if (!_leadership.IsEstablished)
        {
            _leadership.IsEstablished = true;
            _outputs.Add(new QuorumOutput.BecameLeader(Epoch));
        }

        CompleteParkedFetches();
        EndVoterChange();
    }

    /// <summary>Ends leadership: fails the parked fetches and the pending voter change.</summary>
    private void EndLeadership()
    {
        if (Role != QuorumRole.Leader)
        {
            return;
        }

        var epoch = Epoch;
        var established = _leadership!.IsEstablished;
        Role = QuorumRole.Resigned;
        _leadership = null;
        if (established)
        {
            _outputs.Add(new QuorumOutput.LostLeadership(epoch));
        }

        _parkedFetches.ForEach(ServeFetch);
        _parkedFetches.Clear();
        FailVoterChange(ErrorCode.NotLeaderOrFollower, null);
    }

    private void Resign()
    {
        var successors = OtherVoters.Select(voter => voter.Key)
            .OrderByDescending(key => _leadership!.Find(key)?.FetchOffset ?? 0).ThenBy(key => key.Id).ToList();
        var voters = OtherVoters.ToList();
        EndLeadership();
        SetElectionState(_election with { LeaderId = null });
        _roleEndsMs = _now + NextElectionTimeoutMs();
        _endEpochSlots.Clear();
        foreach (var voter in voters)
        {
            var slot = new RequestSlot();
            _endEpochSlots[voter.Key] = slot;
            SendRequest(
                slot,
                AddressOf(voter),
                QuorumMessages.End(
                    _self.ClusterId, _self.Key.Id, Epoch, _log.Voters.RecoveryEpoch, successors, _self.Endpoints));
        }
    }

    private long GetResignedDeadline() => _roleEndsMs;

    private void ProceedResigned()
    {
        if (_now >= _roleEndsMs)
        {
            EnterUnattached();
        }
    }

    private void OnEndResponse(QuorumOutput.Send sent, EndQuorumEpochResponse? response)
    {
        // EndQuorumEpoch is not retried: a voter that missed it notices by its fetch timeout.
        foreach (var slot in _endEpochSlots.Values)
        {
            slot.TryEnd(sent.Token, _now);
        }

        if (response is { ErrorCode: ErrorCode.None } && QuorumMessages.Partition(response) is { } result)
        {
            AdoptEpochAndLeader(result.LeaderEpoch, ResolveLeaderAddress(result.LeaderId, null));
        }
    }
}

using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>Following a leader, as a voter or as an observer.</summary>
public sealed partial class QuorumMachine
{
    private QuorumPeer? _leader;
    private RequestSlot _fetchSlot = new();
    private RequestSlot _updateVoterSlot = new();
    private bool _hasFetchedFromLeader;
    private long _lastContactMs;
    private long _contactEndsMs;
    private long _fetchSentMs;
    private long _answeredFetchSentMs;
    private long? _caughtUpMs;

    /// <summary>
    /// The latest known time at which this replica was caught up, meaning that no record beyond its
    /// <see cref="HighWatermark"/> was committed. Null if no such time is known.
    /// </summary>
    public long? CaughtUpMs(long nowMs) =>
        Role == QuorumRole.Leader && HasCommittedInEpoch
            ? GetMajorityFetchMs(nowMs)
            : _caughtUpMs;

    /// <summary>
    /// How long ago the quorum last heard from this replica for certain. A response shows only that the leader got the
    /// fetch, however late it arrives. Null without contact, and for the only voter, which no other node can replace.
    /// </summary>
    public long? GetContactAgeMs(long nowMs) => Role switch
    {
        QuorumRole.Follower when _hasFetchedFromLeader => nowMs - _answeredFetchSentMs,
        QuorumRole.Leader when OtherVoters.Any() && HasLeaderContactAt(nowMs) => nowMs - GetMajorityFetchMs(nowMs),
        _ => null,
    };

    /// <summary>
    /// Whether a record of the current epoch is committed. Until then, a new leader's high watermark may lag behind its
    /// predecessor's.
    /// </summary>
    private bool HasCommittedInEpoch => _log.StartEpoch == Epoch || HighWatermark > _log.EndOf(Epoch - 1).EndOffset;

    /// <summary>
    /// How much longer than usual this replica waits for its leader. An observer always waits long: it searches for
    /// another leader meanwhile, and without a leader its broker could not reach the controller.
    /// </summary>
    private int LeaderGraceMs => IsVoter ? _extension.Ms : _extension.LongMs;

    /// <summary>
    /// Observers are many, so they search less often while the quorum is slow. The limit lets them find a new leader
    /// before it fences them.
    /// </summary>
    private int SearchBackoffMs => IsVoter ? 0 : Math.Min(_extension.Ms / 8, _settings.FetchTimeoutMs / 2);

    private void EnterFollower(QuorumPeer leader)
    {
        Role = QuorumRole.Follower;
        _leader = leader;
        _fetchSlot = new RequestSlot();
        _updateVoterSlot = new RequestSlot();
        _fetchSnapshotSlot = new RequestSlot();
        _isOffered = false;
        _hasFetchedFromLeader = false;
        RestartFetchTimeout();
    }

    private void OnLeaderContact()
    {
        _hasFetchedFromLeader = true;
        _answeredFetchSentMs = _fetchSentMs;
        RestartFetchTimeout();
    }

    private void RestartFetchTimeout()
    {
        _lastContactMs = _now;
        _contactEndsMs = _now + NextFetchTimeoutMs();
        _roleEndsMs = _contactEndsMs + LeaderGraceMs;
    }

    /// <summary>
    /// Adds jitter: all followers got the leader's last response at the same time, and two simultaneous candidates may
    /// both lose.
    /// </summary>
    private long NextFetchTimeoutMs() => _settings.FetchTimeoutMs + _random.Next(_settings.FetchTimeoutMs / 4);

    private bool LogIsFlushed => _log.FlushedOffset == _log.EndOffset;

    /// <summary>
    /// A fetch acknowledges all records below its offset, so the next fetch waits for the flush. A busy disk may take
    /// seconds. In that case the follower fetches from its flushed offset, so that neither it nor the leader times out.
    /// Such a fetch returns records that the follower already has.
    /// </summary>
    private long? FetchDueMs
    {
        get
        {
            if (_fetchSlot.DueMs is not { } dueMs)
            {
                return null;
            }

            return LogIsFlushed ? dueMs : Math.Max(dueMs, _lastContactMs + _settings.FetchMaxWaitMs);
        }
    }

    /// <summary>
    /// When an observer that waits longer for its leader asks another voter whether there is a new one. A voter would
    /// be told.
    /// </summary>
    private long? SearchDueMs
    {
        get
        {
            if (IsVoter || !IsElectionStateDurable || _discovery.DueMs is not { } dueMs)
            {
                return null;
            }

            return Math.Max(dueMs, _contactEndsMs);
        }
    }

    private long GetFollowerDeadline()
    {
        var deadline = Math.Min(_roleEndsMs, SearchDueMs ?? long.MaxValue);
        if (IsElectionStateDurable && (IsFetchingSnapshot ? _fetchSnapshotSlot.DueMs : FetchDueMs) is { } fetch)
        {
            deadline = Math.Min(deadline, fetch);
        }

        return IsElectionStateDurable && AddressIsOutdated && _updateVoterSlot.DueMs is { } update
            ? Math.Min(deadline, update)
            : deadline;
    }

    /// <summary>
    /// The peer's address refuses connections, so its process has ended. If the peer is the leader, the follower does
    /// not wait for the fetch timeout. If the leader is alive after all, the other voters still reach it and refuse the
    /// election.
    /// </summary>
    public void OnPeerDown(QuorumPeer peer, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        if (Role == QuorumRole.Follower && _leader == peer)
        {
            _hasFetchedFromLeader = false;
            // All followers notice at about the same moment. Voters start their elections in the order of their ids, so
            // that they do not split the vote.
            var staggerMs = _settings.ElectionBackoffMaxMs / 2;
            var rank = OtherVoters.Count(voter => voter.Key.Id != peer.Id && voter.Key.Id < _self.Key.Id);
            // Even the first one waits a little: a voter that has not noticed yet would refuse its pre-vote.
            var waitMs = IsVoter ? (staggerMs / 10) + (rank * staggerMs) : _random.Next(staggerMs);
            _roleEndsMs = Math.Min(_roleEndsMs, _now + waitMs);
        }

        RunDueSteps();
    }

    private void ProceedFollower()
    {
        if (_now >= _roleEndsMs)
        {
            // The role ends earlier when the leader has resigned or its process has ended, which is no slowness.
            var hasTimedOut = _now >= _contactEndsMs;
            if (hasTimedOut)
            {
                _extension.RecordTimeout(_now);
            }

            if (MayBeCandidate)
            {
                EnterProspective();
            }
            else
            {
                SetElectionState(_election with { LeaderId = null });
                EnterUnattached();
            }

            return;
        }

        if (SearchDueMs <= _now)
        {
            var leader = _leader!.Value;
            SearchForLeader(ListDiscoveryPeers().FindAll(peer => (peer.Host, peer.Port) != (leader.Host, leader.Port)));
        }

        if (IsFetchingSnapshot)
        {
            FetchSnapshotChunk();
        }
        else if (IsElectionStateDurable && FetchDueMs <= _now)
        {
            _fetchSentMs = _now;
            SendRequest(
                _fetchSlot,
                _leader!.Value,
                QuorumMessages.Fetch(_self.ClusterId, _self.Key, Epoch, _log, HighWatermark, _settings));
        }

        if (IsElectionStateDurable && AddressIsOutdated && _updateVoterSlot.IsDue(_now))
        {
            SendRequest(_updateVoterSlot, _leader!.Value, CreateUpdateVoterRequest());
        }
    }

    private void OnFetchResponse(QuorumOutput.Send sent, FetchResponse? response)
    {
        // A discovery fetch only finds the leader. Its records are ignored; the next fetch returns them again.
        var searchPauseMs = Role == QuorumRole.Follower ? _settings.FetchMaxWaitMs : _settings.RetryBackoffMs;
        var isDiscovery = _discovery.TryEnd(sent.Token, _now + searchPauseMs + SearchBackoffMs);
        var isCurrent = !isDiscovery && _fetchSlot.TryEnd(sent.Token, _now + _settings.RetryBackoffMs);
        // A refused or broken connection fails a request much sooner.
        var hasTimedOut = isCurrent && response is null && _now - _fetchSentMs > _settings.RequestTimeoutMs / 2;
        if (hasTimedOut)
        {
            _extension.RecordTimeout(_now);
        }

        if (response is null
            || response.ErrorCode != ErrorCode.None
            || QuorumMessages.Partition(response) is not { } result)
        {
            return;
        }

        var leaderId = result.CurrentLeader.LeaderId;
        var reportedEndpoint = response.NodeEndpoints.Find(endpoint => endpoint.NodeId == leaderId);
        QuorumPeer? reportedLeader = reportedEndpoint is null
            ? null
            : new QuorumPeer(reportedEndpoint.NodeId, reportedEndpoint.Host, (ushort)reportedEndpoint.Port);
        AdoptEpochAndLeader(result.CurrentLeader.LeaderEpoch, ResolveLeaderAddress(leaderId, reportedLeader));
        if (!isCurrent
            || result.ErrorCode != ErrorCode.None
            || !IsFollowing(leaderId, result.CurrentLeader.LeaderEpoch))
        {
            return;
        }

        var isOutdated = _now - _fetchSentMs > _settings.RequestTimeoutMs + _extension.Ms;
        _extension.RecordDelay(_now - _fetchSentMs - _settings.FetchMaxWaitMs, _now);
        if (isOutdated && !IsVoter)
        {
            // An observer waits longer only to keep its connection. So old a response must not renew its contact.
            _extension.RecordTimeout(_now);
            _fetchSlot.SetEarliestSendTime(_now);
            return;
        }

        var fetchOffset = QuorumMessages.Partition((FetchRequest)sent.Request)!.FetchOffset;
        if (fetchOffset < _log.EndOffset)
        {
            // This fetch was sent during a flush, and returns records that the log already has.
            OnLeaderContact();
            _fetchSlot.SetEarliestSendTime(_now);
            return;
        }

        ApplyFetchResponse(result);
    }

    private bool IsFollowing(int leaderId, int epoch) =>
        Role == QuorumRole.Follower && epoch == Epoch && leaderId == LeaderId;

    private void ApplyFetchResponse(FetchResponse.PartitionData response)
    {
        if (response.SnapshotId.EndOffset >= 0)
        {
            AcceptSnapshotOffer(new SnapshotId(response.SnapshotId.EndOffset, response.SnapshotId.Epoch));
            OnLeaderContact();
            // Pause: while the fetched snapshot is being stored, a repeated offer only shows that the leader is alive.
            _fetchSlot.SetEarliestSendTime(_now + _settings.FetchMaxWaitMs);
            return;
        }

        var diverges = response.DivergingEpoch.Epoch >= 0;
        if (diverges)
        {
            TruncateToCommonPoint(response.DivergingEpoch);
        }
        else if (!TryAppendFetched(response.Records.Memory))
        {
            return;
        }

        OnLeaderContact();
        _fetchSlot.SetEarliestSendTime(_now);
        DropIncompleteSnapshot();
        if (diverges)
        {
            // The rest of the log may diverge too, so the leader's high watermark does not apply to it yet.
            return;
        }

        MoveHighWatermark(Math.Min(response.HighWatermark, _log.EndOffset));
        if (HighWatermark >= response.HighWatermark && HasCommittedInEpoch)
        {
            _caughtUpMs = _fetchSentMs;
        }
    }

    /// <summary>Truncates the records that cannot be in the leader's log (KIP-595, KIP-320).</summary>
    private void TruncateToCommonPoint(FetchResponse.EpochEndOffset diverging)
    {
        var localEnd = _log.EndOf(diverging.Epoch);
        var offset = localEnd.Epoch == diverging.Epoch
            ? Math.Min(localEnd.EndOffset, diverging.EndOffset)
            : localEnd.EndOffset;
        if (offset < HighWatermark)
        {
            throw new InvalidDataException(
                $"The leader {LeaderId} of epoch {Epoch} does not have the decided records from offset {offset} to {HighWatermark}.");
        }

        if (offset < _log.EndOffset)
        {
            _log.TruncateTo(offset);
            _outputs.Add(new QuorumOutput.Truncate(offset));
        }
    }

    private bool TryAppendFetched(ReadOnlyMemory<byte> records)
    {
        if (!FetchedBatches.TryCheck(records.Span, _log.EndOffset, _log.LastEpoch, Epoch, out var bytes))
        {
            return false;
        }

        if (bytes > 0)
        {
            AppendToLog(records[..bytes]);
        }

        return true;
    }

    private void MoveHighWatermark(long offset)
    {
        if (offset > HighWatermark)
        {
            HighWatermark = offset;
            _outputs.Add(new QuorumOutput.HighWatermarkMoved(offset));
        }
    }

    private void OnBeginQuorumEpoch(long requestId, BeginQuorumEpochRequest request)
    {
        if (QuorumMessages.Partition(request) is not { } partitionRequest)
        {
            _outputs.Add(new QuorumOutput.Drop(requestId));
            return;
        }

        RecordSenderAddress(request, partitionRequest);
        var error = CheckSender(request.ClusterId, request.VoterId, partitionRequest.VoterDirectoryId);
        if (error == ErrorCode.None)
        {
            var reportedEndpoint = request.LeaderEndpoints is [var first, ..]
                ? new QuorumPeer(partitionRequest.LeaderId, first.Host, first.Port)
                : (QuorumPeer?)null;
            AdoptEpochAndLeader(
                partitionRequest.LeaderEpoch, ResolveLeaderAddress(partitionRequest.LeaderId, reportedEndpoint));
            error = partitionRequest.LeaderEpoch < Epoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.None;
        }

        RespondWhenDurable(requestId, new BeginQuorumEpochResponse
        {
            ErrorCode = ToTopLevelError(error),
            Topics = [new()
            {
                TopicName = QuorumMessages.Topic,
                Partitions = [new() { ErrorCode = error, LeaderId = LeaderId ?? -1, LeaderEpoch = Epoch }],
            }],
            NodeEndpoints = GetLeaderAddress() is { } at
                ? [new() { NodeId = at.Id, Host = at.Host, Port = at.Port }]
                : [],
        });
    }

    /// <summary>
    /// The leader resigned. Its first preferred successor starts an election soon; each later one waits longer.
    /// </summary>
    private void OnEndQuorumEpoch(long requestId, EndQuorumEpochRequest request)
    {
        if (QuorumMessages.Partition(request) is not { } partitionRequest)
        {
            _outputs.Add(new QuorumOutput.Drop(requestId));
            return;
        }

        var error = CheckSender(request.ClusterId, voterId: -1, voterDirectoryId: Guid.Empty);
        if (error == ErrorCode.None)
        {
            AdoptEpochAndLeader(partitionRequest.LeaderEpoch, leader: null);
            error = partitionRequest.LeaderEpoch < Epoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.None;
        }

        if (error == ErrorCode.None && Role == QuorumRole.Follower && partitionRequest.LeaderId == LeaderId)
        {
            var rank = partitionRequest.PreferredCandidates.FindIndex(
                candidate =>
                    candidate.CandidateId == _self.Key.Id && candidate.CandidateDirectoryId == _self.Key.DirectoryId);
            var place = rank < 0 ? partitionRequest.PreferredCandidates.Count : rank;
            _hasFetchedFromLeader = false;
            // Wait until the other voters know of the resignation too. Before that they would refuse the pre-vote.
            _roleEndsMs = Math.Min(
                _roleEndsMs, _now + _settings.RetryBackoffMs + (place * (long)_settings.ElectionBackoffMaxMs));
        }

        RespondWhenDurable(requestId, new EndQuorumEpochResponse
        {
            ErrorCode = ToTopLevelError(error),
            Topics = [new()
            {
                TopicName = QuorumMessages.Topic,
                Partitions = [new() { ErrorCode = error, LeaderId = LeaderId ?? -1, LeaderEpoch = Epoch }],
            }],
        });
    }

    /// <summary>The leader's address to report to other replicas; this replica's own if it leads.</summary>
    private QuorumPeer? GetLeaderAddress()
    {
        if (Role == QuorumRole.Leader)
        {
            return new QuorumPeer(_self.Key.Id, _self.Endpoints[0].Host, _self.Endpoints[0].Port);
        }

        return _leader;
    }
}

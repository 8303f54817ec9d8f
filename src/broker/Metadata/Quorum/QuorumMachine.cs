using System.Collections.Immutable;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

public enum QuorumRole
{
    /// <summary>Knows no leader.</summary>
    Unattached,

    /// <summary>
    /// Runs a pre-vote: asks whether it would be elected, before it disturbs the quorum with a new epoch.
    /// </summary>
    Prospective,
    Candidate,
    Leader,

    /// <summary>Fetches from a leader. Both voters and observers take this role.</summary>
    Follower,

    /// <summary>Has given up leadership and waits for the next leader.</summary>
    Resigned,
}

/// <summary>The identity of a replica.</summary>
/// <param name="Endpoints">Where other replicas reach it. Only the first endpoint is used.</param>
public sealed record QuorumIdentity(string ClusterId, ReplicaKey Key, ImmutableArray<QuorumEndpoint> Endpoints);

/// <summary>
/// One replica of the metadata quorum as a pure state machine, in KRaft's shape: no I/O, no clock, no threads.
/// </summary>
/// <remarks>
/// The inputs are time, requests, responses and disk completions; <see cref="Drain"/> returns the actions to perform,
/// in order. No message promises anything that is not on disk. While a new epoch or vote is being written, no response
/// or request is sent. A follower acknowledges records with its next fetch, sent when the log is flushed up to the
/// fetch offset. A leader counts itself only up to its flushed offset. Not thread-safe. An exception means a bug or a
/// corrupt log, or it is a <see cref="FormerMemberException"/>. The replica must then stop.
/// </remarks>
public sealed partial class QuorumMachine
{
    private readonly QuorumIdentity _self;
    private readonly QuorumSettings _settings;
    private readonly LogOutline _log;
    private readonly ImmutableArray<QuorumPeer> _bootstrap;
    private readonly Random _random;
    private readonly TimeoutExtension _extension;
    private readonly List<QuorumOutput> _outputs = [];
    private readonly Queue<QuorumOutput.Respond> _parkedResponses = new();

    private ElectionState _election;
    private long _electionVersion;
    private long _requiredDurableVersion;
    private long _writtenVersion;
    private long _lastToken;
    private long _now;
    private QuorumState? _checkedState;

    /// <summary>
    /// When the current role times out: the election has failed, or the leader has been silent for too long.
    /// </summary>
    private long _roleEndsMs;

    /// <summary>The last contact before a stall of this replica, and how long it then waits for the next one.</summary>
    private (long ContactMs, long EndsMs) _stallGrace;

    /// <param name="stored">The election state on disk; <see cref="ElectionState.Initial"/> if there is none.</param>
    /// <param name="bootstrap">Addresses to ask for a leader while the log names no voters.</param>
    public QuorumMachine(
        QuorumIdentity self,
        QuorumSettings settings,
        LogOutline log,
        ElectionState stored,
        IEnumerable<QuorumPeer> bootstrap,
        Random random,
        long nowMs)
    {
        _self = self;
        _settings = settings;
        _log = log;
        _random = random;
        _now = nowMs;
        _extension = new TimeoutExtension(settings, nowMs);
        _bootstrap = [.. bootstrap];
        // A log written without an election state file still contains its epochs.
        _election = stored.Epoch >= log.LastEpoch
            ? stored with { LeaderId = null }
            : new ElectionState(log.LastEpoch, null, null);
        // A snapshot holds only committed records.
        HighWatermark = log.Snapshot?.EndOffset ?? 0;
        EnterUnattached();
    }

    public QuorumRole Role { get; private set; }

    public int Epoch => _election.Epoch;

    /// <summary>Null while unknown.</summary>
    public int? LeaderId => _election.LeaderId;

    /// <summary>Where the leader is reached by the quorum; null while unknown, or while it is this replica.</summary>
    public QuorumPeer? Leader => _leader;

    public long HighWatermark { get; private set; }

    /// <summary>
    /// True if this replica leads and hears a majority, or if it hears its leader. False while it knows the leader only
    /// from other replicas.
    /// </summary>
    /// <remarks>
    /// It ignores <see cref="TimeoutExtensionMs"/>: an isolated broker must stop in time, however slow the cluster was.
    /// </remarks>
    public bool HasLeaderContactAt(long nowMs) => Role switch
    {
        QuorumRole.Leader => nowMs < GetMajorityFetchMs(nowMs) + _settings.CheckQuorumTimeoutMs,
        QuorumRole.Follower => _hasFetchedFromLeader && nowMs < _contactEndsMs,
        _ => false,
    };

    /// <inheritdoc cref="TimeoutExtension"/>
    public int TimeoutExtensionMs => _extension.Ms;

    /// <summary>How long the transport waits for the response to a request that was just sent.</summary>
    /// <remarks>
    /// A voter's search for a leader does not wait longer, because it can ask another voter. Neither does a
    /// resignation, because the node's stop waits for it. Observers are slow to give up, because a timeout ends the
    /// connection, and new ones from all observers would overwhelm slow voters.
    /// </remarks>
    public int GetTimeoutMs(QuorumOutput.Send send)
    {
        if (send.Request is EndQuorumEpochRequest)
        {
            return _settings.RequestTimeoutMs;
        }

        var observerGraceMs = IsVoter ? 0 : 2 * _settings.FetchTimeoutMs;
        if (_discovery.IsInFlight(send.Token))
        {
            return _settings.RequestTimeoutMs + Math.Min(_extension.Ms, observerGraceMs);
        }

        return _settings.RequestTimeoutMs + Math.Max(_extension.Ms, observerGraceMs);
    }

    public bool IsVoter => _log.Voters.Contains(_self.Key);

    /// <summary>Whether this replica is or was in a committed voter set, as far as the log goes back.</summary>
    public bool HasVoted => _log.WasVoter(_self.Key, HighWatermark);

    public LogOutline Log => _log;

    /// <summary>When <see cref="Tick"/> is due next, unless another input arrives first.</summary>
    public long NextDeadlineMs => Math.Max(_now, Role switch
    {
        QuorumRole.Unattached => GetUnattachedDeadline(),
        QuorumRole.Prospective or QuorumRole.Candidate => GetCampaignDeadline(),
        QuorumRole.Leader => GetLeaderDeadline(),
        QuorumRole.Follower => GetFollowerDeadline(),
        QuorumRole.Resigned => GetResignedDeadline(),
        _ => throw new InvalidOperationException($"No such role: {Role}"),
    });

    /// <summary>True when the current epoch and vote are on disk, so that messages may be sent.</summary>
    private bool IsElectionStateDurable => _writtenVersion >= _requiredDurableVersion;

    /// <summary>
    /// A voter that lacks records it has acknowledged must not lead, and its own vote must not count for its shorter
    /// log.
    /// </summary>
    private bool MayBeCandidate => IsVoter && _log.Lost is null;

    /// <summary>The actions that became due since the last call, in order.</summary>
    public IReadOnlyList<QuorumOutput> Drain()
    {
        if (_outputs.Count == 0)
        {
            return [];
        }

        QuorumOutput[] drained = [.. _outputs];
        _outputs.Clear();
        return drained;
    }

    public void Tick(long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        RunDueSteps();
    }

    /// <summary>
    /// Reports that this process is late: <see cref="NextDeadlineMs"/> has passed without a <see cref="Tick"/>. Call it
    /// before the next input.
    /// </summary>
    /// <remarks>
    /// Silence during a stall says nothing about the peers, whose messages may wait unread. The grace is given once
    /// for each contact, so that a replica that is always late still notices a failure.
    /// </remarks>
    public void RecordLateness(long lateMs, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        _extension.RecordDelay(lateMs, _now);
        if (lateMs <= _extension.NormalDelayMs || Role is not (QuorumRole.Leader or QuorumRole.Follower))
        {
            return;
        }

        var contactMs = Role == QuorumRole.Leader ? GetMajorityFetchMs(_now) : _lastContactMs;
        if (contactMs == _stallGrace.ContactMs)
        {
            return;
        }

        _stallGrace = (contactMs, _now + (_settings.FetchTimeoutMs / 2));
        if (Role == QuorumRole.Follower && _hasFetchedFromLeader)
        {
            _roleEndsMs = Math.Max(_roleEndsMs, _stallGrace.EndsMs);
        }
    }

    /// <summary>
    /// Records that the log is durable below <paramref name="offset"/>. The offset refers to the log as it was in
    /// <paramref name="generation"/>.
    /// </summary>
    public void Flushed(int generation, long offset, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        _log.Flushed(generation, offset);
        AdvanceHighWatermark();
        RunDueSteps();
    }

    public void ElectionStateWritten(long version, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        _writtenVersion = Math.Max(_writtenVersion, version);
        if (IsElectionStateDurable)
        {
            while (_parkedResponses.TryDequeue(out var response))
            {
                _outputs.Add(response);
            }
        }

        RunDueSteps();
    }

    /// <summary>
    /// Handles a request from another replica or an administrator. Every request is either answered, possibly later, or
    /// dropped.
    /// </summary>
    public void Receive(long requestId, IRequestMessage request, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        if (_parkedResponses.Count >= _settings.MaxParkedResponses)
        {
            _outputs.Add(new QuorumOutput.Drop(requestId));
            return;
        }

        if (CheckSenderLog(request) is { } rejection)
        {
            RespondWhenDurable(requestId, rejection);
            return;
        }

        switch (request)
        {
            case VoteRequest vote:
                OnVote(requestId, vote);
                break;
            case BeginQuorumEpochRequest begin:
                OnBeginQuorumEpoch(requestId, begin);
                break;
            case EndQuorumEpochRequest end:
                OnEndQuorumEpoch(requestId, end);
                break;
            case FetchRequest fetch:
                OnFetch(requestId, fetch);
                break;
            case FetchSnapshotRequest fetch:
                OnFetchSnapshot(requestId, fetch);
                break;
            case AddRaftVoterRequest add:
                OnAddVoter(requestId, add);
                break;
            case RemoveRaftVoterRequest remove:
                OnRemoveVoter(requestId, remove);
                break;
            case UpdateRaftVoterRequest update:
                OnUpdateVoter(requestId, update);
                break;
            case ApiVersionsRequest:
                RespondWhenDurable(requestId, QuorumApis.Versions());
                break;
            default:
                _outputs.Add(new QuorumOutput.Drop(requestId));
                break;
        }

        RunDueSteps();
    }

    /// <param name="response">Null when there was none in time, or the peer was not reached.</param>
    public void OnResponse(QuorumOutput.Send sent, IResponseMessage? response, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        RequireNotRejectedAsFormerMember(response);
        switch (sent.Request, response)
        {
            case (VoteRequest request, _):
                OnVoteResponse(sent, request, response as VoteResponse);
                break;
            case (BeginQuorumEpochRequest request, _):
                OnBeginResponse(sent, request, response as BeginQuorumEpochResponse);
                break;
            case (EndQuorumEpochRequest, _):
                OnEndResponse(sent, response as EndQuorumEpochResponse);
                break;
            case (FetchRequest, _):
                OnFetchResponse(sent, response as FetchResponse);
                break;
            case (FetchSnapshotRequest, _):
                OnFetchSnapshotResponse(sent, response as FetchSnapshotResponse);
                break;
            case (UpdateRaftVoterRequest, _):
                OnUpdateVoterResponse(sent, response as UpdateRaftVoterResponse);
                break;
            case (ApiVersionsRequest, _):
                OnNewVoterResponse(sent, response as ApiVersionsResponse);
                break;
            default:
                throw new ArgumentException($"This machine does not send {sent.Request.GetType().Name}.");
        }

        RunDueSteps();
    }

    /// <summary>
    /// Appends one batch as the leader of <paramref name="epoch"/>, stamping its offset and epoch in place.
    /// </summary>
    /// <returns>The offset of its last record; null when this replica does not lead in that epoch.</returns>
    public long? Append(int epoch, Memory<byte> batch, long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        if (Role != QuorumRole.Leader || epoch != Epoch)
        {
            return null;
        }

        AppendAsLeader(batch);
        RunDueSteps();
        return _log.EndOffset - 1;
    }

    /// <summary>
    /// Resigns, for example before a shutdown, and notifies the voters. Voters with the longest logs are named first as
    /// successors.
    /// </summary>
    public void ResignLeadership(long nowMs)
    {
        _now = Math.Max(_now, nowMs);
        if (Role == QuorumRole.Leader)
        {
            Resign();
        }

        RunDueSteps();
    }

    /// <summary>
    /// Performs the steps that the time and the last input made due. Nothing is sent until the epoch and vote are on
    /// disk.
    /// </summary>
    private void RunDueSteps()
    {
        // Repeat until the role is stable, because a new role may have to send at once. This takes few iterations.
        QuorumRole before;
        do
        {
            before = Role;
            switch (Role)
            {
                case QuorumRole.Unattached:
                    ProceedUnattached();
                    break;
                case QuorumRole.Prospective:
                case QuorumRole.Candidate:
                    ProceedCampaign();
                    break;
                case QuorumRole.Leader:
                    ProceedLeader();
                    break;
                case QuorumRole.Follower:
                    ProceedFollower();
                    break;
                case QuorumRole.Resigned:
                    ProceedResigned();
                    break;
            }
        }
        while (Role != before);

        if (Invariant.Enabled)
        {
            CheckInvariants();
        }
    }

    private void CheckInvariants()
    {
        var state = CaptureState();
        QuorumInvariants.CheckStep(_checkedState ?? state, state, Invariant.Check);
        _checkedState = state;
    }

    internal QuorumState CaptureState() => new()
    {
        Self = _self.Key,
        Role = Role,
        Epoch = Epoch,
        Vote = _election.Voted,
        LeaderId = LeaderId,
        IsElectionStateDurable = IsElectionStateDurable,
        HasParkedResponses = _parkedResponses.Count > 0,
        HasRequestsForLeader = _parkedFetches.Count > 0 || _voterChange is not null,
        HasLostRecords = _log.Lost is not null,
        LogStartOffset = _log.StartOffset,
        SnapshotEndOffset = _log.Snapshot?.EndOffset ?? 0,
        HighWatermark = HighWatermark,
        FlushedOffset = _log.FlushedOffset,
        LogEndOffset = _log.EndOffset,
        LastLogEpoch = _log.LastEpoch,
        EpochStartOffset = _leadership?.EpochStart,
        VoterCount = _log.Voters.Count,
        VotersOffset = _log.VotersOffset,
    };

    /// <summary>
    /// Changes the election state. Outgoing messages wait until a new epoch or vote is on disk, but not for a new
    /// leader id.
    /// </summary>
    private void SetElectionState(ElectionState state)
    {
        if (state == _election)
        {
            return;
        }

        var changesEpochOrVote = state.Epoch != _election.Epoch || state.Voted != _election.Voted;
        _election = state;
        _electionVersion++;
        if (changesEpochOrVote)
        {
            _requiredDurableVersion = _electionVersion;
        }

        _outputs.Add(new QuorumOutput.WriteElectionState(_electionVersion, state));
    }

    private void RespondWhenDurable(long requestId, IResponseMessage response)
    {
        var result = new QuorumOutput.Respond(requestId, response);
        if (IsElectionStateDurable)
        {
            _outputs.Add(result);
        }
        else
        {
            _parkedResponses.Enqueue(result);
        }
    }

    private void SendRequest(RequestSlot slot, QuorumPeer to, IRequestMessage request)
    {
        if (Invariant.Enabled)
        {
            Invariant.Check(IsElectionStateDurable);
        }

        var token = ++_lastToken;
        slot.MarkSent(token);
        _outputs.Add(new QuorumOutput.Send(token, to, request));
    }

    /// <summary>Sets the batch's base offset and leader epoch, and appends the batch to the log.</summary>
    private void AppendAsLeader(Memory<byte> batch)
    {
        RecordBatchHeader.SetBaseOffset(batch.Span, _log.EndOffset);
        RecordBatchHeader.SetLeaderEpoch(batch.Span, Epoch);
        AppendToLog(batch);
        CompleteParkedFetches();
    }

    private void AppendToLog(ReadOnlyMemory<byte> batches)
    {
        _log.Appended(batches.Span);
        // A replica that is catching up after its start gets old changes, on which no other node works.
        if (Role == QuorumRole.Leader || _caughtUpMs is not null)
        {
            _extension.RecordChange(batches.Length, _now);
        }

        _outputs.Add(new QuorumOutput.Append(batches));
    }

    private long NextElectionTimeoutMs()
    {
        var timeoutMs = _settings.ElectionTimeoutMs + (Math.Min(_extension.Ms, TimeoutExtension.MaxMs) / 2);
        return timeoutMs + _random.Next(timeoutMs);
    }

    private IEnumerable<Voter> OtherVoters => _log.Voters.All.Where(voter => voter.Key != _self.Key);
}

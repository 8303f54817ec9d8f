using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Host.Membership;

/// <summary>
/// Chooses the nodes that the quorum's leader makes voters automatically: up to three, and only if three can be
/// reached.
/// </summary>
/// <remarks>
/// Two voters are worse than one, because both must be up. A sole voter therefore waits for two other nodes and adds
/// them one after the other, so there are two voters only briefly.
/// </remarks>
internal static class QuorumGrowth
{
    public const int TargetVoterCount = 3;

    /// <summary>
    /// An observer that has not caught up with the leader's log within this time is not added: it is away, or far
    /// behind.
    /// </summary>
    private const long MaxLagMs = 1000;

    /// <summary>
    /// The observers that have caught up, if they are enough to make three voters. Empty if this node does not lead or
    /// has enough voters.
    /// </summary>
    public static IReadOnlyList<ReplicaKey> FindEligibleObservers(QuorumStatus status)
    {
        if (status.Role != QuorumRole.Leader || status.Voters.Count >= TargetVoterCount)
        {
            return [];
        }

        var ready = GetCaughtUpObservers(status).OrderBy(key => key.Id).ToList();
        return CanReachVoterTarget(status, ready.Count) ? ready : [];
    }

    /// <summary>
    /// Finds caught-up observers whose node is still listed as a voter under an old directory id, as after a disk
    /// replacement. Returns none unless the other voters form a caught-up majority.
    /// </summary>
    public static IReadOnlyList<ReplicaKey> FindReplacements(QuorumStatus status)
    {
        if (status.Role != QuorumRole.Leader || status.Replaced.Count == 0)
        {
            return [];
        }

        var presentVoters = status.Replicas.Count(
            replica => replica.IsVoter && IsCaughtUp(status, replica) && !status.Replaced.Contains(replica.Key));
        if (presentVoters < status.Voters.Majority)
        {
            return [];
        }

        return
        [
            .. GetCaughtUpObservers(status).Where(observer => status.Replaced.Any(voter => voter.Id == observer.Id)),
        ];
    }

    /// <param name="observers">The result of <see cref="FindEligibleObservers"/>.</param>
    /// <param name="responses">The handshake responses of the candidates.</param>
    /// <returns>The next voter; null if too few candidates are willing to reach three voters.</returns>
    public static HandshakeResponse? ChooseNextVoter(
        QuorumStatus status,
        IReadOnlyCollection<ReplicaKey> observers,
        string clusterId,
        IEnumerable<HandshakeResponse> responses)
    {
        var willing = FindWillingNodes(observers, clusterId, responses);
        return willing.Count > 0 && CanReachVoterTarget(status, willing.Count) ? willing[0] : null;
    }

    /// <returns>
    /// The next node whose old directory should be removed as a voter, so that the node can vote again; null if there
    /// is none.
    /// </returns>
    public static HandshakeResponse? ChooseNextReplacement(
        QuorumStatus status, string clusterId, IEnumerable<HandshakeResponse> responses) =>
        FindWillingNodes(FindReplacements(status), clusterId, responses).FirstOrDefault();

    private static List<HandshakeResponse> FindWillingNodes(
        IReadOnlyCollection<ReplicaKey> observers, string clusterId, IEnumerable<HandshakeResponse> responses) =>
    [
        .. responses
            .Where(response => response.WouldVote && response.ClusterId == clusterId)
            .Where(response => observers.Contains(new ReplicaKey(response.NodeId, response.DirectoryId)))
            .DistinctBy(response => response.NodeId)
            .OrderBy(response => response.NodeId),
    ];

    private static IEnumerable<ReplicaKey> GetCaughtUpObservers(QuorumStatus status) =>
        status.Replicas.Where(replica => !replica.IsVoter && IsCaughtUp(status, replica))
            .Select(replica => replica.Key);

    private static bool IsCaughtUp(QuorumStatus status, ReplicaStatus replica) =>
        replica.LastCaughtUpTimestampMs >= status.AtMs - MaxLagMs;

    private static bool CanReachVoterTarget(QuorumStatus status, int candidateCount) =>
        status.Voters.Count + candidateCount >= TargetVoterCount;
}

/// <summary>
/// Adds voters while this node leads the quorum. Otherwise asks the leader which voters have a new directory. Also
/// records whether this node votes.
/// </summary>
internal sealed class QuorumGrowthActor : ReceiveActor, IWithTimers
{
    private sealed record Check : INoSerializationVerificationNeeded
    {
        public static Check Instance { get; } = new();
    }

    private sealed record Responded(IReadOnlyList<ReplicaKey> Observers, HandshakeResponse?[] Responses)
        : INoSerializationVerificationNeeded;

    private sealed record Removed(ReplicaKey Old, HandshakeResponse Newcomer, ErrorCode Error, string? Message)
        : INoSerializationVerificationNeeded;

    private sealed record Added(HandshakeResponse Newcomer, ErrorCode Error, string? Message)
        : INoSerializationVerificationNeeded;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long after a voter's start the leader may still find that it has a new directory.</summary>
    private static readonly TimeSpan ReplacementWindow = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RestingQueryInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(10);

    private readonly ReplicatedMetadataLog _quorum;
    private readonly MetadataStore _metadata;
    private readonly string _clusterId;
    private readonly TimeSpan _requestTimeout;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly TimeProvider _time;
    private bool _isBusy;
    private (int Epoch, long NewestVoterEpoch) _votersVersion;
    private long _votersChangedAt;
    private long _queriedAt;
    private Task _replacedVotersQuery = Task.CompletedTask;

    public QuorumGrowthActor(
        ReplicatedMetadataLog quorum,
        MetadataStore metadata,
        string clusterId,
        VoterEligibility eligibility,
        TimeSpan requestTimeout,
        TimeProvider time)
    {
        _time = time;
        _quorum = quorum;
        _metadata = metadata;
        _clusterId = clusterId;
        _requestTimeout = requestTimeout;
        Receive<Check>(_ => CheckVoters(eligibility));
        Receive<Responded>(OnCandidatesResponded);
        Receive<Removed>(OnVoterRemoved);
        Receive<Added>(OnVoterAdded);
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(
        ReplicatedMetadataLog quorum,
        MetadataStore metadata,
        string clusterId,
        VoterEligibility eligibility,
        TimeSpan requestTimeout,
        TimeProvider time) =>
        Akka.Actor.Props.Create(
            () => new QuorumGrowthActor(quorum, metadata, clusterId, eligibility, requestTimeout, time));

    protected override void PreStart()
    {
        Timers!.StartPeriodicTimer(Check.Instance, Check.Instance, Interval);
        base.PreStart();
    }

    private void CheckVoters(VoterEligibility eligibility)
    {
        var status = _quorum.Status;
        eligibility.Observe(status);
        TrackVoterStarts(status);
        if (status.Role != QuorumRole.Leader && _replacedVotersQuery.IsCompleted && IsQueryDue(status))
        {
            _queriedAt = _time.GetTimestamp();
            _replacedVotersQuery = _quorum.RequestReplacedAsync(_requestTimeout);
        }

        QueryObservers();
    }

    private void TrackVoterStarts(QuorumStatus status)
    {
        var brokers = _metadata.Current.Brokers;
        var brokerEpochs = status.Voters.All.Select(voter => brokers.GetValueOrDefault(voter.Key.Id)?.Epoch ?? 0);
        var version = (status.Epoch, brokerEpochs.DefaultIfEmpty().Max());
        if (version != _votersVersion)
        {
            _votersVersion = version;
            _votersChangedAt = _time.GetTimestamp();
        }
    }

    /// <summary>Every node asks, and the response lists every node. So nodes ask rarely at rest.</summary>
    private bool IsQueryDue(QuorumStatus status) =>
        status.Replaced.Count > 0
        || _time.GetElapsedTime(_votersChangedAt) < ReplacementWindow
        || _time.GetElapsedTime(_queriedAt) > RestingQueryInterval;

    private void QueryObservers()
    {
        if (_isBusy)
        {
            return;
        }

        var status = _quorum.Status;
        var observers = QuorumGrowth.FindEligibleObservers(status);
        var replacements = QuorumGrowth.FindReplacements(status);
        if (observers.Count + replacements.Count > 0)
        {
            _isBusy = true;
            HandshakeWithCandidatesAsync(Context.System, observers, replacements)
                .PipeOrLog(Self, _logger, otherwise: new Responded(observers, []));
        }
    }

    private async Task<Responded> HandshakeWithCandidatesAsync(
        ActorSystem system, IReadOnlyList<ReplicaKey> observers, IReadOnlyList<ReplicaKey> replacements)
    {
        var brokers = _metadata.Current.Brokers;
        var handshakes = new List<Task<HandshakeResponse?>>();
        foreach (var candidate in observers.Union(replacements))
        {
            if (brokers.TryGetValue(candidate.Id, out var broker)
                && !broker.Fenced
                && NodeAddress.Of(broker) is { } address)
            {
                handshakes.Add(HandshakeActor.RequestAsync(system, address, _requestTimeout));
            }
        }

        var responses = await Task.WhenAll(handshakes);
        return new Responded(observers, responses);
    }

    private void OnCandidatesResponded(Responded responded)
    {
        _isBusy = false;
        var status = _quorum.Status;
        if (QuorumGrowth.ChooseNextReplacement(status, _clusterId, responded.Responses.OfType<HandshakeResponse>())
            is { } replacement)
        {
            _isBusy = true;
            var old = status.Voters.Find(replacement.NodeId)!.Key;
            var failure = new Removed(old, replacement, ErrorCode.UnknownServerError, Message: null);
            RemoveVoterAsync(old, replacement).PipeOrLog(Self, _logger, otherwise: failure);
        }
        else if (QuorumGrowth.ChooseNextVoter(
            status, responded.Observers, _clusterId, responded.Responses.OfType<HandshakeResponse>()) is { } newcomer)
        {
            _isBusy = true;
            StartAddingVoter(newcomer);
        }
    }

    private async Task<Removed> RemoveVoterAsync(ReplicaKey old, HandshakeResponse newcomer)
    {
        var request = new RemoveRaftVoterRequest
        {
            ClusterId = _clusterId,
            VoterId = old.Id,
            VoterDirectoryId = old.DirectoryId,
        };
        try
        {
            var response = await _quorum.QueryLeaderAsync<RemoveRaftVoterResponse>(request, ChangeTimeout);
            return new Removed(old, newcomer, response.ErrorCode, response.ErrorMessage);
        }
        catch (Exception e) when (e is NotControllerException or TimeoutException)
        {
            return new Removed(old, newcomer, ErrorCode.RequestTimedOut, e.Message);
        }
    }

    private void OnVoterRemoved(Removed removed)
    {
        if (removed.Error == ErrorCode.None)
        {
            _logger.Warning(
                "Node {0} has a new directory: its old one, {1}, no longer votes on the metadata",
                removed.Old.Id,
                Uuid.ToText(removed.Old.DirectoryId));
            // Add the node again regardless of the voter count, because it only takes the place of its old directory.
            StartAddingVoter(removed.Newcomer);
        }
        else
        {
            _isBusy = false;
            _logger.Info(
                "The vote of node {0}'s old directory cannot be removed yet: {1} {2}",
                removed.Old.Id,
                removed.Error,
                removed.Message);
        }
    }

    private void StartAddingVoter(HandshakeResponse newcomer) =>
        AddVoterAsync(newcomer)
            .PipeOrLog(Self, _logger, otherwise: new Added(newcomer, ErrorCode.UnknownServerError, Message: null));

    private async Task<Added> AddVoterAsync(HandshakeResponse newcomer)
    {
        var request = new AddRaftVoterRequest
        {
            ClusterId = _clusterId,
            TimeoutMs = (int)ChangeTimeout.TotalMilliseconds,
            VoterId = newcomer.NodeId,
            VoterDirectoryId = newcomer.DirectoryId,
            Listeners =
            [
                new() { Name = newcomer.Quorum.Name, Host = newcomer.Quorum.Host, Port = newcomer.Quorum.Port },
            ],
        };
        try
        {
            var response = await _quorum.QueryLeaderAsync<AddRaftVoterResponse>(request, ChangeTimeout * 2);
            return new Added(newcomer, response.ErrorCode, response.ErrorMessage);
        }
        catch (Exception e) when (e is NotControllerException or TimeoutException)
        {
            return new Added(newcomer, ErrorCode.RequestTimedOut, e.Message);
        }
    }

    private void OnVoterAdded(Added added)
    {
        _isBusy = false;
        if (added.Error == ErrorCode.None)
        {
            _logger.Info("Node {0} votes on the metadata from now on", added.Newcomer.NodeId);
            QueryObservers();
        }
        else
        {
            _logger.Info(
                "Node {0} cannot vote on the metadata yet: {1} {2}", added.Newcomer.NodeId, added.Error, added.Message);
        }
    }
}

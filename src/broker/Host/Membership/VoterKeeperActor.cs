using Akka.Actor;
using Akka.Event;
using Milena.Host.Services;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Host.Membership;

/// <summary>
/// Makes the changes of <see cref="VoterPlanner"/> while this node leads the quorum. Otherwise asks the leader which
/// voters have a new directory. Also records whether this node votes.
/// </summary>
internal sealed class VoterKeeperActor : ReceiveActor, IWithTimers
{
    private sealed record Check : INoSerializationVerificationNeeded
    {
        public static Check Instance { get; } = new();
    }

    private sealed record Responded(IReadOnlyList<HandshakeResponse> Responses) : INoSerializationVerificationNeeded;

    private sealed record ChangeEnded(VoterChange Change, ErrorCode Error, string? Message)
        : INoSerializationVerificationNeeded;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long after a voter's start the leader may still find that it has a new directory.</summary>
    private static readonly TimeSpan ReplacementWindow = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RestingQueryInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan AddTimeout = TimeSpan.FromSeconds(10);

    private readonly MetadataService _metadata;
    private readonly string _clusterId;
    private readonly TimeSpan _requestTimeout;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly TimeProvider _time;
    private bool _isBusy;
    private int _ledEpoch = -1;
    private long _leadingSinceMs;
    private (int Epoch, long NewestVoterEpoch) _votersVersion;
    private long _votersChangedAt;
    private long _queriedAt;
    private Task _replacedVotersQuery = Task.CompletedTask;

    public VoterKeeperActor(MetadataService metadata, string clusterId, TimeSpan requestTimeout, TimeProvider time)
    {
        _metadata = metadata;
        _clusterId = clusterId;
        _requestTimeout = requestTimeout;
        _time = time;
        Receive<Check>(_ => CheckVoters());
        Receive<Responded>(responded => StartChange(responded.Responses));
        Receive<ChangeEnded>(OnChangeEnded);
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(MetadataService metadata, string clusterId, TimeSpan requestTimeout, TimeProvider time) =>
        Akka.Actor.Props.Create(() => new VoterKeeperActor(metadata, clusterId, requestTimeout, time));

    protected override void PreStart()
    {
        Timers!.StartPeriodicTimer(Check.Instance, Check.Instance, Interval);
        base.PreStart();
    }

    private void CheckVoters()
    {
        var status = _metadata.Status;
        _metadata.Eligibility.Observe(status);
        TrackVoterStarts(status);
        if (status.Role != QuorumRole.Leader && _replacedVotersQuery.IsCompleted && IsQueryDue(status))
        {
            _queriedAt = _time.GetTimestamp();
            _replacedVotersQuery = _metadata.Quorum.RequestReplacedAsync(_requestTimeout);
        }

        AskObservers();
    }

    private void TrackVoterStarts(QuorumStatus status)
    {
        var brokers = _metadata.Store.Current.Brokers;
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

    /// <returns>Null unless this node leads, and has applied all that earlier leaders have committed.</returns>
    private VoterPlanner? CreatePlanner()
    {
        var status = _metadata.Status;
        var image = _metadata.Store.Current;
        if (status.Role != QuorumRole.Leader || image.Epoch != status.Epoch)
        {
            return null;
        }

        if (_ledEpoch != status.Epoch)
        {
            _ledEpoch = status.Epoch;
            _leadingSinceMs = status.AtMs;
        }

        return new VoterPlanner(status, image, _leadingSinceMs);
    }

    private void AskObservers()
    {
        if (_isBusy || CreatePlanner() is not { } planner)
        {
            return;
        }

        var nodes = planner.FindNodesToAsk();
        if (nodes.Count == 0)
        {
            StartChange([]);
            return;
        }

        _isBusy = true;
        HandshakeAsync(Context.System, nodes).PipeOrLog(Self, _logger, otherwise: new Responded([]));
    }

    private async Task<Responded> HandshakeAsync(ActorSystem system, IReadOnlyList<BrokerRegistration> nodes)
    {
        var addresses = nodes.Select(NodeAddress.Of).OfType<Address>();
        var responses = await Task.WhenAll(
            addresses.Select(address => HandshakeActor.RequestAsync(system, address, _requestTimeout)));
        return new Responded([.. responses.OfType<HandshakeResponse>().Where(node => node.ClusterId == _clusterId)]);
    }

    /// <summary>Plans again, because nodes may have failed during the handshakes.</summary>
    private void StartChange(IReadOnlyList<HandshakeResponse> responses)
    {
        _isBusy = false;
        switch (CreatePlanner()?.ChooseChange(responses))
        {
            case VoterChange.Store store:
                _metadata.Controller.Controller?.Tell(new ControllerActor.StoreVoterLedger(store.Ledger));
                break;
            case VoterChange.Add add:
                SendChange(add, CreateAddRequest(add.Node));
                break;
            case VoterChange.Remove remove:
                SendChange(remove, CreateRemoveRequest(remove.Voter));
                break;
        }
    }

    private AddRaftVoterRequest CreateAddRequest(HandshakeResponse node) => new()
    {
        ClusterId = _clusterId,
        TimeoutMs = (int)AddTimeout.TotalMilliseconds,
        VoterId = node.NodeId,
        VoterDirectoryId = node.DirectoryId,
        Listeners = [new() { Name = node.Quorum.Name, Host = node.Quorum.Host, Port = node.Quorum.Port }],
    };

    private RemoveRaftVoterRequest CreateRemoveRequest(ReplicaKey voter) =>
        new() { ClusterId = _clusterId, VoterId = voter.Id, VoterDirectoryId = voter.DirectoryId };

    private void SendChange(VoterChange change, IRequestMessage request)
    {
        _isBusy = true;
        RequestChangeAsync(change, request)
            .PipeOrLog(Self, _logger, otherwise: new ChangeEnded(change, ErrorCode.UnknownServerError, Message: null));
    }

    /// <summary>
    /// Asks only this node's replica, which limits the wait itself. For another leader, the change may not be safe.
    /// </summary>
    private async Task<ChangeEnded> RequestChangeAsync(VoterChange change, IRequestMessage request) =>
        await _metadata.Quorum.RequestAsync(request, CancellationToken.None) switch
        {
            AddRaftVoterResponse added => new ChangeEnded(change, added.ErrorCode, added.ErrorMessage),
            RemoveRaftVoterResponse removed => new ChangeEnded(change, removed.ErrorCode, removed.ErrorMessage),
            _ => new ChangeEnded(change, ErrorCode.NotLeaderOrFollower, "This node has left the quorum."),
        };

    private void OnChangeEnded(ChangeEnded ended)
    {
        _isBusy = false;
        if (ended.Error != ErrorCode.None)
        {
            _logger.Info("The voters cannot be changed yet: {0} {1}", ended.Error, ended.Message);
            return;
        }

        LogChange(ended.Change);
        AskObservers();
    }

    private void LogChange(VoterChange change)
    {
        switch (change)
        {
            case VoterChange.Add add:
                _logger.Info("Node {0} votes on the metadata from now on", add.Node.NodeId);
                break;
            case VoterChange.Remove { Reason: DepartureReason.NewDirectory } remove:
                _logger.Warning(
                    "Node {0} has a new directory: its old one, {1}, no longer votes on the metadata",
                    remove.Voter.Id,
                    Uuid.ToText(remove.Voter.DirectoryId));
                break;
            case VoterChange.Remove remove:
                _logger.Info("Node {0} no longer votes on the metadata: {1}", remove.Voter.Id, remove.Reason);
                break;
        }
    }
}

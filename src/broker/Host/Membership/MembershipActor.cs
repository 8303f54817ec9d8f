using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Remote;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Host.Configuration;
using Milena.Replication;
using Milena.Settings;

namespace Milena.Host.Membership;

/// <summary>
/// Keeps this node in the Akka cluster of the quorum's leader, and gives <see cref="ControllerLink"/> the controller's
/// address. On the leader, it also has absent brokers fenced, and later downs their nodes.
/// </summary>
/// <remarks>
/// The metadata quorum elects the leader, and the leader's Akka cluster is the authoritative one. The leader forms an
/// Akka cluster if none exists, and a node outside of that cluster restarts its actor system. Membership therefore
/// depends neither on Akka seed nodes nor on a single node's view.
/// </remarks>
public sealed class MembershipActor : ReceiveActor, IWithTimers
{
    /// <summary>The parts of the node that the actor needs.</summary>
    /// <param name="Rejoin">Called with a reason when the node must restart to rejoin the leader's cluster.</param>
    /// <param name="Fail">
    /// Called with a reason when this node cannot be in one cluster with the nodes that it was configured to join.
    /// </param>
    public sealed record Dependencies(
        NodeConfiguration Configuration,
        string ClusterId,
        Func<QuorumStatus> Quorum,
        MetadataStore Metadata,
        ControllerClient Controller,
        IActorRef Link,
        ControllerContact Contact,
        TimeProvider Time,
        Action<string> Rejoin,
        Action<string> Fail);

    /// <summary>Triggers a check: periodically, and at once after a change.</summary>
    public sealed record Tick : INoSerializationVerificationNeeded
    {
        public static Tick Instance { get; } = new();
    }

    /// <param name="Response">Null if the node has not responded in time.</param>
    private sealed record HandshakeEnded(Address Address, HandshakeResponse? Response)
        : INoSerializationVerificationNeeded;

    /// <summary>
    /// The state is derived from the quorum's leader and Akka's member list on every use, because either may change at
    /// any time.
    /// </summary>
    private enum State
    {
        /// <summary>The leader or its address is unknown.</summary>
        Discovering,

        /// <summary>Another node leads, and this node is in no Akka cluster.</summary>
        Joining,

        /// <summary>Another node leads, and this node is in an Akka cluster, which may not be the leader's.</summary>
        Following,

        /// <summary>This node leads, and is in no Akka cluster.</summary>
        Forming,

        /// <summary>This node leads, and is in an Akka cluster.</summary>
        Leading,
    }

    /// <summary>
    /// On a fast link, the metadata was known to be current at most this long ago. On a slower one, ticks at the usual
    /// pace would let the leases of <see cref="ControllerContact"/> end between two reports.
    /// </summary>
    private const int SlowLinkAgeMs = 550;

    private static readonly TimeSpan TickInterval = ScheduledTasks.Grid;
    private static readonly TimeSpan UrgentTickInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FastGossipInterval = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan HandshakeInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(3);

    private readonly Dependencies _node;
    private readonly FailureTimeouts _timeouts;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly DeadBrokers _deadBrokers;
    private readonly AbsentBrokers _absentBrokers;
    private readonly UnreachableMembers _unreachableMembers;
    private readonly LeaderHandshakes _leaderHandshakes;
    private readonly ExclusionDetector _exclusion;
    private readonly UnsupportedPeers _unsupportedPeers;
    private readonly GossipPacer _gossip;
    private readonly HeartbeatPacer _heartbeats;
    private readonly ReachabilityPublisher _reachability;
    private readonly Dictionary<Address, HandshakeResponse> _peers = [];
    private readonly HashSet<Address> _foreignNodes = [];
    private readonly HashSet<Address> _pendingHandshakes = [];
    private long _lastHandshake;
    private bool _hasContactedAll;
    private Address? _joinTarget;
    private long _joiningSince;

    public MembershipActor(Dependencies node)
    {
        _node = node;
        _timeouts = node.Configuration.Timeouts;
        _deadBrokers = new DeadBrokers(node, _cluster, Self, _logger);
        _absentBrokers = new AbsentBrokers(node, _deadBrokers, Self, _logger);
        _unreachableMembers = new UnreachableMembers(node, _cluster, _deadBrokers, _logger);
        _leaderHandshakes = new LeaderHandshakes(_timeouts, node.Time);
        _exclusion = new ExclusionDetector(node, _cluster);
        _unsupportedPeers = new UnsupportedPeers(_cluster, node.Fail, _logger);
        _gossip = new GossipPacer(_cluster, node.Time);
        _heartbeats = new HeartbeatPacer(_cluster, node.Metadata, node.Time);
        _reachability = new ReachabilityPublisher(_cluster, _deadBrokers.HasEnded, node.Time);
        Receive<Tick>(_ => OnTick());
        Receive<ClusterEvent.IReachabilityEvent>(_ => OnTick());
        Receive<ClusterEvent.MemberUp>(OnMemberUp);
        Receive<ClusterEvent.IMemberEvent>(_ => OnTick());
        Receive<HandshakeEnded>(OnHandshakeEnded);
        Receive<ThisActorSystemQuarantinedEvent>(quarantined => _exclusion.OnQuarantined(quarantined.RemoteAddress));
        Receive<DisassociatedEvent>(lost => _deadBrokers.OnDisconnected(lost.RemoteAddress));
        Receive<DeadBrokers.Probed>(OnProbed);
        Receive<AbsentBrokers.FencingEnded>(_absentBrokers.OnFencingEnded);
    }

    public ITimerScheduler? Timers { get; set; }

    public static Props Props(Dependencies node) => Akka.Actor.Props.Create(() => new MembershipActor(node));

    protected override void PreStart()
    {
        _cluster.Subscribe(
            Self,
            ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.IReachabilityEvent),
            typeof(ClusterEvent.IMemberEvent));
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        Timers!.StartPeriodicTimer("tick", Tick.Instance, TimeSpan.Zero, TickInterval);
        base.PreStart();
    }

    protected override void PostStop()
    {
        _cluster.Unsubscribe(Self);
        Context.System.EventStream.Unsubscribe(Self);
        base.PostStop();
    }

    /// <returns>The state, and the leader's address if another node leads.</returns>
    private (State State, Address? Leader) DetermineState(QuorumStatus status)
    {
        var isMember = _cluster.State.Members.Any(member => member.Address == _cluster.SelfAddress);
        if (status.LeaderId == _node.Configuration.NodeId)
        {
            return (isMember ? State.Leading : State.Forming, null);
        }

        if (status.LeaderId is not { } leaderId || FindNodeAddress(leaderId) is not { } leader)
        {
            return (State.Discovering, null);
        }

        return (isMember ? State.Following : State.Joining, leader);
    }

    private Address? FindNodeAddress(int nodeId)
    {
        if (_node.Metadata.Current.Brokers.TryGetValue(nodeId, out var broker)
            && NodeAddress.Of(broker) is { } registered)
        {
            return registered;
        }

        return _peers.FirstOrDefault(peer => peer.Value.NodeId == nodeId).Key;
    }

    private void OnTick()
    {
        var status = _node.Contact.ObserveQuorum(_node.Quorum);
        _heartbeats.PauseOrResumeIfDue(status);
        _reachability.PublishIfDue();
        _gossip.StartRoundsIfDue();
        var (state, leader) = DetermineState(status);
        TickSoonIfUrgent(state, status);
        _node.Link.Tell(new ControllerLink.ControllerAt(leader));
        switch (state)
        {
            case State.Discovering when status.LeaderId is null && IsObserverInCluster(status):
                // It learns of the next leader from the quorum. Handshakes of all observers would slow the voters.
                _exclusion.Reset();
                break;
            case State.Discovering:
                // Only voters can lead, and only they must learn that most nodes have downed them. If all nodes asked
                // all others, an election in a large cluster would cause a flood.
                HandshakeWithKnownNodes(broker => status.IsVoter || status.Voters.Find(broker.Id) is not null);
                break;
            case State.Joining:
                // Only a cluster member can admit a node, and the leader forms a cluster if there is none.
                JoinCluster(leader!);
                break;
            case State.Following:
                HandshakeWithLeader(leader!, status);
                break;
            case State.Forming:
                FormOrJoinCluster();
                FenceWhileWaitingToJoin(status);
                break;
            case State.Leading:
                MonitorBrokers(status);
                break;
        }

        if (state is State.Forming or State.Leading)
        {
            return;
        }

        TrackUnreachableMembers(state, leader, status);
        _exclusion.CheckQuarantine(status);
    }

    private bool IsObserverInCluster(QuorumStatus status) =>
        !status.IsVoter && _cluster.SelfMember.Status == MemberStatus.Up;

    private void TickSoonIfUrgent(State state, QuorumStatus status)
    {
        var isJoining = state is State.Joining or State.Forming;
        var awaitsElection = status.IsVoter && !status.HasLeaderContact;
        var leaseEndsSoon = status.HasLeaderContact && status.AtMs - status.CaughtUpMs > SlowLinkAgeMs;
        var isCatchingUp = status.HasLeaderContact && _node.Contact.IsInterrupted;
        if (isJoining || awaitsElection || leaseEndsSoon || isCatchingUp || _gossip.FindInterval() < FastGossipInterval)
        {
            Timers!.StartSingleTimer("urgent", Tick.Instance, UrgentTickInterval);
        }
    }

    /// <summary>A node that does not lead downs unreachable members only while the leader waits to join.</summary>
    private void TrackUnreachableMembers(State state, Address? leader, QuorumStatus status)
    {
        if (state == State.Following && IsLeaderWaitingToJoin(leader!, status))
        {
            _unreachableMembers.DownAsFollower(new Presence(_cluster));
        }
        else if (state == State.Following && status.HasLeaderContact && !_peers.ContainsKey(leader!))
        {
            // The leader missed the last handshake, but may only be busy and still waiting to join. Keep the downing
            // timeouts running: if every miss reset them, the leader might never be admitted.
            _unreachableMembers.ForgetReachable(new Presence(_cluster));
        }
        else
        {
            _unreachableMembers.ForgetAll();
        }
    }

    /// <summary>Whether the quorum's leader has restarted, and is in no Akka cluster yet.</summary>
    /// <remarks>
    /// Akka admits the leader only after removing its previous incarnation, and removes nothing while another member is
    /// unreachable. The leader cannot down that member from outside the Akka cluster, so the followers do it.
    /// </remarks>
    private bool IsLeaderWaitingToJoin(Address leader, QuorumStatus status) =>
        status.HasLeaderContact && _peers.GetValueOrDefault(leader) is { IsMember: false };

    /// <summary>
    /// Forms the Akka cluster after all nodes have restarted, or joins the cluster that another node already has.
    /// </summary>
    private void FormOrJoinCluster()
    {
        // Decide only after every handshake has completed or timed out. Waiting for HandshakeInterval would not be
        // enough, because the handshake with a dead node takes longer to time out.
        if (_hasContactedAll && _pendingHandshakes.Count == 0)
        {
            var existingMember = _peers.FirstOrDefault(peer => peer.Value.IsMember).Key;
            JoinCluster(existingMember ?? _cluster.SelfAddress);
        }

        // Keep asking: a node that was a member a moment ago may have restarted since, and now waits for this node.
        HandshakeWithAll();
    }

    /// <summary>Akka may admit a restarted leader only after the followers have downed a node that it fences.</summary>
    private void FenceWhileWaitingToJoin(QuorumStatus status)
    {
        if (status.HasLeaderContact)
        {
            _absentBrokers.FenceAbsent(status, new Presence(_cluster));
        }
    }

    private void MonitorBrokers(QuorumStatus status)
    {
        // A leader without a majority is probably the one that is cut off, and must not down the nodes that replace it.
        if (!status.HasLeaderContact)
        {
            _unreachableMembers.ForgetAll();
            return;
        }

        var presence = new Presence(_cluster);
        _absentBrokers.FenceAbsent(status, presence);
        _unreachableMembers.DownAsLeader(presence);
        // A node that is the only broker may have been started with another cluster's data. Keep sending handshakes
        // to detect this, because the other nodes may not have responded to the first ones in time.
        if (_node.Metadata.Current.Brokers.Count <= 1)
        {
            HandshakeWithAll();
        }
    }

    private void JoinCluster(Address address)
    {
        if (_joinTarget != address || _node.Time.GetElapsedTime(_joiningSince) > _timeouts.ForResponse(JoinTimeout))
        {
            _joinTarget = address;
            _joiningSince = _node.Time.GetTimestamp();
            _cluster.Join(address);
        }
    }

    private void HandshakeWithAll() => HandshakeWithKnownNodes(_ => true);

    /// <summary>Sends a handshake to the nodes in <c>--join</c>, and to the selected brokers.</summary>
    private void HandshakeWithKnownNodes(Func<BrokerRegistration, bool> isSelected)
    {
        if (_pendingHandshakes.Count > 0)
        {
            return;
        }

        if (_hasContactedAll && _node.Time.GetElapsedTime(_lastHandshake) < HandshakeInterval)
        {
            return;
        }

        _hasContactedAll = true;
        _lastHandshake = _node.Time.GetTimestamp();
        var knownAddresses = _node.Configuration.Join.Select(listed => NodeAddress.Of(listed, _node.Configuration))
            .Concat(_node.Metadata.Current.Brokers.Values.Where(isSelected).Select(NodeAddress.Of).OfType<Address>());
        foreach (var address in knownAddresses.Where(address => address != _cluster.SelfAddress).Distinct())
        {
            StartHandshake(address, _timeouts.QuorumRequest);
        }
    }

    private void HandshakeWithLeader(Address leader, QuorumStatus status)
    {
        if (!_pendingHandshakes.Contains(leader) && _leaderHandshakes.IsDue(status.Epoch, _exclusion.IsInDoubt(leader)))
        {
            _leaderHandshakes.RecordStart(status.Epoch);
            StartHandshake(leader, _leaderHandshakes.Timeout);
        }
    }

    private void StartHandshake(Address address, TimeSpan timeout)
    {
        _pendingHandshakes.Add(address);
        HandshakeAsync(Context.System, address, timeout)
            .PipeOrLog(Self, _logger, otherwise: new HandshakeEnded(address, Response: null));
    }

    private static async Task<HandshakeEnded> HandshakeAsync(ActorSystem system, Address address, TimeSpan timeout) =>
        new(address, await HandshakeActor.RequestAsync(system, address, timeout));

    private void OnHandshakeEnded(HandshakeEnded ended)
    {
        var (address, response) = ended;
        _pendingHandshakes.Remove(address);
        if (response is null)
        {
            _peers.Remove(address);
        }
        else if (response.ClusterId.Length == 0 || response.ClusterId == _node.ClusterId)
        {
            _foreignNodes.Remove(address);
            _peers[address] = response;
        }
        else
        {
            _peers.Remove(address);
            OnForeignNode(address, response);
        }

        var status = _node.Quorum();
        if (DetermineState(status) == (State.Following, address))
        {
            _leaderHandshakes.RecordResponse(response);
            _exclusion.OnLeaderHandshake(address, response, status);
        }
        else
        {
            _exclusion.Reset();
        }
    }

    /// <summary>
    /// A node of another cluster is ignored, because between two nodes it is unclear which is misconfigured. If most
    /// nodes in <c>--join</c> are foreign, this node is the wrong one and fails. A foreign node in the place of a voter
    /// is no such evidence: that voter has probably lost its disk.
    /// </summary>
    private void OnForeignNode(Address address, HandshakeResponse response)
    {
        var isNew = _foreignNodes.Add(address);
        if (isNew)
        {
            _logger.Error(
                "Node {0} at {1} belongs to the cluster {2}, and this node to {3}. Check --join and --data",
                response.NodeId, address, response.ClusterId, _node.ClusterId);
        }

        var isInPlaceOfVoter = _node.Quorum().Voters.Find(response.NodeId)?.HasEndpoints([response.Quorum]) == true;
        if (!isInPlaceOfVoter && _foreignNodes.Count * 2 > _node.Configuration.Join.Count)
        {
            _node.Fail(
                $"This node's data belongs to the cluster {_node.ClusterId}, and the nodes in --join to another one, {response.ClusterId}. "
                    + "Check --join and --data.");
        }
    }

    private void OnMemberUp(ClusterEvent.MemberUp up)
    {
        _unsupportedPeers.CheckMember(up.Member);
        OnTick();
    }

    private void OnProbed(DeadBrokers.Probed probed)
    {
        _deadBrokers.OnProbed(probed);
        if (probed.IsGone)
        {
            OnTick();
        }
    }
}

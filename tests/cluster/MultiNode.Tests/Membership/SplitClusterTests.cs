using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using Microsoft.Extensions.Time.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Host.Configuration;
using Milena.Host.Membership;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Tests how a node detects that it is not in the same Akka cluster as the quorum leader.</summary>
[Trait("Set", "Full")]
public sealed class SplitClusterTests : IAsyncLifetime
{
    private const int Leader = 1, Follower = 2, Third = 3;

    private readonly ActorSystem _leader = ActorSystem.Create(NodeAddress.SystemName, QuietSystem.With());
    private readonly ActorSystem _follower = ActorSystem.Create(NodeAddress.SystemName, QuietSystem.With());
    private readonly ActorSystem _third = ActorSystem.Create(NodeAddress.SystemName, QuietSystem.With());
    private readonly TaskCompletionSource<string> _rejoinReason =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() =>
        await Task.WhenAll(_leader.Terminate(), _follower.Terminate(), _third.Terminate());

    /// <remarks>
    /// The node asks to join another cluster, and forms its own before it is admitted. This happens when the quorum's
    /// leader changes several times while all nodes start.
    /// </remarks>
    [Fact]
    public async Task A_node_that_has_formed_a_second_Akka_cluster_restarts()
    {
        var leader = Cluster.Get(_leader);
        var follower = Cluster.Get(_follower);
        leader.Join(leader.SelfAddress);
        await leader.WhenUpAsync(leader);
        follower.Join(leader.SelfAddress);
        follower.Join(follower.SelfAddress);
        await leader.WhenUpAsync(follower);
        Assert.False((await follower.WhenAsync(state => state.HasUp(follower))).HasUp(leader));

        var self = CreateLeaderIdentity();
        self.Knows(() => FollowerStatus, () => true, new ControllerClient());
        _leader.ActorOf(HandshakeActor.Props(self), HandshakeActor.Name);
        StartMembershipActor(FollowerStatus, (Leader, _leader));
        Assert.Contains("another Akka cluster", await _rejoinReason.Task.InTime());
    }

    /// <remarks>
    /// This is how a quarantined actor system behaves. It can happen when a downed node becomes quorum leader before
    /// it learns that it was downed, and then downs the other nodes.
    /// </remarks>
    [Fact]
    public async Task A_node_restarts_if_the_leader_responds_only_to_quorum_traffic()
    {
        var follower = Cluster.Get(_follower);
        follower.Join(follower.SelfAddress);
        StartMembershipActor(FollowerStatus, (Leader, _leader));
        Assert.Contains("does not respond, and is heard", await _rejoinReason.Task.InTime());
    }

    /// <remarks>The node returns from an outage while the quorum has no leader, so it could soon be elected.</remarks>
    [Fact]
    public async Task A_node_quarantined_by_the_other_nodes_restarts()
    {
        var follower = Cluster.Get(_follower);
        follower.Join(follower.SelfAddress);
        QuarantineFollower(_leader);
        QuarantineFollower(_third);
        StartMembershipActor(
            FollowerStatus with { Role = QuorumRole.Unattached, LeaderId = null, HasLeaderContact = false },
            (Leader, _leader),
            (Third, _third));
        Assert.Contains("have downed this node", await _rejoinReason.Task.InTime());
    }

    /// <remarks>
    /// After a network partition, the connection to the remaining node may stay silent for a long time.
    /// </remarks>
    [Fact]
    public void A_fenced_node_restarts_when_a_single_node_has_quarantined_it()
    {
        _leader.ActorOf(
            HandshakeActor.Props(CreateLeaderIdentity()),
            HandshakeActor.Name);
        QuarantineFollower(_third);
        StartMembershipActor(FollowerStatus, (Leader, _leader), (Third, _third), (Follower, _follower));
        Wait.Until(
            () =>
            {
                // Do not send Identify: as a dead letter without a sender, it makes Akka throw and shut down remoting.
                _follower.ActorSelection(new RootActorPath(Cluster.Get(_third).SelfAddress) / "user").Tell("ping");
                return _rejoinReason.Task.IsCompleted;
            },
            () => "the node starts again");
        Assert.True(
            _rejoinReason.Task is { IsCompletedSuccessfully: true, Result: "a node of the cluster has downed this node" });
    }

    /// <remarks>In this test, the node named Follower leads the quorum, and Akka cannot reach the other two.</remarks>
    [Fact]
    public async Task An_unreachable_broker_that_still_fetches_from_the_quorum_is_not_downed_with_a_dead_one()
    {
        var self = Cluster.Get(_follower);
        var stillFetching = Cluster.Get(_leader);
        var dead = Cluster.Get(_third);
        self.Join(self.SelfAddress);
        stillFetching.Join(self.SelfAddress);
        dead.Join(self.SelfAddress);
        await self.WhenAsync(state => state.HasUp(stillFetching) && state.HasUp(dead));
        _leader.ActorSelection("/system/cluster/heartbeatReceiver").Tell(PoisonPill.Instance);
        ShutDownTransport(_third);
        await self.WhenAsync(state => state.Unreachable.Count == 2);
        var fetching =
            new ReplicaStatus(
                new ReplicaKey(Leader, Guid.Empty), IsVoter: true, 5, FollowerStatus.AtMs, FollowerStatus.AtMs);
        StartMembershipActor(
            FollowerStatus with { Role = QuorumRole.Leader, LeaderId = Follower, Replicas = [fetching] },
            (Leader, _leader),
            (Third, _third));
        Assert.True((await self.WhenAsync(state => !state.HasUp(dead))).HasUp(stillFetching));
    }

    /// <remarks>Two of three nodes were killed, and the first one to return has won the election.</remarks>
    [Fact]
    public async Task A_follower_downs_a_dead_node_while_the_leader_waits_to_join_and_misses_handshakes()
    {
        var self = Cluster.Get(_follower);
        var dead = Cluster.Get(_third);
        self.Join(self.SelfAddress);
        dead.Join(self.SelfAddress);
        await self.WhenUpAsync(dead);
        var handshakes = _leader.ActorOf(
            HandshakeActor.Props(CreateLeaderIdentity()));
        _leader.ActorOf(Props.Create(() => new DropsEveryFourth(handshakes)), HandshakeActor.Name);
        StartMembershipActor(FollowerStatus, (Leader, _leader), (Third, _third));
        ShutDownTransport(_third);
        Assert.True((await self.WhenAsync(state => state.Members.Count == 1)).HasUp(self));
    }

    /// <remarks>The leader still hears the serving node, so only the link between the two followers has failed.</remarks>
    [Fact]
    public async Task A_follower_downs_a_silent_node_only_after_the_leader_has_fenced_it()
    {
        var self = Cluster.Get(_follower);
        var serving = Cluster.Get(_leader);
        var fenced = Cluster.Get(_third);
        self.Join(self.SelfAddress);
        serving.Join(self.SelfAddress);
        fenced.Join(self.SelfAddress);
        await self.WhenAsync(state => state.HasUp(serving) && state.HasUp(fenced));
        ShutDownTransport(_leader);
        ShutDownTransport(_third);
        await self.WhenAsync(state => state.Unreachable.Count == 2);

        var time = new FakeTimeProvider();
        var node = CreateDependencies(FollowerStatus, fencedId: Third, [(Leader, _leader), (Third, _third)]) with
        {
            Time = time,
        };
        // Nobody receives the probes' results, so neither node is known to have ended.
        var deadBrokers = new DeadBrokers(node, self, ActorRefs.Nobody, _follower.Log);
        var unreachable = new UnreachableMembers(node, self, deadBrokers, _follower.Log);
        unreachable.DownAsFollower(new Presence(self));
        time.Advance(TimeSpan.FromMinutes(1));
        unreachable.DownAsFollower(new Presence(self));
        Assert.True((await self.WhenAsync(state => !state.HasUp(fenced))).HasUp(serving));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_refused_connection_counts_against_a_broker_until_it_has_been_fenced(bool isFenced)
    {
        var node = CreateDependencies(FollowerStatus, fencedId: Follower, [(Third, _third)]) with
        {
            Time = new FakeTimeProvider(),
        };
        var deadBrokers = new DeadBrokers(node, Cluster.Get(_follower), ActorRefs.Nobody, _follower.Log);
        var absentBrokers = new AbsentBrokers(node, deadBrokers, ActorRefs.Nobody, _follower.Log);
        deadBrokers.OnProbed(new DeadBrokers.Probed(Cluster.Get(_third).SelfAddress, IsGone: true));
        absentBrokers.OnFencingEnded(new AbsentBrokers.FencingEnded(Third, isFenced));
        Assert.Equal(!isFenced, deadBrokers.Contains(node.Metadata.Current.Brokers[Third]));
    }

    [Fact]
    public void QuarantinedBy_requires_a_strict_majority_and_its_entries_expire()
    {
        var time = new FakeTimeProvider();
        var quarantinedBy = new QuarantinedBy(time);
        Address[] others = [Cluster.Get(_leader).SelfAddress, Cluster.Get(_third).SelfAddress];
        Assert.False(quarantinedBy.IsRejectedByMajority([]));
        quarantinedBy.Add(others[0]);
        quarantinedBy.Add(Cluster.Get(_follower).SelfAddress);
        Assert.False(quarantinedBy.IsRejectedByMajority(others));
        quarantinedBy.Add(others[1]);
        Assert.True(quarantinedBy.IsRejectedByMajority(others));
        time.Advance(TimeSpan.FromSeconds(11));
        Assert.False(quarantinedBy.IsRejectedByMajority(others));
    }

    private static void ShutDownTransport(ActorSystem system) =>
        ((IRemoteActorRefProvider)((ExtendedActorSystem)system).Provider).Transport.Shutdown();

    private void QuarantineFollower(ActorSystem by) =>
        ((IRemoteActorRefProvider)((ExtendedActorSystem)by).Provider)
            .Quarantine(Cluster.Get(_follower).SelfAddress, AddressUidExtension.Uid(_follower));

    /// <summary>
    /// Starts the follower's membership actor with a quorum status and a list of registered brokers. If the follower
    /// itself is in the list, it is registered as fenced.
    /// </summary>
    private void StartMembershipActor(QuorumStatus status, params (int Id, ActorSystem System)[] brokers) =>
        _follower.ActorOf(MembershipActor.Props(CreateDependencies(status, fencedId: Follower, brokers)));

    private MembershipActor.Dependencies CreateDependencies(
        QuorumStatus status, int fencedId, (int Id, ActorSystem System)[] brokers)
    {
        var metadata = new MetadataStore();
        foreach (var (id, system) in brokers)
        {
            var address = Cluster.Get(system).SelfAddress;
            var endPoint = new RegisterBrokerRecord.BrokerEndpoint
            {
                Name = BrokerEndPoint.ClusterListener,
                Host = address.Host!,
                Port = (ushort)address.Port!
            };
            var registration = new RegisterBrokerRecord
            {
                BrokerId = id,
                BrokerEpoch = id,
                Fenced = id == fencedId,
                EndPoints = [endPoint],
            };
            metadata.Apply([registration], metadata.Current.Offset + 1, epoch: 1, isSnapshot: false);
        }

        var configuration = NodeConfiguration.Load(
            CommandLine.Parse(NodeModules.All, ["start", "--node-id", $"{Follower}", "--data", "nowhere"]), []);
        return new(
            configuration,
            ClusterId: "",
            () => status,
            metadata,
            new ControllerClient(),
            Link: ActorRefs.Nobody,
            new ControllerContact(metadata, TimeProvider.System, configuration.Timeouts),
            TimeProvider.System,
            Rejoin: reason => _rejoinReason.TrySetResult(reason),
            Fail: reason => _rejoinReason.TrySetException(new InvalidOperationException(reason)));
    }

    /// <summary>The quorum status of a follower that is in contact with its leader.</summary>
    private static QuorumStatus FollowerStatus { get; } = new(
        QuorumRole.Follower, 1, Leader, null, HasLeaderContact: true, IsVoter: true, HasVoted: true, VoterSet.Empty, 5,
        0, 5, AtMs: 10_000, []);

    private sealed class DropsEveryFourth : ReceiveActor
    {
        private int _received;

        public DropsEveryFourth(IActorRef target) => ReceiveAny(message =>
        {
            _received++;
            if (_received % 4 != 0)
            {
                target.Forward(message);
            }
        });
    }

    private static LocalNodeIdentity CreateLeaderIdentity() => new(
        Leader,
        new QuorumEndpoint("CONTROLLER", "127.0.0.1", 1),
        new ExpiryClock(TimeProvider.System, NullLogger.Instance));
}

using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.Time.Testing;
using Milena.Host.Membership;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

/// <summary>Runs the smallest cluster that counts as large. The first member has the pacer.</summary>
[Trait("Set", "Full")]
public sealed class HeartbeatPacerTests : IAsyncLifetime
{
    private const string Settings = """
        akka.cluster.failure-detector.heartbeat-interval = 100ms
        akka.cluster.failure-detector.acceptable-heartbeat-pause = 10m
        """;

    private static readonly QuorumStatus Observer = new(
        QuorumRole.Follower, 1, 1, null, HasLeaderContact: true, IsVoter: false, HasVoted: false, VoterSet.Empty, 0,
        0, 0, AtMs: 0, []);

    private readonly FakeTimeProvider _time = new();
    private readonly MetadataStore _metadata = new();
    private readonly List<Cluster> _members = [];

    private Cluster Self => _members[0];

    private bool IsMonitoring => _members.Any(member => Self.FailureDetector.IsMonitoring(member.SelfAddress));

    public async Task InitializeAsync()
    {
        for (var id = 0; id <= ReachabilityChanges.SmallClusterMembers; id++)
        {
            _members.Add(Cluster.Get(ActorSystem.Create(NodeAddress.SystemName, QuietSystem.With(Settings))));
            _members[id].Join(Self.SelfAddress);
            RegisterBroker(id, isFenced: false);
            await Self.WhenUpAsync(_members[id]);
        }

        await Wait.UntilAsync(() => Task.FromResult(IsMonitoring && IsLargeAndHealthy(Self.State)));
    }

    public Task DisposeAsync() => Task.WhenAll(_members.Select(member => member.System.Terminate()));

    [Fact]
    public async Task An_observer_pauses_its_heartbeats_only_in_a_large_and_healthy_cluster()
    {
        var pacer = new HeartbeatPacer(Self, _metadata, _time);
        await AwaitPauseAsync(pacer);
        RegisterBroker(id: 5, isFenced: true);
        await AwaitHeartbeatsAsync(pacer, Observer);

        RegisterBroker(id: 5, isFenced: false);
        await AwaitPauseAsync(pacer);
        await AwaitHeartbeatsAsync(pacer, Observer with { IsVoter = true });

        var state = Self.State;
        Assert.False(IsLargeAndHealthy(state.Copy(members: state.Members.Remove(state.Members[1]))));
        Assert.False(IsLargeAndHealthy(state.Copy(unreachable: [state.Members[1]])));
        Assert.True(IsLargeAndHealthy(state));
    }

    private bool IsLargeAndHealthy(ClusterEvent.CurrentClusterState state) =>
        HeartbeatPacer.IsLargeAndHealthy(state, _metadata.Current.Brokers.Values);

    /// <summary>The pause shows when no heartbeat is answered during several of Akka's intervals.</summary>
    private Task AwaitPauseAsync(HeartbeatPacer pacer) => Wait.UntilAsync(async () =>
    {
        RunCheck(pacer, Observer);
        await Akka.Pattern.FutureTimeoutSupport.After(
            3 * Self.Settings.HeartbeatInterval, Self.System.Scheduler, () => Task.FromResult(true));
        return !IsMonitoring;
    });

    private Task AwaitHeartbeatsAsync(HeartbeatPacer pacer, QuorumStatus status)
    {
        RunCheck(pacer, status);
        return Wait.UntilAsync(() => Task.FromResult(IsMonitoring));
    }

    private void RunCheck(HeartbeatPacer pacer, QuorumStatus status)
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        pacer.PauseOrResumeIfDue(status);
    }

    private void RegisterBroker(int id, bool isFenced)
    {
        var address = _members[id].SelfAddress;
        var offset = _metadata.Current.Offset + 1;
        var registration = new RegisterBrokerRecord
        {
            BrokerId = id,
            BrokerEpoch = offset,
            Fenced = isFenced,
            EndPoints =
                [new() { Name = BrokerEndPoint.ClusterListener, Host = address.Host!, Port = (ushort)address.Port! }],
        };
        _metadata.Apply([registration], offset, epoch: 1, isSnapshot: false);
    }
}

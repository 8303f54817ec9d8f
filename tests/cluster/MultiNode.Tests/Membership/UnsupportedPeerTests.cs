using Akka.Actor;
using Akka.Cluster;
using Milena.Host.Membership;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Membership;

[Trait("Set", "Full")]
public sealed class UnsupportedPeerTests : IAsyncLifetime
{
    private const string Remedy = "Upgrade the cluster to 0.5.0 first, or stop all nodes";

    private readonly List<Cluster> _peers = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_peers.Select(peer => peer.System.Terminate()));

    [Fact]
    public async Task A_node_removes_an_old_release_that_joins_it()
    {
        using var logs = new CapturedLogs();
        await using var cluster = new InProcessCluster(1);
        var node = await cluster.StartAsync(1, logs);
        var old = StartPeer("0.4.0");
        var removed = new TaskCompletionSource();
        old.RegisterOnMemberRemoved(removed.SetResult);

        old.Join(Cluster.Get(node.System).SelfAddress);

        await logs.WhenLoggedAsync(Remedy);
        await removed.Task.InTime();
        Assert.False(node.Ended.IsCompleted);
    }

    [Theory]
    [InlineData("0.4.0", true)]
    [InlineData("0.5.0", false)]
    public async Task A_node_stops_if_it_has_joined_a_release_that_is_too_old(string release, bool stops)
    {
        var first = StartPeer(release);
        var own = StartPeer("0.6.0");
        await first.JoinAsync(first.SelfAddress, Wait.Token());
        await own.JoinAsync(first.SelfAddress, Wait.Token());
        var reason = "";

        new UnsupportedPeers(own, text => reason = text, own.System.Log).CheckMember(first.SelfMember);

        Assert.Equal(stops, reason.Contains(Remedy, StringComparison.Ordinal));
    }

    private Cluster StartPeer(string release)
    {
        var settings = QuietSystem.With($"akka.cluster.app-version = \"{release}\"");
        _peers.Add(Cluster.Get(ActorSystem.Create(NodeAddress.SystemName, settings)));
        return _peers[^1];
    }
}

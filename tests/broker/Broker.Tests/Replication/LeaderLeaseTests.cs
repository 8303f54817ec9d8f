using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests how long broker 1 waits for the lease of broker 2, which led a topic with a key index. The lease lasts a
/// second, and an isolated leader of the quorum resigns after 15 s.
/// </summary>
public sealed class LeaderLeaseTests : IAsyncLifetime
{
    private static readonly TopicPartition Carts = new("carts", 0);

    private readonly FakeTimeProvider _clock = new();
    private readonly TestCluster _cluster;

    public LeaderLeaseTests() =>
        _cluster = TestCluster.Start(clockOfFirst: _clock, settings: ("controller.quorum.fetch.timeout.ms", "10000"));

    public Task InitializeAsync()
    {
        _cluster.Controller.CreateTopic(Carts.Topic, 1, [2, 1, 3]);
        _cluster.Controller.Configure(Carts.Topic, KeyIndexes.Setting, "true");
        return _cluster.WhenAsync(
            "broker 1 follows broker 2",
            () => _cluster.Nodes[1].Find(Carts) is { Leadership.Leader: 2, Log.Settings.KeyIndex: true });
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_successor_waits_for_one_lease()
    {
        _cluster.Controller.Fence(2);

        await AssertSuccessorWaitsAsync(TimeSpan.FromSeconds(1));
    }

    [Theory]
    [InlineData(0, 16)]
    [InlineData(10, 6)]
    [InlineData(20, 1)]
    public async Task A_successor_also_waits_until_a_replaced_quorum_leader_must_have_resigned(
        int secondsSinceElection, int waitSeconds)
    {
        _cluster.Controller.BeginQuorumEpoch();
        _clock.Advance(TimeSpan.FromSeconds(secondsSinceElection));
        _cluster.Controller.Fence(2);

        await AssertSuccessorWaitsAsync(TimeSpan.FromSeconds(waitSeconds));
    }

    [Fact]
    public async Task The_successor_of_a_broker_that_shuts_down_waits_only_for_one_lease()
    {
        _cluster.Controller.BeginQuorumEpoch();
        _cluster.Controller.BeginShutdown(2);

        await AssertSuccessorWaitsAsync(TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task A_successor_also_waits_for_the_lease_of_the_leader_before_its_predecessor()
    {
        _cluster.Controller.BeginQuorumEpoch();
        _cluster.Controller.Elect(Carts, 3);
        await _cluster.WhenAsync("broker 1 follows 3", () => _cluster.Nodes[1].Find(Carts)!.Leadership.Leader == 3);
        _cluster.Controller.Fence(2);
        _cluster.Controller.BeginShutdown(3);

        await AssertSuccessorWaitsAsync(TimeSpan.FromSeconds(16));
    }

    private async Task AssertSuccessorWaitsAsync(TimeSpan wait)
    {
        var successor = _cluster.Nodes[1];
        var tick = TimeSpan.FromMilliseconds(1);
        await _cluster.WhenAsync("broker 1 leads", () => successor.Find(Carts)!.Leadership.IsLeader);

        _clock.Advance(wait - tick);
        var early = await successor.AppendAsync(Carts, Batches.Plain(), acks: 0);
        _clock.Advance(tick);
        var due = await successor.AppendAsync(Carts, Batches.Plain(), acks: 0);

        Assert.Equal((ErrorCode.NotLeaderOrFollower, ErrorCode.None), (early.Error, due.Error));
    }
}

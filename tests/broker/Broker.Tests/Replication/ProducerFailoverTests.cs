using Akka.Actor;
using Microsoft.Extensions.Time.Testing;
using Milena.Model;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests idempotent producers that have several batches in flight during a leader change.</summary>
public sealed class ProducerFailoverTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(5);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_sequence_gap_just_after_a_leader_change_returns_NotLeaderOrFollower()
    {
        await using var cluster = await StartWithNewLeaderAsync();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await AppendAsync(cluster, sequence: 2));
        Assert.Equal(ErrorCode.None, await AppendAsync(cluster, sequence: 1));
        Assert.Equal(ErrorCode.None, await AppendAsync(cluster, sequence: 2));
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(3, cluster.Nodes[1].Find(Orders)!.Log.LogEndOffset);
    }

    [Fact]
    public async Task A_new_producer_must_start_at_sequence_zero_just_after_a_leader_change()
    {
        await using var cluster = await StartWithNewLeaderAsync();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await AppendAsync(cluster, sequence: 1, producer: 8));
        Assert.Equal(ErrorCode.None, await AppendAsync(cluster, sequence: 0, producer: 8));
        Assert.Equal(ErrorCode.None, await AppendAsync(cluster, sequence: 1, producer: 8));
        // After the grace period, a producer with no state may continue at any sequence.
        _time.Advance(GracePeriod);
        Assert.Equal(ErrorCode.None, await AppendAsync(cluster, sequence: 5, producer: 9));
    }

    [Fact]
    public async Task A_sequence_gap_after_the_grace_period_returns_OutOfOrderSequenceNumber()
    {
        await using var cluster = await StartWithNewLeaderAsync();
        _time.Advance(GracePeriod);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, await AppendAsync(cluster, sequence: 2));
        // The rejection does not start a new grace period.
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 1));
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, await AppendAsync(cluster, sequence: 3));
    }

    [Fact]
    public async Task A_sequence_gap_at_a_leader_that_has_stalled_returns_NotLeaderOrFollower()
    {
        await using var cluster = await StartWithNewLeaderAsync();
        cluster.Nodes[1].Host.Contact.Observe(hasLeaderContact: true);
        _time.Advance(GracePeriod);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await AppendAsync(cluster, sequence: 2));
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_sequence_gap_after_NotEnoughReplicas_returns_NotLeaderOrFollower()
    {
        await using var cluster = await StartWithNewLeaderAsync();
        _time.Advance(GracePeriod);
        cluster.Controller.Fence(2);
        cluster.Controller.Fence(3);
        var replica = cluster.Nodes[1].Find(Orders)!;
        // Probe with a duplicate batch until the leader sees the smaller ISR.
        await cluster.WhenAsync(
            "broker 1 is alone",
            async () => await AppendAsync(cluster, sequence: 0) == ErrorCode.NotEnoughReplicas,
            () => cluster.Describe(Orders));
        Assert.Equal(ErrorCode.NotEnoughReplicas, await AppendAsync(cluster, sequence: 1));
        cluster.Controller.Unfence(2);
        cluster.Controller.Unfence(3);
        // Waiting fetches never time out on the fake clock, so trigger the ISR check directly.
        replica.Actor.Tell(ReplicaActor.CheckIsr.Instance, ActorRefs.NoSender);
        await cluster.WhenAsync(
            "others are in sync again",
            () => cluster.Controller.Find(Orders).Isr.Length > 1,
            () => cluster.Describe(Orders));
        await cluster.WhenAsync(
            "it takes batches again",
            async () => await AppendAsync(cluster, sequence: 2) == ErrorCode.NotLeaderOrFollower,
            () => cluster.Describe(Orders));
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 1));
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 2));
        Assert.Equal(3, replica.Log.LogEndOffset);
    }

    /// <summary>Appends sequence 0 of producer 7, then re-elects broker 1, which uses the fake clock.</summary>
    private async Task<TestCluster> StartWithNewLeaderAsync()
    {
        var cluster = TestCluster.Start(clockOfFirst: _time);
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0));
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.Elect(Orders, 2);
        await cluster.WhenAsync("broker 2 leads", () => cluster.Nodes[2].Find(Orders)!.Leadership.IsLeader);
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Controller.Elect(Orders, 1);
        await cluster.WhenAsync(
            "broker 1 leads again", () => cluster.Nodes[1].Find(Orders)!.Leadership is { IsLeader: true, Epoch: 2 });
        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    private static async Task<ErrorCode> AppendAsync(TestCluster cluster, int sequence, long producer = 7) =>
        (await cluster.Nodes[1].AppendAsync(Orders, Batches.Idempotent(producer, 0, sequence))).Error;
}

using Akka.Actor;
using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Groups;
using Milena.Broker.Transactions;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>How a coordinator responds when its broker has just become the leader.</summary>
[Trait("Set", "Full")]
public sealed class CoordinatorLoadTests : IAsyncLifetime
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private readonly ActorSystem _system = ActorSystem.Create("coordinators");
    private readonly CoordinatorDirectory _directory = new();
    private readonly ManualResetEventSlim _handled = new(initialState: true);
    private readonly TaskCompletionSource _handling = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _replayed;

    [Fact]
    public async Task A_coordinator_says_nothing_before_all_that_it_knows_is_committed()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        StartCoordinator(cluster.Nodes[1]);
        // These round trips give the coordinator ample time to replay the two records, if it wrongly tried to.
        for (var round = 0; round < 200; round++)
        {
            Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (await RequestAsync()).Error);
            await cluster.Nodes[1].BarrierAsync(Orders);
        }

        Assert.Equal(0, Volatile.Read(ref _replayed));
        cluster.Network.HealAll();
        await WhenLoadedAsync();
        Assert.Equal((2, 2), (_replayed, cluster.Nodes[1].Find(Orders)!.HighWatermark));
    }

    [Fact]
    public async Task What_happens_while_it_loads_is_done_when_it_has_loaded()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var replayedBefore = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        StartCoordinator(cluster.Nodes[1])
            .Tell(new CoordinatorActor.Apply((_, _, _) => replayedBefore.TrySetResult(Volatile.Read(ref _replayed))));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (await RequestAsync()).Error);
        cluster.Network.HealAll();
        Assert.Equal(2, await replayedBefore.Task.InTime());
    }

    [Fact]
    public async Task A_coordinator_that_waits_for_a_leader_that_is_deposed_stays_silent()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        var committed = node.Find(Orders)!.WhenCommittedAsync(2, leaderEpoch: 1);
        StartCoordinator(node);
        cluster.Controller.Elect(Orders, 2);
        Assert.False(await committed.InTime());
        Assert.Equal((ErrorCode.CoordinatorLoadInProgress, 0), ((await RequestAsync()).Error, _replayed));
    }

    [Fact]
    public async Task One_that_hears_nothing_of_the_quorum_lets_nobody_wait_for_it()
    {
        var clock = new FakeTimeProvider();
        await using var cluster = await TestCluster.WithUncommittedAsync(clock);
        StartCoordinator(cluster.Nodes[1]);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (await RequestAsync()).Error);
        cluster.Nodes[1].LoseQuorumContact(clock);
        Assert.Equal(ErrorCode.NotCoordinator, (await RequestAsync()).Error);
    }

    [Fact]
    public async Task A_broker_that_hears_nothing_of_the_quorum_does_not_name_itself()
    {
        var clock = new FakeTimeProvider();
        await using var cluster = TestCluster.Start(clockOfFirst: clock);
        cluster.Controller.CreateTopic(TopicNames.ConsumerOffsets, 1, TestCluster.Ids);
        Assert.Equal((ErrorCode.None, 1), await FindCoordinatorAsync(cluster.Nodes[1]));
        cluster.Nodes[1].LoseQuorumContact(clock);
        Assert.Equal((ErrorCode.CoordinatorNotAvailable, -1), await FindCoordinatorAsync(cluster.Nodes[1]));
        Assert.Equal((ErrorCode.None, 1), await FindCoordinatorAsync(cluster.Nodes[2]));
    }

    [Fact]
    public async Task Who_asks_while_a_coordinator_ends_is_notified_that_it_is_none()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.SyncedAsync(Orders);
        // Wait for a response from the actor, which proves that it has subscribed to dead letters.
        await _system.ActorOf(DeadLetterResponses.Props()).Ask<ActorIdentity>(new Identify(null), Wait.Timeout);
        var actor = StartCoordinator(cluster.Nodes[1], leaderEpoch: 0);
        await WhenLoadedAsync();
        _handled.Reset();
        var first = RequestAsync();
        await _handling.Task.InTime();
        actor.Tell(PoisonPill.Instance);
        var second = RequestAsync();
        _handled.Set();
        Assert.Equal(ErrorCode.None, (await first.InTime()).Error);
        Assert.Equal(ErrorCode.NotCoordinator, (await second.InTime()).Error);
    }

    [Fact]
    public async Task A_request_that_makes_it_throw_gets_an_error_and_so_do_those_that_it_had_parked()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.SyncedAsync(Orders);
        StartCoordinator(cluster.Nodes[1], leaderEpoch: 0);
        await WhenLoadedAsync();
        var parked = _directory.RequestAsync(Orders, new JoinGroupRequest(), 9, "client", "host");
        var fatal = _directory.RequestAsync(Orders, new LeaveGroupRequest(), 5, "client", "host");
        Assert.Equal(ErrorCode.UnknownServerError, (await fatal.InTime()).Error);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, (await parked.InTime()).Error);
        await WhenLoadedAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _system.Terminate();

    private IActorRef StartCoordinator(TestNode node, int leaderEpoch = 1) => _system.ActorOf(CoordinatorActor.Props(
        new CoordinatorActor.Kind(
            TestCluster.Topic, () => new Echo(this), CompressionCodec.None, node.Host.Contact, TimeProvider.System),
        node.Find(Orders)!, leaderEpoch, _directory));

    private async Task<(ErrorCode Error, int Coordinator)> FindCoordinatorAsync(TestNode node)
    {
        var handler = new FindCoordinatorHandler(
            node.Context, new GroupRouting(node.Context, _directory), new TransactionRouting(node.Context, _directory),
            new TopicAutoCreation(node.Context));
        var response = (FindCoordinatorResponse)(
            await handler.HandleAsync(
                TestNode.RequestOf(ApiKey.FindCoordinator),
                new FindCoordinatorRequest { CoordinatorKeys = ["group"] }))!;
        return (response.Coordinators[0].ErrorCode, response.Coordinators[0].NodeId);
    }

    private Task WhenLoadedAsync() =>
        Wait.WhenAsync(_directory.NextChange, async () => (await RequestAsync()).Error == ErrorCode.None);

    private async Task<CoordinatorResult> RequestAsync()
    {
        await Wait.WhenAsync(_directory.NextChange, () => _directory.All.Count > 0);
        return await _directory.RequestAsync(Orders, new HeartbeatRequest(), 4, "client", "host");
    }

    /// <summary>
    /// A fake coordinator. Responds to heartbeats unless the test blocks it, never responds to JoinGroup, throws on
    /// LeaveGroup, and counts replayed records.
    /// </summary>
    private sealed class Echo(CoordinatorLoadTests test) : ICoordinator
    {
        public void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime) =>
            Interlocked.Increment(ref test._replayed);

        public void Loaded(DateTimeOffset now, CoordinatorEffects effects)
        {
        }

        public void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects)
        {
            if (request.Request is JoinGroupRequest)
            {
                return;
            }

            if (request.Request is LeaveGroupRequest)
            {
                throw new InvalidOperationException("A bug.");
            }

            if (!test._handled.IsSet)
            {
                test._handling.TrySetResult();
                test._handled.Wait();
            }

            effects.Reply(request.ReplyTo, new HeartbeatResponse());
        }

        public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
        {
        }

        public void Unload(DateTimeOffset now, CoordinatorEffects effects)
        {
        }
    }
}

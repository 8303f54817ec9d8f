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
    private readonly ManualResetEventSlim _mayRespond = new(initialState: true);
    private readonly TaskCompletionSource _requestBlocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _replayed;

    [Fact]
    public async Task A_coordinator_loads_only_after_its_whole_log_is_committed()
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
    public async Task Actions_received_during_the_load_run_after_it()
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
    public async Task A_coordinator_does_not_load_if_its_broker_loses_leadership_first()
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
    public async Task A_loading_coordinator_returns_NotCoordinator_after_losing_quorum_contact()
    {
        var clock = new FakeTimeProvider();
        await using var cluster = await TestCluster.WithUncommittedAsync(clock);
        StartCoordinator(cluster.Nodes[1]);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, (await RequestAsync()).Error);
        cluster.Nodes[1].LoseQuorumContact(clock);
        Assert.Equal(ErrorCode.NotCoordinator, (await RequestAsync()).Error);
    }

    [Fact]
    public async Task FindCoordinator_does_not_return_the_local_broker_after_losing_quorum_contact()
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
    public async Task A_request_to_a_stopping_coordinator_gets_NotCoordinator()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        // Wait for a response from the actor, which proves that it has subscribed to dead letters.
        await _system.ActorOf(DeadLetterResponses.Props()).Ask<ActorIdentity>(new Identify(null), Wait.Timeout);
        var actor = StartCoordinator(cluster.Nodes[1], leaderEpoch: 0);
        await WhenLoadedAsync();
        _mayRespond.Reset();
        var first = RequestAsync();
        await _requestBlocked.Task.InTime();
        actor.Tell(PoisonPill.Instance);
        var second = RequestAsync();
        _mayRespond.Set();
        Assert.Equal(ErrorCode.None, (await first.InTime()).Error);
        Assert.Equal(ErrorCode.NotCoordinator, (await second.InTime()).Error);
    }

    [Fact]
    public async Task A_coordinator_exception_fails_the_request_and_all_pending_requests()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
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
                TestNode.CreateRequestContext(ApiKey.FindCoordinator),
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

            if (!test._mayRespond.IsSet)
            {
                test._requestBlocked.TrySetResult();
                test._mayRespond.Wait();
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

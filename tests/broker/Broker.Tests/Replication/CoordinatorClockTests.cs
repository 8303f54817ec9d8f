using Akka.Actor;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Transactions;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>A wall clock jump must neither shorten nor lengthen a coordinator's timeouts.</summary>
public sealed class CoordinatorClockTests : IAsyncLifetime
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    private readonly ActorSystem _system = ActorSystem.Create("coordinators");
    private readonly CoordinatorDirectory _directory = new();
    private readonly AlarmClock _clock = new();

    [Fact]
    public async Task A_transaction_started_after_a_backward_clock_jump_does_not_time_out()
    {
        await using var cluster = TestCluster.Start();
        await StartCoordinatorAsync(
            cluster, () => new TransactionCoordinator(new TransactionSettings()), new ListTransactionsRequest(), 0);
        _clock.StepWallClock(-TimeSpan.FromHours(1));
        await BeginTransactionAsync();
        Assert.True(await IsOngoingAfterAsync(TimeSpan.Zero));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task An_open_transaction_keeps_its_timeout(int hours)
    {
        await using var cluster = TestCluster.Start();
        await StartCoordinatorAsync(
            cluster, () => new TransactionCoordinator(new TransactionSettings()), new ListTransactionsRequest(), 0);
        await BeginTransactionAsync();
        _clock.StepWallClock(TimeSpan.FromHours(hours));

        Assert.True(await IsOngoingAfterAsync(TimeSpan.FromSeconds(59)));
        Assert.False(await IsOngoingAfterAsync(TimeSpan.FromSeconds(1)));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task A_member_keeps_its_session_timeout(int hours)
    {
        await using var cluster = TestCluster.Start();
        await StartCoordinatorAsync(
            cluster, () => new GroupCoordinator(new GroupSettings(), Guid.NewGuid), new ListGroupsRequest(), 5);
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = "g",
            MemberId = "m",
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicNames = [Orders.Topic],
            TopicPartitions = [],
        };
        var joined = await RequestAsync<ConsumerGroupHeartbeatResponse>(join, 1);
        _clock.Advance(TimeSpan.FromSeconds(30));
        _clock.StepWallClock(TimeSpan.FromHours(hours));
        await RequestAsync<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest { GroupId = "g", MemberId = "m", MemberEpoch = joined.MemberEpoch }, 1);
        _clock.StepWallClock(TimeSpan.FromHours(hours));

        // The session lasts 45 s from the heartbeat.
        Assert.Equal(1, await CountMembersAfterAsync(TimeSpan.FromSeconds(15)));
        Assert.Equal(0, await CountMembersAfterAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task An_offset_committed_after_a_backward_clock_jump_does_not_expire()
    {
        await using var cluster = TestCluster.Start();
        await StartCoordinatorAsync(
            cluster, () => new GroupCoordinator(new GroupSettings(), Guid.NewGuid), new ListGroupsRequest(), 5);
        _clock.StepWallClock(-TimeSpan.FromDays(8));
        await RequestAsync<OffsetCommitResponse>(
            new OffsetCommitRequest
            {
                GroupId = "g",
                Topics =
                [
                    new() { Name = Orders.Topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = 5 }] },
                ]
            },
            9);
        _clock.FireAllTimers();
        var fetched = await RequestAsync<OffsetFetchResponse>(
            new OffsetFetchRequest
            {
                Groups = [new() { GroupId = "g", Topics = [new() { Name = Orders.Topic, PartitionIndexes = [0] }] }],
            },
            9);
        Assert.Equal(5, fetched.Groups.Single().Topics.Single().Partitions.Single().CommittedOffset);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _system.Terminate();

    private async Task BeginTransactionAsync()
    {
        var begun = await RequestAsync<InitProducerIdResponse>(
            new InitProducerIdRequest { TransactionalId = "t", TransactionTimeoutMs = 60_000 }, 4);
        await RequestAsync<AddPartitionsToTxnResponse>(
            new AddPartitionsToTxnRequest
            {
                Transactions =
                [
                    new()
                    {
                        TransactionalId = "t",
                        ProducerId = begun.ProducerId,
                        ProducerEpoch = begun.ProducerEpoch,
                        Topics = [new() { Name = Orders.Topic, Partitions = [0] }]
                    }
                ],
            },
            3);
    }

    private async Task<bool> IsOngoingAfterAsync(TimeSpan time)
    {
        _clock.Advance(time);
        _clock.FireAllTimers();
        var described = await RequestAsync<DescribeTransactionsResponse>(
            new DescribeTransactionsRequest { TransactionalIds = ["t"] }, 0);
        return described.TransactionStates.Single().TransactionState == "Ongoing";
    }

    private async Task<int> CountMembersAfterAsync(TimeSpan time)
    {
        _clock.Advance(time);
        _clock.FireAllTimers();
        var described =
            await RequestAsync<ConsumerGroupDescribeResponse>(new ConsumerGroupDescribeRequest { GroupIds = ["g"] }, 0);
        return described.Groups.Single().Members.Count;
    }

    /// <summary>Starts a coordinator on broker 1 and waits for a response, after which its timers are set.</summary>
    private async Task StartCoordinatorAsync(
        TestCluster cluster, Func<ICoordinator> create, IRequestMessage request, short version)
    {
        var node = cluster.Nodes[1];
        await cluster.WhenAsync("broker 1 leads", () => node.Find(Orders)?.Leadership.IsLeader is true);
        var replica = node.Find(Orders)!;
        var kind = new CoordinatorActor.Kind(Orders.Topic, create, CompressionCodec.None, node.Host.Contact, _clock)
        {
            Calls = new NoMarkers(),
        };
        _system.ActorOf(CoordinatorActor.Props(kind, replica, replica.Leadership.Epoch, _directory));
        await Wait.WhenAsync(
            _directory.NextChange,
            async () => (await _directory.RequestAsync(Orders, request, version, "", "")).Error == ErrorCode.None);
    }

    private async Task<TResponse> RequestAsync<TResponse>(IRequestMessage request, short version)
        where TResponse : class, IResponseMessage
    {
        var asked = new CoordinatorRequest(request, version, "", "", ReplyTo: null!) { SpareProducerId = 1000 };
        var result = await _directory.RequestAsync(Orders, asked).InTime();
        Assert.Equal(ErrorCode.None, result.Error);
        return (TResponse)result.Response!;
    }

    private sealed class NoMarkers : ICoordinatorCalls
    {
        public Task RunAsync(object call, int leaderEpoch, CancellationToken dropped) => Task.CompletedTask;
    }

    /// <summary>A clock whose timers fire only when the test triggers them, regardless of their due time.</summary>
    private sealed class AlarmClock() : SettableClock(new DateTimeOffset(2026, 1, 31, 0, 0, 0, TimeSpan.Zero))
    {
        private readonly Lock _lock = new();
        private readonly List<Alarm> _alarms = [];

        public void FireAllTimers()
        {
            Alarm[] alarms;
            lock (_lock)
            {
                alarms = [.. _alarms];
            }

            foreach (var alarm in alarms)
            {
                alarm.Ring();
            }
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var alarm = new Alarm(this, () => callback(state));
            lock (_lock)
            {
                _alarms.Add(alarm);
            }

            return alarm;
        }

        private sealed class Alarm(AlarmClock clock, Action ring) : ITimer
        {
            public void Ring() => ring();

            public bool Change(TimeSpan dueTime, TimeSpan period) => true;

            public void Dispose()
            {
                lock (clock._lock)
                {
                    clock._alarms.Remove(this);
                }
            }

            public ValueTask DisposeAsync()
            {
                Dispose();
                return ValueTask.CompletedTask;
            }
        }
    }
}

using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Fetching;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests which partitions a leader returns in a follower's incremental fetch session, where requests list few or none.
/// </summary>
[Trait("Set", "Full")]
public sealed class FollowerSessionTests
{
    private const int Follower = 2;
    private static readonly TopicPartition First = new(TestCluster.Topic, 0);
    private static readonly TopicPartition Second = new(TestCluster.Topic, 1);

    [Fact]
    public async Task An_empty_incremental_fetch_returns_the_changed_partitions()
    {
        await using var leader = await StartAsync();
        await leader.FetchAsync(PartitionAt(0), PartitionAt(1));
        Assert.Empty((await leader.FetchAsync()).Responses);
        await leader.AppendAsync(Second);
        var response = await leader.FetchAsync();
        Assert.Equal(
            (1, false), (GetSinglePartition(response).PartitionIndex, GetSinglePartition(response).Records.IsEmpty));
    }

    [Fact]
    public async Task An_append_to_any_partition_of_the_session_wakes_a_waiting_fetch()
    {
        await using var leader = await StartAsync();
        await leader.FetchAsync(PartitionAt(0), PartitionAt(1));
        var waiting = leader.FetchAsync(maxWaitMs: 60_000);
        Assert.False(waiting.IsCompleted);
        await leader.AppendAsync(First);
        Assert.Equal(0, GetSinglePartition(await waiting).PartitionIndex);
    }

    [Fact]
    public async Task Records_that_did_not_fit_are_returned_by_the_next_incremental_fetch()
    {
        await using var leader = await StartAsync();
        await leader.AppendAsync(First);
        await leader.AppendAsync(Second);
        var first = Assert.Single(
            (await leader.FetchAsync(maxBytes: 1, PartitionAt(0), PartitionAt(1))).Responses[0].Partitions,
            partition => !partition.Records.IsEmpty);
        var second = GetSinglePartition(
            await leader.FetchAsync(maxBytes: 1, PartitionAt(first.PartitionIndex, offset: 1)));
        Assert.Equal([0, 1], new[] { first.PartitionIndex, second.PartitionIndex }.Order());
        Assert.False(second.Records.IsEmpty);
    }

    [Fact]
    public async Task Partitions_whose_follower_is_not_in_sync_are_served_in_turn()
    {
        await using var leader = await StartAsync(isFollowerInSync: false);
        foreach (var partition in new[] { First, Second, First, Second })
        {
            await leader.AppendAsync(partition);
        }

        var first = GetServedPartitionIndex(await leader.FetchAsync(maxBytes: 1, PartitionAt(0), PartitionAt(1)));
        var second = GetServedPartitionIndex(await leader.FetchAsync(maxBytes: 1, PartitionAt(first, offset: 1)));
        var third = GetServedPartitionIndex(await leader.FetchAsync(maxBytes: 1, PartitionAt(second, offset: 1)));
        Assert.Equal([0, 1, 0], [first, second, third]);
    }

    [Fact]
    public async Task A_partition_added_to_the_session_again_does_not_inherit_its_old_state()
    {
        await using var leader = await StartAsync();
        await leader.AppendAsync(First);
        // The follower fetches from offset 2, but the leader's log ends at offset 1.
        Assert.Contains((await leader.FetchAsync(PartitionAt(0, offset: 2), PartitionAt(1))).Responses[0].Partitions,
            partition => partition.DivergingEpoch.EndOffset == 1);
        Assert.Empty(
            (await leader.FetchAsync(new FetchRequest.ForgottenTopic { TopicId = leader.TopicId, Partitions = [0] }))
                .Responses);
        var response = GetSinglePartition(await leader.FetchAsync(PartitionAt(0)));
        Assert.Equal((-1, false), (response.DivergingEpoch.Epoch, response.Records.IsEmpty));
    }

    [Fact]
    public async Task A_follower_that_had_to_truncate_is_notified_of_the_high_watermark_again()
    {
        await using var leader = await StartAsync();
        await leader.AppendAsync(First);
        await leader.FetchAsync(PartitionAt(0, offset: 1), PartitionAt(1));
        var diverging = GetSinglePartition(await leader.FetchAsync(PartitionAt(0, offset: 2)));
        Assert.Equal(1, diverging.DivergingEpoch.EndOffset);
        Assert.Equal(
            diverging.HighWatermark,
            GetSinglePartition(await leader.FetchAsync(PartitionAt(0, offset: 1))).HighWatermark);
    }

    [Fact]
    public async Task A_new_session_of_a_follower_replaces_its_previous_session()
    {
        await using var leader = await StartAsync();
        await leader.FetchAsync(PartitionAt(0));
        var before = leader.Session;
        leader.Session = (0, 0);
        await leader.FetchAsync(PartitionAt(0));
        leader.Session = before;
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, (await leader.FetchAsync()).ErrorCode);
    }

    [Fact]
    public async Task A_fetch_with_a_wrong_broker_epoch_neither_creates_nor_evicts_a_session()
    {
        await using var leader = await StartAsync();
        await leader.FetchAsync(PartitionAt(0));
        var session = leader.Session;
        leader.Session = (0, 0);
        leader.ClaimedEpoch = 999;
        await leader.FetchAsync(PartitionAt(0));
        Assert.Equal(0, leader.Session.Id);
        leader.Session = session;
        leader.ClaimedEpoch = null;
        Assert.Equal(ErrorCode.None, (await leader.FetchAsync()).ErrorCode);
    }

    [Fact]
    public async Task A_small_response_lingers_and_includes_records_appended_meanwhile()
    {
        var clock = new FakeTimeProvider();
        var pause = TimeSpan.FromMilliseconds(8);
        await using var leader = await StartAsync(clock);
        leader.SetLingerTime(pause, clock);
        await leader.FetchAsync(PartitionAt(0), PartitionAt(1));
        await leader.AppendAsync(First);
        var waiting = leader.FetchAsync(maxWaitMs: 60_000);
        clock.Advance(pause - TimeSpan.FromMilliseconds(1));
        await leader.AppendAsync(Second);
        Assert.False(waiting.IsCompleted);
        clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(
            [0, 1], (await waiting).Responses[0].Partitions.Select(partition => partition.PartitionIndex).Order());
    }

    [Fact]
    public async Task A_woken_fetch_still_observes_the_linger_time()
    {
        var clock = new FakeTimeProvider();
        var pause = TimeSpan.FromMilliseconds(8);
        await using var leader = await StartAsync(clock);
        leader.SetLingerTime(pause, clock);
        await leader.FetchAsync(PartitionAt(0), PartitionAt(1));
        var responded = clock.GetTimestamp();
        var waiting = leader.FetchAsync(maxWaitMs: 60_000);
        leader.WakeUp();
        await Wait.UntilAsync(() =>
        {
            clock.Advance(TimeSpan.FromMilliseconds(1));
            return waiting.IsCompleted;
        });
        Assert.InRange(clock.GetElapsedTime(responded), 2 * pause, TimeSpan.FromSeconds(50));
    }

    [Fact]
    public async Task The_fetch_offset_updates_the_log_end_offset_of_the_follower()
    {
        await using var leader = await StartAsync();
        await leader.FetchAsync(PartitionAt(0));
        await leader.AppendAsync(First);
        await leader.FetchAsync(PartitionAt(0, offset: 1));
        await leader.Cluster.WhenAsync(
            "the leader knows how far its follower is", () => leader.Replica(First).FollowerEnd(Follower) == 1);
    }

    [Fact]
    public async Task A_waiting_fetch_completes_when_the_throttle_ends()
    {
        var clock = new FakeTimeProvider();
        await using var leader = await StartAsync(clock, isFollowerInSync: false);
        var pause = await ExceedQuotaAsync(leader);
        var waiting = leader.FetchAsync(PartitionAt(0, offset: 1), maxWaitMs: 60_000);
        clock.Advance(pause - TimeSpan.FromMilliseconds(1));
        Assert.False(waiting.IsCompleted);
        clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(GetSinglePartition(await waiting).Records.IsEmpty);
    }

    [Fact]
    public async Task Throttled_records_are_returned_by_a_later_incremental_fetch()
    {
        var clock = new FakeTimeProvider();
        await using var leader = await StartAsync(clock, isFollowerInSync: false);
        var pause = await ExceedQuotaAsync(leader);
        Assert.Empty((await leader.FetchAsync(PartitionAt(0, offset: 1))).Responses);
        clock.Advance(pause - TimeSpan.FromMilliseconds(1));
        Assert.Empty((await leader.FetchAsync()).Responses);
        clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(GetSinglePartition(await leader.FetchAsync()).Records.IsEmpty);
        Assert.True(leader.IsLimitExceeded);
    }

    [Fact]
    public async Task In_sync_followers_are_not_throttled()
    {
        await using var leader = await StartAsync(new FakeTimeProvider());
        await ExceedQuotaAsync(leader);
        Assert.False(GetSinglePartition(await leader.FetchAsync(PartitionAt(0, offset: 1))).Records.IsEmpty);
    }

    [Fact]
    public async Task A_throttle_does_not_hold_up_other_partitions()
    {
        await using var leader = await StartAsync(new FakeTimeProvider(), isFollowerInSync: false);
        await ExceedQuotaAsync(leader);
        await leader.AppendAsync(Second);
        var response = GetSinglePartition(await leader.FetchAsync(PartitionAt(0, offset: 1), PartitionAt(1)));
        Assert.Equal((1, false), (response.PartitionIndex, response.Records.IsEmpty));
    }

    /// <summary>Appends two batches and fetches the first, which exceeds the replication quota.</summary>
    /// <returns>How long the quota stays exceeded.</returns>
    private static async Task<TimeSpan> ExceedQuotaAsync(Leader leader)
    {
        await leader.LimitAsync(First, bytesPerSecond: 100);
        await leader.AppendAsync(First, valueBytes: 500);
        await leader.AppendAsync(First, valueBytes: 500);
        await leader.Cluster.WhenAsync(
            "all is committed, or waits for the follower",
            () => leader.Replica(First).Log.LogEndOffset == 2
                && leader.Replica(First).HighWatermark == (leader.IsFollowerInSync ? 0 : 2));
        var fetched = GetSinglePartition(await leader.FetchAsync(maxBytes: 1, PartitionAt(0)));
        Assert.True(leader.IsLimitExceeded);
        return TimeSpan.FromMilliseconds(Math.Ceiling(fetched.Records.Length * 1000 / 100.0));
    }

    private static FetchRequest.FetchPartition PartitionAt(int partition, long offset = 0) =>
        new() { Partition = partition, FetchOffset = offset, PartitionMaxBytes = 1 << 20 };

    private static int GetServedPartitionIndex(FetchResponse response) =>
        Assert.Single(response.Responses[0].Partitions, partition => !partition.Records.IsEmpty).PartitionIndex;

    private static FetchResponse.PartitionData GetSinglePartition(FetchResponse response) =>
        Assert.Single(Assert.Single(response.Responses).Partitions);

    /// <param name="clock">The leader's clock, or null for the system clock.</param>
    private static async Task<Leader> StartAsync(TimeProvider? clock = null, bool isFollowerInSync = true)
    {
        var cluster = new TestCluster(settings: ("min.insync.replicas", isFollowerInSync ? "2" : "1"));
        cluster.Clocks[1] = clock ?? TimeProvider.System;
        // Isolate the real followers from the start, because a fetch from broker 2 would replace the test's session.
        cluster.Network.Isolate(1, [2, 3]);
        Array.ForEach(TestCluster.Ids, id => cluster.StartNode(id));
        cluster.Controller.CreateTopic(TestCluster.Topic, partitions: 2, TestCluster.Ids);
        cluster.Controller.Elect(Second, 1);
        foreach (var partition in new[] { First, Second })
        {
            await cluster.WhenAsync(
                "broker 1 leads", () => cluster.Nodes[1].Find(partition)?.Leadership.IsLeader is true);
        }

        if (!isFollowerInSync)
        {
            foreach (var partition in new[] { First, Second })
            {
                cluster.Controller.Elect(partition, 1, unclean: true);
                await cluster.WhenAsync(
                    "broker 1 leads alone",
                    () => cluster.Nodes[1].Find(partition)!.Leadership.Epoch
                        == cluster.Controller.Find(partition).LeaderEpoch);
            }
        }

        return new Leader(cluster, isFollowerInSync);
    }

    private sealed class Leader(TestCluster cluster, bool isFollowerInSync) : IAsyncDisposable
    {
        private readonly TestNode _node = cluster.Nodes[1];
        private RequestDispatcher? _lingeringDispatcher;
        private ClientConnection? _connection;

        public (int Id, int Epoch) Session { get; set; }

        /// <summary>If set, fetches send this broker epoch instead of the follower's registered one.</summary>
        public long? ClaimedEpoch { get; set; }

        public TestCluster Cluster => cluster;

        public bool IsFollowerInSync => isFollowerInSync;

        public bool IsLimitExceeded => _node.Host.LeaderThrottle.Quota.IsExceeded;

        public Guid TopicId => Replica(First).Id.TopicId;

        public Replica Replica(TopicPartition partition) => _node.Find(partition)!;

        public async Task<AppendOutcome> AppendAsync(TopicPartition partition, int valueBytes = 10)
        {
            var outcome = await _node.AppendAsync(partition, Batches.Plain(valueBytes: valueBytes), acks: 0);
            // The replica responds first, and then marks the partition in the followers' sessions.
            var barrier = new ReplicaActor.Barrier(new(TaskCreationOptions.RunContinuationsAsynchronously));
            Replica(partition).Actor.Tell(barrier, Akka.Actor.ActorRefs.NoSender);
            await barrier.Reply.Task;
            return outcome;
        }

        /// <summary>Sets the minimum interval between small responses.</summary>
        public void SetLingerTime(TimeSpan pause, TimeProvider clock) =>
            _lingeringDispatcher = new(
                [
                    new FetchHandler(
                        _node.Context, new FetchSessions(slots: 1, TimeSpan.FromHours(1), pause, clock, new Random(1))),
                ],
                AllowAllAuthorizer.Instance);

        /// <summary>Wakes the waiting fetch, as another request on its connection would.</summary>
        public void WakeUp() => _connection!.WakeUp();

        public Task LimitAsync(TopicPartition partition, int bytesPerSecond)
        {
            cluster.Controller.Configure(
                TestCluster.Topic, "leader.replication.throttled.replicas", $"{partition.Partition}:1");
            cluster.Controller.ConfigureBroker(1, "leader.replication.throttled.rate", $"{bytesPerSecond}");
            return cluster.WhenAsync(
                "the limit is known", () => _node.Host.LeaderThrottle.Quota.BytesPerSecond == bytesPerSecond);
        }

        public Task<FetchResponse> FetchAsync(params FetchRequest.FetchPartition[] named) =>
            FetchAsync(1 << 20, 0, null, named);

        public Task<FetchResponse> FetchAsync(int maxBytes, params FetchRequest.FetchPartition[] named) =>
            FetchAsync(maxBytes, 0, null, named);

        public Task<FetchResponse> FetchAsync(int maxWaitMs) => FetchAsync(1 << 20, maxWaitMs, null);

        public Task<FetchResponse> FetchAsync(FetchRequest.FetchPartition named, int maxWaitMs) =>
            FetchAsync(1 << 20, maxWaitMs, null, named);

        public Task<FetchResponse> FetchAsync(FetchRequest.ForgottenTopic forgotten) =>
            FetchAsync(1 << 20, 0, forgotten);

        public ValueTask DisposeAsync() => cluster.DisposeAsync();

        private async Task<FetchResponse> FetchAsync(
            int maxBytes,
            int maxWaitMs,
            FetchRequest.ForgottenTopic? forgotten,
            params FetchRequest.FetchPartition[] named)
        {
            foreach (var partition in named)
            {
                partition.CurrentLeaderEpoch = Replica(new TopicPartition(TestCluster.Topic, partition.Partition))
                    .Leadership.Epoch;
                partition.LastFetchedEpoch = partition.FetchOffset > 0 ? partition.CurrentLeaderEpoch : -1;
            }

            List<FetchRequest.ForgottenTopic> forgottenTopics = forgotten is null ? [] : [forgotten];
            var request = new FetchRequest
            {
                ReplicaState = new()
                {
                    ReplicaId = Follower,
                    ReplicaEpoch = ClaimedEpoch ?? _node.Metadata.Current.Brokers[Follower].Epoch,
                },
                MinBytes = 1,
                MaxBytes = maxBytes,
                MaxWaitMs = maxWaitMs,
                SessionId = Session.Id,
                SessionEpoch = Session.Epoch,
                ForgottenTopicsData = forgottenTopics,
                Topics = named.Length == 0 ? [] : [new() { TopicId = TopicId, Partitions = [.. named] }],
            };
            var context = TestNode.CreateRequestContext(ApiKey.Fetch);
            _connection = context.Connection;
            var response = (FetchResponse)(_lingeringDispatcher is null
                ? await _node.RequestAsync(context, request)
                : await _lingeringDispatcher.DispatchAsync(context, request))!;
            Session = (response.SessionId, Session.Epoch + 1);
            return response;
        }
    }
}

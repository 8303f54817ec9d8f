using Akka.Actor;
using Milena.Broker.Groups;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;
using Milena.Security;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests the errors that members get while their coordinator is loading or cannot write. The exact code matters,
/// because the Java consumer throws unexpected errors from poll().
/// </summary>
public sealed class BusyCoordinatorTests : IAsyncLifetime
{
    private static readonly TopicPartition Offsets = new(TopicNames.ConsumerOffsets, 0);

    private readonly ActorSystem _system = ActorSystem.Create("groups");
    private readonly CoordinatorDirectory _directory = new();
    private readonly ManualResetEventSlim _mayLoad = new();
    private IActorRef _actor = ActorRefs.Nobody;

    [Fact]
    public async Task While_the_coordinator_loads_SyncGroup_requests_a_rejoin_and_heartbeats_succeed()
    {
        await using var cluster = TestCluster.Start();
        var dispatcher = await StartCoordinatorAsync(cluster, () =>
        {
            _mayLoad.Wait();
            return NewCoordinator();
        });
        try
        {
            var synced = await RequestAsync<SyncGroupResponse>(
                dispatcher,
                ApiKey.SyncGroup,
                5,
                new SyncGroupRequest
                {
                    GroupId = "g",
                    MemberId = "m",
                    GenerationId = 1,
                    ProtocolType = "consumer",
                    ProtocolName = "range",
                });
            Assert.Equal(ErrorCode.RebalanceInProgress, synced.ErrorCode);
            var beat = await RequestAsync<HeartbeatResponse>(
                dispatcher,
                ApiKey.Heartbeat,
                4,
                new HeartbeatRequest { GroupId = "g", MemberId = "m", GenerationId = 1 });
            Assert.Equal(ErrorCode.None, beat.ErrorCode);
        }
        finally
        {
            _mayLoad.Set();
        }
    }

    [Fact]
    public async Task An_offset_fetch_queued_behind_a_failed_commit_gets_a_retriable_error()
    {
        await using var cluster = TestCluster.Start();
        var dispatcher = await StartCoordinatorAsync(cluster, NewCoordinator);
        await WhenLoadedAsync();
        cluster.Network.Isolate(1, [2, 3]);
        var committed = RequestAsync<OffsetCommitResponse>(dispatcher, ApiKey.OffsetCommit, 9, new OffsetCommitRequest
        {
            GroupId = "g",
            Topics =
            [
                new() { Name = TestCluster.Topic, Partitions = [new() { PartitionIndex = 0, CommittedOffset = 1 }] },
            ],
        });
        var fetched =
            RequestAsync<OffsetFetchResponse>(
                dispatcher, ApiKey.OffsetFetch, 9, new OffsetFetchRequest { Groups = [new() { GroupId = "g" }] });
        await cluster.WhenAsync("the commit is in the log", () => cluster.Nodes[1].Find(Offsets)!.Log.LogEndOffset > 0);
        cluster.Controller.Fence(2);
        cluster.Controller.Fence(3);
        Assert.Equal(
            ErrorCode.CoordinatorNotAvailable, (await committed).Topics.Single().Partitions.Single().ErrorCode);
        Assert.Equal(ErrorCode.NotCoordinator, (await fetched).Groups.Single().ErrorCode);
    }

    /// <remarks>
    /// The producer uses the same epoch for all its transactions. If late offsets were accepted, no marker would
    /// complete them, and consumers that fetch stable offsets would wait forever.
    /// </remarks>
    [Fact]
    public async Task Offsets_that_come_after_the_end_of_their_transaction_are_refused()
    {
        await using var cluster = TestCluster.Start();
        await StartCoordinatorAsync(cluster, NewCoordinator);
        await WhenLoadedAsync();
        var producer = new TransactionalProducer(7, 0);
        var first = Entry();
        Assert.Equal(ErrorCode.None, await CommitAsync(first));
        var ending = _directory.RequestAsync(
            Offsets,
            new WriteTxnMarkersRequest
            {
                Markers =
                [
                    new() { ProducerId = producer.Id, ProducerEpoch = producer.Epoch, TransactionResult = true },
                ],
            },
            1,
            "",
            "");
        // The late commit is rejected both while the marker is being written and afterwards.
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await CommitAsync(first));
        Assert.Equal(ErrorCode.None, (await ending).Error);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await CommitAsync(first));
        Assert.Equal(ErrorCode.None, await CommitAsync(Entry()));

        long Entry() => cluster.Nodes[1].Find(Offsets)!.Log.TransactionOf(producer.Id, producer.Epoch).Entry;

        async Task<ErrorCode> CommitAsync(long entry)
        {
            var request = new OffsetCommitRequest
            {
                GroupId = "g",
                GenerationIdOrMemberEpoch = -1,
                Topics =
                [
                    new()
                    {
                        Name = TestCluster.Topic,
                        Partitions = [new() { PartitionIndex = 0, CommittedOffset = 1 }],
                    },
                ],
            };
            var result = await _directory.RequestAsync(
                Offsets,
                new CoordinatorRequest(request, 3, "", "", ReplyTo: null!) { Producer = producer, Entry = entry });
            return result.Response is OffsetCommitResponse committed
                ? committed.Topics.Single().Partitions.Single().ErrorCode
                : result.Error;
        }
    }

    [Fact]
    public async Task Waiting_commits_share_batches_and_keep_their_order_with_other_records()
    {
        await using var cluster = TestCluster.Start();
        await StartCoordinatorAsync(cluster, NewCoordinator);
        await WhenLoadedAsync();
        _actor.Tell(new CoordinatorActor.Apply((_, _, _) => _mayLoad.Wait()));
        var responses = Enumerable.Range(0, 200).Select(CommitAsync).ToList();
        responses.Add(_directory.RequestAsync(Offsets, new DeleteGroupsRequest { GroupsNames = ["g199"] }, 2, "", ""));
        responses.Add(CommitAsync(199));
        _mayLoad.Set();

        Assert.All(await Task.WhenAll(responses).InTime(), result => Assert.Equal(ErrorCode.None, result.Error));
        var log = cluster.Nodes[1].Find(Offsets)!.Log;
        Assert.Equal(log.LogEndOffset, log.HighWatermark);
        var counts = Storage.LogFixture.Headers(Storage.LogFixture.ReadAll(log))
            .ConvertAll(header => header.RecordCount);
        // The segments are so small that the first 200 commits need several batches. The deletion and the last commit
        // follow.
        Assert.InRange(counts.Count, 4, 20);
        Assert.Equal((200, 1), (counts[..^2].Sum(), counts[^1]));

        Task<CoordinatorResult> CommitAsync(int group)
        {
            var request = new OffsetCommitRequest
            {
                GroupId = $"g{group}",
                Topics = [new() { Name = "t", Partitions = [new()] }],
            };
            return _directory.RequestAsync(Offsets, request, 8, "", "");
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _system.Terminate();

    private static GroupCoordinator NewCoordinator() => new(new GroupSettings(), Guid.NewGuid);

    private static async Task<TResponse> RequestAsync<TResponse>(
        RequestDispatcher dispatcher, ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage =>
        (TResponse)(await dispatcher.DispatchAsync(TestNode.CreateRequestContext(key, version), request)
            .AsTask()
            .InTime())!;

    private Task WhenLoadedAsync() => Wait.WhenAsync(
        _directory.NextChange,
        async () =>
            (await _directory.RequestAsync(Offsets, new ListGroupsRequest(), 5, "", "")).Error == ErrorCode.None);

    /// <summary>Runs the only group coordinator, on broker 1.</summary>
    private async Task<RequestDispatcher> StartCoordinatorAsync(TestCluster cluster, Func<ICoordinator> create)
    {
        cluster.Controller.CreateTopic(Offsets.Topic, 1, TestCluster.Ids);
        var node = cluster.Nodes[1];
        await cluster.WhenAsync(
            "broker 1 leads the offsets topic", () => node.Find(Offsets)?.Leadership.IsLeader is true);
        var replica = node.Find(Offsets)!;
        var kind = new CoordinatorActor.Kind(
            Offsets.Topic, create, CompressionCodec.None, node.Host.Contact, TimeProvider.System);
        _actor = _system.ActorOf(CoordinatorActor.Props(kind, replica, replica.Leadership.Epoch, _directory));
        await Wait.WhenAsync(_directory.NextChange, () => _directory.All.Count > 0);
        var routing = new GroupRouting(node.Context, _directory);
        return new RequestDispatcher(
            [
                .. MembershipHandlers.All(routing),
                new OffsetCommitHandler(node.Context, routing),
                new OffsetFetchHandler(node.Context, routing),
            ],
            AllowAllAuthorizer.Instance);
    }
}

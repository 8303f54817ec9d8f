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
/// Runs group coordinators on the brokers of a test cluster. The offsets topic has one partition, so that partition's
/// leader coordinates every group.
/// </summary>
internal sealed class TestGroups : IAsyncDisposable
{
    public static readonly TopicPartition Offsets = new(TopicNames.ConsumerOffsets, 0);

    private readonly ActorSystem _system = ActorSystem.Create("groups");
    private readonly Dictionary<int, RequestDispatcher> _dispatchers = [];
    private readonly List<CoordinatorDirectory> _directories = [];
    private readonly TestCluster _cluster;

    public TestGroups(TestCluster cluster)
    {
        _cluster = cluster;
        cluster.Controller.CreateTopic(Offsets.Topic, 1, TestCluster.Ids);
        foreach (var (id, node) in cluster.Nodes)
        {
            var coordinators = new CoordinatorDirectory();
            _directories.Add(coordinators);
            var routing = new GroupRouting(node.Context, coordinators);
            var context = node.Context with { TryCatchUpAsync = () => Task.FromResult(CanCatchUp) };
            _dispatchers[id] = new RequestDispatcher(
            [
                new OffsetCommitHandler(context, routing),
                new OffsetFetchHandler(node.Context, routing),
                new OffsetDeleteHandler(node.Context, routing),
                new DeleteGroupsHandler(routing),
                new ListGroupsHandler(routing),
            ],
            AllowAllAuthorizer.Instance);
            var kind = new CoordinatorActor.Kind(
                Offsets.Topic,
                () => new GroupCoordinator(new GroupSettings(), Guid.NewGuid),
                CompressionCodec.None,
                node.Host.Contact,
                TimeProvider.System);
            _system.ActorOf(CoordinatorManager.Props(kind, node.Host.Directory, coordinators));
        }
    }

    /// <summary>Whether the brokers can verify their metadata for a commit.</summary>
    public bool CanCatchUp { get; set; } = true;

    /// <summary>Sends a request once to the leader of the offsets topic.</summary>
    public async Task<TResponse> SendAsync<TResponse>(ApiKey key, IRequestMessage request, short version)
        where TResponse : class, IResponseMessage
    {
        var dispatcher = _dispatchers[_cluster.Controller.Find(Offsets).Leader];
        return (TResponse)(await dispatcher.DispatchAsync(TestNode.CreateRequestContext(key, version), request))!;
    }

    /// <summary>Commits an offset, and asserts that the commit succeeds.</summary>
    public async Task CommitAsync(string group, string topic, int partition, long offset)
    {
        var request = new OffsetCommitRequest
        {
            GroupId = group,
            Topics =
            [
                new() { Name = topic, Partitions = [new() { PartitionIndex = partition, CommittedOffset = offset }] },
            ],
        };
        await RequestAsync<OffsetCommitResponse>(
            ApiKey.OffsetCommit,
            request,
            version: 9,
            response => response.Topics.Single().Partitions.Single().ErrorCode);
    }

    /// <summary>What a group has committed for a partition, -1 for nothing.</summary>
    public async Task<long> FetchAsync(string group, string topic, int partition)
    {
        var request = new OffsetFetchRequest
        {
            Groups = [new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [partition] }] }]
        };
        var response =
            await RequestAsync<OffsetFetchResponse>(
                ApiKey.OffsetFetch, request, version: 9, response => response.Groups.Single().ErrorCode);
        return response.Groups.Single().Topics.Single().Partitions.Single().CommittedOffset;
    }

    /// <summary>
    /// Sends a request to the leader of the offsets topic, and retries until its coordinator is ready.
    /// </summary>
    public async Task<TResponse> RequestAsync<TResponse>(
        ApiKey key, IRequestMessage request, short version, Func<TResponse, ErrorCode> errorOf)
        where TResponse : class, IResponseMessage
    {
        TResponse? response = null;
        await Wait.WhenAsync(NextChange, async () =>
        {
            response = await SendAsync<TResponse>(key, request, version);
            return errorOf(response) is not (ErrorCode.NotCoordinator or ErrorCode.CoordinatorLoadInProgress
                or ErrorCode.CoordinatorNotAvailable);
        }, () => $"{errorOf(response!)}", $"{request.GetType().Name} is answered");
        Assert.Equal(ErrorCode.None, errorOf(response!));
        return response!;
    }

    public async ValueTask DisposeAsync() => await _system.Terminate();

    private Task NextChange() =>
        Task.WhenAny([_cluster.NextChange(), .. _directories.Select(directory => directory.NextChange())]);
}

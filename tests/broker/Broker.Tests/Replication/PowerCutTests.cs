using Akka.Actor;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests power losses, which discard some unflushed data, while cleaners and coordinators compact or prune logs.
/// </summary>
/// <remarks>The seed determines the steps, but not the thread interleaving.</remarks>
[Trait("Set", "Full")]
public sealed class PowerCutTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);
    private static readonly TopicPartition Offsets = new(TopicNames.ConsumerOffsets, 0);
    private static readonly TopicPartition ShareStates = new(TopicNames.ShareGroupState, 0);

    public static TheoryData<int> Seeds() => [.. TestProfile.Seeds(4, 100)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Compacted_replicas_keep_acknowledged_state_across_single_broker_power_losses(int seed)
    {
        await using var cluster = CompactedReplicaTests.Start(seed);
        var random = new Random(seed);
        var state = new SortedDictionary<string, string>(StringComparer.Ordinal);
        async Task WriteAsync()
        {
            for (var left = random.Next(60); left > 0; left--)
            {
                var key = $"key {random.Next(30)}";
                var value = random.Next(3) == 0 ? null : $"value {random.Next()}";
                await cluster.AppendAsync(Orders, CompactedReplicaTests.Batch(key, value));
                state.Remove(key);
                if (value is not null)
                {
                    state.Add(key, value);
                }
            }
        }

        for (var cut = 0; cut < 5; cut++)
        {
            await WriteAsync();
            var broker = TestCluster.Ids[random.Next(TestCluster.Ids.Length)];
            await CompactedReplicaTests.StopAsync(cluster, broker, losesPower: true);
            await WriteAsync();
            cluster.StartNode(broker);
            await cluster.WaitUntilInSyncAsync(Orders);
            Assert.All(
                cluster.Nodes.Values,
                node => Assert.Equal(state, CompactedReplicaTests.StateOf(node.Find(Orders)!.Log)));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Flushed_group_offsets_survive_a_power_loss_of_the_only_replica(int seed)
    {
        const int partitions = 20;
        await using var cluster = CompactedReplicaTests.Start(seed);
        cluster.Controller.CreateTopic(Offsets.Topic, 1, [1]);
        var random = new Random(seed);
        var offset = 0L;
        for (var cut = 0; cut < 5; cut++)
        {
            await using (var groups = new Coordinator(
                cluster.Nodes[1], Offsets, () => new GroupCoordinator(new GroupSettings(), Guid.NewGuid)))
            {
                var fetch = new OffsetFetchRequest { Groups = [new() { GroupId = "billing", Topics = null }] };
                var fetched = await groups.RequestAsync<OffsetFetchResponse>(fetch, version: 9);
                Assert.Equal(
                    cut == 0 ? 0 : partitions, fetched.Groups.Single().Topics.Sum(topic => topic.Partitions.Count));
                var commits = partitions + random.Next(200);
                for (var commit = 0; commit < commits; commit++)
                {
                    var request = new OffsetCommitRequest
                    {
                        GroupId = "billing",
                        Topics = [new() { Name = Orders.Topic }],
                    };
                    request.Topics[0].Partitions.Add(
                        new() { PartitionIndex = commit % partitions, CommittedOffset = ++offset });
                    await groups.RequestAsync<OffsetCommitResponse>(request, version: 9);
                    if (offset == partitions)
                    {
                        cluster.Nodes[1].Find(Offsets)!.Log.Flush();
                    }
                }
            }

            await CompactedReplicaTests.StopAsync(cluster, 1, losesPower: true);
            cluster.StartNode(1);
        }
    }

    /// <summary>Uses a large segment, as in production, so that no segment roll flushes the log.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Share_group_state_survives_a_cluster_wide_power_loss_after_pruning(
        int seed)
    {
        await using var cluster = TestCluster.Start(seed: seed, settings: ("log.segment.bytes", "10000000"));
        cluster.Controller.CreateTopic(ShareStates.Topic, 1, TestCluster.Ids);
        var topicId = Guid.NewGuid();
        var start = 0L;
        await using (var shares = StartShareCoordinator(cluster.Nodes[1]))
        {
            var initialize = new InitializeShareGroupStateRequest
            {
                GroupId = "jobs",
                Topics = [new() { TopicId = topicId, Partitions = [new()] }],
            };
            await shares.RequestAsync<InitializeShareGroupStateResponse>(initialize, version: 0);
            // Write enough records to trigger pruning.
            while (start <= 1010)
            {
                var write = new WriteShareGroupStateRequest
                {
                    GroupId = "jobs",
                    Topics = [new() { TopicId = topicId, Partitions = [new() { StartOffset = ++start }] }],
                };
                await shares.RequestAsync<WriteShareGroupStateResponse>(write, version: 0);
            }

            await cluster.WhenAsync(
                "all logs are shortened",
                () => cluster.Nodes.Values.All(node => node.Find(ShareStates)!.Log.PersistedStartOffset > 0));
        }

        foreach (var id in TestCluster.Ids)
        {
            await cluster.CrashAsync(id, losesPower: true);
        }

        // The seed selects the next leader.
        var last = TestCluster.Ids[seed % TestCluster.Ids.Length];
        foreach (var id in TestCluster.Ids.OrderBy(id => id == last))
        {
            cluster.Controller.Fence(id);
        }

        foreach (var id in TestCluster.Ids)
        {
            cluster.StartNode(id);
        }

        await cluster.WaitUntilInSyncAsync(ShareStates);
        await using var restarted = StartShareCoordinator(cluster.LeaderOf(ShareStates)!);
        var read = new ReadShareGroupStateSummaryRequest
        {
            GroupId = "jobs",
            Topics = [new() { TopicId = topicId, Partitions = [new()] }],
        };
        var summary = await restarted.RequestAsync<ReadShareGroupStateSummaryResponse>(read, version: 0);
        Assert.InRange(summary.Results[0].Partitions[0].StartOffset, 1000, start);
    }

    [Fact]
    public async Task The_first_start_offset_and_a_reset_of_a_share_group_are_flushed_before_the_response()
    {
        await using var cluster = TestCluster.Start(seed: 1, settings: ("log.segment.bytes", "10000000"));
        cluster.Controller.CreateTopic(ShareStates.Topic, 1, [1]);
        var topicId = Guid.NewGuid();
        await using var shares = StartShareCoordinator(cluster.Nodes[1]);
        var initialize = new InitializeShareGroupStateRequest
        {
            GroupId = "jobs",
            Topics = [new() { TopicId = topicId, Partitions = [new() { StartOffset = -1 }] }],
        };
        await shares.RequestAsync<InitializeShareGroupStateResponse>(initialize, version: 0);
        var write = new WriteShareGroupStateRequest
        {
            GroupId = "jobs",
            Topics = [new() { TopicId = topicId, Partitions = [new() { StartOffset = 7 }] }],
        };

        await shares.RequestAsync<WriteShareGroupStateResponse>(write, version: 0);

        var log = cluster.Nodes[1].Find(ShareStates)!.Log;
        Assert.Equal(2, log.LogEndOffset);
        Assert.Equal(2, log.FlushedOffset);

        initialize.Topics[0].Partitions = [new() { StateEpoch = 1, StartOffset = 3 }];
        await shares.RequestAsync<InitializeShareGroupStateResponse>(initialize, version: 0);
        Assert.InRange(log.FlushedOffset, 3, log.LogEndOffset);
    }

    private static Coordinator StartShareCoordinator(TestNode node) => new(
        node,
        ShareStates,
        () => new ShareCoordinator(new ShareSettings { PruneInterval = TimeSpan.FromMilliseconds(20) }),
        new ShareLogCalls(node.Host, node.Metadata));

    /// <summary>The coordinator of one partition on one broker, run as a node runs it.</summary>
    private sealed class Coordinator : IAsyncDisposable
    {
        private readonly ActorSystem _system = ActorSystem.Create("coordinator");
        private readonly CoordinatorDirectory _directory = new();
        private readonly TopicPartition _partition;

        public Coordinator(
            TestNode node, TopicPartition partition, Func<ICoordinator> create, ICoordinatorCalls? calls = null)
        {
            _partition = partition;
            var kind = new CoordinatorActor.Kind(
                partition.Topic, create, CompressionCodec.None, node.Host.Contact, TimeProvider.System)
            {
                Calls = calls,
            };
            _system.ActorOf(CoordinatorManager.Props(kind, node.Host.Directory, _directory));
        }

        public async Task<TResponse> RequestAsync<TResponse>(IRequestMessage request, short version)
            where TResponse : class, IResponseMessage
        {
            TResponse? response = null;
            await Wait.WhenAsync(_directory.NextChange, async () =>
                (response = (await _directory.RequestAsync(_partition, request, version, "test", "memory")).Response
                    as TResponse) is not null);
            return response!;
        }

        public async ValueTask DisposeAsync() => await _system.Terminate();
    }
}

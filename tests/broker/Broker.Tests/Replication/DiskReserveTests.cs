using Akka.Actor;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests brokers whose free disk space is below <c>milena.disk.reserve.bytes</c>.</summary>
public sealed class DiskReserveTests
{
    private const int Reserve = 1 << 20;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task A_leader_low_on_space_rejects_produce_with_a_reason_and_hands_over_without_loss()
    {
        await using var cluster = await StartAsync();
        SetFreeSpace(cluster, 1, Reserve - 1);
        var rejected = await ProduceAsync(cluster.Nodes[1]);
        Assert.Equal(ErrorCode.KafkaStorageError, rejected.ErrorCode);
        Assert.Contains(TestNode.PathOf(1), rejected.ErrorMessage, StringComparison.Ordinal);
        Assert.Contains(DiskReserve.Setting, rejected.ErrorMessage, StringComparison.Ordinal);
        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        Assert.NotEqual(1, cluster.Controller.Find(Orders).Leader);
        // As a follower, broker 1 may use half of the reserve, so it stays in sync.
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    public async Task Fetches_and_coordinator_writes_work_when_all_disks_are_low_on_space()
    {
        await using var cluster = await StartAsync();
        Array.ForEach(TestCluster.Ids, id => SetFreeSpace(cluster, id, Reserve - 1));
        Assert.Equal(ErrorCode.KafkaStorageError, (await ProduceAsync(cluster.Nodes[1])).ErrorCode);
        // Wait for the handover to finish, because a record appended during it might be lost.
        await cluster.WhenAsync("another broker leads", () => cluster.Controller.Find(Orders).Leader != 1);
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal(ErrorCode.None, await AppendAsCoordinatorAsync(cluster.LeaderOf(Orders)!.Find(Orders)!));
        await cluster.WhenAsync(
            "a consumer gets both records",
            async () => await FetchAsync(cluster.Nodes[1]) is { ErrorCode: ErrorCode.None, HighWatermark: 2, Records.IsEmpty: false });

        // The shortage ends only when the free space is well above the reserve.
        Array.ForEach(TestCluster.Ids, id => SetFreeSpace(cluster, id, Reserve + (Reserve / 8)));
        Assert.All(cluster.Nodes.Values, node => Assert.Single(node.Host.DiskSpace.Shortages));
        Array.ForEach(TestCluster.Ids, id => SetFreeSpace(cluster, id, 2 * Reserve));
        Assert.All(cluster.Nodes.Values, node => Assert.Empty(node.Host.DiskSpace.Shortages));
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    public async Task A_follower_leaves_the_ISR_before_its_disk_is_full_and_rejoins_when_space_is_freed()
    {
        await using var cluster = await StartAsync();
        SetFreeSpace(cluster, 3, (Reserve / 2) - 1);
        var end = cluster.Nodes[3].Find(Orders)!.Log.LogEndOffset;
        Assert.Equal(3, cluster.Controller.Find(Orders).Isr.Length);
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.Equal([1, 2], cluster.Controller.Find(Orders).Isr.Order());
        Assert.Equal(end, cluster.Nodes[3].Find(Orders)!.Log.LogEndOffset);
        SetFreeSpace(cluster, 3, 2 * Reserve);
        await cluster.WaitUntilInSyncAsync(Orders);
    }

    [Fact]
    public async Task A_new_topic_gets_no_logs_from_the_last_half_of_the_reserve_until_space_is_freed()
    {
        await using var cluster = await StartAsync();
        var node = cluster.Nodes[1];
        var added = new TopicPartition("added", 0);
        SetFreeSpace(cluster, 1, Reserve / 2);

        cluster.Controller.CreateTopic(added.Topic, partitions: 1, replicas: [1]);
        await Wait.UntilAsync(() => node.Host.ShortageWarnings.HasReported);
        Assert.DoesNotContain(node.Host.Logs.All, log => log.TopicPartition == added);

        SetFreeSpace(cluster, 1, 2 * Reserve);
        Assert.Equal(0, (await cluster.AppendAsync(added, Batches.Plain())).BaseOffset);
    }

    /// <summary>Quickly writes more than the free space, without triggering a measurement from the test.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Set", "Full")]
    public async Task A_fast_producer_cannot_fill_a_disk_between_periodic_space_checks(int broker)
    {
        await using var cluster = await StartAsync();
        cluster.Controller.Configure(Orders.Topic, "segment.bytes", $"{64 * Reserve}");
        await cluster.WhenAsync(
            "large batches fit",
            () => cluster.Nodes.Values.All(node => node.Find(Orders)!.Log.Settings.SegmentBytes > Reserve));
        SetFreeSpace(cluster, broker, 2 * Reserve);
        for (var batch = 0; batch < 16; batch++)
        {
            await cluster.AppendAsync(Orders, Batches.Plain(valueBytes: Reserve / 5));
        }

        Assert.Empty(cluster.Nodes[broker].Host.LogDirectories.Failures);
        Assert.InRange(cluster.DiskOf(broker).Space(TestNode.PathOf(1)).UsableBytes, Reserve / 4, Reserve);
    }

    /// <summary>Broker 1 also leads the last partition, so it keeps receiving fetches from broker 3.</summary>
    [Fact]
    [Trait("Set", "Full")]
    public async Task A_follower_without_space_leaves_the_ISR_even_if_its_broker_fetches_other_partitions()
    {
        await using var cluster = await StartAsync(partitions: 4);
        SetFreeSpace(cluster, 3, (Reserve / 2) - 1);
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.Equal([1, 2], cluster.Controller.Find(Orders).Isr.Order());
    }

    private static async Task<TestCluster> StartAsync(int partitions = 1)
    {
        var cluster = TestCluster.Start(partitions, settings: [(DiskReserve.Setting, $"{Reserve}")]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    private static void SetFreeSpace(TestCluster cluster, int broker, long free)
    {
        var disk = cluster.DiskOf(broker);
        disk.CapacityBytes = disk.UsedBytes + free;
        cluster.Nodes[broker].Host.DiskSpace.Measure();
    }

    private static async Task<ErrorCode> AppendAsCoordinatorAsync(Replica leader)
    {
        var completion = new AppendCompletion();
        leader.Actor.Tell(
            new ReplicaActor.Append(Batches.Plain(), 1, completion, Origin: AppendOrigin.Coordinator),
            ActorRefs.NoSender);
        return (await completion.Task).Error;
    }

    private static async Task<FetchResponse.PartitionData> FetchAsync(TestNode node)
    {
        var request = new FetchRequest
        {
            ReplicaState = new() { ReplicaId = -1 },
            MaxBytes = 1 << 20,
            SessionEpoch = -1,
            Topics =
            [
                new()
                {
                    TopicId = GetTopicId(node),
                    Partitions =
                    [
                        new() { CurrentLeaderEpoch = -1, LastFetchedEpoch = -1, PartitionMaxBytes = 1 << 20 },
                    ],
                }
            ],
        };
        return ((FetchResponse)await node.RequestAsync(ApiKey.Fetch, request)).Responses[0].Partitions[0];
    }

    private static Guid GetTopicId(TestNode node) => node.Metadata.Current.FindTopic(Orders.Topic)!.Id;

    private static async Task<ProduceResponse.PartitionProduceResponse> ProduceAsync(TestNode node)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 10_000,
            TopicData =
            [
                new()
                {
                    TopicId = GetTopicId(node),
                    PartitionData = [new() { Index = 0, Records = new Records(Batches.Plain()) }],
                },
            ],
        };
        return ((ProduceResponse)await node.RequestAsync(ApiKey.Produce, request)).Responses[0].PartitionResponses[0];
    }
}

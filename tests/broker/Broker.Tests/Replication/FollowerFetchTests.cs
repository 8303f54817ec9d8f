using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Handlers;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests what a leader returns to followers, to consumers, and to clients that pose as followers.</summary>
/// <remarks>Replica id -1 is a consumer, and -2 is a debugging consumer.</remarks>
public sealed class FollowerFetchTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Fact]
    public async Task Only_a_replica_with_the_registered_broker_epoch_can_fetch_uncommitted_records()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        var epoch = node.Metadata.Current.Brokers[2].Epoch;
        Assert.Equal((ErrorCode.None, 2), await FetchAsync(node, replicaId: 2, epoch, fetchOffset: 0));
        Assert.Equal((ErrorCode.None, 1), await FetchAsync(node, replicaId: -1, -1, fetchOffset: 0));
        Assert.Equal((ErrorCode.None, 1), await FetchAsync(node, replicaId: -2, -1, fetchOffset: 0));
        Assert.Equal(
            (ErrorCode.NotLeaderOrFollower, 0), await FetchAsync(node, replicaId: 2, epoch - 1, fetchOffset: 0));
        Assert.Equal((ErrorCode.NotLeaderOrFollower, 0), await FetchAsync(node, replicaId: 2, -1, fetchOffset: 0));
        Assert.Equal((ErrorCode.UnknownLeaderEpoch, 0), await FetchAsync(node, replicaId: 7, epoch, fetchOffset: 0));
        Assert.Equal(
            (ErrorCode.FencedLeaderEpoch, 0),
            await FetchAsync(node, replicaId: 2, epoch, fetchOffset: 0, leaderEpoch: 0));
        Assert.Equal(
            (ErrorCode.UnknownLeaderEpoch, 0),
            await FetchAsync(node, replicaId: 2, epoch, fetchOffset: 0, leaderEpoch: 9));
    }

    [Fact]
    public async Task A_diverged_follower_gets_the_diverging_epoch_and_does_not_advance_the_high_watermark()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        await FetchPartitionAsync(
            node, 3, node.Metadata.Current.Brokers[3].Epoch, fetchOffset: 2, leaderEpoch: 1, lastEpoch: 1);
        var data = (await FetchPartitionAsync(
            node,
            2,
            node.Metadata.Current.Brokers[2].Epoch,
            fetchOffset: 2,
            leaderEpoch: 1,
            lastEpoch: 0)).Responses[0].Partitions[0];
        Assert.Equal((0, 1), (data.DivergingEpoch.Epoch, data.DivergingEpoch.EndOffset));
        var end = await node.BarrierAsync(Orders);
        Assert.Equal((2, 1), (end, node.Find(Orders)!.HighWatermark));
    }

    [Fact]
    public async Task A_follower_gets_the_purged_offset_also_in_the_old_place_until_it_is_upgraded()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        node.Find(Orders)!.Log.Compaction.Purged.Raise(1);
        Assert.Equal((1, 1), await FetchPurgedOffsetsAsync());

        cluster.Controller.FinishUpgrade();
        await node.Metadata.WhenAppliedAsync(cluster.Controller.Image.Offset).InTime();

        Assert.Equal((1, -1), await FetchPurgedOffsetsAsync());

        async Task<(long InOwnField, long InSnapshotId)> FetchPurgedOffsetsAsync()
        {
            var epoch = node.Metadata.Current.Brokers[2].Epoch;
            using var response =
                await FetchPartitionAsync(node, 2, epoch, fetchOffset: 2, leaderEpoch: 1, lastEpoch: 1);
            var data = response.Responses[0].Partitions[0];
            return (data.PurgedOffset, data.SnapshotId.EndOffset);
        }
    }

    [Fact]
    public async Task Follower_fetches_at_the_log_end_advance_the_high_watermark()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        await FetchPartitionAsync(
            node, 2, node.Metadata.Current.Brokers[2].Epoch, fetchOffset: 2, leaderEpoch: 1, lastEpoch: 1);
        await FetchPartitionAsync(
            node, 3, node.Metadata.Current.Brokers[3].Epoch, fetchOffset: 2, leaderEpoch: 1, lastEpoch: 1);
        await cluster.WhenAsync("the leader has flushed and committed", () => node.Find(Orders)!.HighWatermark > 1);
        Assert.Equal(2, node.Find(Orders)!.HighWatermark);
    }

    [Fact]
    public async Task A_waiting_follower_is_woken_by_an_append_and_a_waiting_consumer_when_it_is_committed()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        var follower = FetchPartitionAsync(
            node, 2, node.Metadata.Current.Brokers[2].Epoch, fetchOffset: 2, leaderEpoch: 1, lastEpoch: 1,
            maxWaitMs: 60_000);
        var consumer = FetchPartitionAsync(node, -1, -1, fetchOffset: 1, leaderEpoch: 1, maxWaitMs: 60_000);
        await node.BarrierAsync(Orders);
        Assert.False(follower.IsCompleted);
        await node.AppendAsync(Orders, Batches.Plain(), acks: 0);
        Assert.False((await follower.InTime()).Responses[0].Partitions[0].Records.IsEmpty);
        Assert.False(consumer.IsCompleted);
        await FetchPartitionAsync(
            node, 2, node.Metadata.Current.Brokers[2].Epoch, fetchOffset: 3, leaderEpoch: 1, lastEpoch: 1);
        await FetchPartitionAsync(
            node, 3, node.Metadata.Current.Brokers[3].Epoch, fetchOffset: 3, leaderEpoch: 1, lastEpoch: 1);
        Assert.False((await consumer.InTime()).Responses[0].Partitions[0].Records.IsEmpty);
    }

    [Fact]
    public async Task A_waiting_fetch_completes_when_its_connection_is_woken()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        var context = TestNode.CreateRequestContext(ApiKey.Fetch, 18);
        context.Connection.WakeUp();
        var fetch = node.RequestAsync(context,
            CreateFetchRequest(
                node, 18, replicaId: -1, -1, fetchOffset: 1, leaderEpoch: 1, lastEpoch: -1, maxWaitMs: 60_000));
        await node.BarrierAsync(Orders);
        Assert.False(fetch.IsCompleted);
        context.Connection.WakeUp();
        Assert.True(((FetchResponse)await fetch).Responses[0].Partitions[0].Records.IsEmpty);
    }

    [Fact]
    public async Task A_fetch_does_not_wait_for_MinBytes_above_MaxBytes()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        var request = CreateFetchRequest(
            node, 18, replicaId: -1, -1, fetchOffset: 0, leaderEpoch: 1, lastEpoch: -1, maxWaitMs: 60_000);
        request.MinBytes = 1 << 20;
        request.MaxBytes = 10;
        Assert.False(
            ((FetchResponse)await node.RequestAsync(ApiKey.Fetch, request)).Responses[0].Partitions[0].Records.IsEmpty);
    }

    [Fact]
    public async Task A_new_leader_hides_the_latest_offset_from_consumers_until_it_has_committed_up_to_its_epoch_start()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        cluster.Controller.Elect(Orders, 1);
        await cluster.WhenAsync(
            "broker 1 leads in epoch 2", () => node.Find(Orders)!.Leadership is { IsLeader: true, Epoch: 2 });
        Assert.Equal((ErrorCode.OffsetNotAvailable, -1), await GetLatestOffsetAsync(node, -1));
        Assert.Equal((ErrorCode.None, 2), await GetLatestOffsetAsync(node, 2));
        cluster.Network.HealAll();
        await cluster.WaitUntilInSyncAsync(Orders);
        Assert.Equal((ErrorCode.None, 2), await GetLatestOffsetAsync(node, -1));
    }

    [Fact]
    public async Task Only_a_leader_with_recent_quorum_contact_returns_OffsetOutOfRange_to_consumers()
    {
        var clock = new FakeTimeProvider();
        await using var cluster = TestCluster.Start(clockOfFirst: clock);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        var leader = cluster.Nodes[1];
        Assert.Equal((ErrorCode.OffsetOutOfRange, false, -1), await FetchBeyondLogEndAsync(leader, -1));
        for (var i = 0; i < 12; i++)
        {
            leader.Host.Contact.Observe(hasLeaderContact: true);
            clock.Advance(TimeSpan.FromMilliseconds(100));
        }

        Assert.Equal((ErrorCode.OffsetOutOfRange, false, -1), await FetchBeyondLogEndAsync(leader, -1));
        clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal((ErrorCode.NotLeaderOrFollower, true, -1), await FetchBeyondLogEndAsync(leader, -1));
        // A follower still gets OffsetOutOfRange. That is safe, because it checks the leader epoch before truncating.
        Assert.Equal((ErrorCode.OffsetOutOfRange, false, -1), await FetchBeyondLogEndAsync(leader, 2));
        Assert.Equal((ErrorCode.None, 1), await FetchAsync(leader, -1, -1, fetchOffset: 0, leaderEpoch: 0));
        // A follower may lack committed records, so it redirects the consumer to the leader.
        Assert.Equal((ErrorCode.NotLeaderOrFollower, false, 1), await FetchBeyondLogEndAsync(cluster.Nodes[2], -1));
    }

    [Fact]
    public async Task An_ISR_below_the_minimum_fails_pending_and_new_appends_with_acks_all()
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(1, [2, 3]);
        var pendingAppend = cluster.Nodes[1].AppendAsync(Orders, Batches.Plain());
        Assert.Equal(2, await cluster.Nodes[1].BarrierAsync(Orders));
        cluster.Controller.Fence(2);
        cluster.Controller.Fence(3);
        Assert.Equal(ErrorCode.NotEnoughReplicasAfterAppend, (await pendingAppend.InTime()).Error);
        Assert.Equal(ErrorCode.NotEnoughReplicas, (await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain())).Error);
        Assert.Equal(1, cluster.Nodes[1].Find(Orders)!.HighWatermark);
        Assert.Equal(ErrorCode.None, (await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain(), acks: 0)).Error);
    }

    [Fact]
    public async Task Followers_fetch_over_TCP_with_negotiated_API_versions()
    {
        await using var cluster = await TestCluster.WithUncommittedAsync();
        var node = cluster.Nodes[1];
        var context = node.Context;
        RequestDispatcher? dispatcher = null;
        dispatcher = new RequestDispatcher(
            [
                new ApiVersionsHandler(context, () => dispatcher!.Served),
                new Broker.Fetching.FetchHandler(
                    context, new(1, TimeSpan.FromSeconds(1), TimeSpan.Zero, TimeProvider.System, new Random(1)))
            ],
            AllowAllAuthorizer.Instance);
        var listener = await KafkaListener.BindAsync(
            "PLAINTEXT",
            new IPEndPoint(IPAddress.Loopback, FreePorts.One()),
            dispatcher,
            new NetworkSettings(),
            new ConnectionQuota(TimeProvider.System),
            new ByteBudget(1 << 20),
            new DiskThreads("test", max: 2).RunAsync,
            TimeProvider.System,
            NullLoggerFactory.Instance);
        listener.Open();
        var endPoint = new BrokerEndPoint("PLAINTEXT", "127.0.0.1", listener.EndPoint.Port, 0);
        await using var connection = await new TcpLeaderConnector(2).ConnectAsync(1, endPoint, Wait.Timeout, default);
        Assert.Equal(18, connection.VersionOf(ApiKey.Fetch));
        Assert.Throws<InvalidDataException>(() => connection.VersionOf(ApiKey.ListOffsets));
        for (var i = 0; i < 2; i++)
        {
            var request = CreateFetchRequest(
                node, 18, 2, node.Metadata.Current.Brokers[2].Epoch, fetchOffset: 0, leaderEpoch: 1, lastEpoch: -1,
                maxWaitMs: 0);
            var response = await connection.RequestAsync<FetchResponse>(ApiKey.Fetch, request, Wait.Timeout, default);
            Assert.Equal(2, CountRecords(response.Responses[0].Partitions[0].Records.Memory.Span));
        }

        // Responses that arrive together keep their order and their bytes.
        var offsets = Enumerable.Range(0, 60).Select(index => index % 2 * 2).ToList();
        var requests = offsets.ConvertAll(
            offset => CreateFetchRequest(
                node, 18, 2, node.Metadata.Current.Brokers[2].Epoch, offset, leaderEpoch: 1, lastEpoch: -1,
                maxWaitMs: 0));
        var responses = await connection.RequestAllAsync<FetchResponse>(ApiKey.Fetch, requests, Wait.Timeout, default);
        Assert.Equal(
            offsets,
            responses.Select(response => 2 - CountRecords(response.Responses[0].Partitions[0].Records.Memory.Span)));

        await listener.DisposeAsync();
        await Assert.ThrowsAnyAsync<IOException>(() =>
            connection.RequestAsync<FetchResponse>(ApiKey.Fetch, new FetchRequest(), Wait.Timeout, default));
        await Assert.ThrowsAnyAsync<IOException>(
            () => new TcpLeaderConnector(2).ConnectAsync(1, endPoint, Wait.Timeout, default));
    }

    private static async Task<(ErrorCode Error, int Records)> FetchAsync(
        TestNode node, int replicaId, long brokerEpoch, long fetchOffset, int leaderEpoch = 1)
    {
        var response = await FetchPartitionAsync(node, replicaId, brokerEpoch, fetchOffset, leaderEpoch);
        var data = response.Responses[0].Partitions[0];
        using var records = data.Records;
        var bytes = new byte[records.Length];
        records.Source?.Read(0, bytes);
        return (data.ErrorCode, CountRecords(bytes));
    }

    /// <summary>Fetches from an offset far beyond the log end.</summary>
    /// <returns>The error, whether the broker closes the connection, and the leader id in the response.</returns>
    private static async Task<(ErrorCode Error, bool Closes, int Leader)> FetchBeyondLogEndAsync(
        TestNode node, int replicaId)
    {
        var context = TestNode.CreateRequestContext(ApiKey.Fetch, 18);
        var brokerEpoch = replicaId < 0 ? -1 : node.Metadata.Current.Brokers[replicaId].Epoch;
        var response = (FetchResponse)await node.RequestAsync(
            context,
            CreateFetchRequest(
                node, 18, replicaId, brokerEpoch, fetchOffset: 100, leaderEpoch: 0, lastEpoch: -1, maxWaitMs: 0));
        var data = response.Responses[0].Partitions[0];
        return (data.ErrorCode, context.CloseReason is not null, data.CurrentLeader.LeaderId);
    }

    private static async Task<FetchResponse> FetchPartitionAsync(
        TestNode node,
        int replicaId,
        long brokerEpoch,
        long fetchOffset,
        int leaderEpoch,
        int lastEpoch = -1,
        int maxWaitMs = 0)
    {
        // Use version 14 for debugging consumers and followers without a broker epoch; later versions carry that epoch.
        short version = replicaId == -2 || (replicaId >= 0 && brokerEpoch == -1) ? (short)14 : (short)18;
        return (FetchResponse)await node.RequestAsync(
            ApiKey.Fetch,
            CreateFetchRequest(node, version, replicaId, brokerEpoch, fetchOffset, leaderEpoch, lastEpoch, maxWaitMs),
            version);
    }

    private static FetchRequest CreateFetchRequest(
        TestNode node,
        short version,
        int replicaId,
        long brokerEpoch,
        long fetchOffset,
        int leaderEpoch,
        int lastEpoch,
        int maxWaitMs)
    {
        var request = new FetchRequest
        {
            ReplicaId = -1,
            ReplicaState = new(),
            MinBytes = 1,
            MaxWaitMs = maxWaitMs,
            Topics =
            [
                new()
                {
                    TopicId = node.Find(Orders)!.Id.TopicId,
                    Partitions =
                    [
                        new()
                        {
                            FetchOffset = fetchOffset,
                            CurrentLeaderEpoch = leaderEpoch,
                            LastFetchedEpoch = lastEpoch,
                            PartitionMaxBytes = 1 << 20
                        }
                    ],
                },
            ],
        };
        if (version >= 15)
        {
            request.ReplicaState = new() { ReplicaId = replicaId, ReplicaEpoch = brokerEpoch };
        }
        else
        {
            request.ReplicaId = replicaId;
        }

        return request;
    }

    private static async Task<(ErrorCode Error, long Offset)> GetLatestOffsetAsync(TestNode node, int replicaId)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = replicaId,
            Topics = [new() { Name = Orders.Topic, Partitions = [new() { Timestamp = -1 }] }]
        };
        var response =
            ((ListOffsetsResponse)await node.RequestAsync(ApiKey.ListOffsets, request)).Topics[0].Partitions[0];
        return (response.ErrorCode, response.Offset);
    }

    private static int CountRecords(ReadOnlySpan<byte> bytes)
    {
        var records = 0;
        for (; RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None
            && header.SizeInBytes <= bytes.Length; bytes = bytes[header.SizeInBytes..])
        {
            records += header.LastOffsetDelta + 1;
        }

        return records;
    }
}

using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Network;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;
using Milena.Wire;

namespace Milena.Broker.Tests.Network;

/// <summary>Clients in the node's own process.</summary>
public sealed class InProcessConnectionTests : IAsyncLifetime
{
    private readonly ParkingDispatcher _dispatcher = new();
    private readonly InProcessListener _listener;
    private IBrokerConnection _connection = null!;

    public InProcessConnectionTests() =>
        _listener = new InProcessListener(
            "TEST", "localhost", 9092, _dispatcher, new DiskThreads("test", max: 2).RunAsync, NullLogger.Instance);

    public async Task InitializeAsync()
    {
        _listener.Open();
        _connection = await ConnectAsync();
    }

    public async Task DisposeAsync()
    {
        await _connection.DisposeAsync();
        _listener.Dispose();
    }

    [Fact]
    public async Task A_request_that_must_not_overlap_waits_for_earlier_responses()
    {
        var heartbeat = RequestAsync<HeartbeatResponse>(ApiKey.Heartbeat, new HeartbeatRequest());
        var commit = RequestAsync<OffsetCommitResponse>(ApiKey.OffsetCommit, new OffsetCommitRequest());
        var second = RequestAsync<HeartbeatResponse>(ApiKey.Heartbeat, new HeartbeatRequest());
        Assert.Equal(1, _dispatcher.Count);
        _dispatcher.Respond(1, new HeartbeatResponse());
        await heartbeat;
        await _dispatcher.WaitForRequestsAsync(3);
        Assert.Equal(0, _dispatcher[2].PendingBefore);
        Assert.Equal(1, _dispatcher[3].PendingBefore);
        _dispatcher.Respond(3, new HeartbeatResponse());
        await second;
        _dispatcher.Respond(2, new OffsetCommitResponse());
        await commit;
    }

    [Theory]
    [InlineData(ApiKey.Fetch)]
    [InlineData(ApiKey.JoinGroup)]
    public async Task A_waiting_Fetch_or_JoinGroup_does_not_block_later_requests(ApiKey waiting)
    {
        var parked = _connection.AskAsync<FetchResponse>(waiting, new FetchRequest(), Wait.Timeout, default);
        var commit = RequestAsync<OffsetCommitResponse>(ApiKey.OffsetCommit, new OffsetCommitRequest());
        Assert.Equal(1, _dispatcher[2].PendingBefore);
        _dispatcher.Respond(2, new OffsetCommitResponse());
        await commit;
        Assert.False(parked.IsCompleted);
        _dispatcher.Respond(1, new FetchResponse());
        await parked;
    }

    [Fact]
    public async Task Produced_batches_are_passed_without_copying_and_restored_afterwards()
    {
        var batch = Batches.Plain();
        var originalBytes = batch.ToArray();
        var request = new ProduceRequest
        {
            TopicData = [new() { Name = "orders", PartitionData = [new() { Records = new Records(batch) }] }],
        };
        var produce = RequestAsync<ProduceResponse>(ApiKey.Produce, request);
        var taken = MemoryMarshal.AsMemory(
            ((ProduceRequest)_dispatcher[1].Request).TopicData[0].PartitionData[0].Records.Memory);
        Assert.True(MemoryMarshal.TryGetArray<byte>(taken, out var array) && ReferenceEquals(batch, array.Array));
        // Overwrite the 61-byte batch header, which a log modifies when it appends the batch.
        taken.Span[..61].Fill(7);
        _dispatcher.Respond(1, new ProduceResponse());
        await produce;
        Assert.Equal(originalBytes, batch);
    }

    [Fact]
    public async Task Fetched_records_are_read_from_their_file()
    {
        using var log = new LogOnDisk(batches: 50, batchBytes: 5000, segmentBytes: 1 << 20);
        var fetch = RequestAsync<FetchResponse>(ApiKey.Fetch, new FetchRequest());
        _dispatcher.Respond(
            1,
            new FetchResponse
            {
                Responses =
                [
                    new()
                    {
                        Partitions =
                        [
                            new() { Records = new Records(log.Read(0)) },
                            new(),
                            new() { Records = new Records(log.Read(60)) },
                        ],
                    }
                ]
            });
        using var response = await fetch;
        var partitions = response.Message.Responses[0].Partitions;
        Assert.Equal(log.BytesOf(0), partitions[0].Records.Memory.ToArray());
        Assert.True(partitions[1].Records.IsEmpty);
        Assert.Equal(log.BytesOf(60), partitions[2].Records.Memory.ToArray());
    }

    [Fact]
    public async Task A_response_that_arrives_after_the_timeout_releases_its_records()
    {
        await Assert.ThrowsAsync<TimeoutException>(
            () => _connection.AskAsync<FetchResponse>(
                ApiKey.Fetch, new FetchRequest(), TimeSpan.FromMilliseconds(1), default));
        Assert.False(_connection.IsClosed);
        var records = new Disposed();
        _dispatcher.Respond(
            1, new FetchResponse { Responses = [new() { Partitions = [new() { Records = new Records(records) }] }] });
        await records.Task.InTime();
    }

    [Fact]
    public async Task Stopping_the_listener_fails_pending_requests_and_rejects_new_connections()
    {
        var heartbeat = RequestAsync<HeartbeatResponse>(ApiKey.Heartbeat, new HeartbeatRequest());
        var waiting = RequestAsync<OffsetCommitResponse>(ApiKey.OffsetCommit, new OffsetCommitRequest());
        var oneWayProduce = _connection.TellAsync(ApiKey.Produce, new ProduceRequest(), default);
        _listener.Dispose();
        await Assert.ThrowsAsync<IOException>(() => heartbeat);
        await Assert.ThrowsAsync<IOException>(() => waiting);
        await Assert.ThrowsAsync<IOException>(() => oneWayProduce.InTime());
        Assert.True(_connection.IsClosed);
        await Assert.ThrowsAsync<IOException>(
            () => RequestAsync<HeartbeatResponse>(ApiKey.Heartbeat, new HeartbeatRequest()));
        await Assert.ThrowsAsync<IOException>(ConnectAsync);
    }

    [Fact]
    public async Task A_failed_request_closes_the_connection_but_lets_pending_requests_complete()
    {
        var fetch = RequestAsync<FetchResponse>(ApiKey.Fetch, new FetchRequest());
        var produce = _connection.TellAsync(ApiKey.Produce, new ProduceRequest { Acks = 0 }, default);
        _dispatcher.Fail(2, new CloseConnectionException("produce was refused"));
        Assert.Contains(
            "produce was refused",
            (await Assert.ThrowsAsync<IOException>(() => produce.InTime())).Message,
            StringComparison.Ordinal);
        Assert.True(_connection.IsClosed);
        _dispatcher.Respond(1, new FetchResponse());
        await fetch;
    }

    private Task<IBrokerConnection> ConnectAsync() =>
        ((ITransport)new InProcessTransport(_listener)).ConnectAsync("localhost", 9092, "test", Wait.Timeout, default);

    private Task<Answer<T>> RequestAsync<T>(ApiKey key, IRequestMessage request)
        where T : IResponseMessage => _connection.AskAsync<T>(key, request, Wait.Timeout, default);

    /// <summary>A records source whose task completes when it is disposed.</summary>
    private sealed class Disposed : TaskCompletionSource, IRecordsSource
    {
        public int Length => 1;

        public int Read(int position, Span<byte> destination) => 1;

        public void Dispose() => TrySetResult();
    }
}

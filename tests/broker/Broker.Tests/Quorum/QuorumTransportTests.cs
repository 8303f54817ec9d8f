using System.Net;
using System.Net.Sockets;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Quorum;

public sealed class QuorumTransportTests : IAsyncLifetime
{
    private readonly TcpQuorumTransport _server = TcpQuorumTransport.Bind(
        new IPEndPoint(IPAddress.Loopback, FreePorts.One()), TimeProvider.System);
    private readonly TcpQuorumTransport _client = TcpQuorumTransport.Bind(
        new IPEndPoint(IPAddress.Loopback, 0), TimeProvider.System);

    private QuorumPeer Server => new(1, "127.0.0.1", (ushort)_server.Port);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_request_is_served_over_Kafkas_frames()
    {
        _server.Serve(
            (request, _) =>
                Task.FromResult<IResponseMessage?>(
                    MachineFixture.CreateVoteResponse(
                        ((VoteRequest)request).Topics[0].Partitions[0].ReplicaEpoch, granted: true)));
        for (var epoch = 1; epoch < 20; epoch++)
        {
            var response = await _client.SendAsync(Server, MachineFixture.Vote(2, epoch), Wait.Timeout);
            Assert.Equal(epoch, Assert.IsType<VoteResponse>(response).Topics[0].Partitions[0].LeaderEpoch);
        }
    }

    [Fact]
    public async Task An_open_connection_is_served_without_the_thread_pool()
    {
        var wasOnPool = true;
        _server.Serve((_, _) =>
        {
            wasOnPool = Thread.CurrentThread.IsThreadPoolThread;
            var delay = Task.Delay(1);
            return delay.ContinueWith<IResponseMessage?>(
                _ => MachineFixture.CreateVoteResponse(1, granted: true), TaskScheduler.Default);
        });
        for (var request = 0; request < 5; request++)
        {
            Assert.NotNull(await _client.SendAsync(Server, MachineFixture.Vote(2, 1), Wait.Timeout));
            Assert.False(wasOnPool);
        }
    }

    [Fact]
    public async Task A_timeout_ends_a_request_that_blocks_on_an_open_connection()
    {
        var responses = new Queue<Task<IResponseMessage?>>(
        [
            Task.FromResult<IResponseMessage?>(MachineFixture.CreateVoteResponse(1, granted: true)),
            new TaskCompletionSource<IResponseMessage?>().Task,
        ]);
        _server.Serve((_, _) => responses.Dequeue());
        Assert.NotNull(await _client.SendAsync(Server, MachineFixture.Vote(2, 1), Wait.Timeout));
        Assert.Null(await _client.SendAsync(Server, MachineFixture.Vote(2, 1), TimeSpan.FromMilliseconds(50)).InTime());
    }

    [Fact]
    public async Task The_quorums_timer_fires_without_the_thread_pool_when_it_is_set_earlier()
    {
        var wasOnPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var timer = OwnThreadTimer.Create(
            TimeProvider.System, () => wasOnPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        timer.Change(TimeSpan.FromDays(100), Timeout.InfiniteTimeSpan);
        timer.Change(TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
        Assert.False(await wasOnPool.Task.InTime());
    }

    [Fact]
    public async Task A_peer_is_reached_although_every_handshake_outlasts_its_request()
    {
        _server.Serve((_, _) => Task.FromResult<IResponseMessage?>(MachineFixture.CreateVoteResponse(1, true)));
        CancellationTokenSource? request = null;
        var requestEnded = Task.CompletedTask;
        using var connections = new PeerConnections(Server.Host, Server.Port, SecureLateAsync, TimeProvider.System);

        Assert.Null(await SendAsync());
        await Wait.UntilAsync(async () => await SendAsync() is VoteResponse);

        async Task<IResponseMessage?> SendAsync()
        {
            var ended = new TaskCompletionSource();
            using var timeout = new CancellationTokenSource();
            request = timeout;
            requestEnded = ended.Task;
            var response = await connections.SendAsync(MachineFixture.Vote(2, 1), () => { }, timeout.Token);
            ended.SetResult();
            return response;
        }

        async ValueTask<Stream> SecureLateAsync(Stream plain, bool isServer, string host, CancellationToken cancel)
        {
            var ended = requestEnded;
            await request!.CancelAsync();
            await ended.WaitAsync(cancel);
            return plain;
        }
    }

    [Fact]
    public async Task A_waiting_fetch_does_not_block_a_vote_request()
    {
        var parked = new TaskCompletionSource<IResponseMessage?>();
        _server.Serve(
            (request, _) => request is FetchRequest
                ? parked.Task
                : Task.FromResult<IResponseMessage?>(MachineFixture.CreateVoteResponse(1, granted: true)));
        var fetch = _client.SendAsync(Server, MachineFixture.Fetch(2, 1, 0, 0), Wait.Timeout);
        Assert.IsType<VoteResponse>(await _client.SendAsync(Server, MachineFixture.Vote(2, 1), Wait.Timeout));
        Assert.False(fetch.IsCompleted);
        parked.SetResult(MachineFixture.CreateFetchResponse(1, 1, 5));
        Assert.Equal(5, Assert.IsType<FetchResponse>(await fetch).Responses[0].Partitions[0].HighWatermark);
    }

    [Fact]
    public async Task SendAsync_returns_null_if_the_peer_times_out_or_is_down()
    {
        _server.Serve((_, _) => new TaskCompletionSource<IResponseMessage?>().Task);
        var server = Server;
        Assert.Null(await _client.SendAsync(server, MachineFixture.Vote(2, 1), TimeSpan.FromMilliseconds(50)));
        await _server.DisposeAsync();
        Assert.Null(await _client.SendAsync(server, MachineFixture.Vote(2, 1), Wait.Timeout));
    }

    // The cases: a huge size, a negative size, a truncated header, a Vote request without a body, and HTTP.
    [Theory]
    [InlineData(new byte[] { 0x7f, 0xff, 0xff, 0xff })]
    [InlineData(new byte[] { 0xff, 0xff, 0xff, 0xff })]
    [InlineData(new byte[] { 0, 0, 0, 4, 0x7f, 0, 0, 0 })]
    [InlineData(new byte[] { 0, 0, 0, 10, 0, 52, 0, 2, 0, 0, 0, 1, 0xff, 0xff })]
    [InlineData(new byte[] { 0x47, 0x45, 0x54, 0x20, 0x2f, 0x20, 0x48, 0x54 })]
    public async Task A_malformed_request_closes_only_its_own_connection(byte[] bytes)
    {
        _server.Serve(
            (_, _) => Task.FromResult<IResponseMessage?>(MachineFixture.CreateVoteResponse(1, granted: true)));
        using var hostile = new TcpClient("127.0.0.1", _server.Port);
        await hostile.GetStream().WriteAsync(bytes);
        Assert.True(await IsClosedAsync(hostile), "the connection is still open");
        Assert.NotNull(await _client.SendAsync(Server, MachineFixture.Vote(2, 1), Wait.Timeout));
    }

    [Fact]
    public async Task ApiVersions_lists_the_quorum_APIs_and_the_kraft_version()
    {
        _server.Serve(
            (request, _) => Task.FromResult<IResponseMessage?>(new MachineFixture().Ask<ApiVersionsResponse>(request)));
        var response = Assert.IsType<ApiVersionsResponse>(
            await _client.SendAsync(
                Server,
                new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
                Wait.Timeout));
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        Assert.Equal([1, 18, 52, 53, 54, 55, 59, 80, 81, 82], response.ApiKeys.Select(api => (int)api.ApiKey));
        Assert.All(response.ApiKeys, api => Assert.Equal(ApiCatalog.Find(api.ApiKey)!.MaxVersion, api.MaxVersion));
        Assert.Equal(
            ("kraft.version", (short)1),
            (response.SupportedFeatures.Single().Name, response.SupportedFeatures.Single().MaxVersion));
    }

    [Fact]
    public async Task ApiVersions_of_a_future_version_gets_a_response_of_version_0()
    {
        _server.Serve((_, _) => Task.FromResult<IResponseMessage?>(null));
        using var client = new TcpClient("127.0.0.1", _server.Port);

        // Size 11, API key 18, version 99, correlation id 7, null client id, no tagged fields.
        await client.GetStream().WriteAsync(new byte[] { 0, 0, 0, 11, 0, 18, 0, 99, 0, 0, 0, 7, 0xff, 0xff, 0 });
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        var size = new byte[4];
        await client.GetStream().ReadExactlyAsync(size, timeout.Token);
        var frame = new byte[size[3] + (size[2] << 8)];
        await client.GetStream().ReadExactlyAsync(frame, timeout.Token);
        Assert.Equal(new byte[] { 0, 0, 0, 7, 0, (byte)ErrorCode.UnsupportedVersion, 0, 0, 0, 10 }, frame[..10]);
    }

    // The cases: Produce version 9, and Fetch version 12.
    [Theory]
    [InlineData(new byte[] { 0, 0, 0, 10, 0, 0, 0, 9, 0, 0, 0, 1, 0xff, 0xff })]
    [InlineData(new byte[] { 0, 0, 0, 10, 0, 1, 0, 12, 0, 0, 0, 1, 0xff, 0xff })]
    public async Task An_unsupported_API_or_version_closes_the_connection(byte[] bytes)
    {
        _server.Serve(
            (_, _) => Task.FromResult<IResponseMessage?>(MachineFixture.CreateVoteResponse(1, granted: true)));
        using var client = new TcpClient("127.0.0.1", _server.Port);
        await client.GetStream().WriteAsync(bytes);
        Assert.True(await IsClosedAsync(client), "the connection is still open");
    }

    [Fact]
    public async Task A_stream_factory_wraps_both_ends()
    {
        await using var server = TcpQuorumTransport.Bind(
            new IPEndPoint(IPAddress.Loopback, 0), TimeProvider.System, Flipped);
        await using var client = TcpQuorumTransport.Bind(
            new IPEndPoint(IPAddress.Loopback, 0), TimeProvider.System, Flipped);
        server.Serve((_, _) => Task.FromResult<IResponseMessage?>(MachineFixture.CreateVoteResponse(3, granted: true)));
        var peer = new QuorumPeer(1, "127.0.0.1", (ushort)server.Port);
        Assert.IsType<VoteResponse>(await client.SendAsync(peer, MachineFixture.Vote(2, 1), Wait.Timeout));
        Assert.Null(await _client.SendAsync(peer, MachineFixture.Vote(2, 1), Wait.Timeout));
    }

    private static async Task<bool> IsClosedAsync(TcpClient client)
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        try
        {
            return await client.GetStream().ReadAsync(new byte[1], timeout.Token) == 0;
        }
        catch (IOException)
        {
            return true;
        }
    }

    private static ValueTask<Stream> Flipped(Stream stream, bool isServer, string host, CancellationToken cancel) =>
        ValueTask.FromResult<Stream>(new FlippingStream(stream));

    /// <summary>Inverts every bit, so that only a peer with the same wrapper can read the data.</summary>
    private sealed class FlippingStream(Stream inner) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException(); set =>
            throw new NotSupportedException();
        }

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var read = await inner.ReadAsync(buffer, cancellationToken);
            foreach (ref var value in buffer.Span[..read])
            {
                value ^= 0xff;
            }

            return read;
        }

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(buffer.ToArray().Select(value => (byte)(value ^ 0xff)).ToArray(), cancellationToken);

        public override void Flush() => inner.Flush();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                inner.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}

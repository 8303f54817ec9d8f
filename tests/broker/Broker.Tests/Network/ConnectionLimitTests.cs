using Microsoft.Extensions.Logging.Abstractions;
using Milena.Network;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Network;

public class ConnectionLimitTests : SocketTest
{
    private const short MetadataVersion = 12;

    private static readonly MetadataRequest AnyRequest = new() { Topics = [] };
    private static readonly int FrameBytes = RawClient.Frame(ApiKey.Metadata, MetadataVersion, 1, AnyRequest).Length
        - sizeof(int);

    [Fact]
    public async Task Requests_beyond_the_in_flight_limit_are_not_read_from_the_socket()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxInFlightRequests = 2 });
        using var client = server.Connect();
        for (var id = 1; id <= 20; id++)
        {
            client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        }

        for (var id = 1; id <= 20; id++)
        {
            await server.Dispatcher.WaitForRequestsAsync(1);
            // Up to four requests may be in progress: two in the queue, one held by the response writer, and one that
            // was dispatched before it found the queue full.
            Assert.InRange(server.Dispatcher.Count, id, id + 3);
            server.Dispatcher.Respond(id, new MetadataResponse());
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task In_flight_bytes_are_limited_per_connection_and_released_after_the_response()
    {
        await using var server =
            await StartServerAsync(new NetworkSettings { MaxInFlightBytesPerConnection = FrameBytes * 2 });
        using var client = server.Connect();
        for (var id = 1; id <= 3; id++)
        {
            client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        }

        await server.Dispatcher.WaitForRequestsAsync(2);
        Assert.Equal(2 * FrameBytes, server.Budget.Held);
        server.Dispatcher.Respond(1, new MetadataResponse());
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(2, new MetadataResponse());
        server.Dispatcher.Respond(3, new MetadataResponse());
        for (var id = 1; id <= 3; id++)
        {
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task The_listen_backlog_holds_a_thousand_connections()
    {
        await using var server = await StartServerAsync(open: false);
        var clients = await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => server.ConnectAsync()));
        server.Open();
        foreach (var client in clients)
        {
            await AssertServedAsync(client);
            client.Dispose();
        }
    }

    [Fact]
    public async Task Connections_are_limited_in_total_and_per_address_and_closing_one_frees_a_slot()
    {
        // Of 404 file descriptors, half go to logs and 200 are reserved. That leaves two for connections.
        await using var server = await StartServerAsync(limits: ConnectionLimits.None.Within(descriptors: 404));
        var first = server.Connect();
        using var second = server.Connect();
        await AssertServedAsync(first);
        await AssertServedAsync(second);
        using (var third = server.Connect())
        {
            await third.AssertClosedAsync("a third connection");
        }

        first.Dispose();
        await server.WaitForConnectionCountAsync(1);
        using var fourth = server.Connect();
        await AssertServedAsync(fourth);

        server.Quota.Change(ConnectionLimits.None with { MaxConnectionsPerAddress = 1 });
        using var fifth = server.Connect();
        await fifth.AssertClosedAsync("a third connection of the address");

        await new AddressLimits(server.Quota, NullLoggerFactory.Instance).ChangeAsync("127.0.0.1:5");
        using var sixth = server.Connect();
        await AssertServedAsync(sixth);
    }

    [Fact]
    public async Task Rejected_connections_are_logged_once_and_then_summarized_every_minute()
    {
        using var logs = new CapturedLogs();
        await using var server =
            await StartServerAsync(limits: ConnectionLimits.None with { MaxConnections = 0 }, logs: logs);
        await AssertRejectedAsync(20);
        Assert.StartsWith(
            "Listener TEST refused a connection from 127.0.0.1: there are 0 connections already",
            Assert.Single(logs.Messages));
        server.Time.Advance(TimeSpan.FromMinutes(1));
        Assert.Contains("refused 19 more connections", logs.Messages.Skip(1).Single());
        server.Time.Advance(TimeSpan.FromMinutes(5));
        Assert.Equal(2, logs.Messages.Count);
        await AssertRejectedAsync(1);
        Assert.Contains("refused a connection", logs.Messages.Skip(2).Single());

        async Task AssertRejectedAsync(int count)
        {
            for (var i = 0; i < count; i++)
            {
                using var client = server.Connect();
                await client.AssertClosedAsync("a connection beyond the limit");
            }
        }
    }

    [Fact]
    public async Task Per_address_overrides_accept_host_names_and_log_invalid_entries()
    {
        var logs = new CapturedLogs();
        var quota = new ConnectionQuota(TimeProvider.System);
        quota.Change(ConnectionLimits.None with { MaxConnectionsPerAddress = 0 });
        var limits = new AddressLimits(quota, logs);
        await limits.ChangeAsync("localhost:1, ::ffff:10.0.0.1:2, fe80::1:1, nonsense");

        // TryEnter returns null if it admits the connection, and otherwise the reason for the rejection.
        Assert.Null(quota.TryEnter("127.0.0.1", isBroker: false));
        Assert.NotNull(quota.TryEnter("127.0.0.1", isBroker: false));
        Assert.Null(quota.TryEnter("10.0.0.1", isBroker: false));
        Assert.Null(quota.TryEnter("10.0.0.1", isBroker: false));
        Assert.NotNull(quota.TryEnter("10.0.0.1", isBroker: false));
        Assert.Null(quota.TryEnter("fe80::1", isBroker: false));
        Assert.NotNull(quota.TryEnter("10.0.0.2", isBroker: false));
        Assert.Contains(logs.Messages, message => message.Contains("'nonsense'", StringComparison.Ordinal));
        await limits.ChangeAsync("");
        Assert.NotNull(quota.TryEnter("fe80::1", isBroker: false));
    }

    [Fact]
    public void The_connection_creation_rate_quota_applies_to_clients_but_not_to_brokers()
    {
        var quota = new ConnectionQuota(
            TimeProvider.System, address => address == "10.0.0.1" ? TimeSpan.FromSeconds(1) : TimeSpan.Zero);
        quota.Change(ConnectionLimits.None);
        Assert.Contains("connection_creation_rate", quota.TryEnter("10.0.0.1", isBroker: false));
        Assert.Null(quota.TryEnter("10.0.0.2", isBroker: false));
        Assert.Null(quota.TryEnter("10.0.0.1", isBroker: true));
    }

    [Fact]
    public async Task A_client_that_has_used_up_a_quota_gets_its_response_and_is_muted_for_the_throttle_time()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        using var other = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        var end = server.Time.GetUtcNow().AddSeconds(5);
        server.Dispatcher[1].Context.Connection.Throttle.Pause((short)ApiKey.Metadata, TimeSpan.FromSeconds(5));
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        client.Send(ApiKey.Metadata, MetadataVersion, 2, AnyRequest);
        for (var i = 0; i < 20; i++)
        {
            await AssertServedAsync(other);
        }

        await server.AdvanceTimeUntilAsync(server.Dispatcher.WaitForRequestsAsync(1), TimeSpan.FromMilliseconds(250));
        Assert.InRange(server.Time.GetUtcNow(), end, DateTimeOffset.MaxValue);
        server.Dispatcher.Respond(2, new MetadataResponse());
        Assert.Equal(2, await client.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task The_inter_broker_listener_is_exempt_from_connection_limits()
    {
        await using var server = await StartServerAsync(
            new NetworkSettings { IsForBrokers = true },
            ConnectionLimits.None with { MaxConnections = 0, MaxNewPerSecond = 0 });
        using var follower = server.Connect();
        await AssertServedAsync(follower);
    }

    [Fact]
    public async Task New_connections_beyond_the_rate_wait_for_the_next_second()
    {
        await using var server = await StartServerAsync(limits: ConnectionLimits.None with { MaxNewPerSecond = 1 });
        using var first = server.Connect();
        await AssertServedAsync(first);
        using var second = server.Connect();
        second.Send(ApiKey.ApiVersions, 0, 9, new ApiVersionsRequest());
        var response = second.ReadCorrelationIdAsync();
        Assert.Equal(1, server.Quota.Total);
        await server.AdvanceTimeUntilAsync(response, TimeSpan.FromMilliseconds(100));
        Assert.Equal(9, await response);
    }

    [Fact]
    public async Task An_idle_connection_is_closed_unless_it_has_a_pending_request()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxIdle = TimeSpan.FromMinutes(10) });
        using var silent = server.Connect();
        using var waiting = server.Connect();
        await AssertServedAsync(silent);
        waiting.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        await server.AdvanceTimeUntilAsync(silent.AssertClosedAsync("ten silent minutes"), TimeSpan.FromMinutes(11));
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await waiting.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task A_negative_idle_time_disables_the_idle_timeout()
    {
        await using var server =
            await StartServerAsync(new NetworkSettings { MaxIdle = TimeSpan.FromMilliseconds(-1) });
        using var client = server.Connect();
        await AssertServedAsync(client);
        server.Time.Advance(TimeSpan.FromDays(1));
        await AssertServedAsync(client);
    }

    [Fact]
    public async Task A_client_that_stops_reading_is_closed_but_a_slow_reader_is_not()
    {
        using var log = new LogOnDisk(batches: 48, batchBytes: 1_000_000, segmentBytes: 1 << 30);
        await using var server = await StartServerAsync(new NetworkSettings { MaxIdle = TimeSpan.FromMinutes(10) });
        using var client = server.Connect();
        client.Send(ApiKey.Fetch, 11, 1, new FetchRequest());
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(1, LogOnDisk.CreateFetchResponse(new Watched(log.Read(0), showsFile: true)));
        for (var i = 0; i < 3; i++)
        {
            await client.ReadAsync(10_000_000);
            server.Time.Advance(TimeSpan.FromMinutes(4));
        }

        Assert.Equal(1, server.Quota.Total);
        // The idle time starts only when the response has filled the socket buffers.
        await server.AdvanceTimeUntilAsync(server.WaitForConnectionCountAsync(0), TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task Stopping_closes_connections_and_waits_for_requests()
    {
        var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        var stopped = server.DisposeAsync().AsTask();
        await client.AssertClosedAsync("the server stops");
        Assert.False(stopped.IsCompleted);
        server.Dispatcher.Respond(1, new MetadataResponse());
        await stopped.InTime();
        Assert.Equal(0, server.Budget.Held);
    }

    [Fact]
    public async Task Stopping_gives_up_on_a_request_that_never_completes()
    {
        var logs = new CapturedLogs();
        var server = await StartServerAsync(logs: logs);
        using var client = server.Connect();
        // Complete one Metadata request first. The log message names the response writer's latest request, and the
        // writer may not have reached the second request when the server stops.
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        client.Send(ApiKey.Metadata, MetadataVersion, 2, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        var stopped = server.DisposeAsync().AsTask();
        await client.AssertClosedAsync("the server stops");
        await server.AdvanceTimeUntilAsync(stopped.InTime(), TimeSpan.FromSeconds(1));
        Assert.Contains(
            logs.Messages,
            message =>
                message.StartsWith("The node stops without the responses", StringComparison.Ordinal)
                    && message.EndsWith("is Metadata", StringComparison.Ordinal));
        server.Dispatcher.Respond(2, new MetadataResponse());
        await server.WaitForConnectionCountAsync(0);
    }

    private static async Task AssertServedAsync(RawClient client)
    {
        client.Send(ApiKey.ApiVersions, 0, 9, new ApiVersionsRequest());
        Assert.Equal(9, await client.ReadCorrelationIdAsync());
    }
}

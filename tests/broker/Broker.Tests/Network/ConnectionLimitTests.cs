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
    public async Task Requests_beyond_the_number_in_flight_stay_in_the_socket()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxInFlightRequests = 2 });
        using var client = server.Connect();
        for (var id = 1; id <= 20; id++)
        {
            client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        }

        for (var id = 1; id <= 20; id++)
        {
            await server.Dispatcher.ArrivalsAsync(1);
            // Up to four requests may be in progress: two in the queue, one held by the response writer, and one that
            // was dispatched before it found the queue full.
            Assert.InRange(server.Dispatcher.Count, id, id + 3);
            server.Dispatcher.Respond(id, new MetadataResponse());
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task Bytes_in_flight_of_one_connection_are_bounded_and_given_back()
    {
        await using var server =
            await StartServerAsync(new NetworkSettings { MaxInFlightBytesPerConnection = FrameBytes * 2 });
        using var client = server.Connect();
        for (var id = 1; id <= 3; id++)
        {
            client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        }

        await server.Dispatcher.ArrivalsAsync(2);
        Assert.Equal(2 * FrameBytes, server.Budget.Held);
        server.Dispatcher.Respond(1, new MetadataResponse());
        await server.Dispatcher.ArrivalsAsync(1);
        server.Dispatcher.Respond(2, new MetadataResponse());
        server.Dispatcher.Respond(3, new MetadataResponse());
        for (var id = 1; id <= 3; id++)
        {
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_thousand_clients_may_come_before_the_first_one_is_accepted()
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
    public async Task Connections_are_bounded_in_all_and_per_address_and_a_closed_one_makes_space()
    {
        // Of 404 file descriptors, half go to logs and 200 are reserved. That leaves two for connections.
        await using var server = await StartServerAsync(limits: ConnectionLimits.None.Within(descriptors: 404));
        var first = server.Connect();
        using var second = server.Connect();
        await AssertServedAsync(first);
        await AssertServedAsync(second);
        using (var third = server.Connect())
        {
            await third.ClosedAsync("a third connection");
        }

        first.Dispose();
        await server.WaitForCapacityAsync(1);
        using var fourth = server.Connect();
        await AssertServedAsync(fourth);

        server.Quota.Change(ConnectionLimits.None with { MaxConnectionsPerAddress = 1 });
        using var fifth = server.Connect();
        await fifth.ClosedAsync("a third connection of the address");

        await new AddressLimits(server.Quota, NullLoggerFactory.Instance).ChangeAsync("127.0.0.1:5");
        using var sixth = server.Connect();
        await AssertServedAsync(sixth);
    }

    [Fact]
    public async Task Many_refused_connections_are_reported_when_they_begin_and_then_once_a_minute()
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
                await client.ClosedAsync("a connection beyond the limit");
            }
        }
    }

    [Fact]
    public async Task Limits_of_single_addresses_may_name_hosts_and_those_that_cannot_be_used_are_reported()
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
    public void An_address_that_has_used_up_its_quota_of_new_connections_is_refused_and_brokers_are_not()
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
        await server.Dispatcher.ArrivalsAsync(1);
        var end = server.Time.GetUtcNow().AddSeconds(5);
        server.Dispatcher[1].Context.Connection.Throttle.Pause((short)ApiKey.Metadata, TimeSpan.FromSeconds(5));
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        client.Send(ApiKey.Metadata, MetadataVersion, 2, AnyRequest);
        for (var i = 0; i < 20; i++)
        {
            await AssertServedAsync(other);
        }

        await server.PassUntilAsync(server.Dispatcher.ArrivalsAsync(1), TimeSpan.FromMilliseconds(250));
        Assert.InRange(server.Time.GetUtcNow(), end, DateTimeOffset.MaxValue);
        server.Dispatcher.Respond(2, new MetadataResponse());
        Assert.Equal(2, await client.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task Followers_come_in_over_a_listener_of_their_own_when_clients_have_reached_their_limits()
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
        await server.PassUntilAsync(response, TimeSpan.FromMilliseconds(100));
        Assert.Equal(9, await response);
    }

    [Fact]
    public async Task A_silent_connection_is_closed_and_one_whose_response_is_on_its_way_is_not()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxIdle = TimeSpan.FromMinutes(10) });
        using var silent = server.Connect();
        using var waiting = server.Connect();
        await AssertServedAsync(silent);
        waiting.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.ArrivalsAsync(1);
        await server.PassUntilAsync(silent.ClosedAsync("ten silent minutes"), TimeSpan.FromMinutes(11));
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await waiting.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task A_negative_idle_time_closes_nobody()
    {
        await using var server =
            await StartServerAsync(new NetworkSettings { MaxIdle = TimeSpan.FromMilliseconds(-1) });
        using var client = server.Connect();
        await AssertServedAsync(client);
        server.Time.Advance(TimeSpan.FromDays(1));
        await AssertServedAsync(client);
    }

    [Fact]
    public async Task A_client_that_takes_nothing_of_a_response_is_closed_and_a_slow_one_is_not()
    {
        using var log = new LogOnDisk(batches: 48, batchBytes: 1_000_000, segmentBytes: 1 << 30);
        await using var server = await StartServerAsync(new NetworkSettings { MaxIdle = TimeSpan.FromMinutes(10) });
        using var client = server.Connect();
        client.Send(ApiKey.Fetch, 11, 1, new FetchRequest());
        await server.Dispatcher.ArrivalsAsync(1);
        server.Dispatcher.Respond(1, LogOnDisk.Respond(new Watched(log.Read(0), showsFile: true)));
        for (var i = 0; i < 3; i++)
        {
            await client.ReadAsync(10_000_000);
            server.Time.Advance(TimeSpan.FromMinutes(4));
        }

        Assert.Equal(1, server.Quota.Total);
        // The idle time starts only when the response has filled the socket buffers.
        await server.PassUntilAsync(server.WaitForCapacityAsync(0), TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task Stopping_closes_connections_and_waits_for_requests()
    {
        var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.ArrivalsAsync(1);
        var stopped = server.DisposeAsync().AsTask();
        await client.ClosedAsync("the server stops");
        Assert.False(stopped.IsCompleted);
        server.Dispatcher.Respond(1, new MetadataResponse());
        await stopped.InTime();
        Assert.Equal(0, server.Budget.Held);
    }

    [Fact]
    public async Task Stopping_does_not_wait_for_ever_for_a_request_that_nothing_responds()
    {
        var logs = new CapturedLogs();
        var server = await StartServerAsync(logs: logs);
        using var client = server.Connect();
        // Complete one Metadata request first. The log message names the response writer's latest request, and the
        // writer may not have reached the second request when the server stops.
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.ArrivalsAsync(1);
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        client.Send(ApiKey.Metadata, MetadataVersion, 2, AnyRequest);
        await server.Dispatcher.ArrivalsAsync(1);
        var stopped = server.DisposeAsync().AsTask();
        await client.ClosedAsync("the server stops");
        await server.PassUntilAsync(stopped.InTime(), TimeSpan.FromSeconds(1));
        Assert.Contains(
            logs.Messages,
            message =>
                message.StartsWith("The node stops without the responses", StringComparison.Ordinal)
                    && message.EndsWith("is Metadata", StringComparison.Ordinal));
        server.Dispatcher.Respond(2, new MetadataResponse());
        await server.WaitForCapacityAsync(0);
    }

    private static async Task AssertServedAsync(RawClient client)
    {
        client.Send(ApiKey.ApiVersions, 0, 9, new ApiVersionsRequest());
        Assert.Equal(9, await client.ReadCorrelationIdAsync());
    }
}

using System.Buffers.Binary;
using Milena.Network;
using Milena.Protocol;
using Milena.Support;
using Milena.Threading;

namespace Milena.Broker.Tests.Network;

public class FramingTests : SocketTest
{
    private const short MetadataVersion = 12;

    private static readonly MetadataRequest AnyRequest = new() { Topics = [] };

    [Fact]
    public async Task A_request_starts_on_an_event_loop_unless_sockets_are_portable()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(1, new MetadataResponse());

        Assert.Equal(EventLoop.IsSupported && !UsesPortableSockets, server.Dispatcher[1].CameOnEventLoop);
    }

    [Fact]
    public async Task Responses_are_sent_in_request_order_regardless_of_completion_order()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        for (var id = 1; id <= 3; id++)
        {
            client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        }

        // All three are processed concurrently, so that a waiting fetch, for example, does not delay a produce.
        await server.Dispatcher.WaitForRequestsAsync(3);
        server.Dispatcher.Respond(3, new MetadataResponse());
        server.Dispatcher.Respond(2, new MetadataResponse());
        server.Dispatcher.Respond(1, new MetadataResponse());
        for (var id = 1; id <= 3; id++)
        {
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task A_request_that_must_not_overlap_starts_after_earlier_requests_complete()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(
        [
            .. RawClient.Frame(ApiKey.Metadata, MetadataVersion, 1, AnyRequest),
            .. RawClient.Frame(ApiKey.Metadata, MetadataVersion, 2, AnyRequest),
            .. RawClient.Frame(ApiKey.OffsetCommit, 8, 3, new OffsetCommitRequest()),
            .. RawClient.Frame(ApiKey.Metadata, MetadataVersion, 4, AnyRequest),
        ]);
        await server.Dispatcher.WaitForRequestsAsync(2);
        server.Dispatcher.Respond(2, new MetadataResponse());
        server.Dispatcher.Respond(1, new MetadataResponse());
        await server.Dispatcher.WaitForRequestsAsync(2);
        Assert.Equal(0, server.Dispatcher[3].PendingBefore);
        Assert.Equal(1, server.Dispatcher[4].PendingBefore);
        server.Dispatcher.Respond(3, new OffsetCommitResponse());
        server.Dispatcher.Respond(4, new MetadataResponse());
        for (var id = 1; id <= 4; id++)
        {
            Assert.Equal(id, await client.ReadCorrelationIdAsync());
        }
    }

    [Fact]
    public async Task Any_request_except_another_fetch_wakes_a_waiting_fetch()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Fetch, 12, 1, new FetchRequest());
        await server.Dispatcher.WaitForRequestsAsync(1);
        var connection = server.Dispatcher[1].Context.Connection;
        var wakeUps = 0;
        var disposedWatcherWakeUps = 0;
        using var watch = connection.OnWake(() => wakeUps++);
        using (connection.OnWake(() => disposedWatcherWakeUps++))
        {
            connection.WakeUp();
        }

        Assert.Equal((1, 1, 1), (connection.WakeCount, wakeUps, disposedWatcherWakeUps));
        client.Send(ApiKey.Fetch, 12, 2, new FetchRequest());
        await server.Dispatcher.WaitForRequestsAsync(1);
        Assert.Equal((1, 1), (connection.WakeCount, wakeUps));
        client.Send(ApiKey.Metadata, MetadataVersion, 3, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        Assert.Equal((2, 2, 1), (connection.WakeCount, wakeUps, disposedWatcherWakeUps));
        for (var id = 1; id <= 3; id++)
        {
            server.Dispatcher.Respond(id, new MetadataResponse());
        }
    }

    [Fact]
    public async Task A_produce_with_acks_0_gets_no_response()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ApiKey.Produce, 9, 1, new ProduceRequest { Acks = 0 });
        client.Send(ApiKey.Metadata, MetadataVersion, 2, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(2);
        server.Dispatcher.Respond(1, null);
        server.Dispatcher.Respond(2, new MetadataResponse());
        Assert.Equal(2, await client.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task A_response_with_a_close_reason_is_sent_before_the_connection_closes()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        for (var id = 1; id <= 3; id++)
        {
            client.Send(ApiKey.Metadata, MetadataVersion, id, AnyRequest);
        }

        await server.Dispatcher.WaitForRequestsAsync(3);
        server.Dispatcher[2].Context.CloseReason = "of the test";
        server.Dispatcher.Respond(3, new MetadataResponse());
        server.Dispatcher.Respond(2, new MetadataResponse());
        server.Dispatcher.Respond(1, new MetadataResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        Assert.Equal(2, await client.ReadCorrelationIdAsync());
        await client.AssertClosedAsync("the second response was the last");
    }

    [Fact]
    public async Task Fragmented_and_coalesced_frames_are_parsed()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        var frame = RawClient.Frame(
            ApiKey.ApiVersions,
            3,
            7,
            new ApiVersionsRequest { ClientSoftwareName = "raw", ClientSoftwareVersion = "1" });
        foreach (var value in frame)
        {
            client.Send(value);
        }

        Assert.Equal(7, await client.ReadCorrelationIdAsync());
        client.Send([.. frame, .. frame]);
        Assert.Equal(7, await client.ReadCorrelationIdAsync());
        Assert.Equal(7, await client.ReadCorrelationIdAsync());
    }

    public static TheoryData<string, byte[]> Malformed => new()
    {
        { "a negative size", RawClient.Size(-1) },
        { "a size of zero", RawClient.Size(0) },
        { "a size below a header's", RawClient.Size(7) },
        { "a size above the limit", RawClient.Size(NetworkTestLimits.MaxRequestBytes + 1) },
        { "an HTTP request", "GET / HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray() },
        { "a TLS hello", [0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3, 1, 2, 3, 4, 5, 6, 7, 8, 9] },
        { "an unknown key", Header(999, 0) },
        { "a negative key", Header(-1, 0) },
        { "a version that is not served", Header((short)ApiKey.Metadata, 99) },
        { "a negative version", Header((short)ApiKey.Metadata, -1) },
        {
            "a body that is cut short",
            TruncateFrame(
                RawClient.Frame(
                    ApiKey.Metadata, MetadataVersion, 1, new MetadataRequest { Topics = [new() { Name = "cut" }] }))
        },
    };

    [Theory]
    [MemberData(nameof(Malformed))]
    public async Task A_malformed_frame_closes_only_its_own_connection(string what, byte[] bytes)
    {
        await using var server =
            await StartServerAsync(new NetworkSettings { MaxRequestBytes = NetworkTestLimits.MaxRequestBytes });
        using var other = server.Connect();
        using var client = server.Connect();
        client.Send(bytes);
        await client.AssertClosedAsync(what);
        other.Send(ApiKey.ApiVersions, 0, 5, new ApiVersionsRequest());
        Assert.Equal(5, await other.ReadCorrelationIdAsync());
        // The request's memory is released after its response is sent, so the client may see the response first.
        await server.WhenBudgetAsync(budget => budget.Held == 0);
    }

    /// <summary>
    /// librdkafka 2.16 sends three extra bytes when it requests all topics: it reserves four bytes for the list's
    /// length, but a null list takes only one.
    /// </summary>
    [Fact]
    public async Task Trailing_bytes_in_a_request_are_ignored()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(PadFrame(RawClient.Frame(ApiKey.Metadata, 13, 3, new MetadataRequest { Topics = null })));
        await server.Dispatcher.WaitForRequestsAsync(1);
        Assert.Null(((MetadataRequest)server.Dispatcher[3].Request).Topics);
        server.Dispatcher.Respond(3, new MetadataResponse());
        Assert.Equal(3, await client.ReadCorrelationIdAsync());
        client.Send(ApiKey.ApiVersions, 0, 4, new ApiVersionsRequest());
        Assert.Equal(4, await client.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task An_unknown_version_of_ApiVersions_gets_a_response_of_version_0()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();

        // API key 18 (ApiVersions), version 99, correlation id 3, and an empty client id.
        client.Send([.. RawClient.Size(10), 0, 18, 0, 99, 0, 0, 0, 3, 0, 0]);
        var frame = await client.ReadFrameAsync();
        Assert.True(ApiCatalog.TryReadResponse(18, 0, frame.AsMemory(sizeof(int)), out var response));
        Assert.Equal(Model.ErrorCode.UnsupportedVersion, ((ApiVersionsResponse)response).ErrorCode);
    }

    [Fact]
    public async Task A_handler_exception_closes_only_its_own_connection()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        using var other = server.Connect();
        client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Fail(1, new InvalidOperationException("a bug"));
        await client.AssertClosedAsync("a bug");
        other.Send(ApiKey.ApiVersions, 0, 5, new ApiVersionsRequest());
        Assert.Equal(5, await other.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task A_disconnect_cancels_the_Closed_token_of_pending_requests()
    {
        await using var server = await StartServerAsync();
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using (var client = server.Connect())
        {
            client.Send(ApiKey.Metadata, MetadataVersion, 1, AnyRequest);
            await server.Dispatcher.WaitForRequestsAsync(1);
            server.Dispatcher[1].Context.Connection.Closed.Register(closed.SetResult);
        }

        await closed.Task.InTime();
        server.Dispatcher.Respond(1, new MetadataResponse());
    }

    private static byte[] Header(short key, short version)
    {
        var bytes = new byte[10];
        BinaryPrimitives.WriteInt16BigEndian(bytes, key);
        BinaryPrimitives.WriteInt16BigEndian(bytes.AsSpan(2), version);
        return [.. RawClient.Size(bytes.Length), .. bytes];
    }

    private static byte[] TruncateFrame(byte[] frame) =>
        [.. RawClient.Size(frame.Length - sizeof(int) - 3), .. frame[sizeof(int)..^3]];

    private static byte[] PadFrame(byte[] frame) =>
        [.. RawClient.Size(frame.Length - sizeof(int) + 3), .. frame[sizeof(int)..], 0, 0, 0];
}

using System.Collections.Concurrent;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Client.Tests.Gateways;

/// <summary>The gateway's ordering, limits and error handling, independent of the request type.</summary>
public sealed class GatewayRequestTests
{
    private readonly TaskCompletionSource<CancellationToken> _fetchStarted =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _releaseFetch = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task A_slow_response_does_not_block_other_responses()
    {
        await using var gateway = GatewayInTest.With(HandleAsync);
        await using var connection = await gateway.ConnectAsync();
        var fetch = RequestAsync<FetchResponse>(connection, ApiKey.Fetch, new FetchRequest());
        await _fetchStarted.Task.InTime();
        using (await RequestAsync<MetadataResponse>(connection, ApiKey.Metadata, new MetadataRequest()))
        {
            Assert.False(fetch.IsCompleted);
        }

        _releaseFetch.SetResult();
        using var response = await fetch;
    }

    [Fact]
    public async Task Requests_start_in_the_order_in_which_they_are_sent()
    {
        var seen = new ConcurrentQueue<int>();
        await using var gateway = GatewayInTest.With((_, request) =>
        {
            seen.Enqueue(((ProduceRequest)request).TimeoutMs);
            return RespondAfterYieldAsync(new ProduceResponse());
        });
        await using var connection = await gateway.ConnectAsync();
        var batch = new byte[100_000];
        var responses = await Task.WhenAll(Enumerable.Range(0, 200).Select(number =>
        {
            // TimeoutMs carries the request's number. Every tenth request is large.
            var records = new Records(batch.AsMemory(0, number % 10 == 0 ? batch.Length : 10));
            var request = new ProduceRequest
            {
                TimeoutMs = number,
                TopicData = [new() { Name = "t", PartitionData = [new() { Records = records }] }],
            };
            return RequestAsync<ProduceResponse>(connection, ApiKey.Produce, request);
        }));
        Assert.Equal(Enumerable.Range(0, 200), seen);
        Assert.Equal(200, responses.Length);
    }

    [Fact]
    public async Task File_backed_records_are_copied_into_the_response_and_disposed()
    {
        var records = new RecordsOnDisk(300_000);
        await using var gateway = GatewayInTest.With((_, _) => ValueTask.FromResult<IResponseMessage?>(new FetchResponse
        {
            Responses =
            [
                new()
                {
                    Topic = "t",
                    Partitions =
                    [
                        new() { PartitionIndex = 7, Records = new Records(records) },
                        new() { PartitionIndex = 8 },
                    ],
                }
            ],
        }));
        await using var connection = await gateway.ConnectAsync();
        using var response = await RequestAsync<FetchResponse>(connection, ApiKey.Fetch, new FetchRequest());
        var partitions = response.Message.Responses[0].Partitions;
        Assert.Equal([7, 8], partitions.Select(partition => partition.PartitionIndex));
        Assert.Equal(
            Enumerable.Range(0, 300_000).Select(position => (byte)(position * 7)),
            partitions[0].Records.Memory.ToArray());
        await records.Disposed.Task.InTime();
    }

    [Fact]
    public async Task A_truncated_segment_fails_the_session_instead_of_hanging()
    {
        await using var gateway = GatewayInTest.With((_, _) => ValueTask.FromResult<IResponseMessage?>(new FetchResponse
        {
            Responses =
            [
                new()
                {
                    Topic = "t",
                    Partitions =
                    [
                        new() { Records = new Records(new RecordsOnDisk(300_000) { TruncatedLength = 100_000 }) },
                    ],
                },
            ],
        }));
        await using var connection = await gateway.ConnectAsync();
        var error = await Assert.ThrowsAsync<IOException>(
            () => RequestAsync<FetchResponse>(connection, ApiKey.Fetch, new FetchRequest()));
        Assert.Contains("a segment ended", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_above_the_limit_ends_the_session_with_the_reason()
    {
        await using var gateway = GatewayInTest.With(HandleAsync);
        await using var connection = await gateway.ConnectAsync();
        var error = await Assert.ThrowsAsync<IOException>(
            () => RequestAsync<ProduceResponse>(connection, ApiKey.Produce, new ProduceRequest
            {
                TopicData =
                [
                    new() { Name = "t", PartitionData = [new() { Records = new Records(new byte[5_000_000]) }] },
                ],
            }));
        Assert.Contains("outside the limits of 8 and 1000000", error.Message, StringComparison.Ordinal);
        Assert.True(connection.IsClosed);
        await using var next = await gateway.ConnectAsync();
        using var response = await RequestAsync<MetadataResponse>(next, ApiKey.Metadata, new MetadataRequest());
    }

    [Fact]
    public async Task A_throwing_handler_ends_only_its_own_session()
    {
        await using var gateway = GatewayInTest.With((context, request) => request switch
        {
            MetadataRequest => throw new InvalidOperationException("a bug"),
            _ => HandleAsync(context, request),
        });
        await using var connection = await gateway.ConnectAsync();
        await using var other = await gateway.ConnectAsync();
        var inFlight = RequestAsync<FetchResponse>(other, ApiKey.Fetch, new FetchRequest());
        var error = await Assert.ThrowsAsync<IOException>(
            () => RequestAsync<MetadataResponse>(connection, ApiKey.Metadata, new MetadataRequest()));
        Assert.Contains("failed to handle Metadata", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("a bug", error.Message, StringComparison.Ordinal);
        _releaseFetch.SetResult();
        using var response = await inFlight;
    }

    [Fact]
    public async Task A_produce_request_with_acks_0_gets_no_response()
    {
        var reported = new TaskCompletionSource<short>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var gateway = GatewayInTest.With((context, request) =>
        {
            if (request is not ProduceRequest produce)
            {
                return HandleAsync(context, request);
            }

            reported.SetResult(produce.Acks);
            return ValueTask.FromResult<IResponseMessage?>(null);
        });
        await using var connection = await gateway.ConnectAsync();
        await connection.TellAsync(ApiKey.Produce, new ProduceRequest { Acks = 0 }, CancellationToken.None);
        using var response = await RequestAsync<MetadataResponse>(connection, ApiKey.Metadata, new MetadataRequest());
        Assert.Equal(0, await reported.Task.InTime());
    }

    [Fact]
    public async Task Pending_requests_are_cancelled_when_the_client_disconnects()
    {
        await using var gateway = GatewayInTest.With(HandleAsync);
        var connection = await gateway.ConnectAsync();
        var fetch = RequestAsync<FetchResponse>(connection, ApiKey.Fetch, new FetchRequest());
        var closed = await _fetchStarted.Task.InTime();
        var noticed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = closed.Register(noticed.SetResult);
        await connection.DisposeAsync();
        await noticed.Task.InTime();
        await Assert.ThrowsAsync<IOException>(() => fetch);
    }

    [Fact]
    public async Task A_cancelled_call_leaves_the_connection_usable()
    {
        await using var gateway = GatewayInTest.With(HandleAsync);
        await using var connection = await gateway.ConnectAsync();
        using var cancelling = new CancellationTokenSource();
        var fetch = connection.AskAsync<FetchResponse>(
            ApiKey.Fetch, new FetchRequest(), Wait.Timeout, cancelling.Token);
        await _fetchStarted.Task.InTime();
        await cancelling.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => fetch);
        _releaseFetch.SetResult();
        using var response = await RequestAsync<MetadataResponse>(connection, ApiKey.Metadata, new MetadataRequest());
        Assert.False(connection.IsClosed);
    }

    [Fact]
    public async Task A_timed_out_call_leaves_the_connection_usable()
    {
        await using var gateway = GatewayInTest.With(HandleAsync);
        await using var connection = await gateway.ConnectAsync();
        await Assert.ThrowsAsync<TimeoutException>(
            () => connection.AskAsync<FetchResponse>(
                ApiKey.Fetch, new FetchRequest(), TimeSpan.FromMilliseconds(1), CancellationToken.None));
        using var response = await RequestAsync<MetadataResponse>(connection, ApiKey.Metadata, new MetadataRequest());
    }

    [Fact]
    public async Task A_session_beyond_MaxSessions_is_rejected_with_the_reason()
    {
        await using var gateway = GatewayInTest.With(HandleAsync, services => services with { MaxSessions = 1 });
        await using var connection = await gateway.ConnectAsync();
        Assert.Contains(
            "1 sessions",
            (await Assert.ThrowsAsync<IOException>(() => gateway.ConnectAsync())).Message,
            StringComparison.Ordinal);
    }

    private static Task<Answer<T>> RequestAsync<T>(IBrokerConnection connection, ApiKey key, IRequestMessage request)
        where T : IResponseMessage => connection.AskAsync<T>(key, request, Wait.Timeout, CancellationToken.None);

    /// <summary>
    /// Holds a fetch until the test releases it or the client disconnects. Answers other requests at once.
    /// </summary>
    private async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, IRequestMessage request)
    {
        if (request is not FetchRequest)
        {
            return new MetadataResponse();
        }

        _fetchStarted.TrySetResult(context.Connection.Closed);
        await _releaseFetch.Task.WaitAsync(context.Connection.Closed);
        return new FetchResponse();
    }

    private static async ValueTask<IResponseMessage?> RespondAfterYieldAsync(IResponseMessage response)
    {
        await Task.Yield();
        return response;
    }

    private sealed class RecordsOnDisk(int length) : IRecordsSource
    {
        public int Length => length;

        public int? TruncatedLength { get; init; }

        public TaskCompletionSource Disposed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Read(int position, Span<byte> destination)
        {
            var read = Math.Max(0, Math.Min(destination.Length, (TruncatedLength ?? length) - position));
            for (var i = 0; i < read; i++)
            {
                destination[i] = (byte)((position + i) * 7);
            }

            return read;
        }

        public void Dispose() => Disposed.TrySetResult();
    }
}

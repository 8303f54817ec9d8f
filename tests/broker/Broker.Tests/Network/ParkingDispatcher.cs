using System.Collections.Concurrent;
using Milena.Network;
using Milena.Protocol;
using Milena.Support;
using Milena.Threading;

namespace Milena.Broker.Tests.Network;

/// <summary>
/// Holds each request until the test calls <see cref="Respond"/>. ApiVersions and SASL requests are answered
/// immediately. Every request except OffsetCommit may run concurrently with earlier requests.
/// </summary>
internal sealed class ParkingDispatcher : IRequestDispatcher
{
    private readonly ConcurrentDictionary<int, Parked> _parked = new();
    private readonly SemaphoreSlim _arrived = new(0);

    /// <param name="PendingBefore">The number of earlier requests without a response when this one arrived.</param>
    public sealed record Parked(
        RequestContext Context,
        IRequestMessage Request,
        TaskCompletionSource<IResponseMessage?> Response,
        int PendingBefore)
    {
        public bool CameOnEventLoop { get; } = EventLoop.ForCurrentThread is not null;
    }

    public int Count => _parked.Count;

    public bool Serves(short apiKey, short apiVersion) =>
        ApiCatalog.Find(apiKey) is { } api && apiVersion >= api.MinVersion && apiVersion <= api.MaxVersion;

    public bool MayOverlap(short earlierApiKey, short laterApiKey) => (ApiKey)laterApiKey != ApiKey.OffsetCommit;

    public ValueTask<IResponseMessage?> DispatchAsync(RequestContext context, IRequestMessage request)
    {
        if (request is ApiVersionsRequest)
        {
            return ValueTask.FromResult<IResponseMessage?>(new ApiVersionsResponse());
        }

        // Pass SASL requests to the connection's login, as the broker's handlers do.
        if (request is SaslHandshakeRequest handshake)
        {
            return ValueTask.FromResult<IResponseMessage?>(context.Connection.Login!.Begin(context, handshake));
        }

        if (request is SaslAuthenticateRequest authenticate)
        {
            return ContinueAsync(context, authenticate);
        }

        var parked = new Parked(
            context,
            request,
            new TaskCompletionSource<IResponseMessage?>(TaskCreationOptions.RunContinuationsAsynchronously),
            _parked.Values.Count(earlier => !earlier.Response.Task.IsCompleted));
        _parked[context.CorrelationId] = parked;
        _arrived.Release();
        return new ValueTask<IResponseMessage?>(parked.Response.Task);
    }

    private static async ValueTask<IResponseMessage?> ContinueAsync(
        RequestContext context, SaslAuthenticateRequest request) =>
        await context.Connection.Login!.ContinueAsync(context, request.AuthBytes);

    public IResponseMessage UnsupportedApiVersions() =>
        new ApiVersionsResponse
        {
            ErrorCode = Model.ErrorCode.UnsupportedVersion,
            ApiKeys = [new() { ApiKey = 18, MaxVersion = 4 }],
        };

    /// <summary>Waits for the next <paramref name="count"/> requests to arrive.</summary>
    public async Task WaitForRequestsAsync(int count)
    {
        for (var i = 0; i < count; i++)
        {
            Assert.True(
                await _arrived.WaitAsync(Wait.Timeout),
                $"request {i + 1} of {count} did not come within {Wait.Timeout}");
        }
    }

    public bool HasParked(int correlationId) => _parked.ContainsKey(correlationId);

    public Parked this[int correlationId] => _parked[correlationId];

    /// <summary>Completes the request with this correlation id. If the response is null, nothing is sent.</summary>
    public void Respond(int correlationId, IResponseMessage? response) =>
        _parked[correlationId].Response.SetResult(response);

    public void Fail(int correlationId, Exception cause) => _parked[correlationId].Response.SetException(cause);
}

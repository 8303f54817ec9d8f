using System.Runtime.CompilerServices;
using Milena.Metrics;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Metering;

/// <summary>
/// The phases of a request, as in Kafka's request metrics. The phases from <see cref="RequestQueue"/> to
/// <see cref="ResponseSend"/> are consecutive and add up to <see cref="Total"/>.
/// </summary>
public enum RequestPart
{
    Total,
    RequestQueue,
    Local,
    Remote,
    ResponseQueue,
    ResponseSend,
    Throttle,
}

/// <summary>Collects request counts and phase durations for each API.</summary>
/// <remarks>
/// Measuring allocates nothing. It reads the clock twice, or three times for an asynchronous handler.
/// </remarks>
public sealed class RequestTimes(TimeProvider time)
{
    private const int VersionCount = 32;

    private static readonly int ApiKeyCount = ApiCatalog.KeyCount;

    /// <summary>Indexed by API key. The extra last element is for follower fetches.</summary>
    private readonly Kind?[] _kinds = new Kind?[ApiKeyCount + 1];

    /// <summary>The metrics of one API. Consumer fetches and follower fetches are measured separately.</summary>
    public sealed class Kind(ApiKey key, bool isOfFollowers, TimeProvider time) : IRequestMeter
    {
        private readonly long[] _countByVersion = new long[VersionCount];
        private readonly Durations[] _durationsByPart =
            [.. Enum.GetValues<RequestPart>().Select(_ => new Durations(time))];

        public ApiKey Key => key;

        public bool IsFollowerFetch => isOfFollowers;

        /// <summary>The number of requests of each version that has been used.</summary>
        public IEnumerable<(int Version, long Count)> ByVersion =>
            Enumerable.Range(0, _countByVersion.Length)
                .Select(version => (Version: version, Count: Interlocked.Read(ref _countByVersion[version])))
                .Where(entry => entry.Count > 0);

        public Durations this[RequestPart part] => _durationsByPart[(int)part];

        public void Add(RequestContext request, long endedAt)
        {
            var clock = request.Connection.Time;
            var receivedAt = request.ReceivedAt == 0 ? request.StartedAt : request.ReceivedAt;
            var sendingAt = request.SendingAt == 0 ? request.RespondedAt : request.SendingAt;
            Interlocked.Increment(ref _countByVersion[Math.Clamp((int)request.ApiVersion, 0, VersionCount - 1)]);
            this[RequestPart.RequestQueue].Add(clock.GetElapsedTime(receivedAt, request.StartedAt));
            this[RequestPart.Local].Add(clock.GetElapsedTime(request.StartedAt, request.WaitingAt));
            this[RequestPart.Remote].Add(clock.GetElapsedTime(request.WaitingAt, request.RespondedAt));
            this[RequestPart.ResponseQueue].Add(clock.GetElapsedTime(request.RespondedAt, sendingAt));
            this[RequestPart.ResponseSend].Add(clock.GetElapsedTime(sendingAt, endedAt));
            this[RequestPart.Throttle].Add(request.Throttle);
            this[RequestPart.Total].Add(clock.GetElapsedTime(receivedAt, endedAt));
        }
    }

    /// <summary>The metrics of the APIs that have received at least one request.</summary>
    public IEnumerable<Kind> Kinds => _kinds.OfType<Kind>();

    /// <summary>Measures the wait for a handler's response. Call it as soon as the handler returns its task.</summary>
    internal static ValueTask<IResponseMessage?> Measure(RequestContext context, ValueTask<IResponseMessage?> response)
    {
        context.WaitingAt = context.Connection.Time.GetTimestamp();
        if (response.IsCompletedSuccessfully)
        {
            OnResponse(context, context.WaitingAt);
            return response;
        }

        // A second await costs a turn of the event loop, and its state stays on the heap while a fetch waits.
        return context.IsAwaitedAtOnce ? response : MeasureAsync(context, response);
    }

    /// <summary>Starts measuring a request. Call it just before the handler.</summary>
    internal void Begin(RequestContext context, IRequestMessage request)
    {
        var isFollowerFetch = request is FetchRequest fetch && RequestQuotas.IsFromFollower(fetch);
        var index = isFollowerFetch ? ApiKeyCount : context.ApiKey;
        ref var kind = ref _kinds[index];
        if (Volatile.Read(ref kind) is null)
        {
            Interlocked.CompareExchange(ref kind, new Kind((ApiKey)context.ApiKey, isFollowerFetch, time), null);
        }

        context.Meter = kind;
        context.StartedAt = context.Connection.Time.GetTimestamp();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private static async ValueTask<IResponseMessage?> MeasureAsync(
        RequestContext context, ValueTask<IResponseMessage?> response)
    {
        try
        {
            return await response;
        }
        finally
        {
            OnResponse(context, context.Connection.Time.GetTimestamp());
        }
    }

    private static void OnResponse(RequestContext context, long now)
    {
        context.RespondedAt = now;
        if (context.ReceivedAt == 0)
        {
            // The request did not arrive over a socket, so no send phase follows. Record it now.
            context.Meter!.Add(context, now);
        }
    }
}

using System.Runtime.CompilerServices;
using Milena.Metrics;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Metering;

/// <summary>
/// The parts of a request's time, as Kafka has them. All but <see cref="Throttle"/> follow each other, and add up to
/// the total.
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

/// <summary>How often requests of each kind come, and where they spend their time.</summary>
/// <remarks>A request allocates nothing here, and reads the clock twice; three times if its handler waits.</remarks>
public sealed class RequestTimes(TimeProvider time)
{
    private const int VersionCount = 32;

    private static readonly int ApiKeyCount = ApiCatalog.KeyCount;

    /// <summary>By API key. One more, at the end, is for the fetches of followers.</summary>
    private readonly Kind?[] _kinds = new Kind?[ApiKeyCount + 1];

    /// <summary>One API's requests. Fetches are two kinds: those of consumers, and those of followers.</summary>
    public sealed class Kind(ApiKey key, bool isOfFollowers, TimeProvider time) : IRequestMeter
    {
        private readonly long[] _countByVersion = new long[VersionCount];
        private readonly Durations[] _durationsByPart =
            [.. Enum.GetValues<RequestPart>().Select(_ => new Durations(time))];

        public ApiKey Key => key;

        public bool IsOfFollowers => isOfFollowers;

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

    /// <summary>The kinds of which a request has come.</summary>
    public IEnumerable<Kind> Kinds => _kinds.OfType<Kind>();

    /// <summary>Call it with what the handler returns, as soon as the handler has returned.</summary>
    internal static ValueTask<IResponseMessage?> Measure(RequestContext context, ValueTask<IResponseMessage?> response)
    {
        context.WaitingAt = context.Connection.Time.GetTimestamp();
        if (!response.IsCompletedSuccessfully)
        {
            return MeasureAsync(context, response);
        }

        OnResponse(context, context.WaitingAt);
        return response;
    }

    /// <summary>Call it just before the handler.</summary>
    internal void Begin(RequestContext context, IRequestMessage request)
    {
        var isOfFollower = request is FetchRequest fetch && RequestQuotas.IsFromFollower(fetch);
        var index = isOfFollower ? ApiKeyCount : context.ApiKey;
        ref var kind = ref _kinds[index];
        if (Volatile.Read(ref kind) is null)
        {
            Interlocked.CompareExchange(ref kind, new Kind((ApiKey)context.ApiKey, isOfFollower, time), null);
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
            // Without a socket there is no sending to measure.
            context.Meter!.Add(context, now);
        }
    }
}

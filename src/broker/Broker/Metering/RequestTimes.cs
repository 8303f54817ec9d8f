using System.Runtime.CompilerServices;
using Milena.Metrics;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Metering;

/// <summary>How often requests of each kind come, and how long they take from their start until their answer is ready.</summary>
public sealed class RequestTimes(TimeProvider time)
{
    private const int Versions = 32;

    private readonly Kind?[] _kinds = new Kind?[128];

    /// <summary>One API's requests.</summary>
    public sealed class Kind(TimeProvider time)
    {
        private readonly long[] _versions = new long[Versions];

        public Durations Durations { get; } = new(time);

        /// <summary>How often each version was asked, without those that never were.</summary>
        public IEnumerable<(int Version, long Count)> ByVersion =>
            _versions.Select((count, version) => (version, Interlocked.Read(ref _versions[version]))).Where(one => one.Item2 > 0);

        internal void Add(int version, TimeSpan took)
        {
            Interlocked.Increment(ref _versions[Math.Clamp(version, 0, Versions - 1)]);
            Durations.Add(took);
        }
    }

    public IEnumerable<(ApiKey Key, Kind Kind)> Kinds =>
        _kinds.Select((kind, key) => ((ApiKey)key, kind)).Where(one => one.kind is not null).Select(one => (one.Item1, one.kind!));

    /// <param name="began">A timestamp from before the handler was called.</param>
    internal ValueTask<IResponseMessage?> Measure(RequestContext context, long began, ValueTask<IResponseMessage?> answer)
    {
        if (!answer.IsCompletedSuccessfully)
        {
            return MeasureAsync(context, began, answer);
        }

        Add(context, began);
        return answer;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<IResponseMessage?> MeasureAsync(RequestContext context, long began, ValueTask<IResponseMessage?> answer)
    {
        try
        {
            return await answer.ConfigureAwait(false);
        }
        finally
        {
            Add(context, began);
        }
    }

    private void Add(RequestContext context, long began)
    {
        var kind = Volatile.Read(ref _kinds[context.ApiKey]) ?? Interlocked.CompareExchange(ref _kinds[context.ApiKey], new Kind(time), null)
            ?? _kinds[context.ApiKey]!;
        kind.Add(context.ApiVersion, time.GetElapsedTime(began));
    }
}

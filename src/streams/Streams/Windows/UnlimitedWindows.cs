namespace Milena.Streams;

/// <summary>One window that never ends.</summary>
public sealed record UnlimitedWindows : Windows
{
    /// <summary>Describes the window.</summary>
    /// <param name="start">Earlier records are ignored; null for no lower bound.</param>
    /// <exception cref="ArgumentOutOfRangeException">The start is before 1970.</exception>
    public UnlimitedWindows(DateTimeOffset? start = null)
        : base(TimeSpan.Zero)
    {
        Start = start ?? DateTimeOffset.UnixEpoch;
        ArgumentOutOfRangeException.ThrowIfLessThan(Start, DateTimeOffset.UnixEpoch, nameof(start));
    }

    /// <summary>When the window begins. Earlier records are ignored.</summary>
    public DateTimeOffset Start { get; }

    internal override TimeSpan Length => TimeSpan.MaxValue;

    internal override TimeSpan MinRetention => TimeSpan.MaxValue;

    internal override Node CreateStep<TKey, TValue, TResult>(WindowedAggregation<TKey, TValue, TResult> aggregation)
    {
        var start = Start.ToUnixTimeMilliseconds();
        return new WindowAggregate<TKey, TValue, TResult>(
            aggregation, sizeMs: long.MaxValue, graceMs: 0, advanceMs: long.MaxValue - start, GetFirstStartMs);

        // A record before the start lies in no window.
        long GetFirstStartMs(long timeMs) => timeMs < start ? long.MaxValue : start;
    }
}

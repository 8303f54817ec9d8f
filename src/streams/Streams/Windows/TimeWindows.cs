namespace Milena.Streams;

/// <summary>Fixed-size windows that start at regular intervals.</summary>
public sealed record TimeWindows : Windows
{
    private TimeWindows(TimeSpan size, TimeSpan advance, TimeSpan grace)
        : base(grace)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(size, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfLessThan(advance, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(advance, size);
        Size = size;
        Advance = advance;
    }

    /// <summary>The length of each window.</summary>
    public TimeSpan Size { get; }

    /// <summary>How long after one window the next one begins.</summary>
    public TimeSpan Advance { get; }

    internal override TimeSpan Length => Size;

    internal override TimeSpan MinRetention => Milliseconds.Sum(Size, Grace);

    /// <summary>Creates consecutive windows that do not overlap.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The size is below 1 ms, or the grace is negative.</exception>
    public static TimeWindows Tumbling(TimeSpan size, TimeSpan grace = default) => new(size, size, grace);

    /// <summary>Windows that overlap.</summary>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The advance is below 1 ms or above the size, or the grace is negative.
    /// </exception>
    public static TimeWindows Hopping(TimeSpan size, TimeSpan advance, TimeSpan grace = default) =>
        new(size, advance, grace);

    internal override Node CreateStep<TKey, TValue, TResult>(WindowedAggregation<TKey, TValue, TResult> aggregation)
    {
        var size = Milliseconds.Of(Size);
        var advance = Milliseconds.Of(Advance);
        return new WindowAggregate<TKey, TValue, TResult>(
            aggregation, size, Milliseconds.Of(Grace), advance, GetFirstStartMs);

        // The start of the earliest window that contains the time. No window starts before the Unix epoch.
        long GetFirstStartMs(long timeMs) => Math.Max(0, timeMs - size + advance) / advance * advance;
    }
}

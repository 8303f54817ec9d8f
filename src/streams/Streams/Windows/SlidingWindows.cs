namespace Milena.Streams;

/// <summary>
/// Creates a window for each distinct set of records whose timestamps differ by at most <see cref="TimeDifference"/>.
/// A window's start and end are both inclusive.
/// </summary>
public sealed record SlidingWindows : Windows
{
    /// <summary>Describes sliding windows.</summary>
    /// <param name="timeDifference">The maximum time between the first and the last record of a window.</param>
    /// <param name="grace">How long after its end a window still takes late records.</param>
    /// <exception cref="ArgumentOutOfRangeException">A time is negative.</exception>
    public SlidingWindows(TimeSpan timeDifference, TimeSpan grace = default)
        : base(grace)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeDifference, TimeSpan.Zero);
        TimeDifference = timeDifference;
    }

    /// <summary>The longest time between the first and the last record of a window.</summary>
    public TimeSpan TimeDifference { get; }

    internal override TimeSpan Length => TimeDifference;

    /// <summary>
    /// Twice the time difference, because a late record's windows are built from windows that start up to that long
    /// before it.
    /// </summary>
    internal override TimeSpan MinRetention
    {
        get
        {
            var lookBack = Milliseconds.Of(TimeDifference) > 0 ? TimeDifference : TimeSpan.FromMilliseconds(1);
            return Milliseconds.Sum(TimeDifference, lookBack, Grace);
        }
    }

    internal override Node CreateStep<TKey, TValue, TResult>(WindowedAggregation<TKey, TValue, TResult> aggregation) =>
        new SlidingAggregate<TKey, TValue, TResult>(
            aggregation, Milliseconds.Of(TimeDifference), Milliseconds.Of(Grace));
}

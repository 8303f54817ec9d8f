namespace Milena.Streams;

/// <summary>
/// Defines how records are grouped into windows by timestamp. For sessions, whose bounds depend on the records, use
/// <see cref="SessionWindows"/>.
/// </summary>
public closed record Windows
{
    private protected Windows(TimeSpan grace)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(grace, TimeSpan.Zero);
        Grace = grace;
    }

    /// <summary>How long after its end a window still takes late records.</summary>
    public TimeSpan Grace { get; }

    /// <summary>From a window's beginning to its end; <see cref="TimeSpan.MaxValue"/> for no end.</summary>
    internal abstract TimeSpan Length { get; }

    /// <summary>How long windows are needed; <see cref="TimeSpan.MaxValue"/> for ever.</summary>
    internal abstract TimeSpan MinRetention { get; }

    internal abstract Node CreateStep<TKey, TValue, TResult>(WindowedAggregation<TKey, TValue, TResult> aggregation);
}

/// <summary>Arithmetic on milliseconds that saturates at the largest value instead of overflowing.</summary>
internal static class Milliseconds
{
    /// <summary>
    /// Converts to milliseconds. <see cref="TimeSpan.MaxValue"/> becomes <see cref="long.MaxValue"/>.
    /// </summary>
    public static long Of(TimeSpan time) =>
        time == TimeSpan.MaxValue ? long.MaxValue : time.Ticks / TimeSpan.TicksPerMillisecond;

    /// <param name="more">Not negative.</param>
    public static long Add(long time, long more) => time > long.MaxValue - more ? long.MaxValue : time + more;

    public static TimeSpan Sum(params ReadOnlySpan<TimeSpan> times)
    {
        var sum = TimeSpan.Zero;
        foreach (var time in times)
        {
            sum = time > TimeSpan.MaxValue - sum ? TimeSpan.MaxValue : sum + time;
        }

        return sum;
    }
}

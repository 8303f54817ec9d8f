using Milena.Platform;

namespace Milena.Streams;

/// <summary>Concurrency and retry options for asynchronous steps such as <c>MapValuesAsync</c>.</summary>
public sealed record AsyncCalls
{
    /// <summary>How many calls run at once in each task.</summary>
    public int Limit { get; init; } = 16;

    /// <summary>How many records may wait for their results. At this limit, the task takes no more records.</summary>
    public int MaxPending { get; init; } = 256;

    /// <summary>How often a failed call is retried before its record counts as failed.</summary>
    public int Retries { get; init; } = 3;

    /// <summary>The wait before the first retry. It doubles with each further retry.</summary>
    public TimeSpan BackOff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest wait before a retry.</summary>
    public TimeSpan MaxBackOff { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a call may take before it counts as failed; null for no limit.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Decides whether an error is retried; null to retry all errors.</summary>
    public Func<Exception, bool>? RetryIf { get; init; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Limit, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPending, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(Retries);
        ArgumentOutOfRangeException.ThrowIfLessThan(BackOff, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxBackOff, BackOff);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(
            Timeout ?? TimeSpan.MaxValue, TimeSpan.Zero, nameof(Timeout));
    }

    /// <param name="failures">How often the call has failed, 1 or more.</param>
    internal TimeSpan GetBackOff(int failures) => new Backoff(BackOff, MaxBackOff).GetDelay(failures);
}

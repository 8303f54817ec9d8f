namespace Milena.Connect.Api;

/// <summary>Decides whether and when a connector repeats an HTTP request.</summary>
/// <example>
/// <code>
/// if (HttpRetry.IsTemporary((int)response.StatusCode))
/// {
///     throw new RetriableException("The shop is busy.") { RetryAfter = HttpRetry.RetryAfterOf(response) };
/// }
/// </code>
/// </example>
public static class HttpRetry
{
    /// <summary>The statuses of <see cref="IsTemporary"/> as ranges, for the default of a setting.</summary>
    public const string TemporaryStatuses = "408,425,429,500-";

    /// <summary>Keeps the shift in <see cref="Backoff"/> from overflowing.</summary>
    private const int MaxDoublings = 30;

    /// <summary>The limit of <see cref="Backoff"/>, unless the first pause is longer.</summary>
    public static TimeSpan MaxBackoff { get; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether the same request may succeed later: Request Timeout, Too Early, Too Many Requests, or a server error.
    /// </summary>
    public static bool IsTemporary(int status) => status is 408 or 425 or 429 or >= 500;

    /// <summary>The pause that the header <c>Retry-After</c> asks for; zero without one.</summary>
    /// <remarks>
    /// If the header holds a date, it is compared with the response's <c>Date</c>, so that clock skew has no effect.
    /// </remarks>
    public static TimeSpan RetryAfterOf(HttpResponseMessage response)
    {
        var header = response.Headers.RetryAfter;
        if (header?.Delta is { } pause)
        {
            return pause;
        }

        if (header?.Date is not { } retryAt)
        {
            return TimeSpan.Zero;
        }

        var now = response.Headers.Date ?? DateTimeOffset.UtcNow;
        return retryAt > now ? retryAt - now : TimeSpan.Zero;
    }

    /// <summary>The pause before the next try, which doubles with each failure.</summary>
    /// <param name="failures">The number of consecutive failures, 1 or more.</param>
    public static TimeSpan Backoff(TimeSpan first, int failures)
    {
        if (first >= MaxBackoff)
        {
            return first;
        }

        var doublings = Math.Min(failures - 1, MaxDoublings);
        return TimeSpan.FromTicks(Math.Min(MaxBackoff.Ticks, first.Ticks << doublings));
    }
}

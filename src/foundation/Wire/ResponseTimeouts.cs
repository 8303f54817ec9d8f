using Milena.Protocol;

namespace Milena.Wire;

/// <summary>
/// Applies response timeouts for one connection. While the broker throttles the client (KIP-219), a timeout starts only
/// when the throttle time ends.
/// </summary>
/// <remarks>
/// Otherwise a throttled client would assume that the broker has failed, and resend its records on a new connection.
/// Thread-safe.
/// </remarks>
internal sealed class ResponseTimeouts(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly long _startedAt = time.GetTimestamp();
    private TimeSpan? _throttledUntil;

    private TimeSpan Now => time.GetElapsedTime(_startedAt);

    public void RecordThrottleTime(IResponseMessage? response)
    {
        if (response is not IThrottledResponse { ThrottleTimeMs: > 0 } throttled)
        {
            return;
        }

        var end = Now + TimeSpan.FromMilliseconds(throttled.ThrottleTimeMs);
        lock (_gate)
        {
            if (_throttledUntil is null || end > _throttledUntil)
            {
                _throttledUntil = end;
            }
        }
    }

    /// <exception cref="TimeoutException">The response took too long.</exception>
    public async ValueTask<T> WaitAsync<T>(Task<T> response, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var remaining = timeout;
        while (true)
        {
            try
            {
                return await response.WaitAsync(remaining, time, cancellationToken).ConfigureAwait(false);
            }
            catch (TimeoutException) when (!response.IsFaulted)
            {
                remaining = GetExtension(timeout);
                if (remaining <= TimeSpan.Zero)
                {
                    throw;
                }
            }
        }
    }

    private TimeSpan GetExtension(TimeSpan timeout)
    {
        lock (_gate)
        {
            return _throttledUntil is { } end ? end + timeout - Now : TimeSpan.Zero;
        }
    }
}

namespace Milena.Network;

/// <summary>
/// How long the requests of a connection must wait because its client exceeds a quota. Uses monotonic time.
/// Thread-safe.
/// </summary>
public sealed class ConnectionThrottle(TimeProvider time)
{
    private readonly Lock _gate = new();

    // The timestamps at which the pauses end, by API key. Null for most connections, which then take no lock and read
    // no clock.
    private volatile Dictionary<short, long>? _pauseEnds;

    /// <summary>False until the first pause.</summary>
    public bool WasPaused => _pauseEnds is not null;

    /// <summary>
    /// Starts a pause, unless a longer one is running. The broker enforces the pause even if the client ignores the
    /// throttle time in the response.
    /// </summary>
    /// <param name="apiKey">The API of the request that has exceeded the quota.</param>
    public void Pause(short apiKey, TimeSpan duration)
    {
        if (duration <= TimeSpan.Zero)
        {
            return;
        }

        var end = time.GetTimestamp() + (long)(duration.TotalSeconds * time.TimestampFrequency);
        lock (_gate)
        {
            _pauseEnds ??= [];
            _pauseEnds[apiKey] = Math.Max(end, _pauseEnds.GetValueOrDefault(apiKey, end));
        }
    }

    /// <summary>
    /// The remaining pause, rounded up to whole milliseconds, the resolution of timers. Zero if there is no pause.
    /// </summary>
    /// <param name="apiKey">Null for the longest pause of all APIs.</param>
    public TimeSpan GetTimeLeft(short? apiKey = null)
    {
        if (_pauseEnds is not { } ends)
        {
            return TimeSpan.Zero;
        }

        var now = time.GetTimestamp();
        lock (_gate)
        {
            var end = apiKey is { } key ? ends.GetValueOrDefault(key, now) : ends.Values.Max();
            var remaining = time.GetElapsedTime(now, Math.Max(now, end));
            return TimeSpan.FromMilliseconds(Math.Ceiling(remaining.TotalMilliseconds));
        }
    }
}

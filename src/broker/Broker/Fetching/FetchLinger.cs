namespace Milena.Broker.Fetching;

/// <summary>
/// Briefly delays small responses to a follower's fetches, so that each response carries more batches.
/// </summary>
/// <remarks>
/// <para>
/// A response with one small batch costs both nodes about as much as one with ten. Small responses are therefore sent
/// at most once per pause.
/// </para>
/// <para>
/// A pause is useless if no records arrive during it, as with a producer that waits for each acknowledgement. After
/// several useless pauses in a row, pauses are skipped for an exponentially growing number of responses.
/// </para>
/// <para>
/// A response with only a new high watermark waits up to two pauses, because the response for the next batch can
/// usually carry the watermark. The arrival of that batch ends the wait.
/// </para>
/// <para>
/// There is no locking, because a session has one fetch in flight. A concurrent fetch would affect only the timing.
/// </para>
/// </remarks>
/// <param name="pause">The minimum time between two small responses; zero disables the delay.</param>
public sealed class FetchLinger(TimeSpan pause, TimeProvider time)
{
    /// <summary>A response of this many bytes is sent without a pause.</summary>
    private const long LargeResponseBytes = 64 << 10;

    /// <summary>The precision of timers. A shorter pause is skipped.</summary>
    private static readonly TimeSpan TimerResolution = TimeSpan.FromMilliseconds(0.3);

    /// <summary>
    /// The number of useless pauses in a row that is tolerated. When batches arrive at random, some pauses catch none.
    /// </summary>
    private const int MaxUselessPauses = 3;

    /// <summary>
    /// The maximum number of responses that skip the pause before one is tried again. At this limit, fewer than 1% of
    /// responses are delayed needlessly.
    /// </summary>
    private const int MaxSkippedPauses = 128;

    /// <summary>The exponent of the largest power of two that fits an <see cref="int"/>.</summary>
    private const int MaxBackoffExponent = 30;

    private long _lastResponseTimestamp = time.GetTimestamp();
    private long _bytesBeforePause;
    private int _uselessPauses;
    private int _pausesToSkip;

    /// <summary>Whether a fetch that finds a few records now would wait for more.</summary>
    internal bool WouldPause =>
        _pausesToSkip == 0 && pause - time.GetElapsedTime(_lastResponseTimestamp) >= TimerResolution;

    /// <param name="found">The result that would be sent now.</param>
    /// <param name="wakes">True if new data ends the wait.</param>
    /// <returns>How long the fetch should wait for more; zero to respond now.</returns>
    public TimeSpan GetRemainingDelay(FetchReadResult found, out bool wakes)
    {
        wakes = found.Bytes == 0;
        var isUrgent = found.HasErrors || found.Bytes >= LargeResponseBytes;
        var isBackingOff = found.Bytes > 0 && _pausesToSkip > 0;
        if (pause == TimeSpan.Zero || isUrgent || isBackingOff)
        {
            return TimeSpan.Zero;
        }

        var fullPause = wakes ? 2 * pause : pause;
        var remaining = fullPause - time.GetElapsedTime(_lastResponseTimestamp);
        if (remaining < TimerResolution)
        {
            return TimeSpan.Zero;
        }

        _bytesBeforePause = found.Bytes;
        return remaining;
    }

    /// <summary>Records that a response of this size is sent, and updates the backoff.</summary>
    public void OnResponse(long bytes)
    {
        _lastResponseTimestamp = time.GetTimestamp();
        if (_bytesBeforePause > 0)
        {
            UpdateBackoff(wasPauseUseful: bytes > _bytesBeforePause);
            _bytesBeforePause = 0;
        }
        else if (bytes > 0 && _pausesToSkip > 0)
        {
            _pausesToSkip--;
        }
    }

    private void UpdateBackoff(bool wasPauseUseful)
    {
        _uselessPauses = wasPauseUseful ? 0 : _uselessPauses + 1;
        if (_uselessPauses < MaxUselessPauses)
        {
            _pausesToSkip = 0;
            return;
        }

        var exponent = Math.Min(_uselessPauses - MaxUselessPauses, MaxBackoffExponent);
        _pausesToSkip = Math.Min(1 << exponent, MaxSkippedPauses);
    }
}

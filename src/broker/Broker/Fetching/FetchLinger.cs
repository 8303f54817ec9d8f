namespace Milena.Broker.Fetching;

/// <summary>
/// Decides whether a follower's fetch that found little is served at once, or a little later with more records.
/// </summary>
/// <remarks>
/// A response costs both nodes about the same for one small batch as for ten. So when batches come from many producers,
/// responses are sent at most once per pause. A pause gains nothing from a producer that waits for each
/// acknowledgement: after a few such pauses the next responses are sent at once, twice as many each time. A response
/// with only a new high watermark waits twice as long, because the next batch usually carries it; that batch is not
/// delayed. A session has one fetch in flight at a time; a second one could only disturb the timing.
/// </remarks>
/// <param name="pause">The least time between two responses that carry little; zero for none.</param>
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
    /// The most responses that are sent at once before a pause is tried again. Fewer than one in a hundred is then
    /// delayed in vain.
    /// </summary>
    private const int MaxSkippedPauses = 128;

    /// <summary>The exponent of the largest power of two that fits an <see cref="int"/>.</summary>
    private const int MaxBackoffExponent = 30;

    private long _lastResponse = time.GetTimestamp();
    private long _bytesBeforePause;
    private int _uselessPauses;
    private int _pausesToSkip;

    /// <summary>Whether a fetch that finds a few records now would wait for more.</summary>
    internal bool WouldPause => _pausesToSkip == 0 && pause - time.GetElapsedTime(_lastResponse) >= TimerResolution;

    /// <param name="found">What the fetch would get.</param>
    /// <param name="wakes">True if new data ends the wait.</param>
    /// <returns>How long the fetch should wait for more; zero to respond now.</returns>
    public TimeSpan Left(FetchReadResult found, out bool wakes)
    {
        wakes = found.Bytes == 0;
        var isUrgent = found.HasErrors || found.Bytes >= LargeResponseBytes;
        var isBackingOff = found.Bytes > 0 && _pausesToSkip > 0;
        if (pause == TimeSpan.Zero || isUrgent || isBackingOff)
        {
            return TimeSpan.Zero;
        }

        var fullPause = wakes ? 2 * pause : pause;
        var remaining = fullPause - time.GetElapsedTime(_lastResponse);
        if (remaining < TimerResolution)
        {
            return TimeSpan.Zero;
        }

        _bytesBeforePause = found.Bytes;
        return remaining;
    }

    /// <summary>Notes that the fetch gets this many bytes.</summary>
    public void OnResponse(long bytes)
    {
        _lastResponse = time.GetTimestamp();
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

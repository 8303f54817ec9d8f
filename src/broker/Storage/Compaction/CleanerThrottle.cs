namespace Milena.Storage;

/// <summary>Limits the combined read and write rate of background threads.</summary>
/// <param name="bytesPerSecond">Called again while a thread waits, so that raising the rate shortens the wait.</param>
/// <param name="stopping">Cancels a wait.</param>
internal sealed class CleanerThrottle(TimeProvider clock, Func<double> bytesPerSecond, CancellationToken stopping)
{
    /// <summary>Shorter waits are skipped: this is the resolution of the system's timer.</summary>
    private const double MinWaitSeconds = 0.001;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    // Byte counts since the start. The granted bytes follow the requested bytes at the allowed rate. A thread waits
    // until all bytes requested before its own are granted.
    private double _requestedBytes;
    private double _grantedBytes;
    private long _lastGrantAt = clock.GetTimestamp();

    /// <summary>Waits until the bytes may be read or written.</summary>
    /// <exception cref="OperationCanceledException">The cleaner stops.</exception>
    public void WaitForQuota(int bytes)
    {
        double earlierBytes;
        lock (_lock)
        {
            earlierBytes = _requestedBytes;
            _requestedBytes += bytes;
        }
        while (true)
        {
            stopping.ThrowIfCancellationRequested();
            var nextWait = GrantBytesAndComputeWait(earlierBytes);
            if (nextWait is not { } wait)
            {
                return;
            }

            using var timeout = new CancellationTokenSource(wait, clock);
            WaitHandle.WaitAny([timeout.Token.WaitHandle, stopping.WaitHandle]);
        }
    }

    /// <returns>How long to wait; null if all earlier bytes are granted.</returns>
    private TimeSpan? GrantBytesAndComputeWait(double earlierBytes)
    {
        var rate = bytesPerSecond();
        lock (_lock)
        {
            var now = clock.GetTimestamp();
            var elapsedSeconds = clock.GetElapsedTime(_lastGrantAt, now).TotalSeconds;
            _grantedBytes = Math.Min(_requestedBytes, _grantedBytes + (elapsedSeconds * Math.Max(0, rate)));
            _lastGrantAt = now;
            if (_grantedBytes >= earlierBytes)
            {
                return null;
            }

            var seconds = (earlierBytes - _grantedBytes) / rate;
            if (seconds >= MaxWait.TotalSeconds)
            {
                return MaxWait;
            }

            if (seconds >= MinWaitSeconds)
            {
                return TimeSpan.FromSeconds(seconds);
            }

            _grantedBytes = earlierBytes;
            return null;
        }
    }
}

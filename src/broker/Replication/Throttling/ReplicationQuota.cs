using Milena.Tier;

namespace Milena.Replication;

/// <summary>Measures the byte rate in one direction over the last seconds, and compares it with a limit.</summary>
/// <remarks>
/// As in Kafka, the rate is the bytes of the last windows (<c>replication.quota.window.num</c> windows of
/// <c>replication.quota.window.size.seconds</c>) divided by the time since the earliest began. Bytes above the limit
/// still count: nothing more may be sent until the rate has fallen to the limit. Thread-safe.
/// </remarks>
public sealed class ReplicationQuota(TimeProvider time, int windows, TimeSpan window) : ITierLimit
{
    /// <summary>No limit.</summary>
    public const long Unlimited = long.MaxValue;

    private readonly Lock _gate = new();
    private readonly Queue<(long BeganAt, long Bytes)> _pastWindows = new();

    // The current window. Null until the quota is first used, so that the idle time before that gives no credit.
    private (long BeganAt, long Bytes)? _currentWindow;
    private long _totalBytes;
    private long _bytesPerSecond = Unlimited;

    /// <summary>The limit. May be changed at any time.</summary>
    public long BytesPerSecond
    {
        get => Volatile.Read(ref _bytesPerSecond);
        set => Volatile.Write(ref _bytesPerSecond, value);
    }

    public bool IsExceeded => Pause > TimeSpan.Zero;

    /// <summary>
    /// How long to send nothing until the rate is back at the limit; zero while it is within the limit. Rounded up to
    /// whole milliseconds, the resolution of timers.
    /// </summary>
    public TimeSpan Pause
    {
        get
        {
            var limit = BytesPerSecond;
            if (limit == Unlimited)
            {
                return TimeSpan.Zero;
            }

            lock (_gate)
            {
                _currentWindow = RollWindows();
                return TimeSpan.FromMilliseconds(Math.Ceiling(ComputeSecondsUntilWithinLimit(limit) * 1000));
            }
        }
    }

    public void Record(long bytes)
    {
        lock (_gate)
        {
            var current = RollWindows();
            _currentWindow = (current.BeganAt, current.Bytes + bytes);
            _totalBytes += bytes;
        }
    }

    /// <summary>The rate falls as the earliest window gets older, and whenever that window expires.</summary>
    private double ComputeSecondsUntilWithinLimit(long limit)
    {
        var now = time.GetTimestamp();
        var bytes = _totalBytes;
        var waitSeconds = 0.0;
        foreach (var earliest in _pastWindows.Append(_currentWindow!.Value))
        {
            var age = time.GetElapsedTime(earliest.BeganAt, now).TotalSeconds;
            if (bytes <= limit * Math.Max(age + waitSeconds, window.TotalSeconds))
            {
                return waitSeconds;
            }

            var secondsUntilAtLimit = (bytes / (double)limit) - age;
            var secondsUntilExpiry = (window.TotalSeconds * windows) - age;
            if (secondsUntilAtLimit <= secondsUntilExpiry)
            {
                return secondsUntilAtLimit;
            }

            bytes -= earliest.Bytes;
            waitSeconds = secondsUntilExpiry;
        }

        return waitSeconds;
    }

    /// <summary>Starts a new window if the current one has ended, and drops expired windows.</summary>
    /// <returns>The current window.</returns>
    private (long BeganAt, long Bytes) RollWindows()
    {
        var current = _currentWindow ?? (time.GetTimestamp(), 0);
        if (time.GetElapsedTime(current.BeganAt) >= window)
        {
            _pastWindows.Enqueue(current);
            current = (time.GetTimestamp(), 0);
        }

        while (_pastWindows.TryPeek(out var earliest) && time.GetElapsedTime(earliest.BeganAt) >= window * windows)
        {
            _totalBytes -= _pastWindows.Dequeue().Bytes;
        }

        return current;
    }
}

using System.Diagnostics;

namespace Milena.Bench;

/// <summary>Bounds the records that were handed to the client and are not acknowledged.</summary>
/// <remarks>
/// Supports a single sender. A blocked sender wakes up when half of the capacity is free, because waking it for every
/// record would cost a context switch each time.
/// </remarks>
public sealed class InFlight(int bound) : IDisposable
{
    private readonly ManualResetEventSlim _changed = new();
    private long _count;
    private long _wakeUpThreshold = -1;

    public long Count => Volatile.Read(ref _count);

    /// <summary>Takes capacity for one record.</summary>
    /// <returns>False when none became free in time.</returns>
    public bool TryEnter(TimeSpan timeout)
    {
        if (Count >= bound && !WaitFor(bound / 2, timeout))
        {
            return false;
        }

        Interlocked.Increment(ref _count);
        return true;
    }

    public void Leave()
    {
        if (Interlocked.Decrement(ref _count) <= Volatile.Read(ref _wakeUpThreshold))
        {
            _changed.Set();
        }
    }

    /// <summary>Waits until every record is acknowledged.</summary>
    public bool WaitUntilEmpty(TimeSpan timeout) => WaitFor(0, timeout);

    public void Dispose() => _changed.Dispose();

    private bool WaitFor(long count, TimeSpan timeout)
    {
        var start = Stopwatch.GetTimestamp();
        Interlocked.Exchange(ref _wakeUpThreshold, count);
        try
        {
            // Reset the event before reading the count, so that no later decrement is missed. A late signal from an
            // earlier wait only causes a spurious wake-up.
            for (_changed.Reset(); Count > count; _changed.Reset())
            {
                var left = timeout - Stopwatch.GetElapsedTime(start);
                if (left <= TimeSpan.Zero || !_changed.Wait(left))
                {
                    return Count <= count;
                }
            }
            return true;
        }
        finally
        {
            Interlocked.Exchange(ref _wakeUpThreshold, -1);
        }
    }
}

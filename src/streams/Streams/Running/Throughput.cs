namespace Milena.Streams;

/// <summary>A counter with a rate. One thread at a time may increment it, and any thread may read it.</summary>
internal sealed class Throughput(TimeProvider time)
{
    /// <summary>The rate covers one to two such windows, provided that it is read at least once per window.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(30);

    private readonly Lock _rateLock = new();
    private (long At, long Total) _currentWindowStart = (time.GetTimestamp(), 0);
    private (long At, long Total) _previousWindowStart = (time.GetTimestamp(), 0);
    private long _total;
    private long _lastBatchMs;

    public long Total => Volatile.Read(ref _total);

    /// <summary>When <see cref="AddBatch"/> was last called, in UTC milliseconds since 1970.</summary>
    public long LastBatchMs => Volatile.Read(ref _lastBatchMs);

    public void Add() => Volatile.Write(ref _total, _total + 1);

    /// <summary>
    /// Thread-safe. Also advances the window of the rate, which takes a lock, so call it once for a batch.
    /// </summary>
    public void AddBatch(long count)
    {
        _ = GetRatePerSecond();
        Interlocked.Add(ref _total, count);
        Volatile.Write(ref _lastBatchMs, time.GetUtcNow().ToUnixTimeMilliseconds());
    }

    public double GetRatePerSecond()
    {
        lock (_rateLock)
        {
            var now = (At: time.GetTimestamp(), Total);
            if (time.GetElapsedTime(_currentWindowStart.At, now.At) >= Window)
            {
                _previousWindowStart = _currentWindowStart;
                _currentWindowStart = now;
            }

            var seconds = time.GetElapsedTime(_previousWindowStart.At, now.At).TotalSeconds;
            return seconds > 0 ? (now.Total - _previousWindowStart.Total) / seconds : 0;
        }
    }
}

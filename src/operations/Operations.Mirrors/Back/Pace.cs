namespace Milena.Operations.Mirrors.Back;

/// <summary>The rate limit that all partitions of a mirror share. Safe for any number of threads.</summary>
/// <param name="bytesPerSecond">Null for no limit.</param>
internal sealed class ByteRate(long? bytesPerSecond, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private TimeSpan _throttledUntil;

    /// <summary>The time to wait before sending again to stay within the limit; zero or negative for none.</summary>
    public TimeSpan ThrottleTime
    {
        get
        {
            lock (_lock)
            {
                return bytesPerSecond is null ? TimeSpan.Zero : _throttledUntil - time.GetElapsedTime(_start);
            }
        }
    }

    public void RecordSentBytes(int bytes)
    {
        if (bytesPerSecond is not { } limit)
        {
            return;
        }

        lock (_lock)
        {
            var now = time.GetElapsedTime(_start);
            if (_throttledUntil < now)
            {
                _throttledUntil = now;
            }

            _throttledUntil += TimeSpan.FromSeconds((double)bytes / limit);
        }
    }
}

/// <summary>
/// Decides when a partition may write to the source. Partitions write in time slices, called turns, that respect the
/// rate limit and avoid leaving transactions open for long.
/// </summary>
internal sealed class Pace(ByteRate rate, TimeProvider time)
{
    private static readonly TimeSpan MaxTurn = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The longer limit that applies while a transaction is open. The source aborts a transaction after 15 minutes.
    /// </summary>
    private static readonly TimeSpan MaxTurnInTransaction = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(3);

    private long _turnStartedAt;
    private long _otherSupervisorSeenAt = time.GetTimestamp();

    public TimeProvider Time => time;

    /// <summary>Whether the source's log has been free of another supervisor's writes for a while.</summary>
    public bool IsOnlySupervisor => time.GetElapsedTime(_otherSupervisorSeenAt) >= QuietPeriod;

    public void BeginTurn() => _turnStartedAt = time.GetTimestamp();

    public void OnOtherSupervisor() => _otherSupervisorSeenAt = time.GetTimestamp();

    public void RecordSentBytes(int bytes) => rate.RecordSentBytes(bytes);

    /// <summary>Waits for the rate limit. While a transaction is open, the wait is deferred until it ends.</summary>
    /// <returns>False when the turn is over.</returns>
    public async ValueTask<bool> MayProceedAsync(bool hasOpenTransaction, CancellationToken cancellation)
    {
        var elapsed = time.GetElapsedTime(_turnStartedAt);
        if (hasOpenTransaction)
        {
            return elapsed < MaxTurnInTransaction;
        }

        var throttleTime = rate.ThrottleTime;
        if (elapsed >= MaxTurn || elapsed + throttleTime >= MaxTurn)
        {
            return false;
        }

        if (throttleTime > TimeSpan.Zero)
        {
            await Task.Delay(throttleTime, time, cancellation);
        }

        return true;
    }
}

namespace Milena.Operations.Mirrors.Back;

/// <summary>The rate limit that all partitions of a mirror share. Safe for any number of threads.</summary>
/// <param name="bytesPerSecond">Null for no limit.</param>
internal sealed class ByteRate(long? bytesPerSecond, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly long _start = time.GetTimestamp();
    private TimeSpan _paidAt;

    /// <summary>How long it takes until what was sent fits the limit.</summary>
    public TimeSpan Debt
    {
        get
        {
            lock (_lock)
            {
                return bytesPerSecond is null ? TimeSpan.Zero : _paidAt - time.GetElapsedTime(_start);
            }
        }
    }

    public void Count(int bytes)
    {
        if (bytesPerSecond is not { } limit)
        {
            return;
        }

        lock (_lock)
        {
            var now = time.GetElapsedTime(_start);
            if (_paidAt < now)
            {
                _paidAt = now;
            }

            _paidAt += TimeSpan.FromSeconds((double)bytes / limit);
        }
    }
}

/// <summary>When one partition may write: in turns, within the rate limit, and without leaving transactions open for long.</summary>
internal sealed class Pace(ByteRate rate, TimeProvider time)
{
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    /// <summary>How long a turn lasts at most while a transaction is open. The source aborts one that stays open for 15 minutes.</summary>
    private static readonly TimeSpan LongTurn = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(3);

    private long _turnAt;
    private long _otherAt = time.GetTimestamp();

    public TimeProvider Time => time;

    /// <summary>Whether the source's log has been free of another supervisor's writes for a while.</summary>
    public bool IsAlone => time.GetElapsedTime(_otherAt) >= Quiet;

    public void BeginTurn() => _turnAt = time.GetTimestamp();

    public void OnOtherSupervisor() => _otherAt = time.GetTimestamp();

    public void Count(int bytes) => rate.Count(bytes);

    /// <summary>Waits for the rate limit. An open transaction does not wait: its bytes delay what follows it.</summary>
    /// <returns>False when the turn is over.</returns>
    public async ValueTask<bool> MayProceedAsync(bool hasOpenTransaction, CancellationToken cancellation)
    {
        var elapsed = time.GetElapsedTime(_turnAt);
        if (hasOpenTransaction)
        {
            return elapsed < LongTurn;
        }

        var throttleTime = rate.Debt;
        if (elapsed >= Turn || elapsed + throttleTime >= Turn)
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

namespace Milena.Security.Quotas;

/// <summary>
/// Computes the pause that keeps average usage within a rate. The bucket holds a few seconds of tokens, for bursts.
/// </summary>
/// <remarks>Thread-safe. Usage beyond the content is a debt, which later refills pay off.</remarks>
/// <param name="debtPeriod">
/// Only usage of the current and the previous period of this length is owed; null if all usage is.
/// </param>
internal sealed class TokenBucket(long now, double content, TimeSpan? debtPeriod)
{
    private readonly Lock _gate = new();
    private double _tokens = content;
    private long _filledAt = now;
    private long _paidOffAt = now;
    private double _takenInPeriod;

    /// <param name="rate">Per second; it may differ from call to call.</param>
    /// <param name="burst">The most that the bucket holds.</param>
    /// <param name="now">In ticks of <see cref="TimeSpan"/> since any moment.</param>
    public TimeSpan Take(double amount, double rate, double burst, long now)
    {
        lock (_gate)
        {
            Refill(rate, burst, now);
            Withdraw(amount, rate);
            return GetTimeToRepayDebt(rate);
        }
    }

    /// <summary>Takes the amount unless the bucket is in debt.</summary>
    /// <returns>Zero where it was taken, else when to try again.</returns>
    public TimeSpan TryTake(double amount, double rate, double burst, long now)
    {
        lock (_gate)
        {
            Refill(rate, burst, now);
            if (_tokens < 0)
            {
                return GetTimeToRepayDebt(rate);
            }

            Withdraw(amount, rate);
            return TimeSpan.Zero;
        }
    }

    /// <summary>The tokens in the bucket; negative for a debt.</summary>
    public double GetBalance(double rate, double burst, long now)
    {
        lock (_gate)
        {
            Refill(rate, burst, now);
            return _tokens;
        }
    }

    /// <summary>Whether nothing was taken or owed since that moment.</summary>
    public bool IsIdleSince(long moment)
    {
        lock (_gate)
        {
            return _paidOffAt < moment;
        }
    }

    private void Withdraw(double amount, double rate)
    {
        _tokens -= amount;
        _takenInPeriod += amount;
        _paidOffAt = _filledAt + GetTimeToRepayDebt(rate).Ticks;
    }

    private void Refill(double rate, double burst, long now)
    {
        // Another thread may have read the clock later, and taken the lock earlier.
        now = Math.Max(now, _filledAt);
        _tokens = Math.Min(burst, _tokens + ((now - _filledAt) * rate / TimeSpan.TicksPerSecond));
        if (debtPeriod is { } period)
        {
            ForgetOldDebt(periodsPassed: (now / period.Ticks) - (_filledAt / period.Ticks));
        }

        _filledAt = now;
    }

    private void ForgetOldDebt(long periodsPassed)
    {
        if (periodsPassed > 0)
        {
            var maxDebt = periodsPassed == 1 ? _takenInPeriod : 0;
            _tokens = Math.Max(_tokens, -maxDebt);
            _takenInPeriod = 0;
        }
    }

    private TimeSpan GetTimeToRepayDebt(double rate)
    {
        if (_tokens >= 0)
        {
            return TimeSpan.Zero;
        }

        var seconds = -_tokens / Math.Max(rate, double.Epsilon);
        return TimeSpan.FromSeconds(Math.Min(seconds, TimeSpan.FromDays(1).TotalSeconds));
    }
}

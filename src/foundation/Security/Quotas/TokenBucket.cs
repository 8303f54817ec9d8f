namespace Milena.Security.Quotas;

/// <summary>
/// Computes the pause that keeps average usage within a rate. The bucket holds a few seconds of tokens, for bursts.
/// </summary>
/// <remarks>Thread-safe. Taking more tokens than are available creates a debt, which later refills pay off.</remarks>
/// <param name="now">The current time in ticks.</param>
/// <param name="content">The initial number of tokens.</param>
/// <param name="debtPeriod">
/// If set, time is divided into periods of this length, and debt from before the previous period is forgiven.
/// </param>
internal sealed class TokenBucket(long now, double content, TimeSpan? debtPeriod)
{
    private readonly Lock _gate = new();
    private double _tokens = content;
    private long _filledAt = now;
    private long _paidOffAt = now;
    private double _takenInPeriod;

    /// <summary>Takes the amount, even if that creates a debt, and returns the time needed to repay the debt.</summary>
    /// <param name="rate">The refill rate in tokens per second. It may change between calls.</param>
    /// <param name="burst">The bucket's capacity.</param>
    /// <param name="now">The current time in <see cref="TimeSpan"/> ticks, from an arbitrary origin.</param>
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
    /// <returns>Zero if the amount was taken; otherwise, how long to wait before retrying.</returns>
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
        // Callers read the clock outside the lock, so times can arrive out of order.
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

namespace Milena.Security.Quotas;

/// <summary>Computes the pause that keeps average usage within a rate. The bucket holds a few seconds of tokens, for bursts.</summary>
/// <remarks>Thread-safe. Usage beyond the content is a debt, which later refills pay off.</remarks>
internal sealed class TokenBucket(long now, double content)
{
    private readonly Lock _gate = new();
    private double _content = content;
    private long _filledAt = now;

    /// <param name="rate">Per second; it may differ from call to call.</param>
    /// <param name="burst">The most that the bucket holds.</param>
    /// <param name="now">In ticks of <see cref="TimeSpan"/> since any moment.</param>
    public TimeSpan Take(double amount, double rate, double burst, long now)
    {
        lock (_gate)
        {
            Fill(rate, burst, now);
            _content -= amount;
            return Debt(rate);
        }
    }

    /// <summary>Takes the amount unless the bucket is in debt.</summary>
    /// <returns>Zero where it was taken, else when to try again.</returns>
    public TimeSpan TryTake(double amount, double rate, double burst, long now)
    {
        lock (_gate)
        {
            Fill(rate, burst, now);
            if (_content < 0)
            {
                return Debt(rate);
            }

            _content -= amount;
            return TimeSpan.Zero;
        }
    }

    /// <summary>Whether nothing was taken since that moment.</summary>
    public bool IsIdleSince(long moment)
    {
        lock (_gate)
        {
            return _filledAt < moment;
        }
    }

    private void Fill(double rate, double burst, long now)
    {
        _content = Math.Min(burst, _content + (Math.Max(0, now - _filledAt) * rate / TimeSpan.TicksPerSecond));
        _filledAt = now;
    }

    private TimeSpan Debt(double rate) =>
        _content >= 0
            ? TimeSpan.Zero
            : TimeSpan.FromSeconds(Math.Min(-_content / Math.Max(rate, double.Epsilon), TimeSpan.FromDays(1).TotalSeconds));
}

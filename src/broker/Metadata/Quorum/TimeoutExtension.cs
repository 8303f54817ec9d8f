namespace Milena.Metadata.Quorum;

/// <summary>
/// The time that a replica adds to its timeouts while it or its peers are slow, or are about to be. An election adds
/// load, so fixed timeouts would make one election after another on a busy machine.
/// </summary>
/// <remarks>
/// A delay adds half a fetch timeout, or doubles the extension. A single stall, however long, therefore hardly slows
/// the next failover, while continuing delays reach the limit within seconds.
/// </remarks>
internal sealed class TimeoutExtension(QuorumSettings settings, long startMs)
{
    /// <summary>The limit for short delays, and for timeouts, which a cut link causes too.</summary>
    public const int MaxMs = 8000;

    /// <summary>The limit while messages keep arriving, but very late.</summary>
    public const int MaxWhenOverloadedMs = 30_000;

    /// <summary>On an overloaded machine, the longest delays are about this many times the usual ones.</summary>
    private const int DelayFactor = 10;

    /// <summary>About three milliseconds for each new partition.</summary>
    private const int ChangeBytesPerMs = 32;

    private const int MaxForChangeMs = 15_000;
    private const double HalfLifeMs = 10_000;

    private double _ms;
    private long _updatedMs = startMs;
    private long _lateMs = long.MinValue;

    /// <summary>Changes only when something is recorded, so that deadlines stay the same between inputs.</summary>
    public int Ms => (int)_ms;

    /// <summary>The extension for waits that are long even while nothing is slow.</summary>
    public int LongMs => Math.Max(Ms, MaxMs);

    /// <summary>Delays up to this length are normal on any machine and network.</summary>
    public int NormalDelayMs => settings.FetchTimeoutMs / 4;

    private int MaxStepMs => settings.FetchTimeoutMs / 2;

    /// <summary>Records how late a message or a timer came. Punctual ones shorten the extension.</summary>
    public void RecordDelay(long delayMs, long nowMs)
    {
        Decay(nowMs);
        var excessMs = Math.Max(0, delayMs - NormalDelayMs);
        if (excessMs == 0)
        {
            return;
        }

        var doubledMs = Math.Min(2 * _ms, DelayFactor * excessMs);
        RaiseTo(_ms + Math.Min(excessMs, MaxStepMs), MaxMs);
        // One stall makes several messages and timers late at the same moment.
        if (nowMs >= _lateMs + NormalDelayMs)
        {
            RaiseTo(doubledMs, MaxWhenOverloadedMs);
        }

        _lateMs = nowMs;
    }

    public void RecordTimeout(long nowMs)
    {
        Decay(nowMs);
        RaiseTo(_ms + MaxStepMs, MaxMs);
    }

    /// <summary>
    /// Records new metadata. After a large change, all nodes become busy at once, sooner than delays could show it.
    /// </summary>
    public void RecordChange(int bytes, long nowMs)
    {
        var excessMs = (bytes / ChangeBytesPerMs) - NormalDelayMs;
        if (excessMs > 0)
        {
            Decay(nowMs);
            RaiseTo(_ms + excessMs, MaxForChangeMs);
        }
    }

    private void Decay(long nowMs)
    {
        _ms *= Math.Pow(0.5, (nowMs - _updatedMs) / HalfLifeMs);
        _updatedMs = nowMs;
    }

    private void RaiseTo(double ms, int limitMs) => _ms = Math.Max(_ms, Math.Min(ms, limitMs));
}

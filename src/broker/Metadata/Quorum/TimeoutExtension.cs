namespace Milena.Metadata.Quorum;

/// <summary>
/// The time that a replica adds to its timeouts while it or its peers are slow. An election adds load, so fixed
/// timeouts would make one election after another on a busy machine.
/// </summary>
/// <remarks>
/// Each delay adds at most half a fetch timeout. A single stall, however long, therefore hardly slows the next
/// failover, while continuing delays reach the limit within seconds.
/// </remarks>
internal sealed class TimeoutExtension(QuorumSettings settings, long startMs)
{
    public const int MaxMs = 8000;

    private const double HalfLifeMs = 10_000;

    private double _ms;
    private long _updatedMs = startMs;

    /// <summary>Changes only when a delay is recorded, so that deadlines stay the same between inputs.</summary>
    public int Ms => (int)_ms;

    /// <summary>Delays up to this length are normal on any machine and network.</summary>
    public int NormalDelayMs => settings.FetchTimeoutMs / 4;

    private int MaxStepMs => settings.FetchTimeoutMs / 2;

    /// <summary>Records how late a message or a timer came. Punctual ones shorten the extension.</summary>
    public void RecordDelay(long delayMs, long nowMs) =>
        Add(Math.Clamp(delayMs - NormalDelayMs, 0, MaxStepMs), nowMs);

    public void RecordTimeout(long nowMs) => Add(MaxStepMs, nowMs);

    private void Add(long stepMs, long nowMs)
    {
        var remainingMs = _ms * Math.Pow(0.5, (nowMs - _updatedMs) / HalfLifeMs);
        _ms = Math.Min(MaxMs, remainingMs + stepMs);
        _updatedMs = nowMs;
    }
}

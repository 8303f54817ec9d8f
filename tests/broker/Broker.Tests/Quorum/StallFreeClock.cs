namespace Milena.Broker.Tests.Quorum;

/// <summary>
/// A clock that follows the system clock, but counts a process stall as at most 250 ms, so stalls cause no elections.
/// </summary>
internal sealed class StallFreeClock : TimeProvider
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);
    private static readonly long MaxStep = System.TimestampFrequency / 4;

    private readonly Lock _lock = new();
    private long _lastRead = System.GetTimestamp();
    private long _now;

    // The timer keeps the clock running while nothing else reads it.
    private StallFreeClock() => _ = System.CreateTimer(_ => GetTimestamp(), null, Tick, Tick);

    public static StallFreeClock Instance { get; } = new();

    public override long GetTimestamp()
    {
        lock (_lock)
        {
            var real = System.GetTimestamp();
            _now += Math.Min(real - _lastRead, MaxStep);
            _lastRead = real;
            return _now;
        }
    }
}

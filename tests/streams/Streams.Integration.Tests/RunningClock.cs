using Microsoft.Extensions.Time.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// A clock for running applications, whose waits must end by themselves. Advancing it adds to elapsed times, and fires
/// no timer.
/// </summary>
/// <param name="speed">
/// How many times faster than the machine's its elapsed times and timers run. With 0 no time elapses, and timers run as
/// usual. The date is the machine's.
/// </param>
internal sealed class RunningClock(int speed = 1) : FakeTimeProvider
{
    private readonly long _began = System.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => System.GetUtcNow();

    public override long GetTimestamp() => (base.GetUtcNow() + (System.GetElapsedTime(_began) * speed)).Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        System.CreateTimer(callback, state, ScaleBySpeed(dueTime), ScaleBySpeed(period));

    private TimeSpan ScaleBySpeed(TimeSpan time) => time > TimeSpan.Zero ? time / Math.Max(1, speed) : time;
}

using Microsoft.Extensions.Time.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>
/// A test clock that also runs in real time, so that an application's timers fire without help from the test.
/// Advancing it manually increases elapsed time, but does not fire timers.
/// </summary>
/// <param name="speed">
/// The factor by which elapsed time and timers are accelerated. Zero freezes elapsed time and runs timers at normal
/// speed. <see cref="GetUtcNow"/> always returns the system time.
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

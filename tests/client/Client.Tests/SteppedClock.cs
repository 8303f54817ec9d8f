using Microsoft.Extensions.Time.Testing;

namespace Milena.Client.Tests;

/// <summary>
/// A clock that moves only when the test advances it, so a stalled machine cannot trigger a timeout. Timers still run
/// in real time.
/// </summary>
/// <remarks>With real timers, retry backoffs elapse without the test having to know when they start.</remarks>
internal sealed class SteppedClock(DateTimeOffset? start = null) : FakeTimeProvider(start ?? DateTimeOffset.UtcNow)
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        System.CreateTimer(callback, state, dueTime, period);
}

using Microsoft.Extensions.Time.Testing;

namespace Milena.Client.Tests;

/// <summary>
/// A clock on which time passes only when the test advances it, so no stall ends a timeout. Its timers are the
/// machine's.
/// </summary>
/// <remarks>Pauses between retries thus end by themselves, and the test need not know when one has begun.</remarks>
internal sealed class SteppedClock(DateTimeOffset? start = null) : FakeTimeProvider(start ?? DateTimeOffset.UtcNow)
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        System.CreateTimer(callback, state, dueTime, period);
}

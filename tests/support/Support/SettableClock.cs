using Microsoft.Extensions.Time.Testing;

namespace Milena.Support;

/// <summary>
/// A fake clock whose date can also be set, as on a machine: timestamps and timers do not notice that.
/// </summary>
public class SettableClock(DateTimeOffset start) : FakeTimeProvider(start)
{
    private long _leadTicks;

    /// <param name="step">Negative to set it back.</param>
    public void StepWallClock(TimeSpan step) => Interlocked.Add(ref _leadTicks, step.Ticks);

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Interlocked.Read(ref _leadTicks));

    public override long GetTimestamp() => base.GetUtcNow().Ticks;
}

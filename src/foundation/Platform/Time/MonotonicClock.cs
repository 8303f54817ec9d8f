namespace Milena.Platform;

/// <summary>A clock that starts at the wall clock's time, but ignores later adjustments of the wall clock.</summary>
/// <remarks>
/// For deadlines in memory. Compare its times only with others of the same instance, and never store or send them.
/// </remarks>
internal sealed class MonotonicClock(TimeProvider time)
{
    private readonly DateTimeOffset _start = time.GetUtcNow();
    private readonly long _startedAt = time.GetTimestamp();

    public DateTimeOffset Now => _start + time.GetElapsedTime(_startedAt);

    /// <summary>How far the wall clock has been set ahead since the start; negative if it was set back.</summary>
    public TimeSpan WallClockLead => time.GetUtcNow() - Now;
}

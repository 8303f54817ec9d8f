namespace Milena.Replication;

/// <summary>
/// The time after a working connection to a leader has broken, in which a failover is likely. Thread-safe.
/// </summary>
public sealed class LeaderOutage(int leader, TimeProvider time)
{
    private const long NotBegun = long.MinValue;

    /// <summary>
    /// Long enough to elect a controller and fence a broker. It is kept short because a request that waits for the
    /// failover also delays the later responses on its connection.
    /// </summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(500);

    private readonly TaskCompletionSource _reconnected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _beganAt = NotBegun;

    public int Leader => leader;

    public bool IsOngoing => Remaining > TimeSpan.Zero;

    private TimeSpan Remaining
    {
        get
        {
            var beganAt = Volatile.Read(ref _beganAt);
            if (beganAt == NotBegun || _reconnected.Task.IsCompleted)
            {
                return TimeSpan.Zero;
            }

            return MaxDuration - time.GetElapsedTime(beganAt);
        }
    }

    /// <summary>Completes with <paramref name="change"/>, or when the outage is over.</summary>
    public async Task WaitAsync(Task change)
    {
        // Round up: timers truncate to milliseconds, and would otherwise fire before the outage is over.
        var timeout = TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(Remaining.TotalMilliseconds)));
        await Task.WhenAny(change, _reconnected.Task, Task.Delay(timeout, time)).ConfigureAwait(false);
    }

    /// <summary>Only the first call counts, so a leader that stays out of reach delays requests only once.</summary>
    internal void Begin() => Interlocked.CompareExchange(ref _beganAt, time.GetTimestamp(), NotBegun);

    internal void End() => _reconnected.TrySetResult();
}

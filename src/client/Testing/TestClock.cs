namespace Milena.Testing;

/// <summary>
/// The clock that drives record retention and group timeouts in a test broker. It runs like the machine's clock, and a
/// test can move it forward.
/// </summary>
/// <remarks>
/// It keeps running so that waits, such as for a fetch or a heartbeat, end without the test's help. Connections, the
/// metadata quorum and replication use the machine's clock, so that no node is considered dead when a test skips a
/// week.
/// </remarks>
public sealed class TestClock : TimeProvider
{
    private readonly Lock _lock = new();
    private readonly HashSet<ClockTimer> _timers = [];
    private long _advancedTicks;

    internal TestClock()
    {
    }

    /// <summary>How far the clock is ahead of the machine's.</summary>
    public TimeSpan Advanced => new(Volatile.Read(ref _advancedTicks));

    /// <summary>Timestamps count ticks of 100 ns.</summary>
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>
    /// Moves the clock forward. Everything that becomes due happens now: records expire, sessions of silent members
    /// end, and waits complete.
    /// </summary>
    /// <param name="time">
    /// Not negative. A periodic timer fires only once for the whole span, as after a machine's sleep.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The time is negative.</exception>
    public void Advance(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(time.Ticks, nameof(time));
        ClockTimer[] timers;
        lock (_lock)
        {
            _advancedTicks += time.Ticks;
            timers = [.. _timers];
        }

        foreach (var timer in timers)
        {
            timer.OnClockAdvanced();
        }
    }

    /// <summary>The machine's time plus <see cref="Advanced"/>.</summary>
    public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + Advanced;

    /// <summary>Ticks of 100 ns that never go back, and include <see cref="Advanced"/>.</summary>
    public override long GetTimestamp() => System.GetElapsedTime(0).Ticks + Volatile.Read(ref _advancedTicks);

    /// <summary>
    /// Creates a timer that fires on the thread pool when its time has passed, or was skipped by <see cref="Advance"/>.
    /// </summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ClockTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Wraps a system timer, and reschedules it whenever the test clock is advanced.</summary>
    private sealed class ClockTimer : ITimer
    {
        private readonly TestClock _clock;
        private readonly ITimer _timer;
        private readonly Lock _lock = new();
        private TimeSpan _period;

        /// <summary>The test clock's timestamp at which the timer is due; null while it is not scheduled.</summary>
        private long? _dueAt;

        public ClockTimer(TestClock clock, TimerCallback callback, object? state)
        {
            _clock = clock;
            _timer = System.CreateTimer(
                _ =>
                {
                    if (TryClaimTick())
                    {
                        callback(state);
                    }
                },
                null,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_lock)
            {
                _period = period;
                long? dueAt = dueTime == Timeout.InfiniteTimeSpan ? null : _clock.GetTimestamp() + dueTime.Ticks;
                return Reschedule(dueAt);
            }
        }

        public void OnClockAdvanced()
        {
            lock (_lock)
            {
                Reschedule(_dueAt);
            }
        }

        public void Dispose()
        {
            lock (_lock)
            {
                Reschedule(dueAt: null);
                _timer.Dispose();
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        /// <returns>Whether the timer is due. It may have been changed while the machine's timer fired.</returns>
        private bool TryClaimTick()
        {
            lock (_lock)
            {
                if (_dueAt is not { } dueAt || dueAt > _clock.GetTimestamp())
                {
                    Reschedule(_dueAt);
                    return false;
                }

                long? nextDueAt = _period > TimeSpan.Zero ? _clock.GetTimestamp() + _period.Ticks : null;
                Reschedule(nextDueAt);
                return true;
            }
        }

        /// <returns>False once it is disposed.</returns>
        private bool Reschedule(long? dueAt)
        {
            _dueAt = dueAt;
            lock (_clock._lock)
            {
                if (dueAt is null)
                {
                    _clock._timers.Remove(this);
                }
                else
                {
                    _clock._timers.Add(this);
                }
            }

            if (dueAt is null)
            {
                return _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }

            // Round up, because system timers have millisecond resolution. A timer that fired too early would be
            // rescheduled in a tight loop until it is due.
            var remainingMs = Math.Ceiling(new TimeSpan(dueAt.Value - _clock.GetTimestamp()).TotalMilliseconds);
            return _timer.Change(
                TimeSpan.FromMilliseconds(Math.Clamp(remainingMs, 0, int.MaxValue)), Timeout.InfiniteTimeSpan);
        }
    }
}

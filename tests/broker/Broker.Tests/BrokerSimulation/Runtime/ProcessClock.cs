namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The simulated time as one process sees it. Its timers are steps of that process.</summary>
internal sealed class ProcessClock(SimulatedProcess process) : TimeProvider
{
    private static readonly DateTimeOffset WallClockAtStart = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan UptimeAtStart = TimeSpan.FromDays(1);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => (UptimeAtStart + process.Loop.ReadClock()).Ticks;

    public override DateTimeOffset GetUtcNow() =>
        WallClockAtStart + process.Loop.ReadClock() + process.Machine.WallClockError;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ProcessTimer(process, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class ProcessTimer(SimulatedProcess process, TimerCallback callback, object? state) : ITimer
    {
        /// <summary>Steps cannot be taken out of the queue. Those of an earlier version do nothing.</summary>
        private int _version;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _version++;
            if (!_isDisposed && dueTime != Timeout.InfiniteTimeSpan)
            {
                var version = _version;
                process.Post(dueTime, () => FireUnlessChanged(version, period));
            }

            return !_isDisposed;
        }

        public void Dispose()
        {
            _version++;
            _isDisposed = true;
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void FireUnlessChanged(int version, TimeSpan period)
        {
            if (version != _version)
            {
                return;
            }

            if (period > TimeSpan.Zero)
            {
                Change(period, period);
            }

            callback(state);
        }
    }
}

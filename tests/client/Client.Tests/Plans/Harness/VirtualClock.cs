namespace Milena.Client.Tests.Plans;

/// <summary>A clock that stands still while any thread has work, and otherwise jumps to the next timers.</summary>
/// <remarks>
/// Computing takes no virtual time, so a slow machine causes no timeout. A step is at most a second, so it takes many
/// misjudged steps in a row to end a lock or a session. To save steps, timers fire late by up to the time that has
/// passed since the last <see cref="SleepAsync"/> began or ended. Sleeps are exact.
/// </remarks>
internal sealed class VirtualClock : TimeProvider, IDisposable
{
    private const long MinStepTicks = TimeSpan.TicksPerMillisecond;
    private const long MaxStepTicks = TimeSpan.TicksPerSecond;

    private readonly Lock _lock = new();
    private readonly HashSet<VirtualTimer> _timers = [];
    private readonly DateTimeOffset _start = System.GetUtcNow();
    private readonly long _startTicks = System.GetElapsedTime(0).Ticks;
    private readonly Thread _driver;
    private long _ticks;
    private long _lastSleepTicks;
    private int _holds;
    private volatile bool _isDisposed;

    public VirtualClock()
    {
        _driver = new Thread(AdvanceUntilDisposed) { IsBackground = true, Name = "virtual clock" };
        _driver.Start();
    }

    /// <summary>Raised after each step, on the clock's thread.</summary>
    public event Action? Advanced;

    public ProcessActivity Activity { get; } = new();

    public TimeSpan Elapsed => new(Volatile.Read(ref _ticks));

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _startTicks + Elapsed.Ticks;

    public override DateTimeOffset GetUtcNow() => _start + Elapsed;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(this, () => callback(state), isExact: false);
        timer.Change(dueTime, period);
        return timer;
    }

    public async Task SleepAsync(TimeSpan duration, CancellationToken cancellation = default)
    {
        if (duration <= TimeSpan.Zero)
        {
            return;
        }

        var elapsed = new TaskCompletionSource();
        using var timer = new VirtualTimer(this, elapsed.SetResult, isExact: true);
        timer.Change(duration, Timeout.InfiniteTimeSpan);
        await elapsed.Task.WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Keeps the clock from running faster than real time, for a wait that it cannot observe.</summary>
    public IDisposable Hold()
    {
        Interlocked.Increment(ref _holds);
        return new Holding(this);
    }

    public void Dispose()
    {
        _isDisposed = true;
        _driver.Join();
    }

    private void AdvanceUntilDisposed()
    {
        var busyChecks = 0;
        while (!_isDisposed)
        {
            // Checking costs processor time, which a long computation needs more.
            Thread.Sleep(Math.Min(1 + busyChecks, 20));
            if (Activity.IsBusy())
            {
                busyChecks++;
                continue;
            }

            busyChecks = 0;
            AdvanceOneStep();
            Advanced?.Invoke();
        }
    }

    private void AdvanceOneStep()
    {
        lock (_lock)
        {
            Volatile.Write(ref _ticks, _ticks + ChooseStepTicks());
            foreach (var timer in _timers.Where(timer => timer.DueTicks <= _ticks).ToList())
            {
                timer.Fire();
            }
        }
    }

    private long ChooseStepTicks()
    {
        if (Volatile.Read(ref _holds) > 0)
        {
            return MinStepTicks;
        }

        var step = MaxStepTicks;
        foreach (var timer in _timers)
        {
            var tolerance = timer.IsExact ? 0 : _ticks - _lastSleepTicks;
            step = Math.Min(step, timer.DueTicks - _ticks + tolerance);
        }

        return Math.Max(step, MinStepTicks);
    }

    private sealed class Holding(VirtualClock clock) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref clock._holds);
    }

    private sealed class VirtualTimer(VirtualClock clock, Action callback, bool isExact) : ITimer
    {
        private TimeSpan _period;
        private bool _isDisposed;

        public long DueTicks { get; private set; }

        public bool IsExact => isExact;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (clock._lock)
            {
                if (isExact)
                {
                    clock._lastSleepTicks = clock._ticks;
                }

                clock._timers.Remove(this);
                if (!_isDisposed && dueTime != Timeout.InfiniteTimeSpan)
                {
                    DueTicks = clock._ticks + dueTime.Ticks;
                    _period = period;
                    clock._timers.Add(this);
                }

                return !_isDisposed;
            }
        }

        public void Fire()
        {
            Change(_period > TimeSpan.Zero ? _period : Timeout.InfiniteTimeSpan, _period);
            ThreadPool.QueueUserWorkItem(_ => callback());
        }

        public void Dispose()
        {
            lock (clock._lock)
            {
                _isDisposed = true;
                clock._timers.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

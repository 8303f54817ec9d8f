namespace Milena.Replication;

/// <summary>Tells a disk that is slow from one that is slow now and then. Thread-safe.</summary>
internal sealed class SyncTimer(TimeProvider time)
{
    /// <summary>A disk counts as slow only if all of its syncs were slow for this long.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(2);

    /// <summary>An idle disk gets another chance after this time.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private const int MinSyncsInWindow = 8;

    private readonly Lock _gate = new();
    private long _windowStart;
    private int _windowSyncs;
    private TimeSpan _windowMin = TimeSpan.MaxValue;
    private TimeSpan _lastMin;
    private long _lastEnd;

    /// <summary>The duration of the quickest sync since the last whole window began; zero for an idle disk.</summary>
    public TimeSpan Quickest
    {
        get
        {
            lock (_gate)
            {
                return time.GetElapsedTime(_lastEnd) > Memory ? TimeSpan.Zero : Min(_lastMin, _windowMin);
            }
        }
    }

    /// <param name="trySync">Returns false if there was nothing to sync.</param>
    public void Measure<T>(T argument, Func<T, bool> trySync)
    {
        var start = time.GetTimestamp();
        if (trySync(argument))
        {
            Record(start);
        }
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private void Record(long start)
    {
        var end = time.GetTimestamp();
        lock (_gate)
        {
            if (time.GetElapsedTime(_lastEnd, start) > Memory)
            {
                _lastMin = TimeSpan.Zero;
                StartWindow();
            }

            if (_windowSyncs == 0)
            {
                _windowStart = start;
            }

            _lastEnd = end;
            _windowSyncs++;
            _windowMin = Min(_windowMin, time.GetElapsedTime(start, end));
            if (_windowSyncs >= MinSyncsInWindow && time.GetElapsedTime(_windowStart, end) >= Window)
            {
                _lastMin = _windowMin;
                StartWindow();
            }
        }
    }

    private void StartWindow()
    {
        _windowMin = TimeSpan.MaxValue;
        _windowSyncs = 0;
    }
}

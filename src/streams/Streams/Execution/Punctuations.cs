namespace Milena.Streams;

/// <summary>The kind of time that drives a scheduled action.</summary>
public enum PunctuationTime
{
    /// <summary>
    /// Stream time: the timestamps of the task's records. It does not advance while no records arrive.
    /// </summary>
    Stream,

    /// <summary>Wall-clock time.</summary>
    Clock,
}

/// <summary>The periodic actions that the processors of one task have scheduled.</summary>
internal sealed class Punctuations(TimeProvider time)
{
    private readonly List<Entry> _entries = [];

    /// <param name="start">
    /// The time from which the intervals are counted. Null for one interval from now (clock time) or for 1970 (stream
    /// time).
    /// </param>
    public IDisposable Add(
        TimeSpan interval,
        PunctuationTime timeKind,
        long streamTimeMs,
        Action<DateTimeOffset> action,
        DateTimeOffset? start = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromMilliseconds(1));
        var intervalMs = (long)interval.TotalMilliseconds;
        var nowMs = timeKind == PunctuationTime.Clock ? NowMs : streamTimeMs;
        // With stream time and no start, the first call follows the next record with a timestamp.
        var defaultStartMs = timeKind == PunctuationTime.Clock ? nowMs + intervalMs : 0;
        var nextMs = start?.ToUnixTimeMilliseconds() ?? defaultStartMs;
        if (start is not null && nextMs < nowMs)
        {
            nextMs = SkipMissedIntervals(nextMs, intervalMs, nowMs);
        }

        var entry = new Entry(timeKind, intervalMs, action, _entries)
        {
            NextMs = nextMs,
            AwaitsStart = nextMs - nowMs > intervalMs,
        };
        _entries.Add(entry);
        return entry;
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <returns>Whether any action ran.</returns>
    public bool RunDueActions(long streamTimeMs)
    {
        if (_entries.Count == 0)
        {
            return false;
        }

        var hasCalledByStreamTime = RunDueActions(PunctuationTime.Stream, streamTimeMs);
        var hasCalledByClock = RunDueActions(PunctuationTime.Clock, NowMs);
        return hasCalledByStreamTime || hasCalledByClock;
    }

    /// <summary>The first time after now that is a whole number of intervals after the missed time.</summary>
    private static long SkipMissedIntervals(long missedMs, long intervalMs, long nowMs) =>
        nowMs - ((nowMs - missedMs) % intervalMs) + intervalMs;

    private bool RunDueActions(PunctuationTime timeKind, long nowMs)
    {
        var hasCalled = false;
        foreach (var entry in _entries.Where(
            entry => entry.TimeKind == timeKind && !entry.AwaitsStart && entry.NextMs - nowMs > entry.IntervalMs))
        {
            // The next call is more than one interval away, so the clock must have been set back. Move the call back by
            // whole intervals until it is at most one interval away.
            entry.NextMs = nowMs + ((entry.NextMs - nowMs - 1) % entry.IntervalMs) + 1;
        }

        var dueEntries = _entries
            .Where(entry => entry.TimeKind == timeKind && entry.NextMs <= nowMs && nowMs >= 0)
            .OrderBy(entry => entry.NextMs)
            .ToList();
        foreach (var entry in dueEntries)
        {
            // An earlier action of this pass may have cancelled it.
            if (entry.IsDisposed)
            {
                continue;
            }

            hasCalled = true;
            entry.AwaitsStart = false;
            // Missed calls are not made up for.
            entry.NextMs += entry.IntervalMs;
            if (entry.NextMs <= nowMs)
            {
                entry.NextMs = SkipMissedIntervals(entry.NextMs, entry.IntervalMs, nowMs);
            }

            entry.Action(DateTimeOffset.FromUnixTimeMilliseconds(nowMs));
        }

        return hasCalled;
    }

    private sealed class Entry(
        PunctuationTime timeKind, long intervalMs, Action<DateTimeOffset> action, List<Entry> schedule) : IDisposable
    {
        public PunctuationTime TimeKind => timeKind;

        public long IntervalMs => intervalMs;

        public Action<DateTimeOffset> Action => action;

        public long NextMs { get; set; }

        /// <summary>
        /// Whether the action still waits for a start time that was more than one interval away. That wait must not be
        /// mistaken for a clock that was set back.
        /// </summary>
        public bool AwaitsStart { get; set; }

        public bool IsDisposed { get; private set; }

        public void Dispose()
        {
            IsDisposed = true;
            schedule.Remove(this);
        }
    }
}

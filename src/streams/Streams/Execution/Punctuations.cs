namespace Milena.Streams;

/// <summary>The kind of time that drives a scheduled action.</summary>
public enum PunctuationTime
{
    /// <summary>Stream time: the timestamps of the task's records. It does not advance while no records arrive.</summary>
    Stream,

    /// <summary>Wall-clock time.</summary>
    Clock,
}

/// <summary>What processors of one task have scheduled.</summary>
internal sealed class Punctuations(TimeProvider time)
{
    private readonly List<Entry> _entries = [];

    /// <param name="start">
    /// The time from which the intervals are counted. Null for one interval from now (clock time) or for 1970 (stream time).
    /// </param>
    public IDisposable Add(TimeSpan interval, PunctuationTime by, long streamTimeMs, Action<DateTimeOffset> action, DateTimeOffset? start = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromMilliseconds(1));
        var intervalMs = (long)interval.TotalMilliseconds;
        var nowMs = by == PunctuationTime.Clock ? NowMs : streamTimeMs;
        // With stream time and no start, the first call follows the next record with a timestamp.
        var next = start?.ToUnixTimeMilliseconds() ?? (by == PunctuationTime.Clock ? nowMs + intervalMs : 0);
        if (start is not null && next < nowMs)
        {
            next = nowMs - ((nowMs - next) % intervalMs) + intervalMs;
        }

        var entry = new Entry(by, intervalMs, action, _entries) { NextMs = next, AwaitsStart = next - nowMs > intervalMs };
        _entries.Add(entry);
        return entry;
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <returns>Whether something was called.</returns>
    public bool CallDue(long streamTimeMs) =>
        _entries.Count > 0 && (CallDue(PunctuationTime.Stream, streamTimeMs) | CallDue(PunctuationTime.Clock, NowMs));

    private bool CallDue(PunctuationTime by, long nowMs)
    {
        var any = false;
        foreach (var entry in _entries.Where(entry => entry.By == by && !entry.AwaitsStart && entry.NextMs - nowMs > entry.IntervalMs))
        {
            // The clock was set back. Move the next call back too, so that the action does not pause for that long.
            entry.NextMs = nowMs + ((entry.NextMs - nowMs - 1) % entry.IntervalMs) + 1;
        }

        foreach (var entry in _entries.Where(entry => entry.By == by && entry.NextMs <= nowMs && nowMs >= 0).OrderBy(entry => entry.NextMs).ToList())
        {
            any = true;
            entry.AwaitsStart = false;
            // Missed calls are not made up for.
            entry.NextMs += entry.IntervalMs;
            if (entry.NextMs <= nowMs)
            {
                entry.NextMs = nowMs - ((nowMs - entry.NextMs) % entry.IntervalMs) + entry.IntervalMs;
            }

            entry.Action(DateTimeOffset.FromUnixTimeMilliseconds(nowMs));
        }

        return any;
    }

    private sealed class Entry(PunctuationTime by, long intervalMs, Action<DateTimeOffset> action, List<Entry> all) : IDisposable
    {
        public PunctuationTime By => by;

        public long IntervalMs => intervalMs;

        public Action<DateTimeOffset> Action => action;

        public long NextMs { get; set; }

        /// <summary>Whether its first call may be further away than its interval is long.</summary>
        public bool AwaitsStart { get; set; }

        public void Dispose() => all.Remove(this);
    }
}

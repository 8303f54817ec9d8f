namespace Milena.Platform;

/// <summary>Counts the records that a query or task reads and drops. Thread-safe.</summary>
/// <param name="earlier">
/// The report from the previous owner of the query or task. Its counts and its last cause are continued.
/// </param>
internal sealed class DropCounter(TimeProvider time, DropReport? earlier = null)
{
    /// <summary>Texts are truncated to fit in a status response, because a cause may quote a whole record.</summary>
    private const int MaxTextLength = 500;

    private readonly Lock _lock = new();
    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>
    /// The counts of the minutes of <see cref="DropReport.Window"/> and of the current one, oldest first.
    /// </summary>
    private readonly Queue<Minute> _minutes = new(RestoreRecentCounts(earlier, time));
    private Minute? _current;
    private long _total = earlier?.Total ?? 0;
    private DropCause? _last = earlier?.Last;

    public long Total => Volatile.Read(ref _total);

    /// <summary>Counts records that were read. It takes a lock, so call it once per batch, not per record.</summary>
    public void AddRead(long count)
    {
        lock (_lock)
        {
            AdvanceToCurrentMinute().Read += count;
        }
    }

    /// <returns>
    /// Whether the total has reached the next power of two. Callers log only then, so that a topic full of bad records
    /// does not flood the log.
    /// </returns>
    public bool AddDropped(DropCause cause, long count = 1)
    {
        if (count <= 0)
        {
            return false;
        }

        lock (_lock)
        {
            var leadingZeros = long.LeadingZeroCount(_total);
            AdvanceToCurrentMinute().Dropped += count;
            _total += count;
            _last = cause with
            {
                Cause = TruncateText(cause.Cause)!,
                Field = TruncateText(cause.Field),
                Position = TruncateText(cause.Position),
                Timestamp = time.GetUtcNow().ToUnixTimeMilliseconds(),
            };
            return long.LeadingZeroCount(_total) < leadingZeros;
        }
    }

    /// <summary>Resets the recent counts, but not the total.</summary>
    public void ClearRecent()
    {
        lock (_lock)
        {
            _minutes.Clear();
            _current = null;
        }
    }

    public DropReport Report()
    {
        lock (_lock)
        {
            AdvanceToCurrentMinute();
            return new DropReport(
                _total, _minutes.Sum(minute => minute.Dropped), _minutes.Sum(minute => minute.Read), _last);
        }
    }

    /// <summary>A report does not say when each record was dropped, so all expire with the last one.</summary>
    private static Minute[] RestoreRecentCounts(DropReport? earlier, TimeProvider time)
    {
        if (earlier is not { Recent: > 0, Last: { } last })
        {
            return [];
        }

        var ageMs = Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - last.Timestamp);
        var number = -(ageMs / TimeSpan.MillisecondsPerMinute);
        return [new Minute(number) { Dropped = earlier.Recent, Read = earlier.RecentRead }];
    }

    private static string? TruncateText(string? text)
    {
        if (text is null || text.Length <= MaxTextLength)
        {
            return text;
        }

        var splitsSurrogatePair = char.IsHighSurrogate(text[MaxTextLength - 1]);
        var length = splitsSurrogatePair ? MaxTextLength - 1 : MaxTextLength;
        return $"{text[..length]}…";
    }

    private Minute AdvanceToCurrentMinute()
    {
        var now = (long)time.GetElapsedTime(_startedAt).TotalMinutes;
        if (_current?.Number != now)
        {
            _current = new Minute(now);
            _minutes.Enqueue(_current);
            while (now - _minutes.Peek().Number > DropReport.Window.TotalMinutes)
            {
                _minutes.Dequeue();
            }
        }

        return _current;
    }

    private sealed class Minute(long number)
    {
        public long Number => number;

        public long Read { get; set; }

        public long Dropped { get; set; }
    }
}

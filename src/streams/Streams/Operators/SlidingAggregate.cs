namespace Milena.Streams;

/// <summary>Aggregates over sliding windows.</summary>
/// <remarks>
/// A record at time t is the last record of the window [t - difference, t]. It also starts a window at t + 1, as soon as a later record falls into
/// that window. So every set of records that are close enough has a window. The initial value of a new window is taken from the neighbouring windows,
/// so no records need to be stored.
/// </remarks>
internal sealed class SlidingAggregate<TKey, TValue, TResult>(WindowedAggregation<TKey, TValue, TResult> aggregation, long differenceMs, long graceMs)
    : WindowedAggregate<TKey, TValue, TResult>(aggregation, differenceMs, graceMs)
{
    protected override bool Takes(in Record<TKey, TValue> record)
    {
        var takes = record.HasKey && record.HasValue;
        if (!takes)
        {
            Context.Drop("sliding windows need keys and values");
        }

        return takes;
    }

    protected override void Add(in Record<TKey, TValue> record)
    {
        if (EndOf(record.TimestampMs) < ClosedUntilMs)
        {
            Context.Drop("its window is closed");
        }
        else if (record.TimestampMs < SizeMs)
        {
            AddEarly(record);
        }
        else
        {
            AddUsual(record);
        }
    }

    protected override long LastStartBefore(long closedUntilMs) => closedUntilMs <= SizeMs ? -1 : closedUntilMs - SizeMs - 1;

    private void AddUsual(in Record<TKey, TValue> record)
    {
        var time = record.TimestampMs;
        var windows = Fetch(record, Math.Max(0, time - Milliseconds.Add(SizeMs, SizeMs)));
        var (hasLeft, hasRight) = (false, false);
        Stamped<TResult> before = default, behind = default;
        long? previousMs = null;
        for (var i = windows.Count - 1; i >= 0; i--)
        {
            var (start, value) = windows[i];
            if (start == time + 1)
            {
                hasRight = true;
            }
            else if (EndOf(start) > time)
            {
                behind = behind.Has ? behind : value;
                UpdateOpen(record, start, value);
            }
            else if (EndOf(start) == time)
            {
                hasLeft = true;
                UpdateOpen(record, start, value);
                if (value.TimestampMs >= time)
                {
                    // An earlier record with the same timestamp has already created all windows.
                    return;
                }

                previousMs = value.TimestampMs;
            }
            else
            {
                (before, previousMs) = (value, value.TimestampMs);
                break;
            }
        }

        if (previousMs is { } previous && EndOf(previous + 1) >= time && !BeginsAt(windows, previous + 1))
        {
            UpdateOpen(record, previous + 1, default);
        }

        if (!hasLeft)
        {
            UpdateOpen(record, time - SizeMs, previousMs >= time - SizeMs ? new Stamped<TResult>(before.Maybe, time) : default);
        }

        if (!hasRight)
        {
            BeginBehind(record, behind);
        }
    }

    /// <summary>
    /// Handles a record that is too early for a window of its own, because no window starts before 1970. All such records share the first window.
    /// </summary>
    private void AddEarly(in Record<TKey, TValue> record)
    {
        var time = record.TimestampMs;
        var windows = Fetch(record, 0);
        var hasRight = false;
        Stamped<TResult> shared = default, behind = default;
        long? previousMs = null;
        foreach (var (start, value) in windows)
        {
            if (start == 0)
            {
                shared = value;
                previousMs = value.TimestampMs < time ? value.TimestampMs : null;
            }
            else if (start <= time)
            {
                behind = value;
                UpdateOpen(record, start, value);
            }
            else
            {
                hasRight = true;
            }
        }

        if (!hasRight)
        {
            BeginBehind(record, behind.Has ? behind : shared);
        }

        if (previousMs is { } previous && !BeginsAt(windows, previous + 1))
        {
            UpdateOpen(record, previous + 1, default);
        }

        UpdateOpen(record, 0, shared);
    }

    /// <summary>Creates the window that starts right after the record, if later records already fall into it.</summary>
    /// <param name="later">The aggregate of these later records, without this record.</param>
    private void BeginBehind(in Record<TKey, TValue> record, in Stamped<TResult> later)
    {
        if (later.Has && later.TimestampMs > record.TimestampMs)
        {
            Put(record, record.TimestampMs + 1, later, default);
        }
    }

    private void UpdateOpen(in Record<TKey, TValue> record, long startMs, in Stamped<TResult> before)
    {
        if (EndOf(startMs) < ClosedUntilMs)
        {
            Context.Drop("its window is closed");
        }
        else
        {
            Update(record, startMs, before);
        }
    }

    /// <summary>The windows of a record's key that begin from a time on, up to the one right behind the record.</summary>
    private IReadOnlyList<(long StartMs, Stamped<TResult> Value)> Fetch(in Record<TKey, TValue> record, long fromMs) =>
        Store.Fetch(record.Key, Math.Max(fromMs, Store.FirstFor(Context.Watermarks)), record.TimestampMs + 1);

    private long EndOf(long startMs) => Milliseconds.Add(startMs, SizeMs);

    private static bool BeginsAt(IReadOnlyList<(long StartMs, Stamped<TResult> Value)> windows, long startMs)
    {
        for (var i = windows.Count - 1; i >= 0 && windows[i].StartMs >= startMs; i--)
        {
            if (windows[i].StartMs == startMs)
            {
                return true;
            }
        }

        return false;
    }
}

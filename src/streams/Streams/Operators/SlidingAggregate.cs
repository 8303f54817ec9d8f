namespace Milena.Streams;

/// <summary>Adds up for sliding windows.</summary>
/// <remarks>
/// A record at time t is the last one of the window [t - difference, t], and makes a window begin right behind it, at t + 1, once a later record lies there. All sets of records that
/// are close enough have a window then. What a new window begins with is found in the windows around it, so that no record has to be kept.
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
                    // There was a record of the same time, which has made all windows.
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

    /// <summary>No window begins before 1970: all records that are too early for one of their own share the first.</summary>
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

    /// <summary>Has a window begin right behind the record, where later ones lie already.</summary>
    /// <param name="later">What has been added up of them, without this record.</param>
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

namespace Milena.Streams;

/// <summary>Aggregates over sliding windows.</summary>
/// <remarks>
/// As a window slides, its aggregate changes only when a record enters or leaves it. In this class, a "step" is a range
/// of window start times that all have the same aggregate. The store holds the first window of each non-empty step
/// (KIP-450), and no records. A record at time t belongs to the windows that start from t - differenceMs to t. To add
/// the record, the steps are split at both ends of that range, and each step inside the range is updated.
/// </remarks>
internal sealed class SlidingAggregate<TKey, TValue, TResult>(
    WindowedAggregation<TKey, TValue, TResult> aggregation, long differenceMs, long graceMs)
    : WindowedAggregate<TKey, TValue, TResult>(aggregation, differenceMs, graceMs)
{
    // Reused, to avoid allocating them for each record.
    private readonly List<Step> _steps = [];
    private readonly HashSet<long> _storedStarts = [];
    private readonly HashSet<long> _gapStarts = [];

    private enum StepKind
    {
        /// <summary>A step that is already in the store.</summary>
        Stored,

        /// <summary>A step that had no records so far, and therefore is not in the store.</summary>
        Gap,

        /// <summary>A new step that starts with the first window that contains the record.</summary>
        Entry,

        /// <summary>A new step that starts just after the record, so the record is not added to it.</summary>
        Exit,
    }

    protected override bool Takes(in Record<TKey, TValue> record)
    {
        var isValid = record.HasKey && record.HasValue;
        if (!isValid)
        {
            Context.Drop("sliding windows need keys and values");
        }

        return isValid;
    }

    protected override void Add(in Record<TKey, TValue> record)
    {
        if (IsWindowClosed(record.TimestampMs))
        {
            Context.Drop(DroppedRecords.WindowClosed);
            return;
        }

        CollectAffectedSteps(
            record.Key, entryMs: Math.Max(0, record.TimestampMs - SizeMs), exitMs: record.TimestampMs + 1);
        _steps.Sort(record.TimestampMs < SizeMs ? CompareEmitOrderNearEpoch : CompareEmitOrder);
        foreach (var (kind, startMs, aggregate) in _steps)
        {
            if (kind == StepKind.Exit)
            {
                StoreAndEmit(record, startMs, aggregate);
            }
            else if (IsWindowClosed(startMs))
            {
                Context.Drop(DroppedRecords.WindowClosed);
            }
            else
            {
                AddToWindow(record, startMs, aggregate);
            }
        }
    }

    protected override long LastStartBefore(long closedUntilMs) =>
        closedUntilMs <= SizeMs ? -1 : closedUntilMs - SizeMs - 1;

    // Downstream steps see the order of one record's updates, so both comparisons match the order of Kafka Streams.
    private static int CompareEmitOrder(Step left, Step right) =>
        (left.Kind, -left.StartMs).CompareTo((right.Kind, -right.StartMs));

    private static int CompareEmitOrderNearEpoch(Step left, Step right)
    {
        return GetSortKey(left).CompareTo(GetSortKey(right));

        static (bool, bool, long) GetSortKey(Step step) => (step.StartMs == 0, step.Kind == StepKind.Gap, step.StartMs);
    }

    /// <summary>
    /// Returns the aggregate of the window at <paramref name="startMs"/>, given the last stored window that starts at
    /// or before it. The window is empty if even the newest record of that stored window precedes it.
    /// </summary>
    private static Stamped<TResult> GetAggregateAt(long startMs, in Stamped<TResult> stored) =>
        stored.TimestampMs >= startMs ? stored : default;

    private bool IsWindowClosed(long startMs) => Milliseconds.Add(startMs, SizeMs) < ClosedUntilMs;

    /// <summary>Lists the steps that a record changes or creates, with their aggregates before the record.</summary>
    private void CollectAffectedSteps(TKey key, long entryMs, long exitMs)
    {
        _steps.Clear();
        _gapStarts.Clear();
        // Windows that start before entryMs - SizeMs do not overlap the affected windows, so they are not read.
        var stored = Store.Fetch(
            key, Math.Max(Math.Max(0, entryMs - SizeMs), Store.GetFirstVisibleMs(Context.Watermarks)), exitMs);
        _storedStarts.Clear();
        _storedStarts.UnionWith(stored.Select(static step => step.StartMs));
        Stamped<TResult> atEntry = default;
        Stamped<TResult> atExit = default;
        for (var i = 0; i < stored.Count; i++)
        {
            var (startMs, aggregate) = stored[i];
            if (startMs <= entryMs)
            {
                atEntry = aggregate;
            }

            atExit = aggregate;
            if (startMs >= entryMs && startMs < exitMs)
            {
                _steps.Add(new Step(StepKind.Stored, startMs, aggregate));
                if (!IsWindowClosed(startMs))
                {
                    // An open step may have a late record that the closed step at the entry has missed.
                    AddGapAfter(aggregate);
                }
            }
        }

        AddGapAfter(atEntry);
        AddStepUnlessStored(StepKind.Entry, entryMs, GetAggregateAt(entryMs, atEntry));
        if (GetAggregateAt(exitMs, atExit).Has)
        {
            // A copy of its own, because adding the record to the step before may change that aggregate in place.
            AddStepUnlessStored(StepKind.Exit, exitMs, Store.Get(key, stored[^1].StartMs));
        }

        // A stored aggregate has the timestamp of its newest record. Windows that start after that timestamp are empty,
        // up to the next stored step.
        void AddGapAfter(in Stamped<TResult> aggregate)
        {
            var gapMs = aggregate.TimestampMs + 1;
            if (aggregate.Has && gapMs >= entryMs && gapMs < exitMs && _gapStarts.Add(gapMs))
            {
                AddStepUnlessStored(StepKind.Gap, gapMs, default);
            }
        }

        void AddStepUnlessStored(StepKind kind, long startMs, in Stamped<TResult> aggregate)
        {
            if (!_storedStarts.Contains(startMs))
            {
                _steps.Add(new Step(kind, startMs, aggregate));
            }
        }
    }

    private readonly record struct Step(StepKind Kind, long StartMs, Stamped<TResult> Aggregate);
}

namespace Milena.Streams;

/// <summary>Aggregates over sliding windows.</summary>
/// <remarks>
/// As a window slides along, its aggregate changes only where a record enters or leaves. So the aggregate is a step
/// function of the window's start, and the store holds the first window of each step that is not empty (KIP-450). A
/// record at time t counts for the starts from t - difference to t. To add it, the steps are cut at both ends of that
/// range, and each step inside is updated. No records need to be stored.
/// </remarks>
internal sealed class SlidingAggregate<TKey, TValue, TResult>(
    WindowedAggregation<TKey, TValue, TResult> aggregation, long differenceMs, long graceMs)
    : WindowedAggregate<TKey, TValue, TResult>(aggregation, differenceMs, graceMs)
{
    private const string WindowClosedReason = "its window is closed";

    // A field, so that a record allocates no list.
    private readonly List<Step> _steps = [];

    private enum StepKind
    {
        Stored,

        /// <summary>Was empty, and so was not stored.</summary>
        Gap,

        /// <summary>Begins where the record enters.</summary>
        Entry,

        /// <summary>Begins where the record has left, and so keeps its aggregate.</summary>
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
            Context.Drop(WindowClosedReason);
            return;
        }

        CollectAffectedSteps(
            record.Key, entryMs: Math.Max(0, record.TimestampMs - SizeMs), exitMs: record.TimestampMs + 1);
        _steps.Sort(record.TimestampMs < SizeMs ? CompareEmitOrderNearEpoch : CompareEmitOrder);
        foreach (var (kind, startMs, aggregate) in _steps)
        {
            if (kind == StepKind.Exit)
            {
                StoreAndEmit(record, startMs, aggregate, default);
            }
            else if (IsWindowClosed(startMs))
            {
                Context.Drop(WindowClosedReason);
            }
            else
            {
                AddToWindow(record, startMs, aggregate);
            }
        }
    }

    protected override long LastStartBefore(long closedUntilMs) =>
        closedUntilMs <= SizeMs ? -1 : closedUntilMs - SizeMs - 1;

    // The order of one record's updates is visible downstream, so both orders are those that Kafka Streams shows.
    private static int CompareEmitOrder(Step left, Step right) =>
        (left.Kind, -left.StartMs).CompareTo((right.Kind, -right.StartMs));

    private static int CompareEmitOrderNearEpoch(Step left, Step right)
    {
        return GetSortKey(left).CompareTo(GetSortKey(right));

        static (bool, bool, long) GetSortKey(Step step) => (step.StartMs == 0, step.Kind == StepKind.Gap, step.StartMs);
    }

    /// <summary>
    /// The aggregate of the window with this start, from the last stored window that starts no later.
    /// </summary>
    private static Stamped<TResult> GetAggregateAt(long startMs, in Stamped<TResult> stored) =>
        stored.TimestampMs >= startMs ? stored : default;

    private bool IsWindowClosed(long startMs) => Milliseconds.Add(startMs, SizeMs) < ClosedUntilMs;

    /// <summary>Lists the steps that a record changes or creates, with their aggregates before the record.</summary>
    private void CollectAffectedSteps(TKey key, long entryMs, long exitMs)
    {
        _steps.Clear();
        // A window that starts more than its size before the entry shares no record with the windows from there on.
        var stored = Store.Fetch(
            key, Math.Max(Math.Max(0, entryMs - SizeMs), Store.GetFirstVisibleMs(Context.Watermarks)), exitMs);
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
            }
        }

        // A stored aggregate has the timestamp of its latest record. Once that has left, the window is empty until the
        // next stored step.
        var gapMs = atEntry.TimestampMs + 1;
        if (atEntry.Has && gapMs >= entryMs && gapMs < exitMs)
        {
            AddStepUnlessStored(StepKind.Gap, gapMs, default);
        }

        AddStepUnlessStored(StepKind.Entry, entryMs, GetAggregateAt(entryMs, atEntry));
        if (GetAggregateAt(exitMs, atExit).Has)
        {
            AddStepUnlessStored(StepKind.Exit, exitMs, atExit);
        }

        void AddStepUnlessStored(StepKind kind, long startMs, in Stamped<TResult> aggregate)
        {
            for (var i = 0; i < stored.Count; i++)
            {
                if (stored[i].StartMs == startMs)
                {
                    return;
                }
            }

            _steps.Add(new Step(kind, startMs, aggregate));
        }
    }

    private readonly record struct Step(StepKind Kind, long StartMs, Stamped<TResult> Aggregate);
}

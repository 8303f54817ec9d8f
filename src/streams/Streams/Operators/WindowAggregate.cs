namespace Milena.Streams;

/// <summary>The parts of a windowed aggregation that do not depend on the kind of window.</summary>
/// <param name="Store">The name of its store.</param>
/// <param name="Add">Adds a record to a window's aggregate, which is absent for the first record.</param>
internal sealed record WindowedAggregation<TKey, TValue, TResult>(
    WindowedView<TKey, TResult> View,
    string Store,
    EmitStrategy Emit,
    Func<TKey, TValue, Maybe<TResult>, TResult> Add)
{
    /// <summary>Whether other steps write to the store too, so that it may be ahead of this step's time.</summary>
    public bool SharesStore { get; init; }
}

/// <summary>Aggregates the records of a stream for each key and window.</summary>
internal abstract class WindowedAggregate<TKey, TValue, TResult>(
    WindowedAggregation<TKey, TValue, TResult> aggregation, long sizeMs, long graceMs)
    : Operator<TKey, TValue, Windowed<TKey>, Change<TResult>>
{
    private long _maxTimestampMs = -1;
    private long _expiredBeforeMs;

    /// <summary>The final results of all windows that start at or before this time have been emitted.</summary>
    private long _emittedStartMs = -1;

    protected WindowStore<TKey, TResult> Store { get; private set; } = null!;

    protected TaskContext Context { get; private set; } = null!;

    /// <summary>The length of a window.</summary>
    protected long SizeMs => sizeMs;

    /// <summary>Windows that end before this time are closed for the current record.</summary>
    protected long ClosedUntilMs => Math.Min(_maxTimestampMs, Context.Watermarks.LateLimitMs) - graceMs;

    public override void Open(TaskContext context)
    {
        Store = context.Store<WindowStore<TKey, TResult>>(aggregation.Store);
        Context = context;
        _maxTimestampMs = context.StepTimes.Restore(Name, () => _maxTimestampMs);
        var committedMs = aggregation.SharesStore ? context.StreamTimeMs : _maxTimestampMs;
        _expiredBeforeMs = Store.GetExpiredBeforeMs(Math.Min(committedMs, context.Watermarks.LimitMs));
        if (context.EmittedUntilMs.TryGetValue(aggregation.Store, out var closedUntilMs))
        {
            _emittedStartMs = LastStartBefore(closedUntilMs);
        }
    }

    public sealed override void Receive(in Record<TKey, TValue> record)
    {
        if (!Takes(record))
        {
            return;
        }

        _maxTimestampMs = Math.Max(_maxTimestampMs, record.TimestampMs);
        CloseDueWindows(Context.Watermarks.LimitMs, record.Headers);
        Add(record);
    }

    public sealed override void CloseDue(long limitMs) => CloseDueWindows(limitMs, []);

    /// <summary>Checks that the record has what this kind of window needs.</summary>
    /// <returns>False if the record was dropped and counted.</returns>
    protected abstract bool Takes(in Record<TKey, TValue> record);

    protected abstract void Add(in Record<TKey, TValue> record);

    /// <summary>
    /// The start of the last closed window, if all windows that end before this time are closed; negative for none.
    /// </summary>
    protected abstract long LastStartBefore(long closedUntilMs);

    protected void AddToWindow(in Record<TKey, TValue> record, long startMs, in Stamped<TResult> stored)
    {
        if (startMs < _expiredBeforeMs)
        {
            Context.Drop(DroppedRecords.WindowClosed);
            return;
        }

        var result = aggregation.Add(record.Key, record.Value, stored.Maybe);
        var timestamp = stored.Has ? Math.Max(record.TimestampMs, stored.TimestampMs) : record.TimestampMs;
        StoreAndEmit(record, startMs, new Stamped<TResult>(Maybe.Of(result), timestamp));
    }

    protected void StoreAndEmit(in Record<TKey, TValue> record, long startMs, in Stamped<TResult> value)
    {
        var isEmitted = aggregation.Emit == EmitStrategy.OnWindowUpdate;

        // Only the store knows what was emitted last: the aggregate may have begun as another window's, or may have
        // been changed in place.
        var old = isEmitted && aggregation.View.SendsOldValues ? Store.Get(record.Key, startMs).Maybe : default;
        Store.Put(record.Key, startMs, value.Maybe, value.TimestampMs);
        if (isEmitted)
        {
            var window = new Window(startMs, Milliseconds.Add(startMs, sizeMs));
            ForwardChange(record.Headers, new Windowed<TKey>(record.Key, window), value, old);
        }
    }

    private void CloseDueWindows(long limitMs, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (aggregation.Emit == EmitStrategy.OnWindowClose)
        {
            // Emit before the store's limit is raised, because the store then removes expired windows.
            EmitClosedWindows(Math.Min(_maxTimestampMs, limitMs) - graceMs, headers);
        }

        Store.SetExpiryLimit(limitMs);
    }

    private void EmitClosedWindows(long closedUntilMs, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var lastStart = LastStartBefore(closedUntilMs);
        if (lastStart <= _emittedStartMs)
        {
            return;
        }

        foreach (var (key, value) in Store.FetchAll(_emittedStartMs + 1, lastStart))
        {
            try
            {
                ForwardChange(headers, key, value, old: default);
            }
            catch (Exception e) when (e is not StreamsException)
            {
                Context.SkipOrThrow(e);
            }
        }

        _emittedStartMs = lastStart;
        Context.EmittedUntilMs[aggregation.Store] = closedUntilMs;
    }

    private void ForwardChange(
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        in Windowed<TKey> key,
        in Stamped<TResult> value,
        in Maybe<TResult> old)
    {
        var change = new Maybe<Change<TResult>>(new Change<TResult>(value.Maybe, old));
        Forward(
            new Record<Windowed<TKey>, Change<TResult>>(
                new Maybe<Windowed<TKey>>(key), change, value.TimestampMs, headers));
    }
}

/// <summary>Aggregates over windows that start at regular intervals.</summary>
/// <param name="firstStartFor">
/// Returns the start of the earliest window that contains a timestamp. If no window does, the result is greater than
/// the timestamp.
/// </param>
internal sealed class WindowAggregate<TKey, TValue, TResult>(
    WindowedAggregation<TKey, TValue, TResult> aggregation,
    long sizeMs,
    long graceMs,
    long advanceMs,
    Func<long, long> firstStartFor)
    : WindowedAggregate<TKey, TValue, TResult>(aggregation, sizeMs, graceMs)
{
    protected override bool Takes(in Record<TKey, TValue> record)
    {
        if (!record.HasKey)
        {
            Context.Drop("a window needs keys");
        }

        return record.HasKey;
    }

    protected override void Add(in Record<TKey, TValue> record)
    {
        for (var start = firstStartFor(record.TimestampMs); start <= record.TimestampMs; start += advanceMs)
        {
            if (Milliseconds.Add(start, SizeMs) <= ClosedUntilMs)
            {
                Context.Drop(DroppedRecords.WindowClosed);
            }
            else
            {
                AddToWindow(record, start, Store.Get(record.Key, start));
            }
        }
    }

    protected override long LastStartBefore(long closedUntilMs)
    {
        if (closedUntilMs < SizeMs)
        {
            return -1;
        }

        // Round down to a window start, so that the store is not searched again until the next window closes.
        return (closedUntilMs - SizeMs) / advanceMs * advanceMs;
    }
}

/// <summary>A table whose keys have windows.</summary>
internal sealed class WindowedView<TKey, TValue>(string store) : TableView<Windowed<TKey>, TValue>
{
    public override IEnumerable<string> Stores => [store];

    public override bool EnableOldValues(bool evenIfStored)
    {
        SendsOldValues = true;
        return true;
    }

    public override ValueGetter<Windowed<TKey>, TValue> CreateGetter() => new Getter(store);

    private sealed class Getter(string store) : ValueGetter<Windowed<TKey>, TValue>
    {
        private WindowStore<TKey, TValue> _store = null!;

        public override void Open(TaskContext context) => _store = context.Store<WindowStore<TKey, TValue>>(store);

        public override Stamped<TValue> Get(Windowed<TKey> key) => _store.Get(key.Key, key.Window.StartMs);
    }
}

namespace Milena.Streams;

/// <summary>The functions and settings of a session aggregation.</summary>
/// <param name="Store">The name of its store.</param>
/// <param name="Initial">The initial aggregate of a session. If it has no value, the first record provides it.</param>
/// <param name="Merge">
/// Gets the aggregate so far, and the aggregate of an existing session that becomes part of the new one.
/// </param>
internal sealed record SessionAggregation<TKey, TValue, TResult>(
    SessionView<TKey, TResult> View,
    string Store,
    EmitStrategy Emit,
    Func<Maybe<TResult>> Initial,
    Func<TKey, TValue, Maybe<TResult>, TResult> Add,
    Func<TKey, Maybe<TResult>, TResult, TResult> Merge)
{
    /// <summary>Whether other steps write to the store too, so that it may be ahead of this step's time.</summary>
    public bool SharesStore { get; init; }
}

/// <summary>Aggregates a stream by key and session. A record that bridges two sessions merges them.</summary>
internal sealed class SessionAggregate<TKey, TValue, TResult>(
    SessionAggregation<TKey, TValue, TResult> aggregation, SessionWindows windows)
    : Operator<TKey, TValue, Windowed<TKey>, Change<TResult>>
{
    private readonly long _gapMs = Milliseconds.Of(windows.InactivityGap);
    private readonly long _closesAfterMs = Milliseconds.Of(windows.ClosesAfter);
    private SessionStore<TKey, TResult> _store = null!;
    private TaskContext _context = null!;
    private long _maxTimestampMs = -1;
    private long _expiredBeforeMs;

    /// <summary>Sessions that end before this time have been emitted as closed ones.</summary>
    private long _emittedUntilMs;

    public override void Open(TaskContext context)
    {
        _store = context.Store<SessionStore<TKey, TResult>>(aggregation.Store);
        _context = context;
        _maxTimestampMs = context.StepTimes.Restore(Name, () => _maxTimestampMs);
        var committedMs = aggregation.SharesStore ? context.StreamTimeMs : _maxTimestampMs;
        _expiredBeforeMs = _store.GetExpiredBeforeMs(Math.Min(committedMs, context.Watermarks.LimitMs));
        _emittedUntilMs = context.EmittedUntilMs.GetValueOrDefault(aggregation.Store);
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (!record.HasKey)
        {
            _context.Drop("a window needs keys");
            return;
        }

        _maxTimestampMs = Math.Max(_maxTimestampMs, record.TimestampMs);
        CloseDueSessions(_context.Watermarks.LimitMs, record.Headers);
        var closedUntilMs = Math.Min(_maxTimestampMs, _context.Watermarks.LateLimitMs) - _closesAfterMs;
        AddToSession(record, closedUntilMs);
    }

    public override void CloseDue(long limitMs) => CloseDueSessions(limitMs, []);

    private void CloseDueSessions(long limitMs, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var closedUntilMs = Math.Min(_maxTimestampMs, limitMs) - _closesAfterMs;
        // Emit before the store's limit is raised, because the store then removes expired sessions.
        if (aggregation.Emit == EmitStrategy.OnWindowClose && closedUntilMs > _emittedUntilMs)
        {
            foreach (var (key, value) in _store.FetchAll(_emittedUntilMs, closedUntilMs - 1))
            {
                try
                {
                    ForwardChange(headers, key, value, old: default);
                }
                catch (Exception e) when (e is not StreamsException)
                {
                    _context.SkipOrThrow(e);
                }
            }

            _emittedUntilMs = closedUntilMs;
            _context.EmittedUntilMs[aggregation.Store] = closedUntilMs;
        }

        _store.SetExpiryLimit(limitMs);
    }

    /// <summary>
    /// A record's session spans the record and all sessions within the gap of it, and replaces those (KIP-94).
    /// </summary>
    private void AddToSession(in Record<TKey, TValue> record, long closedUntilMs)
    {
        var key = record.Key;
        var timeMs = record.TimestampMs;
        var fromMs = Math.Max(timeMs - _gapMs, _store.GetFirstVisibleMs(_context.Watermarks));
        var toMs = Milliseconds.Add(timeMs, _gapMs);
        var neighbours = _store.Find(key, fromMs, toMs);
        var session = new Window(timeMs, timeMs);
        foreach (var (window, _) in neighbours)
        {
            session = new Window(Math.Min(session.StartMs, window.StartMs), Math.Max(session.EndMs, window.EndMs));
        }

        if (session.EndMs < Math.Max(closedUntilMs, _expiredBeforeMs))
        {
            _context.Drop(DroppedRecords.WindowClosed);
            return;
        }

        // The application's functions run before the store changes, so that a record that they fail on leaves all
        // sessions as they are.
        var merged = aggregation.Initial();
        foreach (var (_, value) in neighbours)
        {
            merged = Maybe.Of(aggregation.Merge(key, merged, value));
        }

        var result = Maybe.Of(aggregation.Add(key, record.Value, merged));
        if (aggregation.View.SendsOldValues)
        {
            // The functions may have changed the values in place.
            neighbours = _store.Find(key, fromMs, toMs);
        }

        // Delete the sessions that were merged. If the new session has zero length, it can only replace a session with
        // the same window, which the Put below overwrites.
        if (session.StartMs != session.EndMs)
        {
            foreach (var (window, value) in neighbours)
            {
                _store.Put(key, window, default, timeMs);
                EmitUpdate(record, window, value: default, old: new Maybe<TResult>(value));
            }
        }

        var replaced = aggregation.View.SendsOldValues ? _store.Get(key, session) : default;
        _store.Put(key, session, result, timeMs);
        EmitUpdate(record, session, result, replaced);
    }

    private void EmitUpdate(
        in Record<TKey, TValue> record, Window window, in Maybe<TResult> value, in Maybe<TResult> old)
    {
        if (aggregation.Emit == EmitStrategy.OnWindowUpdate)
        {
            var oldValue = aggregation.View.SendsOldValues ? old : default;
            ForwardChange(record.Headers, new Windowed<TKey>(record.Key, window), value, oldValue);
        }
    }

    private void ForwardChange(
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        in Windowed<TKey> key,
        in Maybe<TResult> value,
        in Maybe<TResult> old)
    {
        var change = new Maybe<Change<TResult>>(new Change<TResult>(value, old));
        Forward(
            new Record<Windowed<TKey>, Change<TResult>>(
                new Maybe<Windowed<TKey>>(key), change, key.Window.EndMs, headers));
    }
}

/// <summary>A table whose keys have sessions.</summary>
internal sealed class SessionView<TKey, TValue>(string store) : TableView<Windowed<TKey>, TValue>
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
        private SessionStore<TKey, TValue> _store = null!;

        public override void Open(TaskContext context) => _store = context.Store<SessionStore<TKey, TValue>>(store);

        public override Stamped<TValue> Get(Windowed<TKey> key) =>
            new(_store.Get(key.Key, key.Window), key.Window.EndMs);
    }
}

namespace Milena.Streams;

/// <summary>Aggregates the records of a stream for each key.</summary>
internal sealed class StreamAggregate<TKey, TValue, TResult>(
    StoredView<TKey, TResult> view, string store, Func<TResult> initial, Func<TKey, TValue, TResult, TResult> add)
    : TableOperator<TKey, TValue, TKey, TResult>
{
    private KeyValueStore<TKey, TResult> _store = null!;
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        base.Open(context);
        _store = context.Store<KeyValueStore<TKey, TResult>>(store);
        _context = context;
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (!record.HasKey || !record.HasValue)
        {
            _context.Drop("an aggregate needs keys and values");
            return;
        }

        var stored = _store.Get(record.Key);
        var aggregate = stored.Has ? stored.Value : initial();
        var timestamp = stored.Has ? Math.Max(record.TimestampMs, stored.TimestampMs) : record.TimestampMs;
        var result = Maybe.Of(add(record.Key, record.Value, aggregate));
        var oldValue = view.ReadOldValue(_store, record.Key);
        var putResult = _store.Put(record.Key, result, timestamp);
        if (putResult == PutResult.Refused)
        {
            _context.Drop("it is older than the history of its table");
            return;
        }

        var change = new Change<TResult>(result, oldValue, putResult == PutResult.Latest);
        Emit(record.With(new Maybe<Change<TResult>>(change), timestamp));
    }
}

/// <summary>Combines the records of a stream for each key, beginning with the first.</summary>
internal sealed class StreamReduce<TKey, TValue>(
    StoredView<TKey, TValue> view, string store, Func<TValue, TValue, TValue> combine)
    : TableOperator<TKey, TValue, TKey, TValue>
{
    private KeyValueStore<TKey, TValue> _store = null!;
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        base.Open(context);
        _store = context.Store<KeyValueStore<TKey, TValue>>(store);
        _context = context;
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (!record.HasKey || !record.HasValue)
        {
            _context.Drop("an aggregate needs keys and values");
            return;
        }

        var stored = _store.Get(record.Key);
        var result = record.MaybeValue;
        var timestamp = record.TimestampMs;
        if (stored.Has)
        {
            result = Maybe.Of(combine(stored.Value, record.Value));
            timestamp = Math.Max(timestamp, stored.TimestampMs);
        }

        var oldValue = view.ReadOldValue(_store, record.Key);
        var putResult = _store.Put(record.Key, result, timestamp);
        if (putResult == PutResult.Refused)
        {
            _context.Drop("it is older than the history of its table");
            return;
        }

        var change = new Change<TValue>(result, oldValue, putResult == PutResult.Latest);
        Emit(record.With(new Maybe<Change<TValue>>(change), timestamp));
    }
}

/// <summary>
/// Aggregates a table's entries by group. Subtracts the old value when an entry changes or is deleted.
/// </summary>
internal sealed class TableAggregate<TKey, TValue, TResult>(
    StoredView<TKey, TResult> view, string store, Func<TKey, TValue, Maybe<TResult>, TResult> add,
    Func<TKey, TValue, TResult, TResult> remove) : TableOperator<TKey, Change<TValue>, TKey, TResult>
{
    private KeyValueStore<TKey, TResult> _store = null!;

    public override void Open(TaskContext context)
    {
        base.Open(context);
        _store = context.Store<KeyValueStore<TKey, TResult>>(store);
    }

    public override void Receive(in Record<TKey, Change<TValue>> record)
    {
        var change = record.Value;
        var stored = _store.Get(record.Key);
        var result = stored.Maybe;
        if (change.Old.Has && result.Has)
        {
            result = Maybe.Of(remove(record.Key, change.Old.Value, result.Value));
        }

        if (change.New.Has)
        {
            result = Maybe.Of(add(record.Key, change.New.Value, result));
        }

        var timestamp = record.TimestampMs;
        var hasChanged = change.Old.Has || change.New.Has;
        if (stored.Has && hasChanged)
        {
            timestamp = Math.Max(timestamp, stored.TimestampMs);
        }

        var oldValue = view.ReadOldValue(_store, record.Key);
        _store.Put(record.Key, result, timestamp);
        Emit(record.With(new Maybe<Change<TResult>>(new Change<TResult>(result, oldValue)), timestamp));
    }
}

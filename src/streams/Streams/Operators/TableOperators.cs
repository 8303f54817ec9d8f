namespace Milena.Streams;

/// <summary>Converts the records of a topic to changes of a table.</summary>
internal sealed class TableSource<TKey, TValue>(SourceView<TKey, TValue> view)
    : Operator<TKey, TValue, TKey, Change<TValue>>
{
    private KeyValueStore<TKey, TValue>? _store;
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        _store = view.IsStored ? context.Store<KeyValueStore<TKey, TValue>>(view.Store) : null;
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (!record.HasKey)
        {
            _context.Drop(DroppedRecords.NoTableKey);
            return;
        }

        var storedValue = _store?.Get(record.Key).Maybe ?? default;
        var putResult = _store?.Put(record.Key, record.MaybeValue, record.TimestampMs) ?? PutResult.Latest;
        if (putResult == PutResult.Refused)
        {
            _context.Drop("it is older than the history of its table");
            return;
        }

        var oldValue = view.SendsOldValues ? storedValue : default;
        var change = new Change<TValue>(record.MaybeValue, oldValue, putResult == PutResult.Latest);
        Forward(record.With(new Maybe<Change<TValue>>(change)));
    }
}

/// <summary>Fills the store of a global table.</summary>
internal sealed class GlobalTableSource<TKey, TValue>(string store) : Receiver<TKey, TValue>
{
    private KeyValueStore<TKey, TValue> _store = null!;
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _store = context.Store<KeyValueStore<TKey, TValue>>(store);
        _context = context;
    }

    public override void Receive(in Record<TKey, TValue> record)
    {
        if (record.HasKey)
        {
            _store.Put(record.Key, record.MaybeValue, record.TimestampMs);
        }
        else
        {
            _context.Drop(DroppedRecords.NoTableKey);
        }
    }
}

/// <summary>Derives a table from another table by mapping or filtering its values.</summary>
/// <param name="store">The name of the derived table's store; null if it has none.</param>
/// <param name="skipsRedundantTombstones">
/// Whether to drop a change that has neither an old nor a new value. This is possible only if old values are sent.
/// </param>
internal sealed class TableDerive<TKey, TSource, TValue>(
    TableView<TKey, TValue> view,
    Func<TKey, TSource, Maybe<TValue>> derive,
    string? store,
    bool skipsRedundantTombstones)
    : Operator<TKey, Change<TSource>, TKey, Change<TValue>>
{
    private KeyValueStore<TKey, TValue>? _store;
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        _store = store is null ? null : context.Store<KeyValueStore<TKey, TValue>>(store);
    }

    public override void Receive(in Record<TKey, Change<TSource>> record)
    {
        var change = record.Value;
        var value = DeriveValue(record.Key, change.New);
        _context.IsOnOldValue = true;
        var old = GetOldValue(record.Key, change.Old);
        _context.IsOnOldValue = false;
        var isRedundantTombstone = view.SendsOldValues && !old.Has && !value.Has;
        if (skipsRedundantTombstones && isRedundantTombstone)
        {
            return;
        }

        var isLatest = change.IsLatest;
        if (_store is not null)
        {
            var putResult = _store.Put(record.Key, value, record.TimestampMs);
            if (putResult == PutResult.Refused)
            {
                return;
            }

            isLatest = putResult == PutResult.Latest;
        }

        Forward(record.With(new Maybe<Change<TValue>>(new Change<TValue>(value, old, isLatest))));
    }

    private Maybe<TValue> GetOldValue(TKey key, Maybe<TSource> oldSource)
    {
        if (!view.SendsOldValues)
        {
            return default;
        }

        return _store is null ? DeriveValue(key, oldSource) : _store.Get(key).Maybe;
    }

    private Maybe<TValue> DeriveValue(TKey key, Maybe<TSource> source) =>
        source.Has ? derive(key, source.Value) : default;
}

internal sealed class TableToStream<TKey, TValue> : Operator<TKey, Change<TValue>, TKey, TValue>
{
    public override void Receive(in Record<TKey, Change<TValue>> record) => Forward(record.With(record.Value.New));
}

/// <summary>Turns a table change into a removal from the entry's old group and an addition to its new group.</summary>
internal sealed class TableGroup<TKey, TValue, TNewKey, TNewValue>(
    Func<TKey, TValue, (TNewKey Key, TNewValue Value)> select)
    : Operator<TKey, Change<TValue>, TNewKey, Change<TNewValue>>
{
    private TaskContext _context = null!;

    public override void Open(TaskContext context) => _context = context;

    public override void Receive(in Record<TKey, Change<TValue>> record)
    {
        var change = record.Value;
        if (!change.IsLatest)
        {
            // Ignore out-of-order updates of a versioned table: groups aggregate only the latest values.
            return;
        }

        _context.IsOnOldValue = true;
        var (oldKey, oldValue) = SelectGroup(record.Key, change.Old);
        _context.IsOnOldValue = false;
        var (newKey, newValue) = SelectGroup(record.Key, change.New);
        if (oldKey.Has && newKey.Has && EqualityComparer<TNewKey>.Default.Equals(oldKey.Value, newKey.Value))
        {
            ForwardChange(record, newKey, newValue, oldValue);
            return;
        }

        if (oldKey.Has)
        {
            ForwardChange(record, oldKey, value: default, oldValue);
        }

        if (newKey.Has)
        {
            ForwardChange(record, newKey, newValue, old: default);
        }
    }

    private void ForwardChange(
        in Record<TKey, Change<TValue>> record, Maybe<TNewKey> key, Maybe<TNewValue> value, Maybe<TNewValue> old)
    {
        var change = new Maybe<Change<TNewValue>>(new Change<TNewValue>(value, old, record.Value.IsLatest));
        Forward(new Record<TNewKey, Change<TNewValue>>(key, change, record.TimestampMs, record.Headers));
    }

    /// <returns>No key where there is no entry, or it belongs to no group.</returns>
    private (Maybe<TNewKey> Key, Maybe<TNewValue> Value) SelectGroup(TKey key, Maybe<TValue> value)
    {
        if (!value.Has)
        {
            return default;
        }

        var (newKey, newValue) = select(key, value.Value);
        if (newKey is null || newValue is null)
        {
            return default;
        }

        return (new Maybe<TNewKey>(newKey), new Maybe<TNewValue>(newValue));
    }
}

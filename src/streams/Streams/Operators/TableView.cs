namespace Milena.Streams;

/// <summary>
/// Gives other steps access to a table's values: from its store, or computed from the upstream tables.
/// </summary>
internal abstract class TableView<TKey, TValue>
{
    /// <summary>Whether changes include the old value.</summary>
    public bool SendsOldValues { get; protected set; }

    /// <summary>Whether the table is versioned, so that a change may be older than the key's latest value.</summary>
    public virtual bool IsVersioned => false;

    /// <summary>The stores that a step must be connected to in order to look up values.</summary>
    public abstract IEnumerable<string> Stores { get; }

    /// <summary>Makes changes include the old value.</summary>
    /// <param name="evenIfStored">Whether to add a store for this purpose if the table has none.</param>
    /// <returns>False if old values are not available, because there is no store.</returns>
    public abstract bool EnableOldValues(bool evenIfStored);

    public abstract ValueGetter<TKey, TValue> CreateGetter();
}

/// <summary>Looks up the values of a table by key.</summary>
internal abstract class ValueGetter<TKey, TValue>
{
    public abstract void Open(TaskContext context);

    public abstract Stamped<TValue> Get(TKey key);

    /// <summary>Returns the key's value at the given time, or its latest value if the table has no history.</summary>
    public virtual Stamped<TValue> GetAsOf(TKey key, long timestampMs) => Get(key);
}

/// <summary>A table with a store of its own.</summary>
internal class StoredView<TKey, TValue>(string store, bool isVersioned = false) : TableView<TKey, TValue>
{
    public override bool IsVersioned => isVersioned;

    public override IEnumerable<string> Stores => [store];

    public override bool EnableOldValues(bool evenIfStored)
    {
        SendsOldValues = true;
        return true;
    }

    /// <summary>Reads the value that a change is about to replace, if later steps need it.</summary>
    /// <remarks>An aggregate that was read earlier will not do, because its function may change it in place.</remarks>
    public Maybe<TValue> ReadOldValue(KeyValueStore<TKey, TValue> values, TKey key) =>
        SendsOldValues ? values.Get(key).Maybe : default;

    public override ValueGetter<TKey, TValue> CreateGetter() => new Getter(store);

    private sealed class Getter(string store) : ValueGetter<TKey, TValue>
    {
        private KeyValueStore<TKey, TValue> _store = null!;

        public override void Open(TaskContext context) => _store = context.Store<KeyValueStore<TKey, TValue>>(store);

        public override Stamped<TValue> Get(TKey key) => _store.Get(key);

        public override Stamped<TValue> GetAsOf(TKey key, long timestampMs) => _store.GetAsOf(key, timestampMs);
    }
}

/// <summary>A table that is read from a topic. It gets a store only when a step needs one.</summary>
/// <param name="addStore">Adds the store to the topology. Called at most once.</param>
internal sealed class SourceView<TKey, TValue>(string store, Action addStore, bool isVersioned = false)
    : StoredView<TKey, TValue>(store, isVersioned)
{
    public string Store { get; } = store;

    public bool IsStored { get; private set; }

    public override IEnumerable<string> Stores
    {
        get
        {
            EnsureStore();
            return base.Stores;
        }
    }

    public void EnsureStore()
    {
        if (!IsStored)
        {
            IsStored = true;
            addStore();
        }
    }

    public override bool EnableOldValues(bool evenIfStored)
    {
        if (!evenIfStored && !IsStored)
        {
            return false;
        }

        EnsureStore();
        return base.EnableOldValues(evenIfStored);
    }

    public override ValueGetter<TKey, TValue> CreateGetter()
    {
        EnsureStore();
        return base.CreateGetter();
    }
}

/// <summary>A table whose values are computed from those of another.</summary>
internal sealed class DerivedView<TKey, TSource, TValue>(
    TableView<TKey, TSource> source,
    Func<TKey, TSource, Maybe<TValue>> derive,
    string? store,
    bool isVersioned = false) : TableView<TKey, TValue>
{
    public override bool IsVersioned => store is null ? source.IsVersioned : isVersioned;

    public override IEnumerable<string> Stores => store is null ? source.Stores : [store];

    public override bool EnableOldValues(bool evenIfStored)
    {
        if (store is null)
        {
            SendsOldValues |= source.EnableOldValues(evenIfStored);
        }
        else
        {
            SendsOldValues = true;
        }

        return SendsOldValues;
    }

    public override ValueGetter<TKey, TValue> CreateGetter()
    {
        if (store is null)
        {
            return new Getter(source.CreateGetter(), derive);
        }

        return new StoredView<TKey, TValue>(store).CreateGetter();
    }

    private sealed class Getter(ValueGetter<TKey, TSource> source, Func<TKey, TSource, Maybe<TValue>> derive)
        : ValueGetter<TKey, TValue>
    {
        public override void Open(TaskContext context) => source.Open(context);

        public override Stamped<TValue> Get(TKey key) => DeriveValue(key, source.Get(key));

        public override Stamped<TValue> GetAsOf(TKey key, long timestampMs) =>
            DeriveValue(key, source.GetAsOf(key, timestampMs));

        private Stamped<TValue> DeriveValue(TKey key, in Stamped<TSource> found) =>
            found.Has ? new Stamped<TValue>(derive(key, found.Value), found.TimestampMs) : default;
    }
}

namespace Milena.Streams;

/// <summary>Which side of a join may be without a partner.</summary>
internal enum JoinKind
{
    Inner,
    Left,
    Outer,
}

/// <summary>
/// One side of a join of two tables: receives its own table's changes, and looks up the other table's values.
/// </summary>
/// <param name="isThis">Whether this is the side on which the join was called.</param>
/// <param name="join">Takes this side's value first.</param>
internal sealed class TableJoinSide<TKey, TValue, TOther, TResult>(
    JoinedView<TKey, TResult> view, ValueGetter<TKey, TOther> otherTable, JoinKind kind, bool isThis,
    Func<TKey, Maybe<TValue>, Maybe<TOther>, TResult> join) : Operator<TKey, Change<TValue>, TKey, Change<TResult>>
{
    private TaskContext _context = null!;

    /// <summary>Whether this side's entries produce a result without a partner.</summary>
    private bool EmitsUnmatched => kind == JoinKind.Outer || (kind == JoinKind.Left && isThis);

    /// <summary>Whether the other side's entries produce a result without a partner.</summary>
    private bool OtherSideEmitsUnmatched => kind == JoinKind.Outer || (kind == JoinKind.Left && !isThis);

    public override void Open(TaskContext context)
    {
        _context = context;
        otherTable.Open(context);
    }

    public override void Receive(in Record<TKey, Change<TValue>> record)
    {
        if (!record.HasKey)
        {
            _context.Drop("a join needs keys");
            return;
        }

        var change = record.Value;
        if (!change.IsLatest)
        {
            _context.Drop("a join of tables is of the latest values");
            return;
        }

        var other = otherTable.Get(record.Key);
        var hasOrHadValue = change.New.Has || change.Old.Has;
        var changesUnmatchedResult = EmitsUnmatched && hasOrHadValue;
        if (!other.Has && !changesUnmatchedResult)
        {
            return;
        }

        var result = JoinValues(record.Key, change.New, other.Maybe);
        var old = view.SendsOldValues ? JoinValues(record.Key, change.Old, other.Maybe) : default;
        var timestampMs = other.Has ? Math.Max(record.TimestampMs, other.TimestampMs) : record.TimestampMs;
        Forward(
            record.With(new Maybe<Change<TResult>>(new Change<TResult>(result, old, change.IsLatest)), timestampMs));
    }

    private Maybe<TResult> JoinValues(TKey key, Maybe<TValue> value, Maybe<TOther> other)
    {
        var hasResultFromOtherAlone = other.Has && OtherSideEmitsUnmatched;
        if (!value.Has && !hasResultFromOtherAlone)
        {
            return default;
        }

        return Maybe.Of(join(key, value, other));
    }
}

/// <summary>Merges the results of both sides of a join, and stores them if the result table has a store.</summary>
internal sealed class TableJoinMerge<TKey, TValue>(JoinedView<TKey, TValue> view, string? store)
    : Operator<TKey, Change<TValue>, TKey, Change<TValue>>
{
    private KeyValueStore<TKey, TValue>? _store;

    public override void Open(TaskContext context) =>
        _store = store is null ? null : context.Store<KeyValueStore<TKey, TValue>>(store);

    public override void Receive(in Record<TKey, Change<TValue>> record)
    {
        var putResult = _store?.Put(record.Key, record.Value.New, record.TimestampMs) ?? PutResult.Latest;
        if (putResult != PutResult.Refused)
        {
            var oldValue = view.SendsOldValues ? record.Value.Old : default;
            var change = new Change<TValue>(record.Value.New, oldValue, putResult == PutResult.Latest);
            Forward(record.With(new Maybe<Change<TValue>>(change)));
        }
    }
}

/// <summary>The result of joining two tables.</summary>
internal sealed class JoinedView<TKey, TValue>(
    IReadOnlyList<string> stores,
    Func<ValueGetter<TKey, TValue>> createGetter,
    Action enableUpstreamOldValues,
    string? store) : TableView<TKey, TValue>
{
    public override IEnumerable<string> Stores => store is null ? stores : [store];

    public override bool EnableOldValues(bool evenIfStored)
    {
        enableUpstreamOldValues();
        SendsOldValues = true;
        return true;
    }

    public override ValueGetter<TKey, TValue> CreateGetter() =>
        store is null ? createGetter() : new StoredView<TKey, TValue>(store).CreateGetter();
}

/// <summary>Joins values of two tables when they are looked up.</summary>
internal sealed class JoinGetter<TKey, TValue, TOther, TResult>(
    ValueGetter<TKey, TValue> thisTable, ValueGetter<TKey, TOther> otherTable, JoinKind kind,
    Func<TKey, Maybe<TValue>, Maybe<TOther>, TResult> join) : ValueGetter<TKey, TResult>
{
    public override void Open(TaskContext context)
    {
        thisTable.Open(context);
        otherTable.Open(context);
    }

    public override Stamped<TResult> Get(TKey key)
    {
        var value = thisTable.Get(key);
        var other = otherTable.Get(key);
        var hasResult = kind switch
        {
            JoinKind.Inner => value.Has && other.Has,
            JoinKind.Left => value.Has,
            _ => value.Has || other.Has,
        };
        if (!hasResult)
        {
            return default;
        }

        var valueMs = value.Has ? value.TimestampMs : -1;
        var otherMs = other.Has ? other.TimestampMs : -1;
        return new Stamped<TResult>(Maybe.Of(join(key, value.Maybe, other.Maybe)), Math.Max(valueMs, otherMs));
    }
}

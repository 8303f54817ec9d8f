namespace Milena.Streams;

/// <summary>Records of several streams with equal keys, divided into windows.</summary>
public sealed class TimeWindowedCoGroupedKStream<TKey, TResult>
{
    private readonly CoGroupedKStream<TKey, TResult> _group;
    private readonly Windows _windows;

    internal TimeWindowedCoGroupedKStream(CoGroupedKStream<TKey, TResult> group, Windows windows)
    {
        _group = group;
        _windows = windows;
    }

    /// <summary>Aggregates the records of each key and window.</summary>
    /// <param name="initial">The initial aggregate of a window.</param>
    public KTable<Windowed<TKey>, TResult> Aggregate(
        Func<TResult> initial, Materialized<TKey, TResult>? store = null, string? name = null)
    {
        var storeName = _group.ResolveStoreName(store);
        var (keys, values) = _group.ResolveSerdes(store);
        var view = new WindowedView<TKey, TResult>(storeName);
        return _group.Build(
            Stores.DefineWindowStore(storeName, _windows, keys, values, store),
            new WindowedCoGroupSteps<TKey, TResult>(view, storeName, initial, _windows),
            view,
            new TimeWindowedSerde<TKey>(keys, _windows.Length),
            values,
            name);
    }
}

/// <summary>Records of several streams with equal keys, divided into sessions.</summary>
public sealed class SessionWindowedCoGroupedKStream<TKey, TResult>
{
    private readonly CoGroupedKStream<TKey, TResult> _group;
    private readonly SessionWindows _windows;

    internal SessionWindowedCoGroupedKStream(CoGroupedKStream<TKey, TResult> group, SessionWindows windows)
    {
        _group = group;
        _windows = windows;
    }

    /// <summary>Aggregates the records of each session.</summary>
    /// <param name="initial">The initial aggregate of a session.</param>
    /// <param name="merge">
    /// Merges the aggregates of two sessions. Gets the key, the aggregate so far, and last the aggregate of an existing
    /// session.
    /// </param>
    public KTable<Windowed<TKey>, TResult> Aggregate(
        Func<TResult> initial,
        Func<TKey, TResult, TResult, TResult> merge,
        Materialized<TKey, TResult>? store = null,
        string? name = null)
    {
        var storeName = _group.ResolveStoreName(store);
        var (keys, values) = _group.ResolveSerdes(store);
        var view = new SessionView<TKey, TResult>(storeName);
        return _group.Build(
            SessionStores.DefineSessionStore(storeName, _windows, keys, values, store, EmitStrategy.OnWindowUpdate),
            new SessionCoGroupSteps<TKey, TResult>(view, storeName, initial, merge, _windows),
            view,
            new SessionWindowedSerde<TKey>(keys),
            values,
            name);
    }
}

using Milena.Client;

namespace Milena.Streams;

/// <summary>Records of a stream with equal keys, divided into sessions.</summary>
public sealed class SessionWindowedKStream<TKey, TValue>
{
    private readonly StreamsBuilder _builder;
    private readonly KGroupedStream<TKey, TValue> _group;
    private readonly SessionWindows _windows;
    private readonly EmitStrategy _emit;

    internal SessionWindowedKStream(
        StreamsBuilder builder, KGroupedStream<TKey, TValue> group, SessionWindows windows, EmitStrategy emit)
    {
        _builder = builder;
        _group = group;
        _windows = windows;
        _emit = emit;
    }

    /// <inheritdoc cref="KGroupedStream{TKey, TValue}.Count"/>
    public KTable<Windowed<TKey>, long> Count(Materialized<TKey, long>? store = null, string? name = null)
    {
        _group.SkipNameIndex(store);
        return Aggregate(
            () => 0L, static (_, _, count) => count + 1, static (_, left, right) => left + right, store, name);
    }

    /// <summary>Aggregates the records of each session.</summary>
    /// <param name="initial">The initial aggregate of a session.</param>
    /// <param name="add">Gets the key, the record's value, and the current aggregate.</param>
    /// <param name="merge">
    /// Merges the aggregates of two sessions. Gets the key, the aggregate so far, and last the aggregate of an existing
    /// session.
    /// </param>
    public KTable<Windowed<TKey>, TResult> Aggregate<TResult>(
        Func<TResult> initial, Func<TKey, TValue, TResult, TResult> add, Func<TKey, TResult, TResult, TResult> merge,
        Materialized<TKey, TResult>? store = null, string? name = null) =>
        BuildTable(
            "KSTREAM-AGGREGATE-",
            store,
            name,
            _builder.Serdes.For<TResult>(),
            initial: () => Maybe.Of(initial()),
            add: (key, value, aggregate) => add(key, value, aggregate.Value),
            merge: (key, aggregate, session) => merge(key, aggregate.Value, session));

    /// <inheritdoc cref="KGroupedStream{TKey, TValue}.Reduce"/>
    public KTable<Windowed<TKey>, TValue> Reduce(
        Func<TValue, TValue, TValue> combine, Materialized<TKey, TValue>? store = null, string? name = null)
    {
        return BuildTable(
            "KSTREAM-REDUCE-",
            store,
            name,
            _group.SerdesInUse.Values,
            initial: () => default,
            add: (_, value, aggregate) => CombineOrStart(aggregate, value),
            merge: (_, aggregate, session) => CombineOrStart(aggregate, session));

        TValue CombineOrStart(Maybe<TValue> aggregate, TValue value) =>
            aggregate.Has ? combine(aggregate.Value, value) : value;
    }

    private KTable<Windowed<TKey>, TResult> BuildTable<TResult>(
        string prefix,
        Materialized<TKey, TResult>? store,
        string? name,
        ISerde<TResult> values,
        Func<Maybe<TResult>> initial,
        Func<TKey, TValue, Maybe<TResult>, TResult> add,
        Func<TKey, Maybe<TResult>, TResult, TResult> merge)
    {
        var storeName = store?.Name ?? _builder.NewStoreName(prefix);
        var view = new SessionView<TKey, TResult>(storeName);
        var keys = store?.Keys ?? _group.SerdesInUse.Keys;
        var aggregation = new SessionAggregation<TKey, TValue, TResult>(view, storeName, _emit, initial, add, merge);
        return _group.BuildTable(
            _builder.ResolveName(name, prefix),
            SessionStores.DefineSessionStore(storeName, _windows, keys, values, store, _emit),
            () => new SessionAggregate<TKey, TValue, TResult>(aggregation, _windows),
            view,
            new SessionWindowedSerde<TKey>(keys),
            store?.Values ?? values);
    }
}

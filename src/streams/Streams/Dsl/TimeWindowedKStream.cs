using Milena.Client;

namespace Milena.Streams;

/// <summary>Records of a stream with equal keys, divided into windows.</summary>
public sealed class TimeWindowedKStream<TKey, TValue>
{
    private readonly StreamsBuilder _builder;
    private readonly KGroupedStream<TKey, TValue> _group;
    private readonly Windows _windows;
    private readonly EmitStrategy _emit;

    internal TimeWindowedKStream(
        StreamsBuilder builder, KGroupedStream<TKey, TValue> group, Windows windows, EmitStrategy emit)
    {
        _builder = builder;
        _group = group;
        _windows = windows;
        _emit = emit;
    }

    /// <inheritdoc cref="KGroupedStream{TKey, TValue}.Count"/>
    public KTable<Windowed<TKey>, long> Count(Materialized<TKey, long>? store = null, string? name = null)
    {
        if (_windows is not SlidingWindows)
        {
            _group.SkipNameIndex(store);
        }

        return Aggregate(() => 0L, static (_, _, count) => count + 1, store, name);
    }

    /// <inheritdoc cref="KGroupedStream{TKey, TValue}.Aggregate"/>
    public KTable<Windowed<TKey>, TResult> Aggregate<TResult>(
        Func<TResult> initial,
        Func<TKey, TValue, TResult, TResult> add,
        Materialized<TKey, TResult>? store = null,
        string? name = null) =>
        BuildTable("KSTREAM-AGGREGATE-", store, name, _builder.Serdes.For<TResult>(),
            (key, value, stored) => add(key, value, stored.Has ? stored.Value : initial()));

    /// <inheritdoc cref="KGroupedStream{TKey, TValue}.Reduce"/>
    public KTable<Windowed<TKey>, TValue> Reduce(
        Func<TValue, TValue, TValue> combine, Materialized<TKey, TValue>? store = null, string? name = null) =>
        BuildTable("KSTREAM-REDUCE-", store, name, _group.SerdesInUse.Values,
            (_, value, stored) => stored.Has ? combine(stored.Value, value) : value);

    /// <param name="add">Adds a record to the stored aggregate.</param>
    private KTable<Windowed<TKey>, TResult> BuildTable<TResult>(
        string prefix, Materialized<TKey, TResult>? store, string? name, ISerde<TResult> values,
        Func<TKey, TValue, Maybe<TResult>, TResult> add)
    {
        var storeName = store?.Name ?? _builder.NewStoreName(prefix);
        var view = new WindowedView<TKey, TResult>(storeName);
        var keys = store?.Keys ?? _group.SerdesInUse.Keys;
        var aggregation = new WindowedAggregation<TKey, TValue, TResult>(view, storeName, _emit, add);
        return _group.BuildTable(
            _builder.ResolveName(name, prefix),
            Stores.DefineWindowStore(storeName, _windows, keys, values, store, _emit),
            () => _windows.CreateStep(aggregation),
            view,
            new TimeWindowedSerde<TKey>(keys, _windows.Length),
            store?.Values ?? values);
    }
}

using Milena.Client;

namespace Milena.Streams;

/// <summary>A stream that is grouped by key.</summary>
public sealed partial class KGroupedStream<TKey, TValue>
{
    private readonly StreamsBuilder _builder;
    private readonly KStream<TKey, TValue> _stream;
    private readonly ISerde<TKey>? _keys;
    private readonly ISerde<TValue>? _values;
    private readonly string? _name;

    internal KGroupedStream(
        StreamsBuilder builder, KStream<TKey, TValue> stream, ISerde<TKey>? keys, ISerde<TValue>? values, string? name)
    {
        _builder = builder;
        _stream = stream;
        _keys = keys;
        _values = values;
        _name = name;
    }

    private ISerde<TKey> Keys => _keys ?? _builder.Serdes.For<TKey>();

    private ISerde<TValue> Values => _values ?? _builder.Serdes.For<TValue>();

    /// <summary>Counts the records of each key, ignoring records without a value.</summary>
    public KTable<TKey, long> Count(Materialized<TKey, long>? store = null, string? name = null)
    {
        SkipNameIndex(store);
        return Aggregate(() => 0L, static (_, _, count) => count + 1, store, name);
    }

    /// <summary>Aggregates the records of each key.</summary>
    /// <param name="initial">The initial aggregate of a key.</param>
    /// <param name="add">Gets the key, the record's value, and the current aggregate.</param>
    public KTable<TKey, TResult> Aggregate<TResult>(
        Func<TResult> initial,
        Func<TKey, TValue, TResult, TResult> add,
        Materialized<TKey, TResult>? store = null,
        string? name = null)
    {
        var storeName = store?.Name ?? _builder.NewStoreName("KSTREAM-AGGREGATE-");
        var view = new StoredView<TKey, TResult>(storeName, store?.History is not null);
        return BuildTable(
            _builder.ResolveName(name, "KSTREAM-AGGREGATE-"),
            Stores.DefineKeyValueStore(storeName, Keys, _builder.Serdes.For<TResult>(), store),
            () => new StreamAggregate<TKey, TValue, TResult>(view, storeName, initial, add),
            view,
            store?.Keys ?? Keys,
            store?.Values);
    }

    /// <summary>Combines the records of each key, beginning with the first.</summary>
    public KTable<TKey, TValue> Reduce(
        Func<TValue, TValue, TValue> combine, Materialized<TKey, TValue>? store = null, string? name = null)
    {
        var storeName = store?.Name ?? _builder.NewStoreName("KSTREAM-REDUCE-");
        var view = new StoredView<TKey, TValue>(storeName, store?.History is not null);
        return BuildTable(
            _builder.ResolveName(name, "KSTREAM-REDUCE-"),
            Stores.DefineKeyValueStore(storeName, Keys, Values, store),
            () => new StreamReduce<TKey, TValue>(view, storeName, combine),
            view,
            store?.Keys ?? Keys,
            store?.Values ?? _values);
    }

    internal KTable<TNewKey, TResult> BuildTable<TNewKey, TResult>(
        string name,
        StoreDefinition store,
        Func<Node> create,
        TableView<TNewKey, TResult> view,
        ISerde<TNewKey> keys,
        ISerde<TResult>? values)
    {
        var (parent, sources) = _stream.RepartitionForGrouping(_name ?? store.Name, Keys, Values);
        var node = _builder.Topology.Add(new ProcessorDefinition(name, create), parent);
        _builder.Topology.AddStore(store, node);
        return new KTable<TNewKey, TResult>(_builder, node, view, keys, values, sources);
    }

    /// <summary>
    /// Kafka Streams consumes a name index for a count that has store options but no name. Do the same, so that later
    /// generated names match.
    /// </summary>
    internal void SkipNameIndex<TNewKey>(Materialized<TNewKey, long>? store)
    {
        if (store is { Name: null })
        {
            _builder.NewName("");
        }
    }

    internal (ISerde<TKey> Keys, ISerde<TValue> Values) SerdesInUse => (Keys, Values);
}

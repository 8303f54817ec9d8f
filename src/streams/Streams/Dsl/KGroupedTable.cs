using Milena.Client;

namespace Milena.Streams;

/// <summary>A table whose entries are grouped by a new key, ready to be aggregated.</summary>
public sealed class KGroupedTable<TKey, TValue>
{
    private readonly StreamsBuilder _builder;
    private readonly NodeDefinition _node;
    private readonly ISerde<TKey> _keys;
    private readonly ISerde<TValue> _values;
    private readonly string? _name;

    internal KGroupedTable(
        StreamsBuilder builder, NodeDefinition node, ISerde<TKey> keys, ISerde<TValue> values, string? name)
    {
        _builder = builder;
        _node = node;
        _keys = keys;
        _values = values;
        _name = name;
    }

    /// <summary>How many entries each group has now.</summary>
    public KTable<TKey, long> Count(Materialized<TKey, long>? store = null, string? name = null) =>
        Aggregate(() => 0L, static (_, _, count) => count + 1, static (_, _, count) => count - 1, store, name);

    /// <summary>Aggregates the entries of each group.</summary>
    /// <param name="add">
    /// Gets the group's key, the value that was added to the group, and the current aggregate.
    /// </param>
    /// <param name="remove">Like <paramref name="add"/>, for a value that was removed from the group.</param>
    public KTable<TKey, TResult> Aggregate<TResult>(
        Func<TResult> initial, Func<TKey, TValue, TResult, TResult> add, Func<TKey, TValue, TResult, TResult> remove,
        Materialized<TKey, TResult>? store = null, string? name = null)
    {
        return BuildTable("KTABLE-AGGREGATE-", AddValue, remove, store, name, values: null);

        TResult AddValue(TKey key, TValue value, Maybe<TResult> stored)
        {
            var aggregate = stored.Has ? stored.Value : initial();
            return add(key, value, aggregate);
        }
    }

    /// <summary>Combines the entries of each group, beginning with the first.</summary>
    /// <param name="add">Gets the current aggregate, and the value that was added to the group.</param>
    /// <param name="remove">Like <paramref name="add"/>, for a value that was removed from the group.</param>
    public KTable<TKey, TValue> Reduce(
        Func<TValue, TValue, TValue> add,
        Func<TValue, TValue, TValue> remove,
        Materialized<TKey, TValue>? store = null,
        string? name = null) =>
        BuildTable(
            "KTABLE-REDUCE-",
            add: (_, value, aggregate) => aggregate.Has ? add(aggregate.Value, value) : value,
            remove: (_, value, aggregate) => remove(aggregate, value),
            store,
            name,
            _values);

    private KTable<TKey, TResult> BuildTable<TResult>(
        string prefix, Func<TKey, TValue, Maybe<TResult>, TResult> add, Func<TKey, TValue, TResult, TResult> remove,
        Materialized<TKey, TResult>? store, string? name, ISerde<TResult>? values)
    {
        var storeName = store?.Name ?? _builder.NewStoreName("KTABLE-AGGREGATE-");
        var sinkName = _builder.DeriveName(name, "-sink", "KSTREAM-SINK-");
        var sourceName = _builder.DeriveName(name, "-source", "KSTREAM-SOURCE-");
        var topic = (_name ?? storeName) + "-repartition";
        var changeSerde = new ChangeSerde<TValue>(_values);
        _builder.Topology.AddInternalTopic(topic, partitions: null);
        _builder.Topology.Add(
            new SinkDefinition<TKey, Change<TValue>>(
                sinkName, topic, topicOf: null, _keys, changeSerde, partitioner: null),
            _node);
        var repartitionSource = _builder.Topology.Add(
            new SourceDefinition<TKey, Change<TValue>>(
                sourceName, [topic], pattern: null, _keys, changeSerde, timestamps: null));
        var view = new StoredView<TKey, TResult>(storeName);
        var node = _builder.Topology.Add(
            new ProcessorDefinition(
                _builder.ResolveName(name, prefix),
                () => new TableAggregate<TKey, TValue, TResult>(view, storeName, add, remove)),
            repartitionSource);
        _builder.Topology.AddStore(
            Stores.DefineKeyValueStore(storeName, _keys, values ?? _builder.Serdes.For<TResult>(), store), node);
        return new KTable<TKey, TResult>(
            _builder, node, view, store?.Keys ?? _keys, store?.Values ?? values, [repartitionSource.Name]);
    }
}

using System.Collections.Immutable;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The last value of each key, and its changes.</summary>
public sealed partial class KTable<TKey, TValue>
{
    private readonly StreamsBuilder _builder;
    private readonly NodeDefinition _node;
    private readonly ISerde<TKey>? _keys;
    private readonly ISerde<TValue>? _values;
    private readonly ImmutableHashSet<string> _sources;

    internal KTable(
        StreamsBuilder builder,
        NodeDefinition node,
        TableView<TKey, TValue> view,
        ISerde<TKey>? keys,
        ISerde<TValue>? values,
        ImmutableHashSet<string> sources)
    {
        _builder = builder;
        _node = node;
        View = view;
        _keys = keys;
        _values = values;
        _sources = sources;
    }

    internal TableView<TKey, TValue> View { get; }

    internal ImmutableHashSet<string> Sources => _sources;

    /// <summary>The entries for which the condition holds.</summary>
    public KTable<TKey, TValue> Filter(
        Func<TKey, TValue, bool> predicate, Materialized<TKey, TValue>? store = null, string? name = null) =>
        Filter(predicate, keepsMatches: true, store, name);

    /// <summary>The entries for which the condition does not hold.</summary>
    public KTable<TKey, TValue> FilterNot(
        Func<TKey, TValue, bool> predicate, Materialized<TKey, TValue>? store = null, string? name = null) =>
        Filter(predicate, keepsMatches: false, store, name);

    /// <summary>
    /// Changes the value of each entry. Without a named store, the function runs again whenever a later step needs the
    /// value.
    /// </summary>
    public KTable<TKey, TNewValue> MapValues<TNewValue>(
        Func<TValue, TNewValue> map, Materialized<TKey, TNewValue>? store = null, string? name = null) =>
        MapValues((_, value) => map(value), store, name);

    /// <summary>
    /// Changes the value of each entry. Without a named store, the function runs again whenever a later step needs the
    /// value.
    /// </summary>
    public KTable<TKey, TNewValue> MapValues<TNewValue>(
        Func<TKey, TValue, TNewValue> map, Materialized<TKey, TNewValue>? store = null, string? name = null) =>
        DeriveTable(
            "KTABLE-MAPVALUES-",
            (key, value) => Maybe.Of(map(key, value)),
            store,
            name,
            skipsRedundantTombstones: false,
            values: null);

    /// <summary>The table's changes as a stream. A record without a value is a deletion.</summary>
    public KStream<TKey, TValue> ToStream(string? name = null)
    {
        var node = AddProcessor(
            _builder.ResolveName(name, "KTABLE-TOSTREAM-"), () => new TableToStream<TKey, TValue>());
        return new(_builder, node, _keys, _values, _sources, isRekeyed: false);
    }

    /// <summary>As <see cref="ToStream(string)"/>, with other keys.</summary>
    public KStream<TNewKey, TValue> ToStream<TNewKey>(Func<TKey, TValue, TNewKey> select, string? name = null) =>
        ToStream(name).SelectKey(select);

    /// <summary>
    /// Groups the entries for an aggregation. An entry whose group changes is removed from its old group.
    /// </summary>
    /// <param name="select">The key and value that an entry has in its group.</param>
    /// <param name="name">Names the step and the repartition topic.</param>
    public KGroupedTable<TNewKey, TNewValue> GroupBy<TNewKey, TNewValue>(
        Func<TKey, TValue, (TNewKey Key, TNewValue Value)> select, ISerde<TNewKey>? keys = null,
        ISerde<TNewValue>? values = null, string? name = null)
    {
        var node = AddProcessor(
            _builder.ResolveName(name, "KTABLE-SELECT-"),
            () => new TableGroup<TKey, TValue, TNewKey, TNewValue>(select));
        View.EnableOldValues(evenIfStored: true);
        return new KGroupedTable<TNewKey, TNewValue>(
            _builder, node, keys ?? _builder.Serdes.For<TNewKey>(), values ?? _builder.Serdes.For<TNewValue>(), name);
    }

    /// <summary>Inner join: has a result for each key that is in both tables.</summary>
    public KTable<TKey, TResult> Join<TOther, TResult>(
        KTable<TKey, TOther> other,
        Func<TValue, TOther, TResult> join,
        Materialized<TKey, TResult>? store = null,
        string? name = null) =>
        Join(other, join, JoinKind.Inner, store, name);

    /// <summary>Left join: has a result for each key of this table. A missing value is its type's default.</summary>
    public KTable<TKey, TResult> LeftJoin<TOther, TResult>(
        KTable<TKey, TOther> other,
        Func<TValue, TOther?, TResult> join,
        Materialized<TKey, TResult>? store = null,
        string? name = null) =>
        Join(other, join, JoinKind.Left, store, name);

    /// <summary>Outer join: has a result for each key of either table. A missing value is its type's default.</summary>
    public KTable<TKey, TResult> OuterJoin<TOther, TResult>(
        KTable<TKey, TOther> other,
        Func<TValue?, TOther?, TResult> join,
        Materialized<TKey, TResult>? store = null,
        string? name = null) =>
        Join(other, join, JoinKind.Outer, store, name);

    private NodeDefinition AddProcessor(string name, Func<Node> create) =>
        _builder.Topology.Add(new ProcessorDefinition(name, create), _node);

    private KTable<TKey, TValue> Filter(
        Func<TKey, TValue, bool> predicate, bool keepsMatches, Materialized<TKey, TValue>? store, string? name)
    {
        // Ask for old values if they are available, so that no deletion is emitted for an entry that never passed the
        // filter.
        View.EnableOldValues(evenIfStored: false);
        return DeriveTable(
            "KTABLE-FILTER-", ApplyFilter, store, name, skipsRedundantTombstones: !View.IsVersioned, _values);

        Maybe<TValue> ApplyFilter(TKey key, TValue value) =>
            predicate(key, value) == keepsMatches ? new Maybe<TValue>(value) : default;
    }

    private KTable<TKey, TNewValue> DeriveTable<TNewValue>(
        string prefix,
        Func<TKey, TValue, Maybe<TNewValue>> derive,
        Materialized<TKey, TNewValue>? store,
        string? name,
        bool skipsRedundantTombstones,
        ISerde<TNewValue>? values)
    {
        if (store is { Name: null })
        {
            // Kafka Streams consumes a name index here. Do the same, so that later generated names match.
            _builder.NewName("");
        }

        var storeName = store?.Name;
        var view = new DerivedView<TKey, TValue, TNewValue>(View, derive, storeName, store?.History is not null);
        if (View.SendsOldValues && skipsRedundantTombstones)
        {
            view.EnableOldValues(evenIfStored: false);
        }

        var node = AddProcessor(
            _builder.ResolveName(name, prefix),
            () => new TableDerive<TKey, TValue, TNewValue>(view, derive, storeName, skipsRedundantTombstones));
        AddStoreIfNamed(store, node, values);
        return new KTable<TKey, TNewValue>(
            _builder, node, view, store?.Keys ?? _keys, store?.Values ?? values, _sources);
    }

    private void AddStoreIfNamed<TNewValue>(
        Materialized<TKey, TNewValue>? store, NodeDefinition node, ISerde<TNewValue>? values)
    {
        if (store?.Name is { } name)
        {
            _builder.Topology.AddStore(
                Stores.DefineKeyValueStore(
                    name, _keys ?? _builder.Serdes.For<TKey>(), values ?? _builder.Serdes.For<TNewValue>(), store),
                node);
        }
    }

    private KTable<TKey, TResult> Join<TOther, TResult>(
        KTable<TKey, TOther> other,
        Func<TValue, TOther, TResult> join,
        JoinKind kind,
        Materialized<TKey, TResult>? store,
        string? name)
    {
        if (store is { Name: null })
        {
            store = store with { Name = _builder.NewStoreName("KTABLE-MERGE-") };
        }

        var storeName = store?.Name;
        var mergeName = _builder.ResolveName(name, "KTABLE-MERGE-");
        if (kind != JoinKind.Inner)
        {
            View.EnableOldValues(evenIfStored: true);
        }

        if (kind == JoinKind.Outer)
        {
            other.View.EnableOldValues(evenIfStored: true);
        }

        TResult JoinValues(TKey key, Maybe<TValue> value, Maybe<TOther> partner) => join(value.Value, partner.Value);

        void EnableOldValuesOfBothTables()
        {
            View.EnableOldValues(evenIfStored: true);
            other.View.EnableOldValues(evenIfStored: true);
        }

        var view = new JoinedView<TKey, TResult>(
            [.. View.Stores.Union(other.View.Stores)],
            () => new JoinGetter<TKey, TValue, TOther, TResult>(
                View.CreateGetter(), other.View.CreateGetter(), kind, JoinValues),
            EnableOldValuesOfBothTables,
            storeName);

        var thisName = _builder.DeriveName(name, "-join-this", "KTABLE-JOINTHIS-");
        var otherName = _builder.DeriveName(name, "-join-other", "KTABLE-JOINOTHER-");
        var thisSide = AddProcessor(
            thisName,
            () => new TableJoinSide<TKey, TValue, TOther, TResult>(
                view, other.View.CreateGetter(), kind, isThis: true, JoinValues));
        var otherSide = other.AddProcessor(
            otherName,
            () => new TableJoinSide<TKey, TOther, TValue, TResult>(view, View.CreateGetter(), kind, isThis: false,
                (key, partner, value) => JoinValues(key, value, partner)));
        _builder.Topology.Connect([thisSide], other.View.Stores);
        _builder.Topology.Connect([otherSide], View.Stores);
        var node = _builder.Topology.Add(
            new ProcessorDefinition(mergeName, () => new TableJoinMerge<TKey, TResult>(view, storeName)),
            thisSide,
            otherSide);
        AddStoreIfNamed(store, node, values: null);
        var sources = _sources.Union(other._sources);
        _builder.Topology.Copartition(sources);
        return new KTable<TKey, TResult>(_builder, node, view, store?.Keys ?? _keys, store?.Values, sources);
    }
}

using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Several streams that are aggregated together by key: <c>clicks.CoGroup(addClick).CoGroup(views,
/// addView).Aggregate(() => new Visit())</c>.
/// </summary>
public sealed class CoGroupedKStream<TKey, TResult>
{
    private readonly StreamsBuilder _builder;
    private readonly List<CoGroupMember<TKey, TResult>> _members = [];

    internal CoGroupedKStream(StreamsBuilder builder) => _builder = builder;

    /// <summary>Adds another stream to the cogroup.</summary>
    /// <param name="add">Gets the key, the record's value, and the current aggregate.</param>
    /// <returns>This object.</returns>
    public CoGroupedKStream<TKey, TResult> CoGroup<TValue>(
        KGroupedStream<TKey, TValue> group, Func<TKey, TValue, TResult, TResult> add)
    {
        _members.Add(new CoGroupMember<TKey, TValue, TResult>(group, add));
        return this;
    }

    /// <summary>Aggregates the records of each key.</summary>
    /// <param name="initial">The initial aggregate of a key.</param>
    public KTable<TKey, TResult> Aggregate(
        Func<TResult> initial, Materialized<TKey, TResult>? store = null, string? name = null)
    {
        var storeName = ResolveStoreName(store);
        var (keys, values) = ResolveSerdes(store);
        var view = new StoredView<TKey, TResult>(storeName);
        return Build(
            Stores.DefineKeyValueStore(storeName, keys, values, store),
            new CoGroupSteps<TKey, TResult>(view, storeName, initial),
            view,
            keys,
            values,
            name);
    }

    /// <summary>Groups the records of each key into time windows.</summary>
    public TimeWindowedCoGroupedKStream<TKey, TResult> WindowedBy(Windows windows) => new(this, windows);

    /// <summary>Divides the records of each key into sessions.</summary>
    public SessionWindowedCoGroupedKStream<TKey, TResult> WindowedBy(SessionWindows windows) => new(this, windows);

    internal string ResolveStoreName(Materialized<TKey, TResult>? store) =>
        store?.Name ?? _builder.NewStoreName("COGROUPKSTREAM-AGGREGATE-");

    internal (ISerde<TKey> Keys, ISerde<TResult> Values) ResolveSerdes(Materialized<TKey, TResult>? store) =>
        (store?.Keys ?? _members[0].Keys, store?.Values ?? _builder.Serdes.For<TResult>());

    internal KTable<TTableKey, TResult> Build<TTableKey>(
        StoreDefinition store,
        ICoGroupSteps<TKey, TResult> steps,
        TableView<TTableKey, TResult> view,
        ISerde<TTableKey> keys,
        ISerde<TResult> values,
        string? name)
    {
        var parents = _members.Select(member => member.Connect(store.Name)).ToList();
        var sources = parents.SelectMany(parent => parent.Sources)
            .Aggregate(parents[0].Sources, (all, source) => all.Add(source));
        _builder.Topology.Copartition(sources);

        var nodes = new List<ProcessorDefinition>();
        for (var i = 0; i < _members.Count; i++)
        {
            var stepName = _builder.DeriveName(name, $"-cogroup-agg-{i}", "COGROUPKSTREAM-AGGREGATE-");
            var step = new ProcessorDefinition(stepName, _members[i].CreateStep(steps));
            nodes.Add(_builder.Topology.Add(step, parents[i].Node));
        }

        _builder.Topology.AddStore(store, nodes);

        var mergeName = _builder.DeriveName(name, "-cogroup-merge", "COGROUPKSTREAM-MERGE-");
        var merge = _builder.Topology.Add(
            new ProcessorDefinition(mergeName, () => new PassThrough<TTableKey, Change<TResult>>()), nodes);
        return new KTable<TTableKey, TResult>(_builder, merge, view, keys, values, sources);
    }
}

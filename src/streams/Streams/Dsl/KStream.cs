using System.Collections.Immutable;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A stream of independent records.</summary>
public sealed partial class KStream<TKey, TValue>
{
    private readonly StreamsBuilder _builder;
    private readonly NodeDefinition _node;
    private readonly ISerde<TKey>? _keys;
    private readonly ISerde<TValue>? _values;
    private readonly ImmutableHashSet<string> _sources;

    /// <summary>
    /// Whether keys may have changed since the records were read, so that equal keys may be in different partitions.
    /// </summary>
    private readonly bool _isRekeyed;

    internal KStream(
        StreamsBuilder builder,
        NodeDefinition node,
        ISerde<TKey>? keys,
        ISerde<TValue>? values,
        ImmutableHashSet<string> sources,
        bool isRekeyed)
    {
        _builder = builder;
        _node = node;
        _keys = keys;
        _values = values;
        _sources = sources;
        _isRekeyed = isRekeyed;
    }

    private ISerde<TKey> Keys => _keys ?? _builder.Serdes.For<TKey>();

    private ISerde<TValue> Values => _values ?? _builder.Serdes.For<TValue>();

    /// <summary>The records for which the condition holds.</summary>
    public KStream<TKey, TValue> Filter(Func<TKey, TValue, bool> predicate, string? name = null) =>
        AddUnchangingStep(
            _builder.ResolveName(name, "KSTREAM-FILTER-"), () => new Filter<TKey, TValue>(predicate, keeps: true));

    /// <summary>The records for which the condition does not hold.</summary>
    public KStream<TKey, TValue> FilterNot(Func<TKey, TValue, bool> predicate, string? name = null) =>
        AddUnchangingStep(
            _builder.ResolveName(name, "KSTREAM-FILTER-"), () => new Filter<TKey, TValue>(predicate, keeps: false));

    /// <summary>Calls an action for each record, and passes the record on.</summary>
    public KStream<TKey, TValue> Peek(Action<TKey, TValue> action, string? name = null) =>
        AddUnchangingStep(_builder.ResolveName(name, "KSTREAM-PEEK-"), () => new Peek<TKey, TValue>(action));

    /// <summary>Calls an action for each record, and ends the stream.</summary>
    public void ForEach(Action<TKey, TValue> action, string? name = null) =>
        AddProcessor(_builder.ResolveName(name, "KSTREAM-FOREACH-"), () => new ForEach<TKey, TValue>(action));

    /// <summary>Writes each record as a line of text, to the console where no writer is given.</summary>
    public void Print(TextWriter? writer = null, string? label = null, string? name = null)
    {
        var output = writer ?? Console.Out;
        var prefix = label ?? _node.Name;
        AddProcessor(
            _builder.ResolveName(name, "KSTREAM-PRINTER-"),
            () => new Peek<TKey, TValue>((key, value) => output.WriteLine($"[{prefix}]: {key}, {value}")));
    }

    /// <summary>Changes the value of each record. The key stays, so nothing has to be repartitioned.</summary>
    public KStream<TKey, TNewValue> MapValues<TNewValue>(Func<TValue, TNewValue> map, string? name = null) =>
        MapValues((_, value) => map(value), name);

    /// <summary>
    /// Changes the value of each record, given its key too. The key stays, so nothing has to be repartitioned.
    /// </summary>
    public KStream<TKey, TNewValue> MapValues<TNewValue>(Func<TKey, TValue, TNewValue> map, string? name = null)
    {
        var node = AddProcessor(
            _builder.ResolveName(name, "KSTREAM-MAPVALUES-"), () => new MapValues<TKey, TValue, TNewValue>(map));
        return new(_builder, node, _keys, values: null, _sources, _isRekeyed);
    }

    /// <summary>Changes the keys of the records. A following grouping or join repartitions them first.</summary>
    public KStream<TNewKey, TValue> SelectKey<TNewKey>(Func<TKey, TValue, TNewKey> select, string? name = null)
    {
        var nodeName = _builder.ResolveName(name, "KSTREAM-KEY-SELECT-");
        var node = AddProcessor(nodeName, () => new SelectKey<TKey, TValue, TNewKey>(select));
        return new(_builder, node, keys: null, _values, _sources, isRekeyed: true);
    }

    /// <summary>
    /// Changes the key and the value of each record. A following grouping or join repartitions them first.
    /// </summary>
    public KStream<TNewKey, TNewValue> Map<TNewKey, TNewValue>(
        Func<TKey, TValue, (TNewKey Key, TNewValue Value)> map, string? name = null)
    {
        var node = AddProcessor(
            _builder.ResolveName(name, "KSTREAM-MAP-"), () => new Map<TKey, TValue, TNewKey, TNewValue>(map));
        return new(_builder, node, keys: null, values: null, _sources, isRekeyed: true);
    }

    /// <summary>Maps each record to any number of records.</summary>
    public KStream<TNewKey, TNewValue> FlatMap<TNewKey, TNewValue>(
        Func<TKey, TValue, IEnumerable<(TNewKey Key, TNewValue Value)>> map, string? name = null)
    {
        var nodeName = _builder.ResolveName(name, "KSTREAM-FLATMAP-");
        var node = AddProcessor(nodeName, () => new FlatMap<TKey, TValue, TNewKey, TNewValue>(map));
        return new(_builder, node, keys: null, values: null, _sources, isRekeyed: true);
    }

    /// <summary>Maps each value to any number of values, which keep the record's key.</summary>
    public KStream<TKey, TNewValue> FlatMapValues<TNewValue>(
        Func<TValue, IEnumerable<TNewValue>> map, string? name = null) =>
        FlatMapValues((_, value) => map(value), name);

    /// <summary>Maps each key and value to any number of values, which keep the record's key.</summary>
    public KStream<TKey, TNewValue> FlatMapValues<TNewValue>(
        Func<TKey, TValue, IEnumerable<TNewValue>> map, string? name = null)
    {
        var nodeName = _builder.ResolveName(name, "KSTREAM-FLATMAPVALUES-");
        var node = AddProcessor(nodeName, () => new FlatMapValues<TKey, TValue, TNewValue>(map));
        return new(_builder, node, _keys, values: null, _sources, _isRekeyed);
    }

    /// <summary>The records of both streams.</summary>
    public KStream<TKey, TValue> Merge(KStream<TKey, TValue> other, string? name = null)
    {
        var nodeName = _builder.ResolveName(name, "KSTREAM-MERGE-");
        var merge = new ProcessorDefinition(nodeName, () => new PassThrough<TKey, TValue>());
        var node = _builder.Topology.Add(merge, _node, other._node);
        var isRekeyed = _isRekeyed || other._isRekeyed;
        return new(_builder, node, keys: null, values: null, _sources.Union(other._sources), isRekeyed);
    }

    /// <summary>Divides the records: each goes to the first branch whose condition holds.</summary>
    public BranchedKStream<TKey, TValue> Split(string? name = null)
    {
        var conditions = new List<Func<TKey, TValue, bool>?>();
        var splitter = AddProcessor(
            _builder.ResolveName(name, "KSTREAM-BRANCH-"), () => new Branch<TKey, TValue>(conditions));
        return new BranchedKStream<TKey, TValue>(conditions, (suffix, condition) =>
        {
            conditions.Add(condition);
            // Kafka Streams consumes a name index here. Do the same, so that later generated names match.
            _builder.NewName("");
            var branch = _builder.Topology.Add(
                new ProcessorDefinition(splitter.Name + suffix, () => new PassThrough<TKey, TValue>()), splitter);
            return new KStream<TKey, TValue>(_builder, branch, _keys, _values, _sources, _isRekeyed);
        });
    }

    /// <summary>Writes the records to a topic.</summary>
    public void To(
        string topic,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        StreamPartitioner<TKey, TValue>? partitioner = null,
        string? name = null)
    {
        var sinkName = _builder.ResolveName(name, "KSTREAM-SINK-");
        var sink = new SinkDefinition<TKey, TValue>(
            sinkName, topic, topicOf: null, keys ?? Keys, values ?? Values, partitioner);
        _builder.Topology.Add(sink, _node);
    }

    /// <summary>Writes each record to the topic that <paramref name="topicOf"/> names.</summary>
    public void To(
        Func<Record<TKey, TValue>, string> topicOf, ISerde<TKey>? keys = null, ISerde<TValue>? values = null,
        StreamPartitioner<TKey, TValue>? partitioner = null, string? name = null)
    {
        var sinkName = _builder.ResolveName(name, "KSTREAM-SINK-");
        var sink = new SinkDefinition<TKey, TValue>(
            sinkName, topic: null, topicOf, keys ?? Keys, values ?? Values, partitioner);
        _builder.Topology.Add(sink, _node);
    }

    /// <summary>Sends the records through a repartition topic, so that equal keys reach the same task.</summary>
    /// <param name="partitions">Null for the partition count of the source topics.</param>
    public KStream<TKey, TValue> Repartition(
        int? partitions = null,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        StreamPartitioner<TKey, TValue>? partitioner = null,
        string? name = null) =>
        AddRepartitionTopic(
            name ?? _builder.NewName("KSTREAM-REPARTITION-"), keys ?? Keys, values ?? Values, partitions, partitioner);

    /// <summary>Converts the stream to a table that holds the last value of each key.</summary>
    public KTable<TKey, TValue> ToTable(Materialized<TKey, TValue>? store = null, string? name = null)
    {
        var tableName = _builder.ResolveName(name, "KSTREAM-TOTABLE-");
        var storeName = store?.Name ?? _builder.NewStoreName("KSTREAM-TOTABLE-");
        var keys = store?.Keys ?? Keys;
        var values = store?.Values ?? Values;
        var partitioned = _isRekeyed ? AddRepartitionTopic(tableName, keys, values) : this;
        return _builder.AddTable(tableName, partitioned._node, storeName, store, keys, values, partitioned._sources);
    }

    /// <summary>Groups the records by key, for an aggregation.</summary>
    /// <param name="name">Names the repartition topic, which is needed if the keys have changed.</param>
    public KGroupedStream<TKey, TValue> GroupByKey(
        ISerde<TKey>? keys = null, ISerde<TValue>? values = null, string? name = null) =>
        new(_builder, this, keys ?? _keys, values ?? _values, name);

    /// <summary>Groups the records by a new key.</summary>
    /// <param name="name">Names the step and the repartition topic.</param>
    public KGroupedStream<TNewKey, TValue> GroupBy<TNewKey>(
        Func<TKey, TValue, TNewKey> select,
        ISerde<TNewKey>? keys = null,
        ISerde<TValue>? values = null,
        string? name = null) =>
        new(_builder, SelectKey(select, name), keys, values ?? _values, name);

    /// <summary>Passes the records to a custom processor, which may keep state and emit any records.</summary>
    /// <param name="create">Creates one processor for each task.</param>
    /// <param name="stores">The names of the stores that it uses.</param>
    public KStream<TNewKey, TNewValue> Process<TNewKey, TNewValue>(
        Func<Processor<TKey, TValue, TNewKey, TNewValue>> create,
        IReadOnlyList<string>? stores = null,
        string? name = null)
    {
        var node = AddProcessor(
            name ?? _builder.NewName("KSTREAM-PROCESSOR-"),
            () => new ProcessorNode<TKey, TValue, TNewKey, TNewValue>(create()));
        _builder.Topology.Connect([node], stores ?? []);
        return new KStream<TNewKey, TNewValue>(_builder, node, keys: null, values: null, _sources, isRekeyed: true);
    }

    /// <summary>As <see cref="Process"/>, for a processor that leaves keys as they are.</summary>
    public KStream<TKey, TNewValue> ProcessValues<TNewValue>(
        Func<Processor<TKey, TValue, TKey, TNewValue>> create,
        IReadOnlyList<string>? stores = null,
        string? name = null)
    {
        var node = AddProcessor(
            name ?? _builder.NewName("KSTREAM-PROCESSVALUES-"),
            () => new ProcessorNode<TKey, TValue, TKey, TNewValue>(create()));
        _builder.Topology.Connect([node], stores ?? []);
        return new KStream<TKey, TNewValue>(_builder, node, _keys, values: null, _sources, _isRekeyed);
    }

    internal (NodeDefinition Node, ImmutableHashSet<string> Sources) RepartitionForGrouping(
        string topicPrefix, ISerde<TKey> keys, ISerde<TValue> values)
    {
        var partitioned = _isRekeyed ? AddRepartitionTopic(topicPrefix, keys, values) : this;
        return (partitioned._node, partitioned._sources);
    }

    private NodeDefinition AddProcessor(string name, Func<Node> create) =>
        _builder.Topology.Add(new ProcessorDefinition(name, create), _node);

    /// <summary>Adds a step that modifies no keys or values, so the serdes and the partitioning still apply.</summary>
    private KStream<TKey, TValue> AddUnchangingStep(string name, Func<Node> create) =>
        new(_builder, AddProcessor(name, create), _keys, _values, _sources, _isRekeyed);

    /// <param name="keepsKeyless">Whether the following steps also accept records without a key.</param>
    private KStream<TKey, TValue> AddRepartitionTopic(
        string prefix,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        int? partitions = null,
        StreamPartitioner<TKey, TValue>? partitioner = null,
        Func<bool>? keepsKeyless = null)
    {
        var topic = prefix.EndsWith("-repartition", StringComparison.Ordinal) ? prefix : prefix + "-repartition";
        // Consume the name indexes even if the steps are named after the topic.
        var sinkName = _builder.NewName("KSTREAM-SINK-");
        var filterName = _builder.NewName("KSTREAM-FILTER-");
        var sourceName = _builder.NewName("KSTREAM-SOURCE-");
        if (!IsGeneratedName(prefix))
        {
            sinkName = topic + "-sink";
            filterName = topic + "-filter";
            sourceName = topic + "-source";
        }

        var keyFilter = AddProcessor(
            filterName,
            () => keepsKeyless?.Invoke() == true ? new PassThrough<TKey, TValue>() : new WithKeys<TKey, TValue>());
        if (_builder.Topology.HasOneTask)
        {
            return new KStream<TKey, TValue>(_builder, keyFilter, keys, values, _sources, isRekeyed: false);
        }

        _builder.Topology.AddInternalTopic(topic, partitions);
        _builder.Topology.Add(
            new SinkDefinition<TKey, TValue>(sinkName, topic, topicOf: null, keys, values, partitioner), keyFilter);
        var repartitionSource = _builder.Topology.Add(
            new SourceDefinition<TKey, TValue>(sourceName, [topic], pattern: null, keys, values, timestamps: null));
        return new KStream<TKey, TValue>(
            _builder, repartitionSource, keys, values, [repartitionSource.Name], isRekeyed: false);
    }

    /// <summary>Whether a name has the form <c>KSTREAM-…-0000000001</c>.</summary>
    private static bool IsGeneratedName(string name)
    {
        const string Prefix = "KSTREAM";
        const int IndexDigits = 10;
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || name.Length <= Prefix.Length + IndexDigits)
        {
            return false;
        }

        var indexStart = name.Length - IndexDigits;
        return name[indexStart - 1] == '-' && !name.AsSpan(indexStart).ContainsAnyExceptInRange('0', '9');
    }
}

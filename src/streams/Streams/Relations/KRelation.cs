using System.Buffers;
using System.Collections.Immutable;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// A multiset of rows that changes, such as the result of a query. An update removes the old row and adds the new one.
/// </summary>
/// <remarks>
/// Once all input is processed, each operator's result is what it would compute from the current rows alone, in
/// whatever order they came. So functions must be deterministic, and formats must write equal rows as equal bytes.
/// Operators with state need <see cref="StreamsOptions.ExactlyOnce"/>, and emit their changes at commits.
/// </remarks>
public sealed class KRelation<T>
{
    private readonly ISerde<T>? _rows;

    internal KRelation(RelationNode node, ISerde<T>? rows, bool isAppendOnly)
    {
        Node = node;
        _rows = rows;
        IsAppendOnly = isAppendOnly;
    }

    /// <summary>Whether rows are never removed. Operators then keep less state.</summary>
    public bool IsAppendOnly { get; }

    internal RelationNode Node { get; }

    internal ISerde<T> Rows => _rows ?? Node.Builder.Serdes.For<T>();

    /// <summary>The rows for which the condition holds.</summary>
    public KRelation<T> Filter(Func<T, bool> predicate) =>
        new(Node.AddStep<T>("FILTER", output => new FilterRows<T>(output, predicate)), _rows, IsAppendOnly);

    /// <summary>Changes each row.</summary>
    /// <param name="rows">The serde of the result rows; null for the builder's default.</param>
    public KRelation<TResult> Map<TResult>(Func<T, TResult> map, ISerde<TResult>? rows = null) =>
        new(Node.AddStep<TResult>("MAP", output => new MapRows<T, TResult>(output, map)), rows, IsAppendOnly);

    /// <summary>Maps each row to any number of rows.</summary>
    /// <inheritdoc cref="Map" path="/param"/>
    public KRelation<TResult> FlatMap<TResult>(Func<T, IEnumerable<TResult>> map, ISerde<TResult>? rows = null) =>
        new(Node.AddStep<TResult>("FLATMAP", output => new FlatMapRows<T, TResult>(output, map)), rows, IsAppendOnly);

    /// <summary>Repeats each row the number of times that the function returns.</summary>
    public KRelation<T> Repeat(Func<T, long> copies) =>
        new(Node.AddStep<T>("REPEAT", output => new RepeatRows<T>(output, copies)), _rows, IsAppendOnly);

    /// <summary>The rows of both relations, as UNION ALL.</summary>
    public KRelation<T> Concat(KRelation<T> other) =>
        new(Node.Merge<T>(other.Node), _rows ?? other._rows, IsAppendOnly && other.IsAppendOnly);

    /// <summary>Adds constant rows, which are emitted before the rows of the first record.</summary>
    public KRelation<T> Concat(IReadOnlyList<T> constants) =>
        new(Node.AddStatefulStep<T>(
            "CONSTANTS", (output, store) => new ConstantRows<T>(output, store, constants)), _rows, IsAppendOnly);

    /// <summary>Drops late rows, so that groups can close and their state can be deleted.</summary>
    /// <param name="timeMs">The event time of a row, in milliseconds since 1970.</param>
    /// <param name="grace">
    /// How far a row may be behind the latest one of its partition. A partition without rows keeps all groups open.
    /// </param>
    /// <exception cref="InvalidOperationException">Rows of this relation can be removed.</exception>
    public KRelation<T> WithWatermark(Func<T, long> timeMs, TimeSpan grace) =>
        AddWatermark(timeMs, grace, postponesFutureTimes: false);

    /// <summary>As <see cref="WithWatermark"/>.</summary>
    /// <param name="postponesFutureTimes">See <see cref="LatestRowTime"/>.</param>
    internal KRelation<T> AddWatermark(Func<T, long> timeMs, TimeSpan grace, bool postponesFutureTimes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(grace, TimeSpan.Zero);
        if (!IsAppendOnly)
        {
            throw new InvalidOperationException(
                "Only a relation that never loses rows can have a watermark: a removal must not be dropped.");
        }

        var graceMs = (long)grace.TotalMilliseconds;
        var node = Node.AddStatefulStep<T>(
            "WATERMARK",
            (output, store) =>
                new WatermarkRows<T>(output, store, timeMs, graceMs) { PostponesFutureTimes = postponesFutureTimes },
            hasWatermark: true);
        return new(node, _rows, isAppendOnly: true);
    }

    /// <summary>As <see cref="WithWatermark"/>, for the rows of a topic that one task reads as a whole.</summary>
    internal KRelation<T> WithPartitionWatermarks(int partitions, Func<T, long> timeMs, TimeSpan grace)
    {
        var graceMs = (long)grace.TotalMilliseconds;
        var node = Node.AddStatefulStep<T>(
            "WATERMARK",
            (output, store) => new PartitionWatermarkRows<T>(output, store, partitions, timeMs, graceMs),
            hasWatermark: true);
        return new(node, _rows, isAppendOnly: true);
    }

    /// <summary>The same rows, which later steps store in another format.</summary>
    internal KRelation<T> WithFormat(ISerde<T> rows) => new(Node, rows, IsAppendOnly);

    /// <summary>See <see cref="CombineRows{T}"/>.</summary>
    internal KRelation<T> Combine(Action<T, ArrayBufferWriter<byte>> writeKey) =>
        new(Node.AddStep<T>("COMBINE", output => new CombineRows<T>(output, writeKey)), _rows, IsAppendOnly);

    /// <summary>Groups the rows for an aggregation, a ranking, a window function or a join.</summary>
    /// <param name="keys">The key serde; null for the builder's default. Keys are compared by their bytes.</param>
    /// <param name="closesAtMs">
    /// The latest event time of the records that can change a group, such as the end of its window. The group's state
    /// is deleted when the watermark has passed it, and its results stay. Null to keep all groups.
    /// </param>
    public KGroupedRelation<TKey, T> GroupBy<TKey>(
        Func<T, TKey> key, ISerde<TKey>? keys = null, Func<TKey, long>? closesAtMs = null) =>
        new(this, key, keys ?? Node.Builder.Serdes.For<TKey>(), closesAtMs);

    /// <summary>Removes duplicate rows.</summary>
    public KRelation<T> Distinct() => GroupBy(row => row, Rows).First();

    /// <summary>Gives each copy of a row a number from 1, so that the results are all different.</summary>
    /// <param name="rows">The serde of the result rows; null for the builder's default.</param>
    /// <param name="closesAtMs">As in <see cref="GroupBy"/>, for the copies of a row.</param>
    public KRelation<TResult> NumberCopies<TResult>(
        Func<T, long, TResult> select, ISerde<TResult>? rows = null, Func<T, long>? closesAtMs = null) =>
        GroupBy(row => row, Rows, closesAtMs).AddRowNumbers(select, rows, onlyFirst: false);

    /// <summary>Converts the relation to a stream that has one keyless record for each change.</summary>
    public KStream<TKey, RowChange<T>> ToChanges<TKey>() =>
        Node.ToStream<TKey, RowChange<T>>("CHANGES", () => new ChangeRecords<T, TKey>(), keys: null, values: null);

    /// <summary>
    /// Emits a record for each changed key at each commit: the key's row, or a tombstone. Needs no state store.
    /// </summary>
    /// <param name="key">
    /// Must select the key of the table, aggregation or <see cref="KGroupedRelation{TKey, T}.First"/> that produced
    /// the rows. After a ranking, it must select the grouping key and the row number. For any other key, call
    /// <c>GroupBy(key).First()</c> first, because that key's changes may come from several tasks in any order.
    /// </param>
    /// <param name="keys">Null for the builder's format.</param>
    public KStream<TKey, T> ToUpserts<TKey>(Func<T, TKey> key, ISerde<TKey>? keys = null)
    {
        var keyFormat = keys ?? Node.Builder.Serdes.For<TKey>();
        var rowFormat = Rows;
        return Node.ToStream(
            "UPSERTS", () => new UpsertRecords<T, TKey>(key, keyFormat, rowFormat), keyFormat, rowFormat);
    }
}

/// <summary>The place of a relation in its topology.</summary>
/// <param name="Partitions">The number of tasks over which the relation's rows are spread.</param>
internal sealed record RelationNode(
    StreamsBuilder Builder, NodeDefinition Definition, ImmutableHashSet<string> Sources, int Partitions)
{
    public RelationNode AddStep<TResult>(string kind, Func<RowOutput<TResult>, Node> create) =>
        this with { Definition = AddProcessor(kind, () => create(new RowOutput<TResult>(Partitions))) };

    /// <param name="create">Gets the name of the step's store too.</param>
    /// <param name="store">The name of the store; null to generate it.</param>
    public RelationNode AddStatefulStep<TResult>(
        string kind, Func<RowOutput<TResult>, string, Node> create, bool hasWatermark = false, string? store = null)
    {
        // Number the store by the count of stores, not of steps, so that adding a stateless step renames no store.
        store ??= $"KRELATION-{kind}-STORE-{Builder.Topology.Stores.Count}";
        var next = AddStep<TResult>(kind, output => create(output, store));
        Builder.Topology.AddStore(RelationStore.Define(store, hasWatermark), next.Definition);
        return next;
    }

    public RelationNode Merge<T>(RelationNode other)
    {
        var partitions = Math.Max(Partitions, other.Partitions);
        var step = new ProcessorDefinition(
            Builder.NewName("KRELATION-CONCAT-"), () => new ConcatRows<T>(new RowOutput<T>(partitions)));
        return new RelationNode(
            Builder,
            Builder.Topology.Add(step, Definition, other.Definition),
            Sources.Union(other.Sources),
            partitions);
    }

    /// <summary>Routes all rows with the same key to one task. Does nothing if there is only one task.</summary>
    public RelationNode RepartitionByKey<T>(Func<GroupKey<T>> key, ISerde<T> rows)
    {
        if (Partitions == 1)
        {
            return this;
        }

        var topic = $"KRELATION-{Builder.Topology.InternalTopics.Count}-repartition";
        Builder.Topology.AddInternalTopic(topic, Partitions);
        var writer = AddProcessor("SEND", () => new ExchangeWriter<T>(topic, Partitions, key(), rows));
        var partitionSerde = Serdes.For<int>();
        var entriesSerde = Serdes.For<byte[]>();
        // The record's key is the target partition. The modulo is for the test driver, whose topics have one partition.
        var sink = new SinkDefinition<int, byte[]>(
            topic + "-sink", topic, topicOf: null, partitionSerde, entriesSerde,
            partitioner: (_, partition, _, count) => partition % count);
        Builder.Topology.Add(sink, writer);
        var source = Builder.Topology.Add(
            new SourceDefinition<int, byte[]>(
                topic + "-source", [topic], pattern: null, partitionSerde, entriesSerde, timestamps: null));
        return new RelationNode(Builder, source, [source.Name], Partitions)
            .AddStep<T>("RECEIVE", output => new ExchangeReader<T>(output, topic, Partitions, rows));
    }

    public KStream<TKey, TValue> ToStream<TKey, TValue>(
        string kind, Func<Node> create, ISerde<TKey>? keys, ISerde<TValue>? values) =>
        new(Builder, AddProcessor(kind, create), keys, values, Sources, isRekeyed: true);

    private ProcessorDefinition AddProcessor(string kind, Func<Node> create) =>
        Builder.Topology.Add(new ProcessorDefinition(Builder.NewName($"KRELATION-{kind}-"), create), Definition);
}

public sealed partial class KStream<TKey, TValue>
{
    /// <summary>Converts the stream to an append-only relation whose rows are the record values.</summary>
    /// <param name="partitions">
    /// The partition count of the topic. Stateful operators run in this many tasks. With 1, nothing is repartitioned.
    /// </param>
    /// <param name="rows">Null for the format of the values.</param>
    public KRelation<TValue> ToRelation(int partitions, ISerde<TValue>? rows = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partitions, 1);
        var node = new RelationNode(_builder, _node, _sources, partitions)
            .AddStep<TValue>("STREAM", output => new StreamRows<TKey, TValue>(output));
        return new KRelation<TValue>(node, rows ?? _values, isAppendOnly: true);
    }
}

public sealed partial class KTable<TKey, TValue>
{
    /// <summary>The current entries, as a relation.</summary>
    /// <param name="partitions">
    /// The partition count of the topic. Stateful operators run in this many tasks. With 1, nothing is repartitioned.
    /// </param>
    /// <param name="select">Makes the row of an entry.</param>
    /// <param name="rows">The format of the rows; null for the builder's.</param>
    public KRelation<T> ToRelation<T>(int partitions, Func<TKey, TValue, T> select, ISerde<T>? rows = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partitions, 1);
        View.EnableOldValues(evenIfStored: true);
        var node = new RelationNode(_builder, _node, _sources, partitions)
            .AddStep<T>("TABLE", output => new TableRows<TKey, TValue, T>(output, select));
        return new KRelation<T>(node, rows, isAppendOnly: false);
    }
}

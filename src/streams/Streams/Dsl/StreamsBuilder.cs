using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Describes what an application does with its records, as a chain of operators. The names of steps, stores and topics
/// are those of Kafka Streams.
/// </summary>
/// <param name="serdes">
/// The serdes to use where an operator specifies none; null for <see cref="SerdeSource.Default"/>.
/// </param>
public sealed class StreamsBuilder(SerdeSource? serdes = null)
{
    private int _nextNameIndex;

    internal Topology Topology { get; } = new();

    internal SerdeSource Serdes { get; } = serdes ?? SerdeSource.Default;

    /// <summary>The records of a topic.</summary>
    /// <exception cref="StreamsException">
    /// The name is taken, or another source reads a topic in another way.
    /// </exception>
    public KStream<TKey, TValue> Stream<TKey, TValue>(
        string topic,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        TimestampExtractor<TKey, TValue>? timestamps = null,
        OffsetReset? offsetReset = null,
        string? name = null) =>
        Stream([topic], keys, values, timestamps, offsetReset, name);

    /// <summary>The records of several topics.</summary>
    /// <exception cref="StreamsException">
    /// The name is taken, or another source reads a topic in another way.
    /// </exception>
    public KStream<TKey, TValue> Stream<TKey, TValue>(
        IReadOnlyList<string> topics,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        TimestampExtractor<TKey, TValue>? timestamps = null,
        OffsetReset? offsetReset = null,
        string? name = null)
    {
        if (topics.Count == 0)
        {
            throw new ArgumentException("A stream needs a topic.", nameof(topics));
        }

        return Stream(topics, pattern: null, keys, values, timestamps, offsetReset, name);
    }

    /// <summary>The records of all topics whose names match, including topics created later.</summary>
    /// <exception cref="StreamsException">
    /// The name is taken, or another source reads a topic in another way.
    /// </exception>
    public KStream<TKey, TValue> Stream<TKey, TValue>(
        Regex topics,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        TimestampExtractor<TKey, TValue>? timestamps = null,
        OffsetReset? offsetReset = null,
        string? name = null) =>
        Stream([], topics, keys, values, timestamps, offsetReset, name);

    /// <summary>A topic as a table: the last value of each key.</summary>
    /// <exception cref="StreamsException">A name is taken, or another source reads the topic.</exception>
    public KTable<TKey, TValue> Table<TKey, TValue>(
        string topic,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        Materialized<TKey, TValue>? store = null,
        TimestampExtractor<TKey, TValue>? timestamps = null,
        OffsetReset? offsetReset = null,
        string? name = null)
    {
        var storeName = store?.Name ?? NewStoreName(topic + "-");
        keys ??= store?.Keys ?? Serdes.For<TKey>();
        values ??= store?.Values ?? Serdes.For<TValue>();
        var sourceName = DeriveName(name, "-source", "KSTREAM-SOURCE-");
        var source = Topology.Add(
            new SourceDefinition<TKey, TValue>(sourceName, [topic], pattern: null, keys, values, timestamps)
            {
                OffsetReset = offsetReset,
                IsTable = true,
            });
        return AddTable(ResolveName(name, "KTABLE-SOURCE-"), source, storeName, store, keys, values, [source.Name]);
    }

    /// <summary>
    /// A topic as a global table. Each instance of the application has a full copy, so it can be joined by any key.
    /// </summary>
    /// <exception cref="StreamsException">A name is taken.</exception>
    public GlobalKTable<TKey, TValue> GlobalTable<TKey, TValue>(
        string topic,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        Materialized<TKey, TValue>? store = null,
        string? name = null)
    {
        var storeName = store?.Name ?? NewStoreName(topic + "-");
        keys ??= store?.Keys ?? Serdes.For<TKey>();
        values ??= store?.Values ?? Serdes.For<TValue>();
        var sourceName = DeriveName(name, "-source", "KSTREAM-SOURCE-");
        var source = Topology.Add(
            new SourceDefinition<TKey, TValue>(sourceName, [topic], pattern: null, keys, values, timestamps: null)
            {
                IsGlobal = true
            });
        var table = Topology.Add(
            new GlobalTableDefinition(
                ResolveName(name, "KTABLE-SOURCE-"), () => new GlobalTableSource<TKey, TValue>(storeName)),
            source);
        var unlogged = new Materialized<TKey, TValue> { IsLogged = false, OwnStore = store?.OwnStore };
        Topology.AddStore(Stores.DefineKeyValueStore(storeName, keys, values, unlogged, isGlobal: true), table);
        return new GlobalKTable<TKey, TValue>(storeName);
    }

    /// <summary>Adds a store for custom processors. Pass its name when you add a processor that uses it.</summary>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The store has no name.</exception>
    /// <exception cref="StreamsException">The name is taken.</exception>
    public StreamsBuilder AddKeyValueStore<TKey, TValue>(Materialized<TKey, TValue> store)
    {
        var name = store.Name
            ?? throw new ArgumentException("A store that processors use needs a name.", nameof(store));
        Topology.AddStore(
            Stores.DefineKeyValueStore(
                name, store.Keys ?? Serdes.For<TKey>(), store.Values ?? Serdes.For<TValue>(), store));
        return this;
    }

    /// <summary>Returns the topology that has been built so far.</summary>
    public Topology Build() => Topology;

    internal string NewName(string prefix) => $"{prefix}{_nextNameIndex++:D10}";

    /// <summary>
    /// A named step consumes a name index too, so that naming a step does not change the generated names of later
    /// steps.
    /// </summary>
    internal string ResolveName(string? name, string prefix)
    {
        var generatedName = NewName(prefix);
        return name ?? generatedName;
    }

    /// <summary>
    /// Names one of an operator's steps: the operator's name with a suffix, or else a generated name.
    /// </summary>
    internal string DeriveName(string? operatorName, string suffix, string generatedPrefix)
    {
        var stepName = operatorName is null ? null : operatorName + suffix;
        return ResolveName(stepName, generatedPrefix);
    }

    internal string NewStoreName(string prefix) => NewName($"{prefix}STATE-STORE-");

    internal KTable<TKey, TValue> AddTable<TKey, TValue>(
        string name,
        NodeDefinition parent,
        string storeName,
        Materialized<TKey, TValue>? store,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        ImmutableHashSet<string> sources)
    {
        // The view adds the store on demand. Its callback runs only after 'table' has been assigned below.
        ProcessorDefinition table = null!;
        var view = new SourceView<TKey, TValue>(
            storeName,
            () => Topology.AddStore(Stores.DefineKeyValueStore(storeName, keys, values, store), table),
            store?.History is not null);
        table = Topology.Add(new ProcessorDefinition(name, () => new TableSource<TKey, TValue>(view)), parent);
        if (store?.Name is not null)
        {
            view.EnsureStore();
        }

        return new KTable<TKey, TValue>(this, table, view, keys, values, sources);
    }

    private KStream<TKey, TValue> Stream<TKey, TValue>(
        IReadOnlyList<string> topics,
        Regex? pattern,
        ISerde<TKey>? keys,
        ISerde<TValue>? values,
        TimestampExtractor<TKey, TValue>? timestamps,
        OffsetReset? offsetReset,
        string? name)
    {
        var source = Topology.GetOrAddSharedSource(new SourceDefinition<TKey, TValue>(
            ResolveName(name, "KSTREAM-SOURCE-"),
            topics,
            pattern,
            keys ?? Serdes.For<TKey>(),
            values ?? Serdes.For<TValue>(),
            timestamps)
        {
            OffsetReset = offsetReset,
            IsShared = true
        });
        return new KStream<TKey, TValue>(this, source, keys, values, [source.Name], isRekeyed: false);
    }
}

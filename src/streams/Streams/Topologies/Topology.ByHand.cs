using System.Text.RegularExpressions;
using Milena.Client;

namespace Milena.Streams;

/// <content>Steps that are named and connected by hand.</content>
public sealed partial class Topology
{
    /// <summary>The output key and value types of the steps that were added by hand.</summary>
    private readonly Dictionary<string, (Type Key, Type Value)> _outputTypes = [];

    /// <summary>Adds a source of the records of a topic.</summary>
    /// <returns>This topology.</returns>
    /// <exception cref="StreamsException">The name is taken.</exception>
    public Topology AddSource<TKey, TValue>(
        string name,
        string topic,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        TimestampExtractor<TKey, TValue>? timestamps = null,
        OffsetReset? offsetReset = null) =>
        AddSource(name, [topic], keys, values, timestamps, offsetReset);

    /// <summary>Adds a source of the records of several topics.</summary>
    /// <inheritdoc cref="AddSource{TKey, TValue}(string, string, ISerde{TKey}, ISerde{TValue}, TimestampExtractor{TKey,
    /// TValue}, OffsetReset?)"
    ///     path="/*[not(self::summary)]"/>
    public Topology AddSource<TKey, TValue>(
        string name, IReadOnlyList<string> topics, ISerde<TKey>? keys = null, ISerde<TValue>? values = null,
        TimestampExtractor<TKey, TValue>? timestamps = null, OffsetReset? offsetReset = null)
    {
        if (topics.Count == 0)
        {
            throw new ArgumentException("A source needs a topic.", nameof(topics));
        }

        return AddSource(name, topics, pattern: null, keys, values, timestamps, offsetReset);
    }

    /// <summary>Adds a source of the records of all topics whose names match, including topics created later.</summary>
    /// <inheritdoc cref="AddSource{TKey, TValue}(string, string, ISerde{TKey}, ISerde{TValue}, TimestampExtractor{TKey,
    /// TValue}, OffsetReset?)"
    ///     path="/*[not(self::summary)]"/>
    public Topology AddSource<TKey, TValue>(
        string name,
        Regex topics,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        TimestampExtractor<TKey, TValue>? timestamps = null,
        OffsetReset? offsetReset = null) =>
        AddSource(name, [], topics, keys, values, timestamps, offsetReset);

    /// <summary>Adds a processor that receives the records of the given parent steps.</summary>
    /// <param name="create">Creates one processor for each task.</param>
    /// <param name="parents">The names of sources and processors that give their records to it.</param>
    /// <returns>This topology.</returns>
    /// <exception cref="StreamsException">
    /// The name is taken, there is no such parent, or it gives records of other types.
    /// </exception>
    public Topology AddProcessor<TKeyIn, TValueIn, TKeyOut, TValueOut>(
        string name, Func<Processor<TKeyIn, TValueIn, TKeyOut, TValueOut>> create, params string[] parents)
    {
        Add(new ProcessorDefinition(name, () => new ProcessorNode<TKeyIn, TValueIn, TKeyOut, TValueOut>(create())),
            ResolveParents<TKeyIn, TValueIn>(name, parents));
        _outputTypes[name] = (typeof(TKeyOut), typeof(TValueOut));
        return this;
    }

    /// <summary>Writes the records of other steps to a topic.</summary>
    /// <param name="parents">The names of sources and processors that give their records to it.</param>
    /// <inheritdoc cref="AddProcessor{TKeyIn, TValueIn, TKeyOut, TValueOut}" path="/*[self::returns or self::exception]"/>
    public Topology AddSink<TKey, TValue>(
        string name,
        string topic,
        IReadOnlyList<string> parents,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        StreamPartitioner<TKey, TValue>? partitioner = null)
    {
        keys ??= SerdeSource.Default.For<TKey>();
        values ??= SerdeSource.Default.For<TValue>();
        var sink = new SinkDefinition<TKey, TValue>(name, topic, topicOf: null, keys, values, partitioner);
        Add(sink, ResolveParents<TKey, TValue>(name, parents));
        return this;
    }

    /// <summary>Writes each record of other steps to the topic that <paramref name="topicOf"/> names.</summary>
    /// <param name="parents">The names of sources and processors that give their records to it.</param>
    /// <inheritdoc cref="AddProcessor{TKeyIn, TValueIn, TKeyOut, TValueOut}" path="/*[self::returns or self::exception]"/>
    public Topology AddSink<TKey, TValue>(
        string name,
        Func<Record<TKey, TValue>, string> topicOf,
        IReadOnlyList<string> parents,
        ISerde<TKey>? keys = null,
        ISerde<TValue>? values = null,
        StreamPartitioner<TKey, TValue>? partitioner = null)
    {
        keys ??= SerdeSource.Default.For<TKey>();
        values ??= SerdeSource.Default.For<TValue>();
        var sink = new SinkDefinition<TKey, TValue>(name, topic: null, topicOf, keys, values, partitioner);
        Add(sink, ResolveParents<TKey, TValue>(name, parents));
        return this;
    }

    /// <summary>Adds a state store. The store must have a name.</summary>
    /// <param name="processors">The names of the processors that use it.</param>
    /// <returns>This topology.</returns>
    /// <exception cref="StreamsException">The name is taken, or there is no such processor.</exception>
    public Topology AddStateStore<TKey, TValue>(Materialized<TKey, TValue> store, params string[] processors)
    {
        var name = store.Name
            ?? throw new ArgumentException("A store that processors use needs a name.", nameof(store));
        AddStore(
            Milena.Streams.Stores.DefineKeyValueStore(
                name, SerdeSource.Default.For<TKey>(), SerdeSource.Default.For<TValue>(), store),
            processors.Select(GetNode).ToList());
        return this;
    }

    /// <summary>Lets a processor use state stores that were added before.</summary>
    /// <returns>This topology.</returns>
    /// <exception cref="StreamsException">There is no such processor or store.</exception>
    public Topology ConnectProcessorAndStateStores(string processor, params string[] stores)
    {
        Connect([GetNode(processor)], stores);
        return this;
    }

    private Topology AddSource<TKey, TValue>(
        string name, IReadOnlyList<string> topics, Regex? pattern, ISerde<TKey>? keys, ISerde<TValue>? values,
        TimestampExtractor<TKey, TValue>? timestamps, OffsetReset? offsetReset)
    {
        keys ??= SerdeSource.Default.For<TKey>();
        values ??= SerdeSource.Default.For<TValue>();
        Add(new SourceDefinition<TKey, TValue>(name, topics, pattern, keys, values, timestamps)
        {
            OffsetReset = offsetReset,
        });
        _outputTypes[name] = (typeof(TKey), typeof(TValue));
        return this;
    }

    private List<NodeDefinition> ResolveParents<TKey, TValue>(string name, IReadOnlyList<string> parents)
    {
        if (parents.Count == 0)
        {
            throw new StreamsException(
                $"The step {name} has no parent, and would get no records. Name the steps that come before it.");
        }

        foreach (var parent in parents)
        {
            if (_outputTypes.TryGetValue(parent, out var output) && output != (typeof(TKey), typeof(TValue)))
            {
                throw new StreamsException(
                    $"{name} takes keys of {typeof(TKey).Name} and values of {typeof(TValue).Name}, "
                        + $"and {parent} gives keys of {output.Key.Name} and values of {output.Value.Name}.");
            }
        }

        return [.. parents.Select(GetNode)];
    }

    private NodeDefinition GetNode(string name) =>
        _nodes.GetValueOrDefault(name)
        ?? throw new StreamsException($"There is no step '{name}'. Add it before those that name it.");
}

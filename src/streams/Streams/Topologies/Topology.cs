namespace Milena.Streams;

/// <summary>
/// The processing graph of an application: sources, steps, sinks, and the state stores that the steps use.
/// </summary>
/// <remarks>Build one with <see cref="StreamsBuilder"/>, or add steps manually with the methods here.</remarks>
public sealed partial class Topology
{
    private readonly Dictionary<string, NodeDefinition> _nodes = [];
    private readonly Dictionary<string, StoreDefinition> _stores = [];
    private readonly Dictionary<string, int?> _internalTopics = [];
    private readonly List<HashSet<string>> _copartitioned = [];
    private readonly HashSet<string> _plaintextTopics = [];

    internal IReadOnlyCollection<NodeDefinition> Nodes => _nodes.Values;

    internal IReadOnlyDictionary<string, StoreDefinition> Stores => _stores;

    /// <summary>The repartition topics, each with its partition count if one was given.</summary>
    internal IReadOnlyDictionary<string, int?> InternalTopics => _internalTopics;

    /// <summary>Groups of source names. The topics of each group must have the same partition count.</summary>
    internal IReadOnlyList<IReadOnlySet<string>> Copartitioned => _copartitioned;

    internal IReadOnlySet<string> PlaintextTopics => _plaintextTopics;

    /// <summary>Null unless the commits name consistent cuts, which needs <see cref="HasOneTask"/>.</summary>
    internal SingleTask? SingleTask { get; set; }

    /// <summary>
    /// Whether one task reads all partitions. If it is set before the steps are added, streams are grouped and joined
    /// without repartition topics. Tables that are grouped, or joined by a foreign key, still need them.
    /// </summary>
    internal bool HasOneTask
    {
        get => field || SingleTask is not null;
        set;
    }

    /// <summary>Declares that an internal topic gets no secret data, although a source decrypts its records.</summary>
    /// <param name="internalTopic">Its name without the application id, such as <c>counts-changelog</c>.</param>
    /// <returns>This topology.</returns>
    public Topology AllowPlaintext(string internalTopic)
    {
        _plaintextTopics.Add(internalTopic);
        return this;
    }

    /// <summary>Sources, steps and sinks, in the text form of Kafka Streams.</summary>
    public string Describe() => TopologyDescription.Describe(this);

    /// <summary>The same text as <see cref="Describe"/>.</summary>
    public override string ToString() => Describe();

    /// <summary>Returns an existing shared source that is equivalent to the given one, or else adds it.</summary>
    internal NodeDefinition GetOrAddSharedSource<TKey, TValue>(SourceDefinition<TKey, TValue> source)
    {
        foreach (var existing in _nodes.Values.OfType<SourceDefinition<TKey, TValue>>())
        {
            if (existing.IsShared && existing.IsEquivalentTo(source))
            {
                return existing;
            }
        }

        return Add(source);
    }

    /// <exception cref="StreamsException">The name is taken, or another source reads the same topic.</exception>
    internal T Add<T>(T node, params IEnumerable<NodeDefinition> parents)
        where T : NodeDefinition
    {
        if (node is SourceDefinition { IsGlobal: false } source)
        {
            ThrowIfTopicAlreadyRead(source);
        }

        if (!_nodes.TryAdd(node.Name, node))
        {
            throw new StreamsException($"There are two steps with the name {node.Name}. Each needs one of its own.");
        }

        foreach (var parent in parents)
        {
            node.Parents.Add(parent);
            parent.Children.Add(node);
        }

        return node;
    }

    internal void AddStore(StoreDefinition store, params IEnumerable<NodeDefinition> users)
    {
        if (!_stores.TryAdd(store.Name, store))
        {
            throw new StreamsException(
                $"There are two state stores with the name {store.Name}. Each needs one of its own.");
        }

        Connect(users, [store.Name]);
    }

    /// <exception cref="StreamsException">There is no such store.</exception>
    internal void Connect(IEnumerable<NodeDefinition> users, IEnumerable<string> stores)
    {
        foreach (var store in stores)
        {
            if (!_stores.ContainsKey(store))
            {
                throw new StreamsException($"There is no state store '{store}'. Add it before the step that uses it.");
            }

            foreach (var user in users)
            {
                user.Stores.Add(store);
            }
        }
    }

    /// <param name="partitions">Null for the partition count of the source topics.</param>
    internal void AddInternalTopic(string name, int? partitions) => _internalTopics[name] = partitions;

    internal void Copartition(IReadOnlySet<string> sources)
    {
        if (sources.Count > 1 && !HasOneTask)
        {
            _copartitioned.Add([.. sources]);
        }
    }

    /// <summary>The number of the task that reads a partition, within its subtopology.</summary>
    internal int GetTaskNumber(int partition) => HasOneTask ? 0 : partition;

    /// <summary>The partitions that a task reads of a topic with so many partitions.</summary>
    internal IEnumerable<int> ListPartitions(int taskNumber, int partitionCount)
    {
        if (HasOneTask)
        {
            return Enumerable.Range(0, partitionCount);
        }

        return taskNumber < partitionCount ? [taskNumber] : [];
    }

    /// <summary>The number of tasks of a subtopology whose topics have these partition counts.</summary>
    internal int CountTasks(IEnumerable<int> partitionCounts) =>
        partitionCounts.Select(count => GetTaskNumber(count - 1) + 1).DefaultIfEmpty(0).Max();

    internal TopicNames CreateTopicNames(string applicationId) => new(applicationId, _internalTopics.Keys.ToHashSet());

    private void ThrowIfTopicAlreadyRead(SourceDefinition source)
    {
        foreach (var existing in _nodes.Values.OfType<SourceDefinition>().Where(other => !other.IsGlobal))
        {
            var commonTopics = existing.Topics.Intersect(source.Topics).ToList();
            if (commonTopics.Count > 0)
            {
                throw new StreamsException(
                    $"The topic {commonTopics[0]} is read twice, by {existing.Name} and {source.Name}, "
                        + "and not in the same way. "
                        + "Read it once, and use the result for both: ToTable makes a table of a stream, and ToStream a stream of a table.");
            }
        }
    }
}

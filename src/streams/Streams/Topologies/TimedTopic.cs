namespace Milena.Streams;

/// <summary>A topic upstream of a window or join, which several tasks write at different speeds.</summary>
/// <remarks>
/// Records of an internal topic identify their writing task in an <see cref="Origin"/> header. Records that other
/// applications write do not.
/// </remarks>
/// <param name="Number">The topic's index among the timed topics of its topology.</param>
/// <param name="Name">The topic's name, without the application id prefix.</param>
/// <param name="Sink">The step that writes the topic; null if other applications write it.</param>
/// <param name="Feeds">The sources whose records reach the topic.</param>
internal sealed record TimedTopic(int Number, string Name, SinkDefinition? Sink, IReadOnlyList<SourceDefinition> Feeds)
{
    /// <param name="external">
    /// The topics that other applications write, and that windows and joins should wait for; null for none.
    /// </param>
    public static IReadOnlyList<TimedTopic> FindAll(Topology topology, IEnumerable<string>? external = null)
    {
        var internalSinks = topology.Nodes.OfType<SinkDefinition>()
            .Where(sink => sink.Topic is { } topic && topology.InternalTopics.ContainsKey(topic))
            .ToList();
        var timeDrivenSteps = topology.Nodes.Where(
            node => node.Stores.Any(store => topology.Stores[store].DependsOnStreamTime));
        var upstreamSteps = FindReachable(timeDrivenSteps, GetPredecessors);

        // Number the internal topics first. Their numbers are stored in record headers, so they must stay the same.
        var topics = new List<TimedTopic>();
        foreach (var sink in internalSinks.Where(upstreamSteps.Contains))
        {
            topics.Add(new TimedTopic(topics.Count, sink.Topic!, sink, FindFeedingSources([sink])));
        }

        var sourceTopics = upstreamSteps.OfType<SourceDefinition>().SelectMany(source => source.Topics);
        foreach (var name in sourceTopics.Intersect(external ?? []).Order(StringComparer.Ordinal))
        {
            topics.Add(new TimedTopic(topics.Count, name, Sink: null, Feeds: []));
        }

        return topics;

        IEnumerable<NodeDefinition> GetPredecessors(NodeDefinition node)
        {
            if (node is SourceDefinition source)
            {
                return internalSinks.Where(sink => source.Topics.Contains(sink.Topic));
            }

            return node.Parents;
        }
    }

    /// <summary>The sources whose records reach the sinks without passing another topic.</summary>
    public static IReadOnlyList<SourceDefinition> FindFeedingSources(IEnumerable<SinkDefinition> sinks) =>
        [.. FindReachable(sinks, node => node.Parents).OfType<SourceDefinition>()];

    public bool IsFedBy(TimedTopic other) => Feeds.Any(source => source.Topics.Contains(other.Name));

    public static HashSet<NodeDefinition> FindReachable(
        IEnumerable<NodeDefinition> roots, Func<NodeDefinition, IEnumerable<NodeDefinition>> getNeighbours)
    {
        var reached = new HashSet<NodeDefinition>();
        var waiting = new Stack<NodeDefinition>(roots);
        while (waiting.TryPop(out var node))
        {
            if (!reached.Add(node))
            {
                continue;
            }

            foreach (var neighbour in getNeighbours(node))
            {
                waiting.Push(neighbour);
            }
        }

        return reached;
    }
}

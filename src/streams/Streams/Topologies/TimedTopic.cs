namespace Milena.Streams;

/// <summary>A topic upstream of a window or join, which several tasks write at different speeds.</summary>
/// <remarks>The records of an internal topic identify the task that wrote them. Those of other applications do not.</remarks>
/// <param name="Number">Tells it apart from the others of its topology.</param>
/// <param name="Name">Without the application's id.</param>
/// <param name="Sink">Null if other applications write it.</param>
/// <param name="Feeds">The sources whose records reach it.</param>
internal sealed record TimedTopic(int Number, string Name, SinkDefinition? Sink, IReadOnlyList<SourceDefinition> Feeds)
{
    /// <param name="external">The topics whose writers are other applications, and are waited for; null for none.</param>
    public static IReadOnlyList<TimedTopic> Of(Topology topology, IEnumerable<string>? external = null)
    {
        var sinks = topology.Nodes.OfType<SinkDefinition>()
            .Where(sink => sink.Topic is { } topic && topology.InternalTopics.ContainsKey(topic)).ToList();
        var before = Reach(
            topology.Nodes.Where(node => node.Stores.Any(store => topology.Stores[store].FollowsTime)),
            node => node is SourceDefinition source ? sinks.Where(sink => source.Topics.Contains(sink.Topic)) : node.Parents);
        var own = sinks.Where(before.Contains).Select((sink, number) => new TimedTopic(number, sink.Topic!, sink, FeedsOf([sink]))).ToList();
        var read = before.OfType<SourceDefinition>().SelectMany(source => source.Topics).Intersect(external ?? []).Order(StringComparer.Ordinal);
        // Stored records have the numbers of internal topics, so these come first.
        return [.. own, .. read.Select((topic, index) => new TimedTopic(own.Count + index, topic, null, []))];
    }

    /// <summary>The sources whose records reach the sinks without passing another topic.</summary>
    public static IReadOnlyList<SourceDefinition> FeedsOf(IEnumerable<SinkDefinition> sinks) =>
        [.. Reach(sinks, node => node.Parents).OfType<SourceDefinition>()];

    public bool IsFedBy(TimedTopic other) => Feeds.Any(source => source.Topics.Contains(other.Name));

    private static HashSet<NodeDefinition> Reach(IEnumerable<NodeDefinition> first, Func<NodeDefinition, IEnumerable<NodeDefinition>> next)
    {
        var reached = new HashSet<NodeDefinition>();
        for (var waiting = new Stack<NodeDefinition>(first); waiting.TryPop(out var node);)
        {
            foreach (var other in reached.Add(node) ? next(node) : [])
            {
                waiting.Push(other);
            }
        }

        return reached;
    }
}

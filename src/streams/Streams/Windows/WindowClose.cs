namespace Milena.Streams;

/// <summary>Finds the windows that a table comes from.</summary>
internal static class WindowClose
{
    /// <returns>How long after their end the windows close; null if a path to the step has no windows.</returns>
    public static TimeSpan? After(Topology topology, NodeDefinition node) => After(topology, node, []);

    private static TimeSpan? After(Topology topology, NodeDefinition node, Dictionary<NodeDefinition, TimeSpan?> cache)
    {
        if (cache.TryGetValue(node, out var cached))
        {
            return cached;
        }

        // Max skips the stores without windows, and returns null if no store has any.
        var delay = node.Stores.Max(store => topology.Stores[store].ClosesAfter);
        if (delay is null)
        {
            var parentDelays = ParentsOf(topology, node).Select(parent => After(topology, parent, cache)).ToList();
            delay = parentDelays.Contains(null) ? null : parentDelays.Max();
        }

        cache[node] = delay;
        return delay;
    }

    /// <summary>The parents of a step. For the source of an internal topic, these are the sinks that write to that topic.</summary>
    private static IEnumerable<NodeDefinition> ParentsOf(Topology topology, NodeDefinition node)
    {
        if (node is not SourceDefinition source)
        {
            return node.Parents;
        }

        return topology.Nodes.OfType<SinkDefinition>()
            .Where(sink => sink.Topic is { } topic && topology.InternalTopics.ContainsKey(topic) && source.Topics.Contains(topic));
    }
}

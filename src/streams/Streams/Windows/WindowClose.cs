namespace Milena.Streams;

/// <summary>Searches upstream of a table to find out how long after their end its windows close.</summary>
internal static class WindowClose
{
    /// <returns>How long after their end the windows close; null if a path to the step has no windows.</returns>
    public static TimeSpan? FindCloseDelay(Topology topology, NodeDefinition node) =>
        FindCloseDelay(topology, node, []);

    private static TimeSpan? FindCloseDelay(
        Topology topology, NodeDefinition node, Dictionary<NodeDefinition, TimeSpan?> cache)
    {
        if (cache.TryGetValue(node, out var cached))
        {
            return cached;
        }

        // Max skips the stores without windows, and returns null if no store has any.
        var delay = node.Stores.Max(store => topology.Stores[store].ClosesAfter);
        if (delay is null)
        {
            var parentDelays = GetPredecessors(topology, node)
                .Select(parent => FindCloseDelay(topology, parent, cache))
                .ToList();
            delay = parentDelays.Contains(null) ? null : parentDelays.Max();
        }

        cache[node] = delay;
        return delay;
    }

    /// <summary>
    /// The parents of a step. For the source of an internal topic, these are the sinks that write to that topic.
    /// </summary>
    private static IEnumerable<NodeDefinition> GetPredecessors(Topology topology, NodeDefinition node)
    {
        if (node is not SourceDefinition source)
        {
            return node.Parents;
        }

        return topology.Nodes.OfType<SinkDefinition>()
            .Where(
                sink => sink.Topic is { } topic
                    && topology.InternalTopics.ContainsKey(topic)
                    && source.Topics.Contains(topic));
    }
}

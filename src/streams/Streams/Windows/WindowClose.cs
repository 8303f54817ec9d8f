namespace Milena.Streams;

/// <summary>Finds the windows that a table comes from.</summary>
internal static class WindowClose
{
    /// <returns>How long after their end the windows close; null if a path to the step has no windows.</returns>
    public static TimeSpan? After(Topology topology, NodeDefinition node) => After(topology, node, []);

    private static TimeSpan? After(Topology topology, NodeDefinition node, Dictionary<NodeDefinition, TimeSpan?> known)
    {
        if (!known.TryGetValue(node, out var time))
        {
            var own = node.Stores.Select(store => topology.Stores[store].ClosesAfter).Where(after => after is not null).ToList();
            var parents = own.Count > 0 ? [] : ParentsOf(topology, node).Select(parent => After(topology, parent, known)).ToList();
            known[node] = time = own.Count > 0 ? own.Max() : parents.Contains(null) ? null : parents.DefaultIfEmpty().Max();
        }

        return time;
    }

    /// <summary>The parents of a step. For the source of an internal topic, these are the sinks that write to that topic.</summary>
    private static IEnumerable<NodeDefinition> ParentsOf(Topology topology, NodeDefinition node) =>
        node is SourceDefinition source
            ? topology.Nodes.OfType<SinkDefinition>()
                .Where(sink => sink.Topic is { } topic && topology.InternalTopics.ContainsKey(topic) && source.Topics.Contains(topic))
            : node.Parents;
}

namespace Milena.Streams;

/// <summary>Steps that are connected by records or state, so that one task runs them. Parts are connected by topics alone.</summary>
/// <param name="IsGlobal">Whether the part fills global tables.</param>
internal sealed record TopologyPart(int Id, IReadOnlyList<NodeDefinition> Nodes, bool IsGlobal)
{
    public IEnumerable<SourceDefinition> Sources => Nodes.OfType<SourceDefinition>();

    public IEnumerable<string> Stores => Nodes.SelectMany(node => node.Stores).Distinct();

    /// <summary>Numbered as Kafka Streams numbers them: in the order of their first steps.</summary>
    public static IReadOnlyList<TopologyPart> Of(Topology topology)
    {
        var parts = new List<TopologyPart>();
        var seen = new HashSet<NodeDefinition>();
        var users = topology.Nodes.SelectMany(node => node.Stores.Select(store => (Store: store, Node: node)))
            .ToLookup(one => one.Store, one => one.Node);
        foreach (var first in topology.Nodes)
        {
            if (!seen.Add(first))
            {
                continue;
            }

            var nodes = new List<NodeDefinition>();
            var waiting = new Stack<NodeDefinition>([first]);
            while (waiting.TryPop(out var node))
            {
                nodes.Add(node);
                // Global stores are read from every part, and connect none.
                var others = node.Parents.Concat(node.Children)
                    .Concat(node.Stores.Where(store => !topology.Stores[store].IsGlobal).SelectMany(store => users[store]));
                foreach (var other in others.Where(seen.Add))
                {
                    waiting.Push(other);
                }
            }

            parts.Add(new TopologyPart(parts.Count, [.. topology.Nodes.Where(nodes.Contains)], nodes.Exists(node => node is GlobalTableDefinition)));
        }

        return parts;
    }
}

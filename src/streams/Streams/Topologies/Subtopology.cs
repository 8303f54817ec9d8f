namespace Milena.Streams;

/// <summary>
/// Steps that are connected by records or state, so that one task runs them. Only topics connect subtopologies.
/// </summary>
/// <param name="IsGlobal">Whether the subtopology fills global tables.</param>
internal sealed record Subtopology(int Id, IReadOnlyList<NodeDefinition> Nodes, bool IsGlobal)
{
    public IEnumerable<SourceDefinition> Sources => Nodes.OfType<SourceDefinition>();

    public IEnumerable<string> Stores => Nodes.SelectMany(node => node.Stores).Distinct();

    /// <summary>Numbered as Kafka Streams numbers them: in the order of their first steps.</summary>
    public static IReadOnlyList<Subtopology> SplitTopology(Topology topology)
    {
        var subtopologies = new List<Subtopology>();
        var seen = new HashSet<NodeDefinition>();
        var nodesByStore = topology.Nodes.SelectMany(node => node.Stores.Select(store => (Store: store, Node: node)))
            .ToLookup(use => use.Store, use => use.Node);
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
                // Every subtopology can read a global store, so sharing one does not connect two steps.
                var sharingStores = node.Stores
                    .Where(store => !topology.Stores[store].IsGlobal)
                    .SelectMany(store => nodesByStore[store]);
                foreach (var neighbour in node.Parents.Concat(node.Children).Concat(sharingStores))
                {
                    if (seen.Add(neighbour))
                    {
                        waiting.Push(neighbour);
                    }
                }
            }

            var isGlobal = nodes.Exists(node => node is GlobalTableDefinition);
            subtopologies.Add(
                new Subtopology(subtopologies.Count, [.. topology.Nodes.Where(nodes.Contains)], isGlobal));
        }

        return subtopologies;
    }
}

using System.Numerics;
using System.Text;

namespace Milena.Streams;

/// <summary>Formats a topology as text in the format of Kafka Streams, which visualization tools can read.</summary>
internal static class TopologyDescription
{
    public static string Describe(Topology topology)
    {
        var text = new StringBuilder("Topologies:\n ");
        foreach (var subtopology in Subtopology.SplitTopology(topology))
        {
            // The layout is that of Kafka Streams' Topology.describe(), which tools that draw topologies read.
            var globalNote = subtopology.IsGlobal ? " for global store (will not generate tasks)" : "";
            var heading = $"  Sub-topology: {subtopology.Id}{globalNote}\n";
            text.Append(heading);
            var subtreeSizes = subtopology.Nodes.ToDictionary(node => node, _ => 0);
            foreach (var node in subtopology.Nodes)
            {
                CountInAncestors(node, subtreeSizes);
            }

            foreach (var node in subtopology.Nodes.OrderByDescending(node => subtreeSizes[node])
                .ThenBy(node => node.Name, StringComparer.Ordinal))
            {
                AppendNode(text, node);
            }

            if (!subtopology.IsGlobal)
            {
                text.Append('\n');
            }
        }

        return text.ToString();
    }

    /// <summary>Increments the subtree size of a step and of each of its ancestors, once for each path.</summary>
    private static void CountInAncestors(NodeDefinition node, Dictionary<NodeDefinition, int> sizes)
    {
        sizes[node]++;
        node.Parents.ForEach(parent => CountInAncestors(parent, sizes));
    }

    private static void AppendNode(StringBuilder text, NodeDefinition node)
    {
        var heading = node switch
        {
            SourceDefinition { Pattern: { } pattern } => $"Source: {node.Name} (topics: {pattern})",
            SourceDefinition source => $"Source: {node.Name} (topics: [{string.Join(", ", source.Topics)}])",
            SinkDefinition { Topic: null } => $"Sink: {node.Name} (extractor class: a function)",
            SinkDefinition sink => $"Sink: {node.Name} (topic: {sink.Topic})",
            _ => $"Processor: {node.Name} (stores: [{string.Join(", ", SortLikeJavaHashSet(node.Stores))}])",
        };
        text.Append("    ").Append(heading).Append('\n');
        if (node is not SinkDefinition)
        {
            text.Append("      --> ")
                .Append(JoinNames(node.Children.OrderBy(child => child.Name, StringComparer.Ordinal)))
                .Append('\n');
        }

        if (node is not SourceDefinition)
        {
            text.Append("      <-- ").Append(JoinNames(node.Parents)).Append('\n');
        }
    }

    /// <summary>
    /// Sorts stores in the iteration order of a Java set of strings: by the low bits of their hashes.
    /// </summary>
    private static IEnumerable<string> SortLikeJavaHashSet(IReadOnlyCollection<string> names)
    {
        const int MinBuckets = 16;
        const float LoadFactor = 0.75f;
        var bucketCount = BitOperations.RoundUpToPowerOf2(
            (uint)Math.Max(MinBuckets, (int)(names.Count / LoadFactor) + 1));
        return names.OrderBy(name =>
        {
            // Java's String.hashCode, followed by HashMap's mixing of the high bits into the low bits.
            var hash = name.Aggregate(0u, static (sum, character) => (31 * sum) + character);
            return (hash ^ (hash >> 16)) & (bucketCount - 1);
        });
    }

    private static string JoinNames(IEnumerable<NodeDefinition> nodes) =>
        nodes.Any() ? string.Join(", ", nodes.Select(node => node.Name).Distinct()) : "none";
}

namespace Milena.Streams;

/// <summary>An internal topic upstream of a window or join. Its records identify the task that wrote them.</summary>
/// <param name="Number">Tells it apart from the others of its topology.</param>
/// <param name="Name">Without the application's id.</param>
/// <param name="Feeds">The sources whose records reach it.</param>
internal sealed record TimedTopic(int Number, string Name, SinkDefinition Sink, IReadOnlyList<SourceDefinition> Feeds)
{
    public static IReadOnlyList<TimedTopic> Of(Topology topology)
    {
        var sinks = topology.Nodes.OfType<SinkDefinition>()
            .Where(sink => sink.Topic is { } topic && topology.InternalTopics.ContainsKey(topic)).ToList();
        var before = Reach(
            topology.Nodes.Where(node => node.Stores.Any(store => topology.Stores[store].FollowsTime)),
            node => node is SourceDefinition source ? sinks.Where(sink => source.Topics.Contains(sink.Topic)) : node.Parents);
        return
        [
            .. sinks.Where(before.Contains)
                .Select((sink, number) =>
                    new TimedTopic(number, sink.Topic!, sink, [.. Reach([sink], node => node.Parents).OfType<SourceDefinition>()])),
        ];
    }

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

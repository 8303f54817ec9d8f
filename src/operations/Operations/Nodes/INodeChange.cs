using Milena.Model;

namespace Milena.Operations.Nodes;

/// <summary>Adds, removes or replaces nodes, one step at a time. No I/O.</summary>
/// <remarks>Every step follows from the cluster's state alone, so a second run continues an interrupted one.</remarks>
internal interface INodeChange
{
    /// <returns>Why the change must not begin, each with its fix; empty if it may.</returns>
    IEnumerable<string> FindObstacles(ClusterLayout layout);

    /// <returns>The steps that are left, a sentence or two each.</returns>
    IEnumerable<string> DescribePlan(ClusterLayout layout);

    NodeStep ChooseStep(ClusterLayout layout);
}

/// <param name="Message">What happens now, or what the operator must do.</param>
internal closed record NodeStep(string Message)
{
    public sealed record Move(string Message, IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>> Replicas)
        : NodeStep(Message)
    {
        /// <summary>The partitions that are meant to have fewer replicas afterwards.</summary>
        public IReadOnlyCollection<TopicPartition> Shrinking { get; init; } = [];
    }

    public sealed record Decommission(string Message, int Node) : NodeStep(Message);

    public sealed record Forget(string Message, int Node) : NodeStep(Message);

    /// <summary>The cluster is at work.</summary>
    public sealed record Wait(string Message) : NodeStep(Message);

    /// <summary>The operator must start a node.</summary>
    public sealed record AwaitStart(string Message) : NodeStep(Message);

    /// <summary>The operator must stop a node.</summary>
    public sealed record AwaitStop(string Message) : NodeStep(Message);

    public sealed record Done(string Message) : NodeStep(Message);
}

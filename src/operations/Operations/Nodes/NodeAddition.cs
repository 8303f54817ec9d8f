using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Nodes;

/// <summary>Waits for new nodes and their votes, and moves their share of the replicas to them.</summary>
internal sealed class NodeAddition(IReadOnlyList<int> nodes, bool movesReplicas) : INodeChange
{
    private string Names => ClusterMembership.NameNodes(nodes);

    public IEnumerable<string> FindObstacles(ClusterLayout layout) =>
        from node in nodes
        where layout.IsDecommissioned(node)
        select $"Node {node} is being removed. To keep it: "
            + $"milena config reset broker {node} milena.broker.decommission";

    public IEnumerable<string> DescribePlan(ClusterLayout layout)
    {
        var grown = layout;
        foreach (var node in nodes.Where(node => !layout.Responds(node)))
        {
            grown = grown.WithRunningNode(node);
            yield return NodeTexts.ExplainStart(layout, node);
        }

        if (grown.IsVoteDue)
        {
            yield return "The metadata quorum gains voters.";
        }

        var partitions = PlanMoves(grown).Count + CountArriving(layout);
        if (partitions > 0)
        {
            yield return $"Replicas of {NodeTexts.Count(partitions, "partition")} move to {Names}.";
        }
    }

    public NodeStep ChooseStep(ClusterLayout layout)
    {
        if (nodes.Where(node => !layout.Responds(node)).ToList() is { Count: > 0 } missing)
        {
            return new NodeStep.AwaitStart($"Waiting for {ClusterMembership.NameNodes(missing)} to start.");
        }

        if (layout.IsVoteDue)
        {
            return new NodeStep.Wait(NodeTexts.AwaitingVote);
        }

        if (PlanMoves(layout) is { Count: > 0 } moves)
        {
            return MovePacing.ChooseStep(layout, moves, "Moving");
        }

        var arriving = CountArriving(layout);
        if (arriving > 0)
        {
            return new NodeStep.Wait($"Still copying {NodeTexts.Count(arriving, "partition")}.");
        }

        var holdings = nodes.Select(
            node => $"Node {node} has joined, and holds {NodeTexts.Count(layout.CountReplicas(node), "replica")}.");
        return new NodeStep.Done($"{string.Join(' ', holdings)} {NodeTexts.DescribeVoters(layout)}");
    }

    private Dictionary<TopicPartition, IReadOnlyList<int>> PlanMoves(ClusterLayout layout) =>
        movesReplicas ? new ReplicaMoves(layout, FreeDiskSpace.SharingFill).ShareWith(nodes) : [];

    private int CountArriving(ClusterLayout layout) =>
        layout.Partitions.Count(partition => partition.Adding.Any(nodes.Contains));
}

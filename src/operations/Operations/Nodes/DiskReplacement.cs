namespace Milena.Operations.Nodes;

/// <summary>Waits until a node that starts with an empty disk and its former id has its replicas and vote.</summary>
internal sealed class DiskReplacement(int node) : INodeChange
{
    public IEnumerable<string> FindObstacles(ClusterLayout layout)
    {
        var held = layout.Partitions.Where(partition => partition.IsOn(node)).ToList();
        if (layout.FindNode(node) is null && held.Count == 0)
        {
            yield return $"Node {node} is not in the cluster. To add it: milena cluster add {node}";
        }

        if (held.FindAll(partition => !partition.HasLeader) is { Count: > 0 } leaderless)
        {
            yield return NodeTexts.ExplainLeaderless(node, leaderless);
        }

        if (held.FindAll(partition => partition.InSync.SequenceEqual([node])) is { Count: > 0 } lastCopies)
        {
            yield return $"Node {node} has the only complete copy of {NodeTexts.NamePartitions(lastCopies)}. "
                + $"Keep its disk, and copy it to a node with another id: milena cluster replace {node} ID";
        }

        var otherVotes = layout.Voters.Except(layout.AbsentVoters).Count(id => id != node);
        if (layout.Voters.Contains(node) && otherVotes <= layout.Voters.Count / 2)
        {
            yield return $"The metadata quorum has no majority without the disk of node {node}. "
                + "Keep that disk until three voters run.";
        }
    }

    public IEnumerable<string> DescribePlan(ClusterLayout layout)
    {
        if (!layout.Responds(node))
        {
            yield return $"Start node {node} with its former id and settings, and an empty data directory.";
        }

        yield return $"It copies {NodeTexts.Count(CountMissingReplicas(layout), "replica")} from the other nodes.";
        if (layout.Voters.Contains(node))
        {
            yield return "Its vote in the metadata quorum moves to the new disk.";
        }
    }

    public NodeStep ChooseStep(ClusterLayout layout)
    {
        if (!layout.Responds(node))
        {
            return new NodeStep.AwaitStart($"Waiting for node {node} to start.");
        }

        var missing = CountMissingReplicas(layout);
        if (missing > 0)
        {
            return new NodeStep.Wait($"Node {node} still copies {NodeTexts.Count(missing, "replica")}.");
        }

        if (layout.AbsentVoters.Contains(node) && layout.FindNode(node) is { CanBecomeVoter: false })
        {
            return new NodeStep.AwaitStart(
                $"Node {node} declines its vote. Restart it without controller.quorum.auto.join.enable=false.");
        }

        if (layout.AbsentVoters.Contains(node) || layout.IsVoteDue)
        {
            return new NodeStep.Wait(NodeTexts.AwaitingVote);
        }

        return new NodeStep.Done($"Node {node} runs, and its replicas are in sync. {NodeTexts.DescribeVoters(layout)}");
    }

    private int CountMissingReplicas(ClusterLayout layout) =>
        layout.Partitions.Count(partition => partition.Replicas.Contains(node) && !partition.InSync.Contains(node));
}

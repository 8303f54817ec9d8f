using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Nodes;

/// <summary>Takes a node's replicas and vote away, waits until it has stopped, and unregisters it.</summary>
/// <remarks>
/// The controller empties a decommissioned node and moves its vote. This class starts only the moves that the
/// controller would not make: to a successor, off a forgotten node, and to fewer replicas.
/// </remarks>
/// <param name="successor">The node that replaces it; null to share its replicas among all nodes.</param>
/// <param name="mayDropReplicas">Whether a partition that no other node can take may lose a replica.</param>
internal sealed class NodeRemoval(int node, int? successor, bool mayDropReplicas) : INodeChange
{
    private sealed record PlannedMove(PartitionLayout Partition, IReadOnlyList<int> Replicas)
    {
        public bool DropsReplica => Replicas.Count < Partition.Replicas.Count;

        public bool KeepsMinInSync =>
            Replicas.Count(Partition.InSync.Contains) >= (Partition.MinInSync ?? (Replicas.Count / 2) + 1);
    }

    public IEnumerable<string> FindObstacles(ClusterLayout layout)
    {
        if (successor is { } id && layout.IsDecommissioned(id))
        {
            return [$"Node {id} is being removed itself. Name another node."];
        }

        var hasWork = layout.Voters.Contains(node) || layout.CountReplicas(node) > 0;
        var isUnknown = layout.FindNode(node) is null && !hasWork;
        if (isUnknown && successor is { } added && layout.FindNode(added) is null)
        {
            return [$"Node {node} is not in the cluster. To add a node, use: milena cluster add {added}"];
        }

        var expected = WithSuccessor(layout);
        return FindQuorumObstacles(expected).Concat(FindPartitionObstacles(expected));
    }

    public IEnumerable<string> DescribePlan(ClusterLayout layout)
    {
        if (successor is { } id && !layout.Responds(id))
        {
            yield return NodeTexts.ExplainStart(layout, id);
        }

        var expected = WithSuccessor(layout);
        var dropped = PlanMoves(expected).Where(move => move.DropsReplica).Select(move => move.Partition).ToList();
        var moved = layout.CountReplicas(node) - dropped.Count;
        if (moved > 0)
        {
            var targets = successor is null ? "the other nodes" : $"node {successor}, where possible";
            yield return $"Move {NodeTexts.Count(moved, "replica")} from node {node} to {targets}.";
        }

        if (dropped.Count > 0)
        {
            yield return $"Go on with one replica less of these partitions: {NodeTexts.NamePartitions(dropped)}.";
        }

        if (layout.Voters.Contains(node))
        {
            yield return DescribeVote(expected);
        }

        if (layout.FindNode(node) is { IsFenced: false })
        {
            yield return $"Stop node {node} when this command says so, and not before.";
        }

        if (layout.FindNode(node) is not null)
        {
            yield return $"The cluster forgets node {node}.";
        }
    }

    public NodeStep ChooseStep(ClusterLayout layout)
    {
        if (successor is { } id && !layout.Responds(id))
        {
            return new NodeStep.AwaitStart($"Waiting for node {id} to start.");
        }

        var moves = ChooseOwnMoves(layout);
        var moveStep = moves.Count > 0 ? MovePacing.ChooseStep(layout, moves, "Reassigning") : null;
        if (layout.FindNode(node) is not null && !layout.IsDecommissioned(node) && !AwaitsHandover(layout, moveStep))
        {
            return new NodeStep.Decommission($"Decommissioning node {node}.", node);
        }

        if (moveStep is not null)
        {
            return moveStep;
        }

        var replicas = layout.CountReplicas(node);
        if (replicas > 0)
        {
            var obstacle = layout.FindDecommission(node)?.Obstacle is { } reason ? $": {reason}" : "";
            return new NodeStep.Wait($"Node {node} still has {NodeTexts.Count(replicas, "replica")}{obstacle}.");
        }

        if (layout.Voters.Contains(node) || layout.IsVoteDue)
        {
            return new NodeStep.Wait(NodeTexts.AwaitingVote);
        }

        return layout.FindNode(node) switch
        {
            { IsFenced: false } => new NodeStep.AwaitStop($"Node {node} has no replica and no vote. Stop it now."),
            not null => new NodeStep.Forget($"Forgetting node {node}.", node),
            null => new NodeStep.Done($"Node {node} is not in the cluster. {NodeTexts.DescribeVoters(layout)}"),
        };
    }

    /// <summary>
    /// The moves to a successor precede the decommission, because the controller would give the replicas to any node.
    /// But only the decommission frees a dead voter's vote, which must not wait for long copies.
    /// </summary>
    private bool AwaitsHandover(ClusterLayout layout, NodeStep? moveStep)
    {
        if (successor is null || moveStep is null)
        {
            return false;
        }

        return moveStep is NodeStep.Move || !layout.AbsentVoters.Contains(node);
    }

    private ClusterLayout WithSuccessor(ClusterLayout layout) =>
        successor is { } id ? layout.WithRunningNode(id, layout.FindNode(node)?.Rack) : layout;

    private IEnumerable<string> FindQuorumObstacles(ClusterLayout layout)
    {
        if (!layout.Voters.Contains(node) || layout.AbsentVoters.Contains(node))
        {
            yield break;
        }

        if (layout.AbsentVoters.Count > 0)
        {
            yield return $"The metadata quorum needs the vote of node {node}, because it lacks that of "
                + $"{ClusterMembership.NameNodes(layout.AbsentVoters)}. Start or replace what is missing first.";
        }

        if (layout.Candidates.Count == 0 && layout.Voters.All(id => id == node || layout.IsDecommissioned(id)))
        {
            yield return $"Node {node} is the last voter of the metadata quorum, and no other node can take its vote. "
                + $"Name a new node: milena cluster replace {node} ID";
        }
    }

    private IEnumerable<string> FindPartitionObstacles(ClusterLayout layout)
    {
        var leaderless = layout.Partitions.Where(partition => partition.IsOn(node) && !partition.HasLeader).ToList();
        if (leaderless.Count > 0)
        {
            yield return NodeTexts.ExplainLeaderless(node, leaderless);
        }

        var arriving = layout.Partitions.Where(partition => partition.Adding.Contains(node)).ToList();
        if (arriving.Count > 0 && !layout.Responds(node))
        {
            yield return $"These partitions wait to be copied to node {node}: {NodeTexts.NamePartitions(arriving)}. "
                + "Cancel their moves first: milena partition cancel TOPIC";
        }

        var blocked = PlanMoves(layout).Where(move => move.DropsReplica && !MayDrop(move, layout)).ToList();
        if (blocked.Count > 0)
        {
            var names = NodeTexts.NamePartitions(blocked.Select(move => move.Partition));
            var isRedundant = successor is { } id && blocked.TrueForAll(move => move.Partition.IsOn(id));
            var cause = isRedundant ? $", which node {successor} has already" : "";
            yield return $"No other running node can take the replicas of {names}{cause}. "
                + ExplainBlockedMoves(layout);
        }
    }

    private string ExplainBlockedMoves(ClusterLayout layout)
    {
        if (FindMissingNodes(layout) is { Count: > 0 } missing)
        {
            return $"Start or replace {ClusterMembership.NameNodes(missing)} first.";
        }

        if (mayDropReplicas)
        {
            return "Without them, fewer replicas than min.insync.replicas would be in sync. Add a node, or lower that "
                + "setting: milena config set topic TOPIC min.insync.replicas=NUMBER";
        }

        return $"Name a new node with 'milena cluster replace {node} ID', or accept fewer replicas: "
            + $"milena cluster remove {node} --fewer-replicas";
    }

    private string DescribeVote(ClusterLayout layout)
    {
        if (layout.Candidates is { Count: > 0 } candidates)
        {
            return $"Its vote in the metadata quorum goes to node {string.Join(" or ", candidates)}.";
        }

        var others = layout.Voters.Where(id => id != node).ToList();
        var risk = others.Count < 3 ? $" The cluster then stops if node {string.Join(" or ", others)} fails." : "";
        return $"The metadata quorum loses a voter, because no other node can take its vote.{risk}";
    }

    private Dictionary<TopicPartition, IReadOnlyList<int>> ChooseOwnMoves(ClusterLayout layout)
    {
        var isForgotten = layout.FindNode(node) is null;
        return PlanMoves(layout).Where(IsDue).ToDictionary(move => move.Partition.Name, move => move.Replicas);

        bool IsDue(PlannedMove move)
        {
            if (!move.DropsReplica)
            {
                return isForgotten || GoesToSuccessor(move);
            }

            // Before the decommission, the controller would take the lower number of replicas as the topic's target.
            return MayDrop(move, layout) && (isForgotten || layout.IsDecommissioned(node));
        }
    }

    private List<PlannedMove> PlanMoves(ClusterLayout layout)
    {
        var moves = new ReplicaMoves(layout, FreeDiskSpace.RemovalFill);
        return
        [
            .. layout.Partitions.Where(partition => partition.IsOn(node) && partition.HasLeader && !partition.IsMoving)
                .Select(partition => new PlannedMove(partition, moves.MoveOff(partition, node, successor))),
        ];
    }

    private bool GoesToSuccessor(PlannedMove move) =>
        move.Replicas.Except(move.Partition.Replicas).Any(id => id == successor);

    /// <summary>No replica is dropped while a node is away that might take it.</summary>
    private bool MayDrop(PlannedMove move, ClusterLayout layout) =>
        mayDropReplicas && move.KeepsMinInSync && FindMissingNodes(layout).TrueForAll(move.Partition.IsOn);

    private List<int> FindMissingNodes(ClusterLayout layout) =>
    [
        .. layout.Nodes.Where(other => other.Id != node && !other.Responds && !layout.IsDecommissioned(other.Id))
            .Select(other => other.Id),
    ];
}

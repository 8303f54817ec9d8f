using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Plans the partition moves that empty decommissioned brokers, relieve filling disks and even out the brokers. Pure
/// and deterministic.
/// </summary>
/// <remarks>
/// The goals, in order of priority:
/// <list type="number">
/// <item>No replica moves to a broker that lacks the room for it: see <see cref="DiskLoad"/>.</item>
/// <item>No partition spans fewer racks than before, unless the last broker of a rack is decommissioned.</item>
/// <item>A decommissioned broker keeps no replica.</item>
/// <item>No disk is fuller than <see cref="DiskLoad.ReliefFill"/>.</item>
/// <item>Replica counts are even, within <see cref="Tolerance"/>, among the brokers that accept replicas.</item>
/// <item>Bytes are even, within <see cref="BytesPlanner.Tolerance"/>.</item>
/// <item>Preferred leader counts are even, like replica counts.</item>
/// </list>
/// No partition moves twice in a plan, and one that is being reassigned or has no leader does not move. A plan does not
/// use the room that its own moves free, so a later plan may find more.
/// </remarks>
public static class BalancePlanner
{
    /// <summary>
    /// Brokers that differ by at most this fraction of the mean count as even. A smaller difference is not worth moving
    /// data.
    /// </summary>
    private const double ToleranceFraction = 0.05;

    /// <summary>Plans by replica counts alone.</summary>
    public static ImmutableArray<PartitionMove> Plan(MetadataImage image, BalanceGoal goal) =>
        Plan(image, goal, DiskUsage.WithoutLimits(image)).Moves;

    internal static BalancePlan Plan(MetadataImage image, BalanceGoal goal, DiskUsage usage)
    {
        var map = new ReplicaMap(image, goal, usage);
        var unplacedByBroker = DrainPlanner.EmptyLeavingBrokers(map);
        var unrelieved = new List<int>();
        foreach (var id in goal.Filling)
        {
            if (!ReliefPlanner.TryRelieveBroker(map, map.IndexOf(id)))
            {
                unrelieved.Add(id);
            }
        }

        if (goal.Even && map.Targets.Length > 1)
        {
            var tolerance = Tolerance(map.Targets.Sum(broker => map.ReplicaCounts[broker]), map.Targets.Length);
            while (BalanceReplicas(map, tolerance))
            {
                // Repeat: the last moves may have made space for replicas that could not move before.
            }

            BytesPlanner.EvenOutBytes(map);
            var leaderTolerance = Tolerance(
                map.Targets.Sum(broker => map.PreferredLeaderCounts[broker]), map.Targets.Length);
            while (BalancePreferredLeaders(map, leaderTolerance))
            {
                // Repeat until no preferred leader changes.
            }
        }

        return new BalancePlan(map.ListMoves(), unplacedByBroker, unrelieved);
    }

    /// <summary>By how many replicas or leaders the fullest broker may exceed the emptiest.</summary>
    public static int Tolerance(int total, int brokers) => Math.Max(1, (int)(total * ToleranceFraction / brokers));

    /// <summary>
    /// Moves replicas from the fullest to the emptiest broker, as long as two brokers differ by more than the tolerance
    /// and a replica can move.
    /// </summary>
    private static bool BalanceReplicas(ReplicaMap map, int tolerance)
    {
        var partitionsByBroker = map.ListPartitionsByTarget();
        // For each pair of source and target broker, the index at which the search in the source's partitions resumes.
        var searchPositions = new Dictionary<(int Source, int Target), int>();
        var remainingTargets = map.Targets.ToList();
        var moved = false;
        while (remainingTargets.Count > 0)
        {
            var target = remainingTargets.MinBy(broker => map.ReplicaCounts[broker]);
            var source = PickSource(map, target, tolerance, searchPositions, partitionsByBroker);
            if (source < 0)
            {
                remainingTargets.Remove(target);
            }
            else
            {
                moved |= TryMoveReplica(map, source, target, partitionsByBroker[source], searchPositions);
            }
        }

        return moved;
    }

    /// <returns>The fullest broker that may still have a replica to move to the target; -1 if there is none.</returns>
    private static int PickSource(
        ReplicaMap map,
        int target,
        int tolerance,
        Dictionary<(int, int), int> searchPositions,
        List<ReplicaMap.Place>[] partitionsByBroker)
    {
        var best = -1;
        foreach (var broker in map.Targets)
        {
            if (map.ReplicaCounts[broker] - map.ReplicaCounts[target] > tolerance
                && (best < 0 || map.ReplicaCounts[broker] > map.ReplicaCounts[best])
                && searchPositions.GetValueOrDefault((broker, target)) < partitionsByBroker[broker].Count)
            {
                best = broker;
            }
        }

        return best;
    }

    private static bool TryMoveReplica(
        ReplicaMap map,
        int source,
        int target,
        List<ReplicaMap.Place> sourcePartitions,
        Dictionary<(int, int), int> searchPositions)
    {
        for (var next = searchPositions.GetValueOrDefault((source, target)); next < sourcePartitions.Count; next++)
        {
            var partition = sourcePartitions[next];
            if (map.MayMove(partition, source, target))
            {
                map.MoveReplica(partition, source, target);
                searchPositions[(source, target)] = next + 1;
                return true;
            }
        }

        searchPositions[(source, target)] = sourcePartitions.Count;
        return false;
    }

    /// <summary>
    /// Moves the preferred leadership of partitions from overloaded brokers to the replica that leads the fewest.
    /// </summary>
    private static bool BalancePreferredLeaders(ReplicaMap map, int tolerance)
    {
        var moved = false;
        foreach (var partition in map.Partitions)
        {
            var leader = partition.Replicas[0];
            if (!map.IsTarget[leader])
            {
                continue;
            }

            var next = partition.Replicas.Where(broker => map.IsTarget[broker])
                .MinBy(broker => map.PreferredLeaderCounts[broker]);
            if (map.PreferredLeaderCounts[leader] - map.PreferredLeaderCounts[next] > tolerance)
            {
                map.MakePreferredLeader(partition, Array.IndexOf(partition.Replicas, next));
                moved = true;
            }
        }

        return moved;
    }
}

using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Plans the partition moves that empty decommissioned brokers and even out the others. Pure and deterministic.
/// </summary>
/// <remarks>
/// The goals, in order of priority:
/// <list type="number">
/// <item>A decommissioned broker keeps no replica.</item>
/// <item>No partition spans fewer racks than before, unless the last broker of a rack is decommissioned.</item>
/// <item>Replica counts are even, within <see cref="Tolerance"/>, among the brokers that accept replicas.</item>
/// <item>Preferred leader counts are even in the same way.</item>
/// </list>
/// No partition moves twice, and a partition that is being reassigned or has no leader does not move. Planning again
/// on the result of a plan gives no moves. The planner counts replicas, not bytes.
/// </remarks>
public static class BalancePlanner
{
    /// <summary>
    /// Brokers that differ by at most this fraction of the mean count as even. A smaller difference is not worth moving
    /// data.
    /// </summary>
    private const double ToleranceFraction = 0.05;

    public static ImmutableArray<PartitionMove> Plan(MetadataImage image, BalanceGoal goal)
    {
        var map = new ReplicaMap(image, goal);
        foreach (var partition in map.Partitions.Where(
            partition => Array.Exists(partition.Replicas, broker => map.IsLeaving[broker])))
        {
            MoveOffLeavingBrokers(map, partition);
        }

        if (goal.Even && map.Targets.Length > 1)
        {
            var tolerance = Tolerance(map.Targets.Sum(broker => map.ReplicaCounts[broker]), map.Targets.Length);
            while (BalanceReplicas(map, tolerance))
            {
                // Repeat: the last moves may have made space for replicas that could not move before.
            }

            var leaderTolerance = Tolerance(
                map.Targets.Sum(broker => map.PreferredLeaderCounts[broker]), map.Targets.Length);
            while (BalancePreferredLeaders(map, leaderTolerance))
            {
                // Repeat until no preferred leader changes.
            }
        }

        return map.ListMoves();
    }

    /// <summary>By how many replicas or leaders the fullest broker may exceed the emptiest.</summary>
    public static int Tolerance(int total, int brokers) => Math.Max(1, (int)(total * ToleranceFraction / brokers));

    /// <summary>
    /// Moves all of the partition's replicas off leaving brokers. If there are too few other brokers it moves none: a
    /// partial move would not finish the job.
    /// </summary>
    private static void MoveOffLeavingBrokers(ReplicaMap map, ReplicaMap.Place partition)
    {
        var staying = partition.Replicas.Where(broker => !map.IsLeaving[broker]).ToList();
        var leavingCount = partition.Replicas.Length - staying.Count;
        if (map.Targets.Count(broker => !partition.HasReplicaOn(broker)) < leavingCount)
        {
            return;
        }

        var lostLeader = map.IsLeaving[partition.Replicas[0]];
        var rackCount = map.CountRacks(partition.Replicas);
        for (var position = 0; position < partition.Replicas.Length; position++)
        {
            if (map.IsLeaving[partition.Replicas[position]])
            {
                var target = PickTarget(map, staying, rackCount);
                staying.Add(target);
                map.ReplaceReplica(partition, position, target);
            }
        }

        if (lostLeader)
        {
            // Choose the new preferred leader among the original replicas that stay, if there are any, because they
            // already have the records. They are at the start of the list.
            var retainedCount = staying.Count - leavingCount;
            var candidates = staying.Take(retainedCount > 0 ? retainedCount : leavingCount);
            // The first replica's leader count already includes this partition, so subtract it for a fair comparison.
            var next = candidates.MinBy(
                broker => map.PreferredLeaderCounts[broker] - (broker == partition.Replicas[0] ? 1 : 0));
            map.MakePreferredLeader(partition, Array.IndexOf(partition.Replicas, next));
        }
    }

    /// <summary>Picks the least loaded broker, and prefers a new rack while the partition spans too few.</summary>
    private static int PickTarget(ReplicaMap map, List<int> chosen, int minRackCount)
    {
        var replicas = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(chosen);
        var needsRack = map.CountRacks(replicas) < minRackCount;
        var best = -1;
        var bestIsNewRack = false;
        foreach (var broker in map.Targets)
        {
            if (replicas.Contains(broker))
            {
                continue;
            }

            var isNewRack = needsRack && !map.IsOnRackOf(replicas, broker);
            var improvesRackSpread = isNewRack && !bestIsNewRack;
            var isEmptier = best >= 0
                && isNewRack == bestIsNewRack
                && map.ReplicaCounts[broker] < map.ReplicaCounts[best];
            if (best < 0 || improvesRackSpread || isEmptier)
            {
                best = broker;
                bestIsNewRack = isNewRack;
            }
        }

        return best;
    }

    /// <summary>
    /// Moves replicas from the fullest to the emptiest broker, as long as two brokers differ by more than the tolerance
    /// and a replica can move.
    /// </summary>
    private static bool BalanceReplicas(ReplicaMap map, int tolerance)
    {
        var partitionsByBroker = ListPartitionsByTarget(map);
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
            var position = Array.IndexOf(partition.Replicas, source);
            if (position >= 0
                && !partition.HasReplicaOn(target)
                && KeepsRackSpread(map, partition.Replicas, position, target))
            {
                map.ReplaceReplica(partition, position, target);
                searchPositions[(source, target)] = next + 1;
                return true;
            }
        }

        searchPositions[(source, target)] = sourcePartitions.Count;
        return false;
    }

    private static bool KeepsRackSpread(ReplicaMap map, ReadOnlySpan<int> replicas, int position, int target)
    {
        Span<int> after = stackalloc int[replicas.Length];
        replicas.CopyTo(after);
        after[position] = target;
        return map.CountRacks(after) >= map.CountRacks(replicas);
    }

    private static List<ReplicaMap.Place>[] ListPartitionsByTarget(ReplicaMap map)
    {
        var lists = new List<ReplicaMap.Place>[map.BrokerCount];
        foreach (var broker in map.Targets)
        {
            lists[broker] = [];
        }

        foreach (var partition in map.Partitions)
        {
            foreach (var broker in partition.Replicas)
            {
                lists[broker]?.Add(partition);
            }
        }

        return lists;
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

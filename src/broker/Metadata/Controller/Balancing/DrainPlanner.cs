namespace Milena.Metadata.Controller.Balancing;

/// <summary>Plans the moves that empty the leaving brokers.</summary>
internal static class DrainPlanner
{
    /// <returns>For each leaving broker's id, how many of its replicas stay only for lack of room.</returns>
    public static Dictionary<int, int> EmptyLeavingBrokers(ReplicaMap map)
    {
        var unplacedByBroker = new Dictionary<int, int>();
        var partitions = map.Partitions
            .Where(partition => Array.Exists(partition.Replicas, broker => map.IsLeaving[broker]))
            // Large partitions go first, while the most brokers have room for them.
            .OrderByDescending(partition => partition.Size.Bytes);
        foreach (var partition in partitions)
        {
            var leaving = Array.FindAll(partition.Replicas, broker => map.IsLeaving[broker]);
            var candidates = map.Targets.Where(broker => !partition.HasReplicaOn(broker)).ToList();
            if (candidates.Count < leaving.Length)
            {
                continue;
            }

            var isMoved = TryMoveOffLeavingBrokers(map, partition);
            if (!isMoved && candidates.TrueForAll(map.IsMeasured))
            {
                foreach (var id in leaving.Select(map.IdOf))
                {
                    unplacedByBroker[id] = unplacedByBroker.GetValueOrDefault(id) + 1;
                }
            }
        }

        return unplacedByBroker;
    }

    /// <summary>Moves all of the partition's leaving replicas or none: a part would not finish the job.</summary>
    private static bool TryMoveOffLeavingBrokers(ReplicaMap map, ReplicaMap.Place partition)
    {
        var chosen = partition.Replicas.Where(broker => !map.IsLeaving[broker]).ToList();
        var retainedCount = chosen.Count;
        var rackCount = map.CountRacks(partition.Replicas);
        while (chosen.Count < partition.Replicas.Length)
        {
            if (PickTarget(map, partition, [.. chosen], rackCount) is not { } target)
            {
                return false;
            }

            chosen.Add(target);
        }

        var lostLeader = map.IsLeaving[partition.Replicas[0]];
        foreach (var target in chosen.Skip(retainedCount))
        {
            var leaving = Array.Find(partition.Replicas, broker => map.IsLeaving[broker]);
            map.MoveReplica(partition, leaving, target);
        }

        if (lostLeader)
        {
            // The replicas that stay are preferred, because they already have the records.
            ChoosePreferredLeader(map, partition, retainedCount > 0 ? chosen[..retainedCount] : chosen);
        }

        return true;
    }

    /// <summary>
    /// Picks the least loaded broker with room. While the partition spans too few racks, it waits for room on a further
    /// rack if there is one.
    /// </summary>
    private static int? PickTarget(ReplicaMap map, ReplicaMap.Place partition, int[] chosen, int minRackCount)
    {
        var candidates = map.Targets.Except(chosen).ToList();
        var onFurtherRacks = candidates.FindAll(broker => !map.IsOnRackOf(chosen, broker));
        if (map.CountRacks(chosen) < minRackCount && onFurtherRacks.Count > 0)
        {
            candidates = onFurtherRacks;
        }

        return candidates.Where(broker => map.Fits(partition, broker, DiskLoad.MaxFill))
            .OrderByDescending(broker => map.Fits(partition, broker, DiskLoad.TargetFill))
            .ThenBy(broker => map.ReplicaCounts[broker])
            .ThenBy(map.GetAssignedBytes)
            .Cast<int?>()
            .FirstOrDefault();
    }

    private static void ChoosePreferredLeader(ReplicaMap map, ReplicaMap.Place partition, List<int> candidates)
    {
        // The first replica's leader count already includes this partition, so subtract it for a fair comparison.
        var next = candidates.MinBy(
            broker => map.PreferredLeaderCounts[broker] - (broker == partition.Replicas[0] ? 1 : 0));
        map.MakePreferredLeader(partition, Array.IndexOf(partition.Replicas, next));
    }
}

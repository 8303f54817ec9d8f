namespace Milena.Metadata.Controller.Balancing;

/// <summary>Plans the moves that take replicas off disks that fill.</summary>
internal static class ReliefPlanner
{
    /// <returns>False if a disk of the broker stays too full, because no other broker has room.</returns>
    public static bool TryRelieveBroker(ReplicaMap map, int broker)
    {
        var fillingDisks = map.DisksOf(broker).Where(IsFilling).ToList();
        fillingDisks.ForEach(disk => RelieveDisk(map, broker, disk));
        return !fillingDisks.Exists(IsFilling);

        bool IsFilling(MeasuredDisk disk) => map.Load.GetExcess(disk, DiskLoad.ReliefFill) > 0;
    }

    /// <summary>Moves the largest replicas until one is enough, and then the smallest that is enough.</summary>
    private static void RelieveDisk(ReplicaMap map, int broker, MeasuredDisk disk)
    {
        var id = map.IdOf(broker);
        var bySize = map.Partitions
            .Where(partition => partition.HasReplicaOn(broker) && partition.Size.FindReplicaOn(id)?.Disk == disk)
            .Select(partition => (Partition: partition, partition.Size.FindReplicaOn(id)!.Bytes))
            .Where(replica => replica.Bytes > 0)
            .OrderBy(replica => replica.Bytes)
            .ToList();
        var excess = map.Load.GetExcess(disk, DiskLoad.TargetFill);
        while (excess > 0 && bySize.Count > 0)
        {
            var index = bySize.Count - 1;
            while (index > 0 && bySize[index - 1].Bytes >= excess)
            {
                index--;
            }

            MoveToRoomiestBroker(map, bySize[index].Partition, broker);
            bySize.RemoveAt(index);
            excess = map.Load.GetExcess(disk, DiskLoad.TargetFill);
        }
    }

    private static void MoveToRoomiestBroker(ReplicaMap map, ReplicaMap.Place partition, int source)
    {
        var targets = map.Targets.Where(target => map.MayMove(partition, source, target)).ToList();
        if (targets.Count > 0)
        {
            var roomiest = targets.MaxBy(target => map.Load.GetRoom(map.IdOf(target), DiskLoad.TargetFill));
            map.MoveReplica(partition, source, roomiest);
        }
    }
}

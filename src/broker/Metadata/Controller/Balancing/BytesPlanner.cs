namespace Milena.Metadata.Controller.Balancing;

/// <summary>Evens out the brokers' bytes, by exchanging large replicas for small ones.</summary>
/// <remarks>
/// Each exchange narrows the gap between two brokers' bytes, and widens none between their replica counts. So the
/// exchanges end, and evening out the counts does not undo them.
/// </remarks>
internal static class BytesPlanner
{
    /// <summary>A segment's default size: replicas grow and shrink by as much.</summary>
    private const long MinToleranceBytes = 1L << 30;

    private const double ToleranceFraction = 0.1;

    /// <summary>An exchange shifts at most this share of the gap. More would mostly swap the two roles.</summary>
    private const double MaxShareOfGap = 0.75;

    /// <summary>An exchange shifts at least this share of the bytes that it copies back.</summary>
    private const double MinShareOfReturn = 0.25;

    /// <summary>Bounds the time of one plan. The next plan continues.</summary>
    private const int MaxAttempts = 500;

    /// <summary>By how many bytes the heaviest broker may exceed the lightest.</summary>
    public static long Tolerance(long totalBytes, int brokers) =>
        Math.Max(MinToleranceBytes, (long)(totalBytes * ToleranceFraction / brokers));

    public static void EvenOutBytes(ReplicaMap map)
    {
        var tolerance = Tolerance(map.Targets.Sum(map.GetAssignedBytes), map.Targets.Length);
        var partitionsByBroker = map.ListPartitionsByTarget();
        var exhaustedPairs = new HashSet<(int Heavy, int Light)>();
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (FindWidestGap(map, tolerance, exhaustedPairs) is not { } pair)
            {
                return;
            }

            if (!TryExchange(map, pair.Heavy, pair.Light, partitionsByBroker))
            {
                exhaustedPairs.Add(pair);
            }
        }
    }

    private static (int Heavy, int Light)? FindWidestGap(
        ReplicaMap map, long tolerance, HashSet<(int Heavy, int Light)> exhaustedPairs)
    {
        (int, int)? widest = null;
        var widestGap = tolerance;
        foreach (var heavy in map.Targets)
        {
            foreach (var light in map.Targets)
            {
                var gap = map.GetAssignedBytes(heavy) - map.GetAssignedBytes(light);
                if (gap > widestGap && !exhaustedPairs.Contains((heavy, light)))
                {
                    widest = (heavy, light);
                    widestGap = gap;
                }
            }
        }

        return widest;
    }

    private static bool TryExchange(ReplicaMap map, int heavy, int light, List<ReplicaMap.Place>[] partitionsByBroker)
    {
        var gap = map.GetAssignedBytes(heavy) - map.GetAssignedBytes(light);
        var outgoing = ListMovable(heavy, light);
        var hasSpareReplica = map.ReplicaCounts[heavy] > map.ReplicaCounts[light];
        if (hasSpareReplica && PickOutgoing(outgoing, gap, returnedBytes: 0) is { } spare)
        {
            Move(spare, heavy, light);
            return true;
        }

        if (ListMovable(light, heavy).MinBy(partition => partition.Size.Bytes) is not { } small
            || PickOutgoing(outgoing, gap, small.Size.Bytes) is not { } large)
        {
            return false;
        }

        Move(large, heavy, light);
        Move(small, light, heavy);
        return true;

        List<ReplicaMap.Place> ListMovable(int source, int target) =>
            partitionsByBroker[source].FindAll(partition => map.MayMove(partition, source, target));

        void Move(ReplicaMap.Place partition, int source, int target)
        {
            map.MoveReplica(partition, source, target);
            partitionsByBroker[target].Add(partition);
        }
    }

    /// <summary>The partition that comes closest to closing the gap; null if none is worth the copy.</summary>
    private static ReplicaMap.Place? PickOutgoing(List<ReplicaMap.Place> partitions, long gap, long returnedBytes)
    {
        return partitions
            .Where(partition => GetShift(partition) > returnedBytes * MinShareOfReturn)
            .Where(partition => GetShift(partition) <= gap * MaxShareOfGap)
            .MinBy(partition => Math.Abs(gap - (2 * GetShift(partition))));

        long GetShift(ReplicaMap.Place partition) => partition.Size.Bytes - returnedBytes;
    }
}

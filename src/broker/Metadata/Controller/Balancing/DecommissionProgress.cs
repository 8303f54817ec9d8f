using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>How far the decommissioning of one broker has come in an image.</summary>
/// <param name="Replicas">The replicas that the broker still holds.</param>
/// <param name="Moving">
/// Of those, the replicas whose partition is being reassigned, by the balancer or by an operator.
/// </param>
/// <param name="Homeless">Of those, the replicas that no other broker can take.</param>
/// <param name="Leaderless">Of those, the replicas whose partition has no leader to copy from.</param>
/// <param name="Targets">How many brokers can take replicas.</param>
/// <param name="AtOnce">How many partitions the controller moves at a time.</param>
public sealed record DecommissionProgress(
    int BrokerId, int Replicas, int Moving, int Homeless, int Leaderless, int Targets, int AtOnce)
{
    /// <summary>Of the replicas, those for which the controller has found no disk with room.</summary>
    public int WithoutRoom { get; init; }

    public bool IsEmpty => Replicas == 0;

    /// <summary>Whether none of the remaining replicas can move at present.</summary>
    public bool IsStuck => !IsEmpty && Homeless + Leaderless + WithoutRoom == Replicas;

    private int Waiting => Replicas - Moving - Homeless - Leaderless - WithoutRoom;

    /// <summary>Why replicas remain, one sentence per reason. Empty only if the broker is empty.</summary>
    public ImmutableArray<string> Reasons => [.. DescribeReasons()];

    /// <summary>The progress of each decommissioned broker, ordered by broker id.</summary>
    public static ImmutableArray<DecommissionProgress> Of(MetadataImage image)
    {
        var leaving = BalancerSettings.Leaving(image);
        if (leaving.IsEmpty)
        {
            return [];
        }

        var targetBrokers = image.Brokers.Values.Where(broker => PartitionAssignment.AcceptsReplicas(image, broker))
            .Select(broker => broker.Id)
            .ToHashSet();
        var progressByBroker = leaving.ToDictionary(
            id => id,
            id => new DecommissionProgress(
                id, Replicas: 0, Moving: 0, Homeless: 0, Leaderless: 0, targetBrokers.Count,
                BalancerSettings.PartitionsInFlight(image)));
        foreach (var topic in image.TopicsById.Values)
        {
            foreach (var partition in topic.Partitions)
            {
                foreach (var id in partition.Replicas)
                {
                    if (progressByBroker.TryGetValue(id, out var progress))
                    {
                        progressByBroker[id] = progress.CountPartition(partition, leaving, targetBrokers);
                    }
                }
            }
        }

        return [.. leaving.Select(id => progressByBroker[id].CountUnplaced(image))];
    }

    /// <summary>The stored count is from the controller's last plan, and some of its replicas may be gone.</summary>
    private DecommissionProgress CountUnplaced(MetadataImage image) =>
        this with { WithoutRoom = Math.Min(Waiting, BalancerRecords.CountUnplaced(image, BrokerId)) };

    private DecommissionProgress CountPartition(
        PartitionRegistration partition, ImmutableSortedSet<int> leaving, HashSet<int> targetBrokers)
    {
        var counted = this with { Replicas = Replicas + 1 };
        if (Reassignment.IsInProgress(partition))
        {
            return counted with { Moving = Moving + 1 };
        }

        if (partition.Leader == PartitionRegistration.NoLeader)
        {
            return counted with { Leaderless = Leaderless + 1 };
        }

        var replicasToMove = partition.Replicas.Count(leaving.Contains);
        var freeTargets = targetBrokers.Count - partition.Replicas.Count(targetBrokers.Contains);
        return replicasToMove > freeTargets ? counted with { Homeless = Homeless + 1 } : counted;
    }

    private IEnumerable<string> DescribeReasons()
    {
        if (Moving > 0)
        {
            yield return $"{Moving} partitions are on their way to other brokers";
        }

        if (Waiting > 0)
        {
            yield return $"{Waiting} partitions wait until the controller moves them: {AtOnce} at a time, "
                + $"and not for {BalancerMoves.HoldDuration.TotalMinutes} minutes after somebody called their move off";
        }

        if (Homeless > 0)
        {
            yield return $"{Homeless} partitions have a replica on each of the {Targets} brokers that can take one: "
                + "add a broker, or lower their replication factor";
        }

        if (WithoutRoom > 0)
        {
            yield return $"{WithoutRoom} partitions do not fit on the disks of the brokers that may take them: "
                + "add a broker or disk space, or delete records";
        }

        if (Leaderless > 0)
        {
            yield return $"{Leaderless} partitions have no leader to copy from";
        }
    }
}

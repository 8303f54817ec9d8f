using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller;

/// <summary>
/// The steps of a partition reassignment (KIP-455): old and new replicas run together until the new ones are in sync,
/// then the old ones are removed.
/// </summary>
public static class Reassignment
{
    public static bool IsInProgress(PartitionRegistration partition) =>
        partition.AddingReplicas.Length + partition.RemovingReplicas.Length > 0;

    /// <summary>The replicas that the partition has when its reassignment, if any, has ended.</summary>
    internal static ImmutableArray<int> GetTarget(PartitionRegistration partition) =>
        IsInProgress(partition) ? partition.Replicas.RemoveRange(partition.RemovingReplicas) : partition.Replicas;

    /// <summary>
    /// The partition with a reassignment to <paramref name="target"/> started. Replaces a running reassignment.
    /// </summary>
    /// <param name="target">One or more distinct broker ids. The first is the preferred leader.</param>
    public static PartitionRegistration Begin(PartitionRegistration partition, ImmutableArray<int> target)
    {
        ImmutableArray<int> originalReplicas = [.. partition.Replicas.Except(partition.AddingReplicas)];
        ImmutableArray<int> removing = [.. partition.Replicas.Except(target).Order()];
        return partition with
        {
            // Replicas that are being removed come last, so that an election prefers a replica that stays.
            Replicas = [.. target, .. removing],
            AddingReplicas = [.. target.Except(originalReplicas)],
            RemovingReplicas = removing,
        };
    }

    /// <summary>The partition as it was before the reassignment that is under way.</summary>
    /// <returns>Null if none of the original replicas is in sync, because cancelling would then lose records.</returns>
    public static PartitionRegistration? Cancel(PartitionRegistration partition)
    {
        ImmutableArray<int> isr = [.. partition.Isr.Except(partition.AddingReplicas)];
        if (isr.IsEmpty)
        {
            return null;
        }

        return partition with
        {
            Replicas = [.. partition.Replicas.Except(partition.AddingReplicas)],
            Isr = isr,
            AddingReplicas = [],
            RemovingReplicas = []
        };
    }

    /// <summary>Completes a reassignment, by removing the old replicas, once all new ones are in sync.</summary>
    internal static PartitionRegistration EndIfDone(PartitionRegistration partition)
    {
        ImmutableArray<int> isr = [.. partition.Isr.Except(partition.RemovingReplicas)];
        if (IsInProgress(partition) && !isr.IsEmpty && partition.AddingReplicas.All(isr.Contains))
        {
            return partition with
            {
                Replicas = [.. partition.Replicas.Except(partition.RemovingReplicas)],
                Isr = isr,
                AddingReplicas = [],
                RemovingReplicas = []
            };
        }

        return partition;
    }
}

using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller;

/// <summary>
/// Computes the eligible leader replicas (KIP-966): replicas outside the ISR that have all committed records, and can
/// therefore become the leader without data loss.
/// </summary>
/// <param name="minInSyncReplicas">The minimum ISR size, by topic and partition; null if the feature is off.</param>
/// <remarks>
/// While the ISR is below <c>min.insync.replicas</c>, nothing new is committed. A replica therefore still has all
/// committed records if the ISR is below that size after the replica has left it. The replica stays eligible until
/// enough replicas are in sync again, or until it may have lost records. With this feature the ISR can be empty.
/// </remarks>
internal sealed class EligibleLeaders(Func<string, PartitionRegistration, int>? minInSyncReplicas)
{
    public bool IsEnabled => minInSyncReplicas is not null;

    /// <summary>
    /// Returns <paramref name="wanted"/> with its eligible replicas recomputed from the previous state and the new ISR.
    /// </summary>
    /// <param name="uncleanReplica">A replica that may have lost records.</param>
    public PartitionRegistration UpdateEligibleReplicas(
        string topic, PartitionRegistration previous, PartitionRegistration wanted, int uncleanReplica)
    {
        if (minInSyncReplicas is null || wanted.Isr.Length >= minInSyncReplicas(topic, wanted))
        {
            return wanted with { EligibleLeaderReplicas = [], LastKnownElr = [] };
        }

        var completeReplicas = previous.EligibleLeaderReplicas.Union(previous.Isr);
        return wanted with
        {
            EligibleLeaderReplicas =
                [
                    .. completeReplicas.Where(
                        replica =>
                            replica != uncleanReplica
                                && wanted.Replicas.Contains(replica)
                                && !wanted.Isr.Contains(replica)),
                ],
            LastKnownElr = wanted.Isr.IsEmpty ? FindLastKnownLeader(previous) : previous.LastKnownElr,
        };
    }

    private static ImmutableArray<int> FindLastKnownLeader(PartitionRegistration previous)
    {
        if (previous.Leader != PartitionRegistration.NoLeader)
        {
            return [previous.Leader];
        }

        if (!previous.LastKnownElr.IsEmpty)
        {
            return previous.LastKnownElr;
        }

        return [.. previous.Isr.Concat(previous.EligibleLeaderReplicas).Take(1)];
    }
}

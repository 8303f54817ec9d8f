using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller;

/// <summary>
/// Which replicas outside the ISR hold everything that was committed, and so may lead without loss (KIP-966).
/// </summary>
/// <param name="minInSyncReplicas">The min.insync.replicas of a topic, by name; null if the feature is off.</param>
/// <remarks>
/// While the ISR is below <c>min.insync.replicas</c>, nothing new is committed. A replica that leaves the ISR then, or
/// makes it fall below, therefore still holds all committed records. It stays eligible until enough replicas are in
/// sync again, or until it may have lost records. With this feature the ISR can be empty.
/// </remarks>
internal sealed class EligibleLeaders(Func<string, int>? minInSyncReplicas)
{
    public bool IsEnabled => minInSyncReplicas is not null;

    /// <summary>
    /// The wanted partition with its eligible replicas, computed from its previous state and its new ISR and replicas.
    /// </summary>
    /// <param name="mayLack">A replica that may have lost records.</param>
    public PartitionRegistration UpdateEligibleReplicas(
        string topic, PartitionRegistration previous, PartitionRegistration wanted, int mayLack)
    {
        if (minInSyncReplicas is null
            || wanted.Isr.Length >= Math.Min(minInSyncReplicas(topic), wanted.Replicas.Length))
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
                            replica != mayLack && wanted.Replicas.Contains(replica) && !wanted.Isr.Contains(replica)),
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

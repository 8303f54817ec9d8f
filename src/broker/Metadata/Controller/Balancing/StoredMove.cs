using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>A move that the balancer has started.</summary>
/// <param name="To">The replicas after the move.</param>
/// <param name="Adding">The brokers that receive a new replica.</param>
/// <param name="Left">The brokers that this move and earlier ones have taken the partition from, for balance.</param>
internal sealed record StoredMove(ImmutableArray<int> To, ImmutableArray<int> Adding, ImmutableArray<int> Left)
{
    public bool IsRunning(PartitionRegistration partition) =>
        AreSameBrokers(partition.AddingReplicas, Adding) && AreSameBrokers(Reassignment.GetTarget(partition), To);

    public bool HasEnded(PartitionRegistration partition) =>
        !Reassignment.IsInProgress(partition) && AreSameBrokers(partition.Replicas, To);

    public bool Equals(StoredMove? other) => other is not null
        && To.SequenceEqual(other.To)
        && Adding.SequenceEqual(other.Adding)
        && Left.SequenceEqual(other.Left);

    public override int GetHashCode() => To.FirstOrDefault();

    private static bool AreSameBrokers(ImmutableArray<int> first, ImmutableArray<int> second) =>
        first.Length == second.Length && first.All(second.Contains);
}

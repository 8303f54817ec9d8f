using System.Collections.Immutable;

namespace Milena.Replication;

/// <summary>
/// The ISR state of a leader whose actor stopped unexpectedly. The metadata may not show this state yet.
/// </summary>
/// <param name="Proposal">The pending proposal, which the controller may still accept.</param>
public sealed record InterruptedLeadership(
    int LeaderEpoch, int PartitionEpoch, ImmutableArray<int> Isr, int MinInSyncReplicas, IsrProposal? Proposal);

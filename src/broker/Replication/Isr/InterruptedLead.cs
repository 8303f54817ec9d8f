using System.Collections.Immutable;

namespace Milena.Replication;

/// <summary>What a leader knew of the in-sync replicas when its actor ended before its time. The metadata may not show it yet.</summary>
/// <param name="Proposal">Was under way, and may still be granted.</param>
public sealed record InterruptedLead(int LeaderEpoch, int PartitionEpoch, ImmutableArray<int> Isr, int MinInSyncReplicas, IsrProposal? Proposal);

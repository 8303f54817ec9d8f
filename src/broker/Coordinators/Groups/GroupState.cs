namespace Milena.Coordinators.Groups;

/// <summary>Where a group is in its rebalance. The names are Kafka's, and clients see them.</summary>
/// <remarks>
/// <code>
/// Classic groups
///   Empty                        ─ a member joins ────────────▶ PreparingRebalance
///   PreparingRebalance           ─ all joined, or timeout ────▶ CompletingRebalance
///   PreparingRebalance           ─ no member joined ──────────▶ Empty
///   CompletingRebalance          ─ the leader's SyncGroup ────▶ Stable
///   CompletingRebalance, Stable  ─ join, leave or timeout ────▶ PreparingRebalance
///
/// Groups whose partitions the coordinator assigns
///   Empty                        ─ a member joins ────────────▶ Assigning
///   Assigning                    ─ assignment computed ───────▶ Reconciling
///   Reconciling                  ─ all have their partitions ─▶ Stable
/// </code>
/// Dead appears only in responses: a removed group is not kept. A streams group is NotReady while topics of its
/// topology are missing or have wrong partition counts.
/// </remarks>
public enum GroupState
{
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
    Dead,
    Assigning,
    Reconciling,
    NotReady,
}

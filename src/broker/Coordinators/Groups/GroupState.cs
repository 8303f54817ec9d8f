namespace Milena.Coordinators.Groups;

/// <summary>Where a group is in its rebalance. The names are Kafka's, and clients see them.</summary>
/// <remarks>
/// Classic: Empty ─join─▶ PreparingRebalance ─all joined or time is up─▶ CompletingRebalance ─leader's SyncGroup─▶ Stable. A join, leave or death
/// goes back to PreparingRebalance from either of the last two; a rebalance that nobody joins ends in Empty. Groups whose partitions the
/// coordinator assigns: Empty ─join─▶ Assigning ─the assignment is made─▶ Reconciling ─all members have their shares─▶ Stable. Dead is only ever
/// described: a group that is gone is not kept.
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
}

using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Moves a member toward its target assignment, one step per heartbeat. The member first revokes the partitions it
/// loses, and then receives those that are free.
/// </summary>
internal static class Reconciliation
{
    /// <param name="owned">The partitions that the member reports as owned; null if it omits the field.</param>
    /// <returns>The member as it is after this step, which may be the same.</returns>
    public static ConsumerMember Advance(ConsumerGroup group, ConsumerMember member, PartitionSet? owned)
    {
        if (member.State == MemberState.Stable && member.Epoch == group.AssignmentEpoch)
        {
            return member;
        }

        var epoch = member.Epoch;
        if (member.State == MemberState.Revoking)
        {
            if (MayStillOwnAny(member.Revoking, owned))
            {
                return member;
            }

            // The revocation is done. Raise the epoch, so that a repeated request from before the revocation can be
            // recognized.
            epoch++;
        }

        var target = group.GetTarget(member.Id);
        var retained = member.Share.Intersect(target);
        var revoked = member.Share.Except(retained);
        if (revoked.Count > 0 && MayStillOwnAny(revoked, owned))
        {
            return UpdateAssignment(member, epoch, MemberState.Revoking, retained, revoked);
        }

        // The member's own partitions count as free: they were in Revoking, and the member has just revoked them.
        var free = target.Except(retained).Where(partition => group.IsFree(partition, member.Id));
        var isComplete = retained.Count + free.Count == target.Count;
        var state = isComplete ? MemberState.Stable : MemberState.Waiting;
        return UpdateAssignment(member, group.AssignmentEpoch, state, retained.Union(free), PartitionSet.Empty);
    }

    private static bool MayStillOwnAny(PartitionSet revoked, PartitionSet? owned) =>
        owned is null || owned.Overlaps(revoked);

    private static ConsumerMember UpdateAssignment(
        ConsumerMember member, int epoch, MemberState state, PartitionSet share, PartitionSet revoking)
    {
        var updated = member with { Epoch = epoch, State = state, Share = share, Revoking = revoking };
        if (updated.HasSameAssignment(member))
        {
            return member;
        }

        return updated with { PreviousEpoch = member.Epoch, Since = member.Since.WithPartitions(updated.Held, epoch) };
    }
}

using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Changes a consumer group and appends the records of the change, so that the log always matches the state.
/// </summary>
internal static class ConsumerChanges
{
    /// <summary>Adds or updates a member. Only the records whose content has changed are appended.</summary>
    public static void WriteMember(this ConsumerGroup group, ConsumerMember member, in Step step)
    {
        var isKnown = group.TryGetMember(member.Id, out var former);
        if (!isKnown || !member.HasSameMetadata(former!))
        {
            step.Effects.Append(ConsumerRecords.OfMember(group.Id, member));
        }

        if (!member.HasSameAssignment(former ?? ConsumerMember.CreatePlaceholder(member.Id)))
        {
            step.Effects.Append(ConsumerRecords.OfCurrentAssignment(group.Id, member));
        }

        group.Set(member);
    }

    /// <summary>Removes a member, and its regular expression unless another member uses it.</summary>
    public static void DeleteMember(this ConsumerGroup group, ConsumerMember member, in Step step)
    {
        ConsumerRecords.DeleteMember(group.Id, member.Id, step.Effects);
        group.SetTarget(member.Id, null);
        group.RemoveMember(member.Id, out _);
        group.DeletePatternIfUnused(member.Pattern, step);
    }

    /// <summary>Deletes a resolved regular expression unless a member still subscribes to it.</summary>
    public static void DeletePatternIfUnused(this ConsumerGroup group, string? pattern, in Step step)
    {
        if (pattern is not null
            && group.Patterns.All.ContainsKey(pattern)
            && group.Members.All(member => member.Pattern != pattern))
        {
            group.SetPattern(pattern, null);
            step.Effects.Append(ConsumerRecords.OfPattern(group.Id, pattern, resolved: null));
        }
    }

    public static void WritePattern(this ConsumerGroup group, string pattern, ResolvedPattern resolved, in Step step)
    {
        group.SetPattern(pattern, resolved);
        step.Effects.Append(ConsumerRecords.OfPattern(group.Id, pattern, resolved));
    }

    public static void WriteEpoch(this ConsumerGroup group, int epoch, long topicsHash, in Step step)
    {
        group.Epoch = epoch;
        group.TopicsHash = topicsHash;
        group.InvalidateState();
        step.Effects.Append(ConsumerRecords.OfEpoch(group));
    }

    /// <summary>
    /// Applies a new target assignment. Records are written only for members whose target has changed.
    /// </summary>
    public static void WriteTargets(
        this ConsumerGroup group, IReadOnlyDictionary<string, PartitionSet> targets, in Step step)
    {
        foreach (var (memberId, target) in targets)
        {
            if (!target.Equals(group.GetTarget(memberId)))
            {
                group.SetTarget(memberId, target);
                step.Effects.Append(ConsumerRecords.OfTarget(group.Id, memberId, target));
            }
        }

        group.AssignmentEpoch = group.Epoch;
        group.AssignedAtMs = step.WallTimeMs;
        group.InvalidateState();
        step.Effects.Append(ConsumerRecords.OfAssignment(group));
    }
}

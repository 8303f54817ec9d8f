using Milena.Model;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>Detects when a streams group needs a new target assignment, and computes it.</summary>
/// <param name="maxBytes">The most that the records of one assignment may take in a batch.</param>
internal sealed class TargetTaskAssignments(StreamsGroupSettings settings, int maxBytes)
{
    /// <summary>
    /// How much larger than its target record a member's record of the same tasks can be, with their epochs.
    /// </summary>
    private const int CurrentAssignmentSizeFactor = 2;

    /// <summary>Gives the group a new epoch if its members, topics or number of standby copies have changed.</summary>
    /// <param name="isChanged">True if members or the topology have changed.</param>
    public TopicPlan BumpEpochIfChanged(StreamsGroup group, bool isChanged, in Step step)
    {
        var (plan, hash) = group.GetTopicPlan(step.Cluster);
        var validatedEpoch = plan.NotReadyReason is null ? group.Topology!.Epoch : StreamsGroup.NotValidated;
        var standbyReplicas = settings.StandbyReplicasOf(group.Id, step.Cluster);
        var haveTopicsChanged = hash != group.TopicsHash || validatedEpoch != group.ValidatedTopologyEpoch;
        if (isChanged || haveTopicsChanged || standbyReplicas != group.StandbyReplicas)
        {
            group.Epoch++;
            group.TopicsHash = hash;
            group.ValidatedTopologyEpoch = validatedEpoch;
            group.StandbyReplicas = standbyReplicas;
            step.Effects.Append(StreamsRecords.OfEpoch(group.Id, group));
        }

        return plan;
    }

    /// <summary>
    /// How long the assignment that the group needs must still wait, so that members that join together are assigned
    /// together.
    /// </summary>
    public TimeSpan GetAssignmentDelay(StreamsGroup group, in Step step)
    {
        if (group.Epoch <= group.AssignmentEpoch)
        {
            return TimeSpan.Zero;
        }

        if (step.Now < group.GathersUntil)
        {
            return group.GathersUntil - step.Now;
        }

        return group.Members.Count == 1 ? TimeSpan.Zero : GetRemainingInterval(group, step);
    }

    /// <summary>What is left of the assignment interval that began with the last assignment.</summary>
    public TimeSpan GetRemainingInterval(StreamsGroup group, in Step step)
    {
        var intervalMs = settings.AssignmentIntervalOf(group.Id, step.Cluster).TotalMilliseconds;
        var assignmentAgeMs = Math.Abs(step.WallTimeMs - group.AssignedAtMs);
        return TimeSpan.FromMilliseconds(Math.Max(0, intervalMs - assignmentAgeMs));
    }

    /// <summary>
    /// Computes the assignment for the group epoch, if it is due. While topics are missing or wrong, it has no tasks.
    /// </summary>
    public GroupError? Assign(StreamsGroup group, TopicPlan plan, in Step step)
    {
        if (group.Epoch <= group.AssignmentEpoch || GetAssignmentDelay(group, step) > TimeSpan.Zero)
        {
            return null;
        }

        // Many subtopologies may read one wide topic. Dividing their tasks at each heartbeat would hold up all groups
        // of this coordinator.
        var count = plan.TaskCount;
        if (count > maxBytes / sizeof(int))
        {
            return new GroupError(
                ErrorCode.UnknownServerError,
                $"Group {group.Id} has {count} tasks, more than half of a batch can list (message.max.bytes).");
        }

        var runners = group.Members.Select(
            member => new TaskRunner(member.Id, member.Profile.ProcessId, group.GetTarget(member.Id))).ToList();
        var changedTargets = StickyTaskAssignor.Assign(plan.Tasks, runners, group.StandbyReplicas)
            .Where(target => target.Value != group.GetTarget(target.Key))
            .Select(
                target => (MemberId: target.Key, Tasks: target.Value,
                    Record: StreamsRecords.OfTarget(group.Id, target.Key, target.Value)))
            .ToList();
        var sizes = changedTargets.ConvertAll(target => StreamsRecords.SizeOf(target.Record));

        // The same batch may also hold the current assignment of one member.
        var maxCurrentAssignmentBytes = CurrentAssignmentSizeFactor * sizes.DefaultIfEmpty().Max();
        var bytes = sizes.Sum() + maxCurrentAssignmentBytes;
        if (bytes > maxBytes)
        {
            return new GroupError(
                ErrorCode.UnknownServerError,
                $"The assignment of group {group.Id} takes {bytes} bytes, more than half of what a batch may have (message.max.bytes).");
        }

        foreach (var (memberId, tasks, record) in changedTargets)
        {
            group.SetTarget(memberId, tasks);
            step.Effects.Append(record);
        }

        group.AssignmentEpoch = group.Epoch;
        group.AssignedAtMs = step.WallTimeMs;
        step.Effects.Append(StreamsRecords.OfAssignment(group.Id, group));
        return null;
    }
}

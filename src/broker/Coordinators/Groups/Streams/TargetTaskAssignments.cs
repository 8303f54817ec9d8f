using Milena.Model;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>Detects when a streams group needs a new target assignment, and computes it.</summary>
/// <param name="maxBytes">The maximum total size of the records of one assignment.</param>
internal sealed class TargetTaskAssignments(StreamsGroupSettings settings, int maxBytes)
{
    /// <summary>
    /// A member's current-assignment record also stores an epoch for each task, so it can be this many times as large
    /// as the target record for the same tasks.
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
    /// Returns the time until a pending assignment is due. The delay lets members that join at about the same time
    /// share one assignment.
    /// </summary>
    public TimeSpan GetAssignmentDelay(StreamsGroup group, in Step step)
    {
        if (group.Epoch <= group.AssignmentEpoch)
        {
            return TimeSpan.Zero;
        }

        if (step.Now < group.InitialDelayEnd)
        {
            return group.InitialDelayEnd - step.Now;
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
    /// Computes the target assignment for the group epoch, if one is due. The assignment is empty while topics are
    /// missing or have wrong partition counts.
    /// </summary>
    public GroupError? Assign(StreamsGroup group, TopicPlan plan, in Step step)
    {
        if (group.Epoch <= group.AssignmentEpoch || GetAssignmentDelay(group, step) > TimeSpan.Zero)
        {
            return null;
        }

        // Many subtopologies that read a topic with many partitions can give a huge number of tasks. Fail early:
        // running the assignor on them at every heartbeat would stall all groups of this coordinator.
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

using System.Collections.Immutable;
using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// Moves members of streams groups toward their tasks. Removes members that leave, time out or do not revoke tasks in
/// time.
/// </summary>
internal sealed class StreamsMembership(StreamsGroupSettings settings, GroupTable groups)
{
    private const string SessionTimer = "streams-session";
    private const string RevocationTimer = "streams-revocation";

    private readonly Sessions _sessions = new(SessionTimer);
    private readonly Sessions _revocations = new(RevocationTimer);

    public void RenewSession(StreamsGroup group, StreamsMember member, in Step step) =>
        _sessions.Begin(group.Id, member.Id, settings.SessionTimeoutOf(group.Id, step.Cluster), step);

    /// <summary>
    /// Moves a member one step toward its target assignment. The member first revokes the tasks that it loses, and then
    /// receives the target tasks that no other member still holds.
    /// </summary>
    /// <param name="owned">The tasks that the member reports; null if it omits them.</param>
    /// <returns>The member as it is after this step, which may be the same.</returns>
    public StreamsMember ReconcileMember(StreamsGroup group, StreamsMember member, TaskSet? owned, in Step step)
    {
        var isReconciled = member.State == MemberState.Stable && member.Epoch == group.AssignmentEpoch;
        if (isReconciled || MayStillOwnAny(member.Revoking, owned))
        {
            return member;
        }

        var target = group.GetTarget(member.Id);
        var tasksToRevoke = member.Tasks.Except(target);
        var retainedTasks = member.Tasks.Except(tasksToRevoke);
        StreamsMember updated;
        if (MayStillOwnAny(tasksToRevoke, owned))
        {
            updated = member with { State = MemberState.Revoking, Tasks = retainedTasks, Revoking = tasksToRevoke };
        }
        else
        {
            updated = AssignFreeTasks(group, member, retainedTasks);
        }

        if (updated == member)
        {
            return member;
        }

        updated = updated with { PreviousEpoch = member.Epoch, Since = GetAssignmentEpochs(member, updated) };
        group.Set(updated);
        step.Effects.Append(StreamsRecords.OfCurrentAssignment(group.Id, member.Id, updated));
        _revocations.End(group.Id, member.Id, step);
        StartRevocationTimeout(group, updated, step);
        return updated;
    }

    /// <summary>Removes a member. Its tasks are reassigned when another member sends its next heartbeat.</summary>
    public void Remove(StreamsGroup group, StreamsMember member, in Step step)
    {
        _sessions.End(group.Id, member.Id, step);
        _revocations.End(group.Id, member.Id, step);
        StreamsRecords.DeleteMember(group.Id, member.Id, step.Effects);
        group.SetTarget(member.Id, null);
        group.RemoveMember(member.Id, out _);
        group.Epoch++;
        step.Effects.Append(StreamsRecords.OfEpoch(group.Id, group));
        if (group.Members.Count == 0)
        {
            group.MarkEmpty(step.WallTimeMs);
            group.ShutdownRequestedBy = null;
        }
    }

    public void Loaded(in Step step)
    {
        foreach (var group in groups.All.OfType<StreamsGroup>())
        {
            group.MarkEmpty(step.WallTimeMs);
            foreach (var member in group.Members)
            {
                RenewSession(group, member, step);
                StartRevocationTimeout(group, member, step);
            }
        }
    }

    public bool TryFire(TimerName timer, in Step step)
    {
        var sessions = timer.Kind switch
        {
            SessionTimer => _sessions,
            RevocationTimer => _revocations,
            _ => null,
        };
        if (sessions is null)
        {
            return false;
        }

        if (sessions.TryExpire(timer, step)
            && groups.TryGet(timer.Owner, out StreamsGroup? group)
            && group.TryGetMember(timer.Member, out var member))
        {
            Remove(group, member, step);
        }

        return true;
    }

    private static bool MayStillOwnAny(TaskSet revoked, TaskSet? owned)
    {
        if (revoked.Count == 0)
        {
            return false;
        }

        return owned is null || owned.Overlaps(revoked);
    }

    /// <summary>A task that the member already ran keeps its epoch. A new task gets the member's new epoch.</summary>
    private static ImmutableSortedDictionary<TaskId, int> GetAssignmentEpochs(
        StreamsMember former, StreamsMember updated)
    {
        var epochs = ImmutableSortedDictionary.CreateBuilder<TaskId, int>();
        foreach (var task in updated.Tasks.Active.Union(updated.Revoking.Active))
        {
            epochs[task] = former.Tasks.Active.Contains(task) ? former.Since[task] : updated.Epoch;
        }

        return epochs.ToImmutable();
    }

    private static StreamsMember AssignFreeTasks(StreamsGroup group, StreamsMember member, TaskSet retainedTasks)
    {
        var target = group.GetTarget(member.Id);
        var missing = target.Except(retainedTasks);
        var tasks = retainedTasks.Union(new TaskSet(
            [.. missing.Active.Where(task => group.IsFree(task, asActive: true, member))],
            [.. missing.Standby.Where(task => group.IsFree(task, asActive: false, member))]));
        return member with
        {
            Epoch = group.AssignmentEpoch,
            State = tasks.Count == target.Count ? MemberState.Stable : MemberState.Waiting,
            Tasks = tasks,
            Revoking = TaskSet.Empty,
        };
    }

    private void StartRevocationTimeout(StreamsGroup group, StreamsMember member, in Step step)
    {
        if (member.State == MemberState.Revoking)
        {
            _revocations.Begin(
                group.Id, member.Id, TimeSpan.FromMilliseconds(Math.Max(0, member.Profile.RebalanceTimeoutMs)), step);
        }
    }
}

using Milena.Model;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>
/// Takes a group from one generation to the next: waits for the members to rejoin, limits that wait, and removes absent
/// members.
/// </summary>
internal sealed class ClassicRebalancer(GroupSettings settings)
{
    /// <summary>
    /// How long a new member stays while its JoinGroup is parked. It cannot send heartbeats, and its client may be
    /// gone.
    /// </summary>
    private static readonly TimeSpan NewMemberJoinTimeout = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The minimum delay before rechecking a rebalance that no member has joined. It prevents a busy loop if a client
    /// sets a rebalance timeout of zero.
    /// </summary>
    private static readonly TimeSpan MinPostponement = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The assignor of <c>Milena.Streams</c>. Its groups skip the initial delay, because their members keep running
    /// their tasks while others join.
    /// </summary>
    private const string StreamsAssignor = "milena-streams";

    /// <summary>
    /// Starts a rebalance if none is running. Otherwise ends the join phase if all members have joined.
    /// </summary>
    public void PrepareOrComplete(ClassicGroup group, in Step step)
    {
        if (group.CanRebalance)
        {
            PrepareRebalance(group, step);
        }
        else
        {
            CompleteIfAllJoined(group, step);
        }
    }

    public void PrepareRebalance(ClassicGroup group, in Step step)
    {
        FailWaitingSyncs(group, ErrorCode.RebalanceInProgress, step);
        group.PendingSyncs.Clear();
        CancelSyncTimer(group, step);
        var isInitial = group.State == GroupState.Empty;
        group.TransitionTo(GroupState.PreparingRebalance, step.WallTimeMs);
        if (isInitial
            && group.Members.All(member => member.Protocols.All(protocol => protocol.Name == StreamsAssignor)))
        {
            CompleteJoinPhase(group, step);
        }
        else if (isInitial)
        {
            var delay = settings.InitialRebalanceDelay;
            group.InitialDelay = new InitialDelay(
                delay, ClampToZero(group.RebalanceTimeout - delay), MemberAdded: false);
            SetJoinTimer(group, delay, step);
        }
        else if (group.HasAllMembersJoined)
        {
            CompleteJoinPhase(group, step);
        }
        else
        {
            SetJoinTimer(group, group.RebalanceTimeout, step);
        }
    }

    /// <summary>
    /// Ends the join phase if all members have joined. An empty group's first rebalance waits for its timer instead, so
    /// that members which start together cause only one rebalance.
    /// </summary>
    public void CompleteIfAllJoined(ClassicGroup group, in Step step)
    {
        if (group.State == GroupState.PreparingRebalance
            && group.PreviousState != GroupState.Empty
            && group.HasAllMembersJoined)
        {
            CompleteJoinPhase(group, step);
        }
    }

    public void JoinTimerFired(ClassicGroup group, in Step step)
    {
        if (group.State != GroupState.PreparingRebalance || group.JoinDeadline is not { } deadline)
        {
            return;
        }

        if (deadline > step.Now)
        {
            SetJoinTimer(group, deadline - step.Now, step);
        }
        else if (group.InitialDelay is { MemberAdded: true } initial && initial.Remaining > TimeSpan.Zero)
        {
            var next = initial.Remaining < settings.InitialRebalanceDelay
                ? initial.Remaining
                : settings.InitialRebalanceDelay;
            group.InitialDelay = new InitialDelay(
                next, ClampToZero(initial.Remaining - initial.Current), MemberAdded: false);
            SetJoinTimer(group, next, step);
        }
        else
        {
            CompleteJoinPhase(group, step);
        }
    }

    /// <summary>Removes the members that joined but sent no SyncGroup in time. They hold no partitions.</summary>
    public void SyncTimerFired(ClassicGroup group, in Step step)
    {
        if (group.SyncDeadline is not { } deadline || group.PendingSyncs.Count == 0)
        {
            return;
        }

        if (deadline > step.Now)
        {
            SetSyncTimer(group, deadline - step.Now, step);
            return;
        }

        foreach (var memberId in group.PendingSyncs.ToArray())
        {
            group.Remove(memberId);
            step.Effects.CancelTimer(TimerKinds.SessionOf(group.Id, memberId));
        }

        PrepareRebalance(group, step);
    }

    public void SessionTimerFired(ClassicGroup group, string memberId, in Step step)
    {
        if (group.PendingJoins.TryGetValue(memberId, out var deadline))
        {
            HandlePendingJoinTimer(group, memberId, deadline, step);
        }
        else if (group.TryGetMember(memberId, out var member))
        {
            member.TimerDue = null;
            if (member.IsAwaitingResponse)
            {
                return;
            }

            if (member.Deadline > step.Now)
            {
                SetSessionTimer(group, member, step);
                return;
            }

            RemoveMember(group, member, step);
            if (group.State == GroupState.PreparingRebalance)
            {
                CompleteJoinPhaseAfterExpiry(group, step);
            }
            else
            {
                PrepareRebalance(group, step);
            }
        }
    }

    /// <summary>
    /// Removes a member from the group. A waiting request gets UNKNOWN_MEMBER_ID, so that a client that is still alive
    /// joins again.
    /// </summary>
    public void RemoveMember(ClassicGroup group, ClassicMember member, in Step step)
    {
        step.FailParkedRequests(group, member, reportedId: "", ErrorCode.UnknownMemberId);
        group.Remove(member.Id);
        step.Effects.CancelTimer(TimerKinds.SessionOf(group.Id, member.Id));
    }

    /// <summary>
    /// Restarts the member's session after a request from it. Sets a timer only if no timer fires by the new deadline.
    /// </summary>
    public static void RenewSession(ClassicGroup group, ClassicMember member, in Step step) =>
        RenewSession(group, member, TimeSpan.FromMilliseconds(member.SessionTimeoutMs), step);

    public static void RenewNewMemberSession(ClassicGroup group, ClassicMember member, in Step step) =>
        RenewSession(group, member, NewMemberJoinTimeout, step);

    public static void AddPendingJoin(ClassicGroup group, string memberId, TimeSpan sessionTimeout, in Step step)
    {
        group.PendingJoins[memberId] = step.Now + sessionTimeout;
        step.Effects.SetTimer(TimerKinds.SessionOf(group.Id, memberId), sessionTimeout);
    }

    public static void FailWaitingSyncs(ClassicGroup group, ErrorCode error, in Step step)
    {
        if (group.State != GroupState.CompletingRebalance)
        {
            return;
        }

        foreach (var member in group.Members)
        {
            member.Assignment = ReadOnlyMemory<byte>.Empty;
            if (member.AwaitingSync is { } waiting)
            {
                step.FailSync(waiting, error);
                member.AwaitingSync = null;
                RenewSession(group, member, step);
            }
        }
    }

    public static void CancelSyncTimer(ClassicGroup group, in Step step)
    {
        if (group.SyncDeadline is not null)
        {
            group.SyncDeadline = null;
            step.Effects.CancelTimer(TimerKinds.SyncOf(group.Id));
        }
    }

    private static void RenewSession(ClassicGroup group, ClassicMember member, TimeSpan timeout, in Step step)
    {
        member.Deadline = step.Now + timeout;
        if (member.TimerDue is not { } due || due > member.Deadline)
        {
            SetSessionTimer(group, member, step);
        }
    }

    private static void SetSessionTimer(ClassicGroup group, ClassicMember member, in Step step)
    {
        member.TimerDue = member.Deadline;
        step.Effects.SetTimer(TimerKinds.SessionOf(group.Id, member.Id), member.Deadline - step.Now);
    }

    private static void SetJoinTimer(ClassicGroup group, TimeSpan due, in Step step)
    {
        group.JoinDeadline = step.Now + due;
        step.Effects.SetTimer(TimerKinds.JoinOf(group.Id), due);
    }

    private static void SetSyncTimer(ClassicGroup group, TimeSpan due, in Step step)
    {
        group.SyncDeadline = step.Now + due;
        step.Effects.SetTimer(TimerKinds.SyncOf(group.Id), due);
    }

    private static TimeSpan ClampToZero(TimeSpan time) => time < TimeSpan.Zero ? TimeSpan.Zero : time;

    private void HandlePendingJoinTimer(ClassicGroup group, string memberId, DateTimeOffset deadline, in Step step)
    {
        if (deadline > step.Now)
        {
            step.Effects.SetTimer(TimerKinds.SessionOf(group.Id, memberId), deadline - step.Now);
            return;
        }

        group.Remove(memberId);
        CompleteJoinPhaseAfterExpiry(group, step);
    }

    /// <summary>
    /// Ends the join phase if the group was waiting only for a member that has now expired. This also ends an initial
    /// delay, because that member will not come.
    /// </summary>
    private void CompleteJoinPhaseAfterExpiry(ClassicGroup group, in Step step)
    {
        if (group.State == GroupState.PreparingRebalance && group.HasAllMembersJoined)
        {
            CompleteJoinPhase(group, step);
        }
    }

    private void CompleteJoinPhase(ClassicGroup group, in Step step)
    {
        step.Effects.CancelTimer(TimerKinds.JoinOf(group.Id));
        group.JoinDeadline = null;
        group.InitialDelay = null;
        foreach (var absent in group.Members.Where(member => member.AwaitingJoin is null && member.InstanceId is null)
            .ToArray())
        {
            RemoveMember(group, absent, step);
        }

        // Absent static members stay until their sessions expire, but cannot be leader. If only they remain, wait
        // longer.
        if (!group.ElectLeaderAmongJoined() && group.Members.Count > 0)
        {
            var postponement = group.RebalanceTimeout < MinPostponement ? MinPostponement : group.RebalanceTimeout;
            SetJoinTimer(group, postponement, step);
            return;
        }

        group.BeginGeneration(step.WallTimeMs);
        if (group.State == GroupState.Empty)
        {
            step.Effects.Append(ClassicRecords.OfGroup(group));
            return;
        }

        foreach (var member in group.Members)
        {
            if (member.AwaitingJoin is { } waiting)
            {
                step.ReplyToJoin(waiting, group, member);
                group.SetAwaitingJoin(member, null);
            }

            RenewSession(group, member, step);
            member.IsNew = false;
            group.PendingSyncs.Add(member.Id);
        }

        SetSyncTimer(group, group.RebalanceTimeout, step);
    }
}

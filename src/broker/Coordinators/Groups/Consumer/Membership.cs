using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Model;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Admits members to consumer groups and reconciles them. Removes members that leave, time out or do not revoke
/// partitions in time.
/// </summary>
internal sealed class Membership(ConsumerGroupSettings settings, GroupTable groups, Migration migration)
{
    /// <summary>The timer that fires when a member has sent no heartbeat within its session timeout.</summary>
    public const string SessionTimer = "consumer-session";

    /// <summary>The timer that fires when a member has not revoked its partitions in time.</summary>
    public const string RevocationTimer = "consumer-revocation";

    private readonly Sessions _sessions = new(SessionTimer);
    private readonly Sessions _revocations = new(RevocationTimer);

    /// <summary>Checks whether a member may join. An existing member may rejoin even if the group is full.</summary>
    /// <param name="speaksClassic">
    /// True for the classic protocol, in which a static member replaces its predecessor even if that has not left.
    /// </param>
    /// <param name="member">
    /// The member as it was before this request. A new member is not added to the group yet.
    /// </param>
    public GroupError? Admit(
        ConsumerGroup group,
        string memberId,
        string? instanceId,
        bool speaksClassic,
        in Step step,
        out ConsumerMember member)
    {
        if (instanceId is not null && group.TryGetStaticMember(instanceId, out var current) && current.Id != memberId)
        {
            member = current;
            if (!current.IsAway && !speaksClassic && current.Classic is null)
            {
                return new GroupError(
                    ErrorCode.UnreleasedInstanceId,
                    $"Member {current.Id} still holds the instance id {instanceId}, so {memberId} cannot join with it. Stop that consumer, or use "
                        + "another group.instance.id.");
            }

            member = ReplaceStaticMember(group, current, memberId, step);
            return null;
        }

        if (group.TryGetMember(memberId, out member!))
        {
            return null;
        }

        member = ConsumerMember.CreatePlaceholder(memberId) with { InstanceId = instanceId };
        if (group.Members.Count >= settings.MaxSize)
        {
            return new GroupError(
                ErrorCode.GroupMaxSizeReached,
                $"The group is full: group.consumer.max.size allows {settings.MaxSize} members.");
        }

        return null;
    }

    /// <summary>Moves a member one step closer to its target assignment.</summary>
    public ConsumerMember ReconcileMember(ConsumerGroup group, string memberId, PartitionSet? owned, in Step step)
    {
        group.TryGetMember(memberId, out var member);
        var reconciled = Reconciliation.Advance(group, member!, owned);
        if (ReferenceEquals(reconciled, member))
        {
            return reconciled;
        }

        group.WriteMember(reconciled, step);
        _revocations.End(group.Id, memberId, step);
        if (reconciled.State == MemberState.Revoking)
        {
            _revocations.Begin(group.Id, memberId, TimeSpan.FromMilliseconds(reconciled.RebalanceTimeoutMs), step);
        }

        return reconciled;
    }

    public void RenewSession(ConsumerGroup group, ConsumerMember member, in Step step)
    {
        var timeout = member.Classic is { } classic
            ? TimeSpan.FromMilliseconds(classic.SessionTimeoutMs)
            : settings.SessionTimeoutOf(group.Id, step.Cluster);
        _sessions.Begin(group.Id, member.Id, timeout, step);
    }

    /// <summary>Starts the rebalance timeout of a classic member that was asked to join again.</summary>
    public void StartRejoinTimeout(ConsumerGroup group, ConsumerMember member, in Step step)
    {
        if (!_revocations.Has(group.Id, member.Id))
        {
            _revocations.Begin(group.Id, member.Id, TimeSpan.FromMilliseconds(member.RebalanceTimeoutMs), step);
        }
    }

    /// <summary>
    /// Marks a static member as temporarily away. Its partitions are reserved until its session ends.
    /// </summary>
    public void LeaveTemporarily(ConsumerGroup group, ConsumerMember member, in Step step)
    {
        _revocations.End(group.Id, member.Id, step);
        group.WriteMember(
            member with
            {
                Epoch = ConsumerMember.StaticLeaveEpoch,
                PreviousEpoch = member.Epoch,
                State = MemberState.Stable,
                Revoking = PartitionSet.Empty,
                Since = member.Since.WithPartitions(member.Share, member.Epoch)
            },
            step);
    }

    /// <summary>Removes members. The group epoch is raised once for all of them.</summary>
    public void Remove(ConsumerGroup group, IReadOnlyCollection<ConsumerMember> members, in Step step)
    {
        foreach (var member in members)
        {
            CancelMemberTimers(group.Id, member.Id, step);
            group.DeleteMember(member, step);
        }

        if (group.Members.Count == 0)
        {
            group.MarkEmpty(step.WallTimeMs);
        }

        if (members.Count == 0)
        {
            return;
        }

        if (!TryDowngradeToClassic(group, step))
        {
            TargetAssignments.BumpEpochIfChanged(group, isChanged: true, step);
        }
    }

    /// <inheritdoc cref="Migration.TryDowngradeToClassic"/>
    public bool TryDowngradeToClassic(ConsumerGroup group, in Step step)
    {
        var memberIds = group.Members.Select(member => member.Id).ToList();
        if (!migration.TryDowngradeToClassic(group, step))
        {
            return false;
        }

        foreach (var memberId in memberIds)
        {
            CancelMemberTimers(group.Id, memberId, step);
        }

        return true;
    }

    /// <summary>Starts the session and revocation timers after the groups have been loaded from the log.</summary>
    public void Loaded(in Step step)
    {
        foreach (var group in groups.All.OfType<ConsumerGroup>())
        {
            group.MarkEmpty(step.WallTimeMs);
            foreach (var member in group.Members)
            {
                RenewSession(group, member, step);
                if (member.State == MemberState.Revoking)
                {
                    _revocations.Begin(group.Id, member.Id, TimeSpan.FromMilliseconds(member.RebalanceTimeoutMs), step);
                }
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
            && groups.TryGet(timer.Owner, out ConsumerGroup? group)
            && group.TryGetMember(timer.Member, out var member))
        {
            Remove(group, [member], step);
        }

        return true;
    }

    /// <summary>Replaces a static member that has rejoined under a new id. It keeps its assignment.</summary>
    private ConsumerMember ReplaceStaticMember(
        ConsumerGroup group, ConsumerMember former, string memberId, in Step step)
    {
        var target = group.GetTarget(former.Id);
        CancelMemberTimers(group.Id, former.Id, step);
        var member = former with { Id = memberId, Epoch = 0, PreviousEpoch = 0, State = MemberState.Stable };
        ConsumerRecords.DeleteMember(group.Id, former.Id, step.Effects);
        group.SetTarget(former.Id, null);
        group.RemoveMember(former.Id, out _);
        group.SetTarget(memberId, target);
        step.Effects.Append(ConsumerRecords.OfTarget(group.Id, memberId, target));
        group.WriteMember(member, step);
        return member;
    }

    private void CancelMemberTimers(string groupId, string memberId, in Step step)
    {
        _sessions.End(groupId, memberId, step);
        _revocations.End(groupId, memberId, step);
    }
}

using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>The classic protocol: members join, and one of them assigns the partitions.</summary>
internal sealed class ClassicGroups(GroupSettings settings, GroupTable groups, Func<Guid> newGuid) : IGroupKind
{
    private readonly ClassicRebalancer _rebalancer = new(settings);
    private readonly JoinHandler _joinHandler = new(settings, groups, new ClassicRebalancer(settings), newGuid);
    private readonly SyncHandler _syncHandler = new(settings, groups, new ClassicRebalancer(settings));
    private readonly MembershipHandler _membershipHandler = new(groups, new ClassicRebalancer(settings));
    private readonly DescribeHandler _describeHandler = new(groups);

    public IReadOnlyCollection<short> KeyTypes { get; } = [ClassicRecords.KeyType];

    public bool TryHandle(in CoordinatorRequest request, in Step step)
    {
        switch (request.Request)
        {
            case HeartbeatRequest heartbeat:
                _membershipHandler.Handle(request, heartbeat, step);
                return true;
            case JoinGroupRequest join:
                _joinHandler.Handle(request, join, step);
                return true;
            case SyncGroupRequest sync:
                _syncHandler.Handle(request, sync, step);
                return true;
            case LeaveGroupRequest leave:
                _membershipHandler.Handle(request, leave, step);
                return true;
            case DescribeGroupsRequest describe:
                _describeHandler.Handle(request, describe, step);
                return true;
            default:
                return false;
        }
    }

    public bool Replay(short keyType, ReadOnlyMemory<byte> key, byte[]? value)
    {
        if (!GroupMetadataKey.TryRead(key, version: 0, out var groupKey))
        {
            return false;
        }

        if (value is null)
        {
            groups.RemoveKeepingOffsets<ClassicGroup>(groupKey.Group);
            return true;
        }

        if (!RecordPrefix.TryReadValue(value, out GroupMetadataValue? recorded))
        {
            return false;
        }

        var distinctMemberCount = recorded.Members.DistinctBy(member => member.MemberId).Count();
        if (distinctMemberCount != recorded.Members.Count)
        {
            return false;
        }

        groups.Set(ClassicRecords.ToGroup(groupKey.Group, recorded));
        return true;
    }

    public void Loaded(in Step step)
    {
        foreach (var group in groups.All.OfType<ClassicGroup>())
        {
            foreach (var member in group.Members)
            {
                ClassicRebalancer.RenewSession(group, member, step);
            }

            if (group.Members.Count > settings.MaxSize)
            {
                // The size limit was lowered while no coordinator ran. A rebalance lets the members commit before some
                // of them are removed.
                _rebalancer.PrepareRebalance(group, step);
            }
        }
    }

    public bool TryFire(TimerName timer, in Step step)
    {
        if (timer.Kind is not (TimerKinds.Session or TimerKinds.Join or TimerKinds.Sync))
        {
            return false;
        }

        if (groups.TryGet(timer.Owner, out ClassicGroup? group))
        {
            switch (timer.Kind)
            {
                case TimerKinds.Session:
                    _rebalancer.SessionTimerFired(group, timer.Member, step);
                    break;
                case TimerKinds.Join:
                    _rebalancer.JoinTimerFired(group, step);
                    break;
                default:
                    _rebalancer.SyncTimerFired(group, step);
                    break;
            }
        }

        return true;
    }

    public void Unload(in Step step)
    {
        foreach (var group in groups.All.OfType<ClassicGroup>())
        {
            foreach (var member in group.Members)
            {
                step.FailParkedRequests(group, member, member.Id, ErrorCode.NotCoordinator);
            }
        }
    }
}

using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>Heartbeat, versions 0 to 4, and LeaveGroup, versions 0 to 5.</summary>
internal sealed class MembershipHandler(GroupTable groups, ClassicRebalancer rebalancer)
{
    /// <summary>
    /// Before this version, a LeaveGroup names one member, and the error is a top-level field of the response.
    /// </summary>
    private const short FirstVersionWithBatchedLeave = 3;

    public void Handle(in CoordinatorRequest envelope, HeartbeatRequest request, in Step step) =>
        step.Effects.Reply(envelope.ReplyTo, new HeartbeatResponse { ErrorCode = ProcessHeartbeat(request, step) });

    public void Handle(in CoordinatorRequest envelope, LeaveGroupRequest request, in Step step)
    {
        var isBatch = envelope.ApiVersion >= FirstVersionWithBatchedLeave;
        var response = new LeaveGroupResponse();
        if (request.GroupId.Length == 0)
        {
            response.ErrorCode = ErrorCode.InvalidGroupId;
        }
        else if (isBatch)
        {
            RemoveMembers(request, response, step);
        }
        else
        {
            groups.TryGet(request.GroupId, out ClassicGroup? group);
            response.ErrorCode = RemoveMember(group, request.MemberId, instanceId: null, step);
            RebalanceAfterLeave(group, response.ErrorCode == ErrorCode.None, step);
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private ErrorCode ProcessHeartbeat(HeartbeatRequest request, in Step step)
    {
        if (request.GroupId.Length == 0)
        {
            return ErrorCode.InvalidGroupId;
        }

        if (!groups.TryGet(request.GroupId, out ClassicGroup? group))
        {
            return ErrorCode.UnknownMemberId;
        }

        var error = group.Validate(request.MemberId, request.GroupInstanceId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (request.GenerationId != group.Generation)
        {
            return ErrorCode.IllegalGeneration;
        }

        if (group.TryGetMember(request.MemberId, out var member))
        {
            ClassicRebalancer.RenewSession(group, member, step);
        }

        return group.State == GroupState.PreparingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private void RemoveMembers(LeaveGroupRequest request, LeaveGroupResponse response, in Step step)
    {
        groups.TryGet(request.GroupId, out ClassicGroup? group);
        var hasAnyMemberLeft = false;
        foreach (var leaving in request.Members)
        {
            var error = RemoveMember(group, leaving.MemberId, leaving.GroupInstanceId, step);
            hasAnyMemberLeft |= error == ErrorCode.None;
            response.Members.Add(new LeaveGroupResponse.MemberResponse
            {
                MemberId = leaving.MemberId,
                GroupInstanceId = leaving.GroupInstanceId,
                ErrorCode = error,
            });
        }

        RebalanceAfterLeave(group, hasAnyMemberLeft, step);
    }

    private ErrorCode RemoveMember(ClassicGroup? group, string memberId, string? instanceId, in Step step)
    {
        if (group is null)
        {
            return ErrorCode.UnknownMemberId;
        }

        ClassicMember? member;
        if (memberId.Length == 0)
        {
            // An administrator removes a static member, whose member id only the member itself knows.
            if (instanceId is null || !group.TryGetStaticMember(instanceId, out member))
            {
                return ErrorCode.UnknownMemberId;
            }

            rebalancer.RemoveMember(group, member, step);
            return ErrorCode.None;
        }

        if (group.PendingJoins.ContainsKey(memberId))
        {
            group.Remove(memberId);
            step.Effects.CancelTimer(TimerKinds.SessionOf(group.Id, memberId));
            return ErrorCode.None;
        }

        var error = group.Validate(memberId, instanceId);
        if (error == ErrorCode.None && group.TryGetMember(memberId, out member))
        {
            rebalancer.RemoveMember(group, member, step);
        }

        return error;
    }

    /// <summary>Starts one rebalance, however many members have left.</summary>
    private void RebalanceAfterLeave(ClassicGroup? group, bool hasAnyMemberLeft, in Step step)
    {
        if (group is null || !hasAnyMemberLeft)
        {
            return;
        }

        if (group.State is GroupState.Stable or GroupState.CompletingRebalance)
        {
            rebalancer.PrepareRebalance(group, step);
        }
        else
        {
            rebalancer.CompleteIfAllJoined(group, step);
        }
    }
}

using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>SyncGroup, versions 0 to 5: the leader sends the assignment, and each member receives its part.</summary>
internal sealed class SyncHandler(GroupSettings settings, GroupTable groups, ClassicRebalancer rebalancer)
{
    /// <summary>From this version on the protocol's type and name must be given (KIP-559).</summary>
    private const short FirstVersionWithMandatoryProtocol = 5;

    public void Handle(in CoordinatorRequest envelope, SyncGroupRequest request, in Step step)
    {
        var waiting = new ParkedRequest(envelope.ReplyTo, envelope.ApiVersion);
        var lacksProtocol = request.ProtocolType is null || request.ProtocolName is null;
        if (envelope.ApiVersion >= FirstVersionWithMandatoryProtocol && lacksProtocol)
        {
            step.FailSync(waiting, ErrorCode.InconsistentGroupProtocol);
            return;
        }

        if (request.GroupId.Length == 0)
        {
            step.FailSync(waiting, ErrorCode.InvalidGroupId);
            return;
        }

        if (!groups.TryGet(request.GroupId, out ClassicGroup? group))
        {
            step.FailSync(waiting, ErrorCode.UnknownMemberId);
            return;
        }

        if (!group.TryGetMember(request.MemberId, out var member))
        {
            // Report a fenced instance id differently from an unknown one, even if the member is gone.
            step.FailSync(waiting, group.Validate(request.MemberId, request.GroupInstanceId));
            return;
        }

        var error = ValidateRequest(group, request);
        if (error != ErrorCode.None)
        {
            step.FailSync(waiting, error);
            return;
        }

        SyncMember(group, member, request, waiting, step);
    }

    private static ErrorCode ValidateRequest(ClassicGroup group, SyncGroupRequest request)
    {
        var error = group.Validate(request.MemberId, request.GroupInstanceId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (request.GenerationId != group.Generation)
        {
            return ErrorCode.IllegalGeneration;
        }

        if (IsMismatch(request.ProtocolType, group.ProtocolType)
            || IsMismatch(request.ProtocolName, group.ProtocolName))
        {
            return ErrorCode.InconsistentGroupProtocol;
        }

        return group.State == GroupState.PreparingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private static bool IsMismatch(string? requestValue, string? groupValue) =>
        requestValue is not null && groupValue is not null && requestValue != groupValue;

    private void SyncMember(
        ClassicGroup group, ClassicMember member, SyncGroupRequest request, ParkedRequest waiting, in Step step)
    {
        group.PendingSyncs.Remove(member.Id);
        if (group.PendingSyncs.Count == 0)
        {
            ClassicRebalancer.CancelSyncTimer(group, step);
        }

        ClassicRebalancer.RenewSession(group, member, step);
        if (group.State == GroupState.Stable)
        {
            step.ReplyToSync(waiting, group, member);
            return;
        }

        if (member.AwaitingSync is { } earlier)
        {
            step.FailSync(earlier, ErrorCode.RebalanceInProgress);
        }

        member.AwaitingSync = waiting;
        if (group.IsLeader(member))
        {
            ApplyLeaderAssignment(group, request, step);
        }
    }

    /// <summary>
    /// Completes the generation with the leader's assignment. The members get their responses when the group's record
    /// is committed.
    /// </summary>
    private void ApplyLeaderAssignment(ClassicGroup group, SyncGroupRequest request, in Step step)
    {
        foreach (var member in group.Members)
        {
            member.Assignment = ReadOnlyMemory<byte>.Empty;
        }

        foreach (var assignment in request.Assignments)
        {
            if (group.TryGetMember(assignment.MemberId, out var member))
            {
                member.Assignment = assignment.Assignment.ToArray();
            }
        }

        if (ClassicRecords.GetMaxRecordBytes(group) > settings.MaxBatchBytes)
        {
            ClassicRebalancer.FailWaitingSyncs(group, ErrorCode.UnknownServerError, step);
            rebalancer.PrepareRebalance(group, step);
            return;
        }

        group.TransitionTo(GroupState.Stable, step.WallTimeMs);
        step.Effects.Append(ClassicRecords.OfGroup(group));
        foreach (var member in group.Members)
        {
            if (member.AwaitingSync is { } waiting)
            {
                step.ReplyToSync(waiting, group, member);
                member.AwaitingSync = null;
                ClassicRebalancer.RenewSession(group, member, step);
            }
        }
    }
}

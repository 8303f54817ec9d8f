using Milena.Coordinators.Groups.Classic;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Handles JoinGroup, SyncGroup, Heartbeat and LeaveGroup for classic-protocol members of a consumer group (KIP-848).
/// </summary>
/// <remarks>
/// Such a member learns from its heartbeat that it must join again, revokes partitions by omitting them from its
/// JoinGroup, and gets its assignment with SyncGroup. It is never the leader, because the coordinator assigns.
/// </remarks>
internal sealed class ClassicMembers(
    GroupSettings settings, GroupTable groups, Membership membership, TargetAssignments targets, Func<Guid> newGuid)
{
    private const short FirstVersionWithBatchedLeave = 3;

    /// <returns>False if the request is not for a group of the consumer protocol.</returns>
    public bool TryHandle(in CoordinatorRequest envelope, in Step step)
    {
        switch (envelope.Request)
        {
            case JoinGroupRequest join when groups.TryGet(join.GroupId, out ConsumerGroup? group):
                if (group.Members.Count == 0)
                {
                    // The empty group becomes a classic group, which keeps the offsets.
                    group.Remove(step);
                    groups.RemoveKeepingOffsets<ConsumerGroup>(group.Id);
                    return false;
                }

                step.Effects.Reply(envelope.ReplyTo, HandleJoin(envelope, join, group, step));
                return true;
            case SyncGroupRequest sync when groups.TryGet(sync.GroupId, out ConsumerGroup? group):
                step.Effects.Reply(envelope.ReplyTo, HandleSync(sync, group, step));
                return true;
            case HeartbeatRequest heartbeat when groups.TryGet(heartbeat.GroupId, out ConsumerGroup? group):
                step.Effects.Reply(
                    envelope.ReplyTo, new HeartbeatResponse { ErrorCode = HandleHeartbeat(heartbeat, group, step) });
                return true;
            case LeaveGroupRequest leave when groups.TryGet(leave.GroupId, out ConsumerGroup? group):
                step.Effects.Reply(envelope.ReplyTo, HandleLeave(leave, envelope.ApiVersion, group, step));
                return true;
            default:
                return false;
        }
    }

    private JoinGroupResponse HandleJoin(
        in CoordinatorRequest envelope, JoinGroupRequest request, ConsumerGroup group, in Step step)
    {
        JoinGroupResponse CreateErrorResponse(ErrorCode error, string memberId) =>
            new()
            {
                ErrorCode = error,
                MemberId = memberId,
                ProtocolName = request.Protocols.FirstOrDefault()?.Name ?? "",
            };

        var timeout = TimeSpan.FromMilliseconds(request.SessionTimeoutMs);
        if (timeout < settings.MinSessionTimeout || timeout > settings.MaxSessionTimeout)
        {
            return CreateErrorResponse(ErrorCode.InvalidSessionTimeout, request.MemberId);
        }

        var protocols = JoinHandler.CopyProtocols(request);
        if (request.ProtocolType != ConsumerGroup.TypeName || !HasCommonProtocol(group, request.MemberId, protocols)
            || !EmbeddedProtocol.TryReadSubscription(protocols[0].Metadata, out var subscription))
        {
            return CreateErrorResponse(ErrorCode.InconsistentGroupProtocol, request.MemberId);
        }

        if (Names.IsTooLong(envelope.ClientId) || Names.IsTooLong(request.GroupInstanceId)
            || protocols.Exists(protocol => Names.IsTooLong(protocol.Name)))
        {
            return CreateErrorResponse(ErrorCode.InvalidRequest, request.MemberId);
        }

        var memberId = request.MemberId.Length > 0 ? request.MemberId : $"{envelope.ClientId}-{newGuid()}";
        if (request.MemberId.Length == 0
            && request.GroupInstanceId is null
            && envelope.ApiVersion >= GroupResponses.FirstVersionRequiringMemberId)
        {
            return CreateErrorResponse(ErrorCode.MemberIdRequired, memberId);
        }

        var admissionError = membership.Admit(
            group, memberId, request.GroupInstanceId, speaksClassic: true, step, out var former);
        if (admissionError is { } rejection)
        {
            var reportedId = rejection.Error == ErrorCode.GroupMaxSizeReached ? "" : memberId;
            return CreateErrorResponse(rejection.Error, reportedId);
        }

        var joiningMember = former with
        {
            ClientId = envelope.ClientId,
            ClientHost = envelope.ClientHost,
            Rack = subscription.RackId,
            RebalanceTimeoutMs = request.RebalanceTimeoutMs < 0 ? request.SessionTimeoutMs : request.RebalanceTimeoutMs,
            Assignor = null,
            Topics = [.. subscription.Topics.Distinct().Order(StringComparer.Ordinal)],
            Pattern = null,
            Classic = new ClassicMetadata(request.SessionTimeoutMs, protocols),
        };
        targets.Subscribe(group, joiningMember, _ => true, step);
        var assignmentError = targets.Assign(group, step);
        if (assignmentError is { } failure)
        {
            return CreateErrorResponse(failure.Error, memberId);
        }

        var owned = EmbeddedProtocol.ResolveTopicIds(
            subscription.OwnedPartitions, topic => topic.Topic, topic => topic.Partitions, step.Cluster);
        var member = membership.ReconcileMember(group, memberId, owned, step);
        membership.RenewSession(group, member, step);
        membership.TryDowngradeToClassic(group, step);
        return new JoinGroupResponse
        {
            GenerationId = member.Epoch,
            ProtocolType = ConsumerGroup.TypeName,
            ProtocolName = protocols[0].Name,
            Leader = "",
            MemberId = memberId
        };
    }

    private SyncGroupResponse HandleSync(SyncGroupRequest request, ConsumerGroup group, in Step step)
    {
        var error = FindClassicMember(
            group, request.MemberId, request.GroupInstanceId, request.GenerationId, out var member);
        if (error != ErrorCode.None)
        {
            return new SyncGroupResponse { ErrorCode = error };
        }

        var protocol = member.Classic!.Protocols[0];
        var hasWrongType = request.ProtocolType is not null && request.ProtocolType != ConsumerGroup.TypeName;
        var hasWrongName = request.ProtocolName is not null && request.ProtocolName != protocol.Name;
        if (hasWrongType || hasWrongName)
        {
            return new SyncGroupResponse { ErrorCode = ErrorCode.InconsistentGroupProtocol };
        }

        membership.RenewSession(group, member, step);
        return new SyncGroupResponse
        {
            ProtocolType = ConsumerGroup.TypeName,
            ProtocolName = protocol.Name,
            Assignment = EmbeddedProtocol.WriteAssignment(member.Share, protocol.Metadata, step.Cluster),
        };
    }

    private ErrorCode HandleHeartbeat(HeartbeatRequest request, ConsumerGroup group, in Step step)
    {
        var error = FindClassicMember(
            group, request.MemberId, request.GroupInstanceId, request.GenerationId, out var member);
        if (error != ErrorCode.None)
        {
            return error;
        }

        membership.RenewSession(group, member, step);
        if (!MustRejoin(group, member))
        {
            return ErrorCode.None;
        }

        membership.StartRejoinTimeout(group, member, step);
        return ErrorCode.RebalanceInProgress;
    }

    /// <summary>Whether the member has partitions to revoke or to receive, or the group has a newer epoch.</summary>
    private static bool MustRejoin(ConsumerGroup group, ConsumerMember member)
    {
        if (member.Epoch < group.Epoch)
        {
            return true;
        }

        if (member.State == MemberState.Waiting)
        {
            var missingPartitions = group.GetTarget(member.Id).Except(member.Share);
            return missingPartitions.Any(partition => group.IsFree(partition, member.Id));
        }

        return member.State != MemberState.Stable;
    }

    private LeaveGroupResponse HandleLeave(LeaveGroupRequest request, short version, ConsumerGroup group, in Step step)
    {
        var response = new LeaveGroupResponse();
        var leavingMembers = new HashSet<ConsumerMember>(ReferenceEqualityComparer.Instance);
        var identities = version >= FirstVersionWithBatchedLeave
            ? request.Members
            : [new() { MemberId = request.MemberId }];
        foreach (var identity in identities)
        {
            var error = FindLeavingMember(group, identity.MemberId, identity.GroupInstanceId, out var member);
            if (error == ErrorCode.None && !leavingMembers.Add(member!))
            {
                error = ErrorCode.UnknownMemberId;
            }

            response.Members.Add(
                new LeaveGroupResponse.MemberResponse
                {
                    MemberId = identity.MemberId,
                    GroupInstanceId = identity.GroupInstanceId,
                    ErrorCode = error,
                });
        }

        membership.Remove(group, leavingMembers, step);
        if (version < FirstVersionWithBatchedLeave)
        {
            response.ErrorCode = response.Members[0].ErrorCode;
            response.Members = [];
        }

        return response;
    }

    private static ErrorCode FindLeavingMember(
        ConsumerGroup group, string memberId, string? instanceId, out ConsumerMember? member)
    {
        // An administrator removes a static member by its instance id alone.
        if (instanceId is not null && memberId.Length == 0)
        {
            return group.TryGetStaticMember(instanceId, out member) ? ErrorCode.None : ErrorCode.UnknownMemberId;
        }

        return FindClassicMember(group, memberId, instanceId, generation: null, out member);
    }

    /// <param name="generation">The generation that the member must have; null accepts any.</param>
    /// <param name="member">Set where there is no error.</param>
    private static ErrorCode FindClassicMember(
        ConsumerGroup group, string memberId, string? instanceId, int? generation, out ConsumerMember member)
    {
        var isFound = instanceId is null
            ? group.TryGetMember(memberId, out member!)
            : group.TryGetStaticMember(instanceId, out member!);
        if (!isFound)
        {
            return ErrorCode.UnknownMemberId;
        }

        if (member.Id != memberId)
        {
            return ErrorCode.FencedInstanceId;
        }

        if (member.Classic is null)
        {
            return ErrorCode.UnknownMemberId;
        }

        if (generation is not null && generation != member.Epoch)
        {
            return ErrorCode.IllegalGeneration;
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// Whether the classic members have an assignor in common. They need one at all times, in case the group is
    /// downgraded to the classic protocol.
    /// </summary>
    private static bool HasCommonProtocol(ConsumerGroup group, string memberId, List<GroupProtocol> protocols)
    {
        var common = protocols.Select(protocol => protocol.Name).ToHashSet();
        foreach (var member in group.Members.Where(member => member.Classic is not null && member.Id != memberId))
        {
            common.IntersectWith(member.Classic!.Protocols.Select(protocol => protocol.Name));
        }

        return common.Count > 0;
    }
}

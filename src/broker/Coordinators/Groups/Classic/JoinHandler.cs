using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>
/// JoinGroup, versions 0 to 9: decides which clients become members, and when a join starts a rebalance.
/// </summary>
/// <remarks>
/// A rebalance starts when a new member joins, when a member rejoins with changed metadata, or when the leader of a
/// stable group rejoins. A static member that restarts in a stable group starts none, unless the group's protocol
/// changes.
/// </remarks>
internal sealed class JoinHandler(
    GroupSettings settings, GroupTable groups, ClassicRebalancer rebalancer, Func<Guid> newGuid)
{
    /// <summary>
    /// The most unused member ids that one group may have issued. Without a limit, a client could fill the memory.
    /// </summary>
    public const int MaxPendingJoins = 10_000;

    private readonly record struct Join(
        JoinGroupRequest Request,
        List<GroupProtocol> Protocols,
        string ClientId,
        string ClientHost,
        ParkedRequest ParkedRequest)
    {
        public TimeSpan SessionTimeout => TimeSpan.FromMilliseconds(Request.SessionTimeoutMs);

        /// <summary>
        /// Falls back to the session timeout: version 0 has no rebalance timeout, and neither have members loaded from
        /// old records.
        /// </summary>
        public int RebalanceTimeoutMs =>
            Request.RebalanceTimeoutMs < 0 ? Request.SessionTimeoutMs : Request.RebalanceTimeoutMs;
    }

    public void Handle(in CoordinatorRequest envelope, JoinGroupRequest request, in Step step)
    {
        var join = new Join(
            request,
            CopyProtocols(request),
            envelope.ClientId,
            envelope.ClientHost,
            new ParkedRequest(envelope.ReplyTo, envelope.ApiVersion));
        var error = ValidateRequest(join);
        if (error != ErrorCode.None)
        {
            step.FailJoin(join.ParkedRequest, request.MemberId, error);
        }
        else if (groups.TryGet(request.GroupId, out ClassicGroup? group))
        {
            JoinGroup(group, join, step);
        }
        else if (groups.TryGet(request.GroupId, out _))
        {
            // This type of group accepts no classic members. Avoid UNKNOWN_MEMBER_ID, which clients would retry
            // forever.
            step.FailJoin(join.ParkedRequest, memberId: "", ErrorCode.InconsistentGroupProtocol);
        }
        else if (request.MemberId.Length > 0)
        {
            step.FailJoin(join.ParkedRequest, request.MemberId, ErrorCode.UnknownMemberId);
        }
        else
        {
            JoinNewGroup(join, step);
        }
    }

    private ErrorCode ValidateRequest(in Join join)
    {
        if (join.Request.GroupId.Length == 0 || Names.IsTooLong(join.Request.GroupId))
        {
            return ErrorCode.InvalidGroupId;
        }

        if (join.SessionTimeout < settings.MinSessionTimeout || join.SessionTimeout > settings.MaxSessionTimeout)
        {
            return ErrorCode.InvalidSessionTimeout;
        }

        var hasOverlongName = Names.IsTooLong(join.Request.GroupInstanceId)
            || Names.IsTooLong(join.Request.ProtocolType)
            || Names.IsTooLong(join.ClientId)
            || Names.IsTooLong(join.ClientHost)
            || join.Protocols.Exists(protocol => Names.IsTooLong(protocol.Name));
        return hasOverlongName ? ErrorCode.InvalidRequest : ErrorCode.None;
    }

    private void JoinNewGroup(in Join join, in Step step)
    {
        var group = new ClassicGroup(join.Request.GroupId) { StateTimestampMs = step.WallTimeMs };
        JoinGroup(group, join, step);
        if (group.Members.Count > 0 || group.PendingJoins.Count > 0)
        {
            groups.Set(group);
            step.Effects.Append(ClassicRecords.OfNewGroup(group.Id, step.WallTimeMs));
        }
    }

    private void JoinGroup(ClassicGroup group, in Join join, in Step step)
    {
        var memberId = join.Request.MemberId;
        if (!HasCapacityFor(group, memberId))
        {
            EvictMember(group, memberId, step);
            step.FailJoin(join.ParkedRequest, memberId: "", ErrorCode.GroupMaxSizeReached);
        }
        else if (!group.Supports(join.Request.ProtocolType, join.Protocols))
        {
            step.FailJoin(join.ParkedRequest, memberId, ErrorCode.InconsistentGroupProtocol);
        }
        else if (memberId.Length > 0)
        {
            JoinWithMemberId(group, join, step);
        }
        else if (join.Request.GroupInstanceId is { } instanceId)
        {
            JoinStaticMember(group, join, instanceId, step);
        }
        else if (join.ParkedRequest.ApiVersion >= GroupResponses.FirstVersionRequiringMemberId)
        {
            AssignMemberId(group, join, step);
        }
        else
        {
            AddMember(group, join, $"{join.ClientId}-{newGuid()}", step);
        }
    }

    /// <remarks>
    /// During a rebalance only the members that have rejoined count. This shrinks a group whose limit was lowered: the
    /// last members to join are left out.
    /// </remarks>
    private bool HasCapacityFor(ClassicGroup group, string memberId)
    {
        var canIssueMemberId = group.PendingJoins.Count < MaxPendingJoins;
        if (group.State == GroupState.Empty)
        {
            return canIssueMemberId || group.PendingJoins.ContainsKey(memberId);
        }

        var hasOrCanGetMemberId = memberId.Length > 0 || canIssueMemberId;
        if (group.State == GroupState.PreparingRebalance)
        {
            var hasRejoined = group.TryGetMember(memberId, out var member) && member.AwaitingJoin is not null;
            var canJoinRebalance = group.MembersAwaitingJoin < settings.MaxSize && hasOrCanGetMemberId;
            return hasRejoined || canJoinRebalance;
        }

        var canBeAdded = group.Members.Count < settings.MaxSize && hasOrCanGetMemberId;
        return group.HasMember(memberId) || canBeAdded;
    }

    private void EvictMember(ClassicGroup group, string memberId, in Step step)
    {
        if (group.TryGetMember(memberId, out var member))
        {
            rebalancer.RemoveMember(group, member, step);
            rebalancer.CompleteIfAllJoined(group, step);
        }
        else if (group.PendingJoins.ContainsKey(memberId))
        {
            group.Remove(memberId);
            step.Effects.CancelTimer(TimerKinds.SessionOf(group.Id, memberId));
            rebalancer.CompleteIfAllJoined(group, step);
        }
    }

    private void AssignMemberId(ClassicGroup group, in Join join, in Step step)
    {
        var memberId = $"{join.ClientId}-{newGuid()}";
        ClassicRebalancer.AddPendingJoin(group, memberId, join.SessionTimeout, step);
        step.FailJoin(join.ParkedRequest, memberId, ErrorCode.MemberIdRequired);
    }

    private void AddMember(ClassicGroup group, in Join join, string memberId, in Step step)
    {
        var member = new ClassicMember(memberId, join.Request.GroupInstanceId, join.ClientId, join.ClientHost)
        {
            RebalanceTimeoutMs = join.RebalanceTimeoutMs,
            SessionTimeoutMs = join.Request.SessionTimeoutMs,
            Protocols = join.Protocols,
            IsNew = true,
        };
        if (group.Members.Count == 0)
        {
            group.ProtocolType = join.Request.ProtocolType;
        }

        if (group.InitialDelay is { } initial)
        {
            group.InitialDelay = initial with { MemberAdded = true };
        }

        group.Add(member);
        group.SetAwaitingJoin(member, join.ParkedRequest);
        ClassicRebalancer.RenewNewMemberSession(group, member, step);
        rebalancer.PrepareOrComplete(group, step);
    }

    private void JoinWithMemberId(ClassicGroup group, in Join join, in Step step)
    {
        var memberId = join.Request.MemberId;
        var instanceId = join.Request.GroupInstanceId;
        // Also accept a member id that the previous coordinator issued before the group's first generation. That is
        // safe, because no partitions are assigned yet, and it avoids librdkafka's three-second wait after
        // UNKNOWN_MEMBER_ID.
        var isIdOfFormerCoordinator = group.WasForming && !group.HasMember(memberId);
        var isUnusedId = group.PendingJoins.ContainsKey(memberId) || isIdOfFormerCoordinator;
        if (instanceId is null && isUnusedId)
        {
            AddMember(group, join, memberId, step);
            return;
        }

        var error = group.Validate(memberId, instanceId);
        if (error != ErrorCode.None)
        {
            step.FailJoin(join.ParkedRequest, memberId, error);
        }
        else if (group.TryGetMember(memberId, out var member))
        {
            RejoinMember(group, member, join, step);
        }
    }

    /// <summary>
    /// A member that repeats its request after a lost response gets the current generation. A rebalance starts if the
    /// leader of a stable group rejoins, because it wants to assign again, or if the member's metadata has changed.
    /// </summary>
    private void RejoinMember(ClassicGroup group, ClassicMember member, in Join join, in Step step)
    {
        var isRepeated = member.HasSameProtocols(join.Protocols) && group.State switch
        {
            GroupState.CompletingRebalance => true,
            GroupState.Stable => !group.IsLeader(member),
            _ => false,
        };
        if (isRepeated)
        {
            ClassicRebalancer.RenewSession(group, member, step);
            step.ReplyToJoin(join.ParkedRequest, group, member);
            return;
        }

        UpdateMemberAndParkJoin(group, member, join, step);
        rebalancer.PrepareOrComplete(group, step);
    }

    private static void UpdateMemberAndParkJoin(ClassicGroup group, ClassicMember member, in Join join, in Step step)
    {
        group.SetProtocols(member, join.Protocols);
        member.RebalanceTimeoutMs = join.RebalanceTimeoutMs;
        member.SessionTimeoutMs = join.Request.SessionTimeoutMs;
        if (member.AwaitingJoin is { } earlier)
        {
            // The client has abandoned the earlier request, but the handler of that request still waits for a response.
            step.FailJoin(earlier, member.Id, ErrorCode.RebalanceInProgress);
        }

        group.SetAwaitingJoin(member, join.ParkedRequest);
        if (member.IsNew)
        {
            // The member repeats its first request, and still cannot send heartbeats while it waits.
            ClassicRebalancer.RenewNewMemberSession(group, member, step);
        }
        else
        {
            ClassicRebalancer.RenewSession(group, member, step);
        }
    }

    private void JoinStaticMember(ClassicGroup group, in Join join, string instanceId, in Step step)
    {
        var memberId = $"{instanceId}-{newGuid()}";
        if (!group.TryGetStaticMember(instanceId, out var former))
        {
            AddMember(group, join, memberId, step);
            return;
        }

        var formerLeader = group.LeaderId;
        FenceStaticMember(group, former, step);
        var member = group.Replace(former, memberId);
        UpdateMemberAndParkJoin(group, member, join, step);
        var isStableWithSameProtocol = group.State == GroupState.Stable && group.SelectProtocol() == group.ProtocolName;
        if (isStableWithSameProtocol && ClassicRecords.GetMaxRecordBytes(group) <= settings.MaxBatchBytes)
        {
            // The assignment of a static member belongs to its instance id, so its restart needs no rebalance
            // (KIP-345).
            group.SetAwaitingJoin(member, null);
            group.ReadSubscriptions();
            step.Effects.Append(ClassicRecords.OfGroup(group));
            step.ReplyToStaticRejoin(join.ParkedRequest, group, member, formerLeader);
        }
        else if (group.State == GroupState.CompletingRebalance)
        {
            // Start another rebalance: the leader may be assigning partitions to the former member id.
            rebalancer.PrepareRebalance(group, step);
        }
        else
        {
            rebalancer.PrepareOrComplete(group, step);
        }
    }

    /// <summary>Fences the earlier of two processes that use the same instance id.</summary>
    private static void FenceStaticMember(ClassicGroup group, ClassicMember former, in Step step)
    {
        step.Effects.CancelTimer(TimerKinds.SessionOf(group.Id, former.Id));
        step.FailParkedRequests(group, former, former.Id, ErrorCode.FencedInstanceId);
    }

    /// <summary>
    /// Copies the protocols, because the request's buffer belongs to the connection. Duplicate names are skipped.
    /// </summary>
    public static List<GroupProtocol> CopyProtocols(JoinGroupRequest request) =>
        [.. request.Protocols.DistinctBy(protocol => protocol.Name)
            .Select(protocol => new GroupProtocol(protocol.Name, protocol.Metadata.ToArray()))];
}

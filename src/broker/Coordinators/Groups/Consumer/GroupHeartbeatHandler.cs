using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// ConsumerGroupHeartbeat, versions 0 and 1: members use it to join, subscribe, report and receive partitions, and
/// leave.
/// </summary>
internal sealed class GroupHeartbeatHandler(
    ConsumerGroupSettings settings,
    GroupTable groups,
    Migration migration,
    Membership membership,
    TargetAssignments targets,
    Func<Guid> newGuid)
{
    private const int UnchangedTimeoutMs = -1;

    public void Handle(in CoordinatorRequest envelope, ConsumerGroupHeartbeatRequest request, in Step step)
    {
        var response = new ConsumerGroupHeartbeatResponse();
        var error = ValidateRequest(envelope, request);
        if (error is null)
        {
            var isLeaving = request.MemberEpoch < 0;
            error = isLeaving
                ? HandleLeave(request, response, step)
                : HandleHeartbeat(envelope, request, response, step);
        }

        if (error is { } rejected)
        {
            response = new ConsumerGroupHeartbeatResponse
            {
                ErrorCode = rejected.Error,
                ErrorMessage = ErrorText.Clip(rejected.Message),
            };
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private GroupError? ValidateRequest(in CoordinatorRequest envelope, ConsumerGroupHeartbeatRequest request)
    {
        if (!settings.IsServed)
        {
            return new GroupError(
                ErrorCode.UnsupportedVersion,
                "group.coordinator.rebalance.protocols of the broker does not name consumer.");
        }

        if (HeartbeatChecks.Check(request, envelope.ApiVersion, envelope.ClientId, settings) is { } error)
        {
            return error;
        }

        return request.SubscribedTopicRegex is { Length: > 0 } pattern ? TopicPatterns.Check(pattern) : null;
    }

    private static bool IsFullHeartbeat(ConsumerGroupHeartbeatRequest request)
    {
        if (request.MemberEpoch == HeartbeatChecks.JoinEpoch)
        {
            return true;
        }

        var hasTimeout = request.RebalanceTimeoutMs != UnchangedTimeoutMs;
        var hasSubscription = request.SubscribedTopicNames is not null || request.SubscribedTopicRegex is not null;
        return hasTimeout && hasSubscription && request.TopicPartitions is not null;
    }

    private GroupError? HandleLeave(
        ConsumerGroupHeartbeatRequest request, ConsumerGroupHeartbeatResponse response, in Step step)
    {
        if (!groups.TryGet(request.GroupId, out ConsumerGroup? group))
        {
            return CreateGroupNotFoundError(request.GroupId);
        }

        if (FindMember(group, request, out var member) is { } error)
        {
            return error;
        }

        response.MemberId = member.Id;
        response.MemberEpoch = request.MemberEpoch;
        if (request.MemberEpoch == ConsumerMember.StaticLeaveEpoch)
        {
            membership.LeaveTemporarily(group, member, step);
        }
        else
        {
            membership.Remove(group, [member], step);
        }

        return null;
    }

    private GroupError? HandleHeartbeat(
        in CoordinatorRequest envelope,
        ConsumerGroupHeartbeatRequest request,
        ConsumerGroupHeartbeatResponse response,
        in Step step)
    {
        var isJoining = request.MemberEpoch == HeartbeatChecks.JoinEpoch;
        if (!groups.TryGet(request.GroupId, out ConsumerGroup? group))
        {
            if (!isJoining)
            {
                return CreateGroupNotFoundError(request.GroupId);
            }

            var rejection = migration.CreateOrUpgradeGroup(request.GroupId, step, out group);
            if (rejection is not null)
            {
                return rejection;
            }

            // An upgraded classic group already has members, which need sessions in the new group.
            foreach (var classic in group.Members)
            {
                membership.RenewSession(group, classic, step);
            }
        }

        PartitionSet? owned = null;
        if (request.TopicPartitions is not null)
        {
            owned = PartitionSet.Of(request.TopicPartitions, topic => topic.TopicId, topic => topic.Partitions);
        }

        var memberError = AdmitOrFindMember(group, request, owned, step, out var former);
        if (memberError is not null)
        {
            return memberError;
        }

        var member = ApplyRequest(former, envelope, request);
        targets.Subscribe(group, member, envelope.MaySeeTopic ?? (_ => true), step);
        var assignmentError = targets.Assign(group, step, isResubscribed: !isJoining && !member.HasSameTopics(former));
        if (assignmentError is not null)
        {
            return assignmentError;
        }

        if (group.MayAdvance(member, request.MemberEpoch, owned is not null, step.Now))
        {
            member = membership.ReconcileMember(group, member.Id, owned, step);
        }

        // If the member gains partitions within the same epoch, the epoch of its next heartbeat cannot show whether
        // it received this response. Track the assignment as unconfirmed, so that it is sent again.
        if (member.Epoch == former.Epoch && !member.Share.IsSubsetOf(former.Share))
        {
            group.Unconfirmed.Add(member.Id, step.Now);
        }

        membership.RenewSession(group, member, step);
        response.MemberId = member.Id;
        response.MemberEpoch = member.Epoch;
        response.HeartbeatIntervalMs = (int)GetHeartbeatInterval(envelope, group, member, step).TotalMilliseconds;
        var reportsOtherPartitions = owned is not null && !owned.Equals(member.Share);
        var mayHaveMissedResponse = request.MemberEpoch != former.Epoch
            || member.State == MemberState.Revoking
            || group.Unconfirmed.Contains(member.Id)
            || reportsOtherPartitions;
        if (IsFullHeartbeat(request) || !member.Share.Equals(former.Share) || mayHaveMissedResponse)
        {
            response.Assignment = ToAssignment(member.Share);
        }

        return null;
    }

    private GroupError? AdmitOrFindMember(
        ConsumerGroup group,
        ConsumerGroupHeartbeatRequest request,
        PartitionSet? owned,
        in Step step,
        out ConsumerMember member)
    {
        if (request.MemberEpoch == HeartbeatChecks.JoinEpoch)
        {
            var memberId = request.MemberId.Length > 0 ? request.MemberId : newGuid().ToString();
            return membership.Admit(group, memberId, request.InstanceId, speaksClassic: false, step, out member);
        }

        if (FindMember(group, request, out member) is { } error)
        {
            return error;
        }

        var claimsUnassignedPartitions = owned is not null && !owned.IsSubsetOf(member.Held);
        return group.CheckEpoch(member, request.MemberEpoch, claimsUnassignedPartitions);
    }

    /// <summary>Updates a member's metadata. A field that the heartbeat omits keeps its value.</summary>
    private static ConsumerMember ApplyRequest(
        ConsumerMember former, in CoordinatorRequest envelope, ConsumerGroupHeartbeatRequest request)
    {
        var topics = former.Topics;
        if (request.SubscribedTopicNames is { } names)
        {
            topics = [.. names.Distinct().Order(StringComparer.Ordinal)];
        }

        var pattern = request.SubscribedTopicRegex switch
        {
            null => former.Pattern,
            "" => null,
            _ => request.SubscribedTopicRegex,
        };
        var keepsTimeout = request.RebalanceTimeoutMs == UnchangedTimeoutMs;
        return former with
        {
            ClientId = envelope.ClientId,
            ClientHost = envelope.ClientHost,
            Rack = request.RackId ?? former.Rack,
            RebalanceTimeoutMs = keepsTimeout ? former.RebalanceTimeoutMs : request.RebalanceTimeoutMs,
            Assignor = request.ServerAssignor ?? former.Assignor,
            Topics = topics,
            Pattern = pattern,
            Classic = null,
        };
    }

    private static ConsumerGroupHeartbeatResponse.AssignmentStruct ToAssignment(PartitionSet partitions)
    {
        var topics = partitions.ByTopic.Select(topic => new ConsumerGroupHeartbeatResponse.TopicPartitionsStruct
        {
            TopicId = topic.Topic,
            Partitions = topic.Partitions
        });
        return new ConsumerGroupHeartbeatResponse.AssignmentStruct { TopicPartitions = [.. topics] };
    }

    private static GroupError CreateGroupNotFoundError(string groupId) =>
        new(ErrorCode.GroupIdNotFound, $"Consumer group {groupId} not found.");

    /// <param name="member">The member that sent the request. Valid only if no error is returned.</param>
    private static GroupError? FindMember(
        ConsumerGroup group, ConsumerGroupHeartbeatRequest request, out ConsumerMember member)
    {
        member = null!;
        if (request.InstanceId is not { } instanceId)
        {
            if (group.TryGetMember(request.MemberId, out member!))
            {
                return null;
            }

            return new GroupError(
                ErrorCode.UnknownMemberId,
                $"The group {group.Id} has no member {request.MemberId}. It has to join again.");
        }

        if (!group.TryGetStaticMember(instanceId, out member!))
        {
            return new GroupError(ErrorCode.UnknownMemberId, $"Instance id {instanceId} is unknown.");
        }

        if (member.Id != request.MemberId)
        {
            return new GroupError(
                ErrorCode.FencedInstanceId,
                $"The instance id {instanceId} now belongs to member {member.Id}, and not to {request.MemberId}. Give each consumer its own "
                    + "group.instance.id.");
        }

        return null;
    }

    /// <summary>
    /// Shortens the interval until the group is settled. Otherwise members that join together would learn their new
    /// assignments a whole interval later.
    /// </summary>
    private TimeSpan GetHeartbeatInterval(
        in CoordinatorRequest envelope, ConsumerGroup group, ConsumerMember member, in Step step)
    {
        var interval = settings.HeartbeatIntervalOf(group.Id, step.Cluster);
        var isReconciled = group.Epoch == group.AssignmentEpoch
            && member.Epoch == group.AssignmentEpoch
            && member.State == MemberState.Stable;
        if (!isReconciled)
        {
            return HeartbeatIntervals.WhileReconciling(envelope, interval);
        }

        var assignmentAgeMs = Math.Abs(step.WallTimeMs - group.AssignedAtMs);
        var isSettled = assignmentAgeMs >= settings.AssignmentIntervalOf(group.Id, step.Cluster).TotalMilliseconds;
        return isSettled ? interval : HeartbeatIntervals.WhileReconciling(envelope, interval);
    }
}

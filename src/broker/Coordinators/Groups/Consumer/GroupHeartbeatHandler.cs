using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>ConsumerGroupHeartbeat, versions 0 and 1: members use it to join, subscribe, report and receive partitions, and leave.</summary>
internal sealed class GroupHeartbeatHandler(
    ConsumerGroupSettings settings, GroupTable groups, Migration migration, Membership membership, TargetAssignments targets, Func<Guid> newGuid)
{
    public void Handle(in CoordinatorRequest envelope, ConsumerGroupHeartbeatRequest request, in Step step)
    {
        var response = new ConsumerGroupHeartbeatResponse();
        GroupError? error = settings.IsServed
            ? null
            : new GroupError(ErrorCode.UnsupportedVersion, "group.coordinator.rebalance.protocols of the broker does not name consumer.");
        error ??= HeartbeatChecks.Check(request, envelope.ApiVersion, envelope.ClientId, settings);
        error ??= request.SubscribedTopicRegex is { Length: > 0 } pattern ? TopicPatterns.Check(pattern) : null;
        error ??= request.MemberEpoch < 0 ? Leave(request, response, step) : Heartbeat(envelope, request, response, step);
        if (error is { } rejected)
        {
            response = new ConsumerGroupHeartbeatResponse { ErrorCode = rejected.Error, ErrorMessage = ErrorText.Clip(rejected.Message) };
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private static bool IsFullHeartbeat(ConsumerGroupHeartbeatRequest request) =>
        request.MemberEpoch == HeartbeatChecks.JoinEpoch
        || (request.RebalanceTimeoutMs != -1 && (request.SubscribedTopicNames is not null || request.SubscribedTopicRegex is not null)
            && request.TopicPartitions is not null);

    private GroupError? Leave(ConsumerGroupHeartbeatRequest request, ConsumerGroupHeartbeatResponse response, in Step step)
    {
        if (!groups.TryGet(request.GroupId, out ConsumerGroup? group))
        {
            return NoGroup(request.GroupId);
        }

        if (Find(group, request, out var member) is { } error)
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

    private GroupError? Heartbeat(
        in CoordinatorRequest envelope, ConsumerGroupHeartbeatRequest request, ConsumerGroupHeartbeatResponse response, in Step step)
    {
        var joins = request.MemberEpoch == HeartbeatChecks.JoinEpoch;
        if (!groups.TryGet(request.GroupId, out ConsumerGroup? group))
        {
            if (!joins)
            {
                return NoGroup(request.GroupId);
            }

            if (migration.Open(request.GroupId, step, out group) is { } rejection)
            {
                return rejection;
            }

            foreach (var classic in group.Members)
            {
                membership.RenewSession(group, classic, step);
            }
        }

        var owned = request.TopicPartitions is null
            ? null
            : PartitionSet.Of(request.TopicPartitions, topic => topic.TopicId, topic => topic.Partitions);
        ConsumerMember former;
        if (joins)
        {
            var memberId = request.MemberId.Length > 0 ? request.MemberId : newGuid().ToString();
            if (membership.Admit(group, memberId, request.InstanceId, speaksClassic: false, step, out former) is { } error)
            {
                return error;
            }
        }
        else if ((Find(group, request, out former) ?? group.CheckEpoch(former, request.MemberEpoch, owned?.IsSubsetOf(former.Held) == false))
            is { } error)
        {
            return error;
        }

        var member = former with
        {
            ClientId = envelope.ClientId,
            ClientHost = envelope.ClientHost,
            Rack = request.RackId ?? former.Rack,
            RebalanceTimeoutMs = request.RebalanceTimeoutMs == -1 ? former.RebalanceTimeoutMs : request.RebalanceTimeoutMs,
            Assignor = request.ServerAssignor ?? former.Assignor,
            Topics = request.SubscribedTopicNames is { } names ? [.. names.Distinct().Order(StringComparer.Ordinal)] : former.Topics,
            Pattern = request.SubscribedTopicRegex is { } pattern ? (pattern.Length == 0 ? null : pattern) : former.Pattern,
            Classic = null,
        };
        targets.Subscribe(group, member, envelope.MaySeeTopic ?? (_ => true), step);
        if (targets.Assign(group, step, isResubscribed: !joins && !member.HasTopicsOf(former)) is { } failed)
        {
            return failed;
        }

        if (group.MayAdvance(member, request.MemberEpoch, owned is not null, step.Now))
        {
            member = membership.Advance(group, member.Id, owned, step);
        }

        if (member.Epoch == former.Epoch && !member.Share.IsSubsetOf(former.Share))
        {
            group.Unconfirmed.Add(member.Id, step.Now);
        }

        membership.RenewSession(group, member, step);
        response.MemberId = member.Id;
        response.MemberEpoch = member.Epoch;
        response.HeartbeatIntervalMs = (int)IntervalOf(envelope, group, member, step).TotalMilliseconds;
        var mayHaveMissedResponse = request.MemberEpoch != former.Epoch || member.State == MemberState.Revoking
            || group.Unconfirmed.Contains(member.Id) || owned?.Equals(member.Share) == false;
        if (IsFullHeartbeat(request) || !member.Share.Equals(former.Share) || mayHaveMissedResponse)
        {
            response.Assignment = new ConsumerGroupHeartbeatResponse.AssignmentStruct
            {
                TopicPartitions = [.. member.Share.ByTopic.Select(topic => new ConsumerGroupHeartbeatResponse.TopicPartitionsStruct
                {
                    TopicId = topic.Topic,
                    Partitions = topic.Partitions
                })],
            };
        }

        return null;
    }

    private static GroupError NoGroup(string groupId) => new(ErrorCode.GroupIdNotFound, $"Consumer group {groupId} not found.");

    /// <param name="member">Set where there is no rejection.</param>
    private static GroupError? Find(ConsumerGroup group, ConsumerGroupHeartbeatRequest request, out ConsumerMember member)
    {
        member = null!;
        if (request.InstanceId is not { } instanceId)
        {
            return group.TryGetMember(request.MemberId, out member!)
                ? null
                : new GroupError(ErrorCode.UnknownMemberId, $"The group {group.Id} has no member {request.MemberId}. It has to join again.");
        }

        return !group.TryGetStaticMember(instanceId, out member!) ? new GroupError(ErrorCode.UnknownMemberId, $"Instance id {instanceId} is unknown.")
            : member.Id == request.MemberId ? null
            : new GroupError(
                ErrorCode.FencedInstanceId,
                    $"The instance id {instanceId} now belongs to member {member.Id}, and not to {request.MemberId}. Give each consumer its own "
                        + "group.instance.id.");
    }

    /// <summary>
    /// Shortens the interval until the group is settled. Otherwise members that join together would learn their new assignments a whole interval
    /// later.
    /// </summary>
    private TimeSpan IntervalOf(in CoordinatorRequest envelope, ConsumerGroup group, ConsumerMember member, in Step step)
    {
        var interval = settings.HeartbeatIntervalOf(group.Id, step.Cluster);
        var isSettled = group.Epoch == group.AssignmentEpoch && member.Epoch == group.AssignmentEpoch && member.State == MemberState.Stable
            && Math.Abs(step.WallTimeMs - group.AssignedAtMs) >= settings.AssignmentIntervalOf(group.Id, step.Cluster).TotalMilliseconds;
        return isSettled ? interval : HeartbeatIntervals.WhileReconciling(envelope, interval);
    }
}

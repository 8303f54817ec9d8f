using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>The checks of a ConsumerGroupHeartbeat that do not depend on its group.</summary>
internal static class HeartbeatChecks
{
    public const int JoinEpoch = 0;

    /// <summary>From this version on members choose their ids themselves (KIP-1082).</summary>
    private const short FirstVersionWithMandatoryMemberId = 1;

    public static GroupError? Check(
        ConsumerGroupHeartbeatRequest request, short version, string clientId, ConsumerGroupSettings settings)
    {
        if (CheckFields(request, version, clientId) is { } message)
        {
            return new GroupError(ErrorCode.InvalidRequest, message);
        }

        if (request.ServerAssignor is { } assignor && !settings.Assignors.Contains(assignor))
        {
            return new GroupError(
                ErrorCode.UnsupportedAssignor,
                $"The broker has no assignor {assignor}. Set group.remote.assignor to one of: {string.Join(", ", settings.Assignors)}.");
        }

        return null;
    }

    private static string? CheckFields(ConsumerGroupHeartbeatRequest request, short version, string clientId)
    {
        if (string.IsNullOrWhiteSpace(request.GroupId))
        {
            return "GroupId can't be empty.";
        }

        if (request.InstanceId is { } instance && string.IsNullOrWhiteSpace(instance))
        {
            return "InstanceId can't be empty.";
        }

        if (request.RackId is { } rack && string.IsNullOrWhiteSpace(rack))
        {
            return "RackId can't be empty.";
        }

        var needsMemberId = version >= FirstVersionWithMandatoryMemberId || request.MemberEpoch != JoinEpoch;
        if (request.MemberId.Length == 0 && needsMemberId)
        {
            return "MemberId can't be empty.";
        }

        if (request.MemberEpoch == ConsumerMember.StaticLeaveEpoch && request.InstanceId is null)
        {
            return "InstanceId can't be null.";
        }

        if (request.MemberEpoch < ConsumerMember.StaticLeaveEpoch)
        {
            return "MemberEpoch is invalid.";
        }

        var hasOverlongName = Names.IsTooLong(request.GroupId)
            || Names.IsTooLong(request.MemberId)
            || Names.IsTooLong(request.InstanceId)
            || Names.IsTooLong(request.RackId)
            || Names.IsTooLong(clientId);
        if (hasOverlongName)
        {
            return $"No name may have more than {Names.MaxBytes} bytes.";
        }

        return request.MemberEpoch == JoinEpoch ? CheckJoinFields(request) : null;
    }

    private static string? CheckJoinFields(ConsumerGroupHeartbeatRequest request)
    {
        const int omittedTimeoutMs = -1;
        if (request.RebalanceTimeoutMs == omittedTimeoutMs)
        {
            return "A heartbeat that joins needs RebalanceTimeoutMs.";
        }

        if (request.TopicPartitions is not { Count: 0 })
        {
            return "A member that joins owns nothing yet, so TopicPartitions has to be an empty list.";
        }

        if (request.SubscribedTopicNames is null && string.IsNullOrEmpty(request.SubscribedTopicRegex))
        {
            return "A heartbeat that joins needs a subscription: SubscribedTopicNames or SubscribedTopicRegex.";
        }

        return null;
    }
}

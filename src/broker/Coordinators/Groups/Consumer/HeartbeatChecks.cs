using Milena.Coordinators.Groups.Assigned;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Why a request of a member is refused.</summary>
internal readonly record struct Refusal(ErrorCode Error, string Message);

/// <summary>The checks of a ConsumerGroupHeartbeat that do not depend on its group.</summary>
internal static class HeartbeatChecks
{
    public const int JoinEpoch = 0;
    public const int LeaveEpoch = -1;

    /// <summary>From this version on members choose their ids themselves (KIP-1082).</summary>
    private const short MemberIdIsMandatory = 1;

    public static Refusal? Check(ConsumerGroupHeartbeatRequest request, short version, string clientId, ConsumerGroupSettings settings) =>
        Form(request, version, clientId) is { } wrong ? new Refusal(ErrorCode.InvalidRequest, wrong)
        : request.ServerAssignor is { } assignor && !settings.Assignors.Contains(assignor) ? new Refusal(
            ErrorCode.UnsupportedAssignor,
            $"ServerAssignor {assignor} is not supported. Supported assignors: {string.Join(", ", settings.Assignors)}.")
        : null;

    /// <summary>
    /// Checks the member epoch of a request. With a wrong epoch the member has lost its partitions, and must join again without them.
    /// </summary>
    /// <param name="owned">The partitions that the member reports as owned; null if it omits the field.</param>
    public static Refusal? CheckEpoch(AssignedMember member, int epoch, PartitionSet? owned) =>
        epoch == member.Epoch ? null
        // The response with the new epoch was lost. The member may continue if it owns only partitions that are assigned to it.
        : epoch == member.PreviousEpoch && epoch < member.Epoch && owned is not null && owned.IsSubsetOf(member.Share) ? null
        : new Refusal(
            ErrorCode.FencedMemberEpoch,
            epoch > member.Epoch
                ? $"The consumer group member has a greater member epoch ({epoch}) than the one known by the group coordinator ({member.Epoch}). "
                    + "The member must abandon all its partitions and rejoin."
                : $"The consumer group member has a smaller member epoch ({epoch}) than the one known by the group coordinator ({member.Epoch}). "
                    + "The member must abandon all its partitions and rejoin.");

    private static string? Form(ConsumerGroupHeartbeatRequest request, short version, string clientId) =>
        string.IsNullOrWhiteSpace(request.GroupId) ? "GroupId can't be empty."
        : request.InstanceId is { } instance && string.IsNullOrWhiteSpace(instance) ? "InstanceId can't be empty."
        : request.RackId is { } rack && string.IsNullOrWhiteSpace(rack) ? "RackId can't be empty."
        : request.MemberId.Length == 0 && (version >= MemberIdIsMandatory || request.MemberEpoch != JoinEpoch) ? "MemberId can't be empty."
        : request.MemberEpoch == ConsumerMember.AwayEpoch && request.InstanceId is null ? "InstanceId can't be null."
        : request.MemberEpoch < ConsumerMember.AwayEpoch ? "MemberEpoch is invalid."
        : Names.IsTooLong(request.GroupId) || Names.IsTooLong(request.MemberId) || Names.IsTooLong(request.InstanceId)
            || Names.IsTooLong(request.RackId) || Names.IsTooLong(clientId)
            ? $"No name may have more than {Names.MaxBytes} bytes."
        : request.MemberEpoch == JoinEpoch ? FirstForm(request)
        : null;

    private static string? FirstForm(ConsumerGroupHeartbeatRequest request) =>
        request.RebalanceTimeoutMs == -1 ? "RebalanceTimeoutMs must be provided in first request."
        : request.TopicPartitions is not { Count: 0 } ? "TopicPartitions must be empty when (re-)joining."
        : request.SubscribedTopicNames is null && string.IsNullOrEmpty(request.SubscribedTopicRegex)
            ? "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
        : null;
}

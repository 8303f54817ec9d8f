using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// The checks of a StreamsGroupHeartbeat that do not depend on its group. Features that Kafka 4.3 does not support are
/// rejected here too.
/// </summary>
internal static class StreamsChecks
{
    public const int JoinEpoch = 0;

    private const int StaticLeaveEpoch = -2;

    public static GroupError? Check(StreamsGroupHeartbeatRequest request, string clientId)
    {
        var message = CheckUnsupportedFeatures(request) ?? CheckFields(request, clientId);
        return message is null ? null : new GroupError(ErrorCode.InvalidRequest, message);
    }

    private static string? CheckUnsupportedFeatures(StreamsGroupHeartbeatRequest request) => request switch
    {
        { InstanceId: not null } => "A streams group has no static members. Remove group.instance.id.",
        { TaskOffsets: not null } => "TaskOffsets are not supported yet.",
        { TaskEndOffsets: not null } => "TaskEndOffsets are not supported yet.",
        { WarmupTasks.Count: > 0 } => "WarmupTasks are not supported yet.",
        { Topology: { } topology } when HasSourcePattern(topology) =>
            "A streams group needs its source topics by name, and not by pattern. Name them, or use group.protocol=classic.",
        _ => null,
    };

    private static bool HasSourcePattern(StreamsGroupHeartbeatRequest.TopologyStruct topology) =>
        topology.Subtopologies.Exists(subtopology => subtopology.SourceTopicRegex.Count > 0);

    private static string? CheckFields(StreamsGroupHeartbeatRequest request, string clientId)
    {
        if (string.IsNullOrWhiteSpace(request.MemberId))
        {
            return "MemberId can't be empty.";
        }

        if (string.IsNullOrWhiteSpace(request.GroupId))
        {
            return "GroupId can't be empty.";
        }

        if (request.RackId is { } rack && string.IsNullOrWhiteSpace(rack))
        {
            return "RackId can't be empty.";
        }

        if (request.MemberEpoch == StaticLeaveEpoch)
        {
            return "InstanceId can't be null.";
        }

        if (request.MemberEpoch < StaticLeaveEpoch)
        {
            return $"{request.MemberEpoch} is no MemberEpoch: the lowest is -2.";
        }

        if (GetStoredNames(request).Append(clientId).Any(Names.IsTooLong))
        {
            return $"No name may have more than {Names.MaxBytes} bytes.";
        }

        if (request.MemberEpoch == JoinEpoch)
        {
            return CheckJoinFields(request);
        }

        var hasAllTaskLists = request is { ActiveTasks: not null, StandbyTasks: not null, WarmupTasks: not null };
        var hasNoTaskLists = request is { ActiveTasks: null, StandbyTasks: null, WarmupTasks: null };
        if (!hasAllTaskLists && !hasNoTaskLists)
        {
            return "ActiveTasks, StandbyTasks and WarmupTasks are sent together or not at all.";
        }

        return request.Topology is null ? null : "Only a heartbeat that joins may have a Topology.";
    }

    private static string? CheckJoinFields(StreamsGroupHeartbeatRequest request) => request switch
    {
        { RebalanceTimeoutMs: < 0 } => "A heartbeat that joins needs RebalanceTimeoutMs.",
        { ActiveTasks: not [] } => "A member that joins owns nothing yet, so ActiveTasks has to be an empty list.",
        { StandbyTasks: not [] } => "A member that joins owns nothing yet, so StandbyTasks has to be an empty list.",
        { WarmupTasks: null } => "A member that joins owns nothing yet, so WarmupTasks has to be an empty list.",
        { Topology: null } => "A heartbeat that joins needs a Topology.",
        { Topology.Epoch: < 0 } => "The epoch of a topology can't be negative.",
        _ => null,
    };

    /// <summary>Returns the request's strings that are stored. Topic names have their own, stricter check.</summary>
    private static IEnumerable<string?> GetStoredNames(StreamsGroupHeartbeatRequest request)
    {
        var subtopologies = request.Topology?.Subtopologies ?? [];
        var internalTopics = subtopologies.SelectMany(
            subtopology => subtopology.StateChangelogTopics.Concat(subtopology.RepartitionSourceTopics));
        var configsAndTags = internalTopics.SelectMany(topic => topic.TopicConfigs).Concat(request.ClientTags ?? []);
        return
        [
            request.GroupId, request.MemberId, request.RackId, request.ProcessId, request.UserEndpoint?.Host,
            .. subtopologies.Select(subtopology => subtopology.SubtopologyId),
            .. configsAndTags.Select(pair => pair.Key),
            .. configsAndTags.Select(pair => pair.Value),
        ];
    }
}

using System.Globalization;
using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// Streams groups as records of <c>__consumer_offsets</c>, in Kafka's schemas. A null argument makes a tombstone.
/// </summary>
internal static class StreamsRecords
{
    /// <summary>The name of the assignor's one setting in a group's record.</summary>
    public const string StandbyReplicasKey = "num.standby.replicas";

    /// <summary>Added to a <see cref="MemberState"/> when it is stored: streams records number states from 1.</summary>
    public const sbyte FirstState = 1;

    public static CoordinatorRecord OfEpoch(string groupId, StreamsGroup? group)
    {
        var key = new StreamsGroupMetadataKey { GroupId = groupId };
        if (group is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        var standbyReplicas = group.StandbyReplicas.ToString(CultureInfo.InvariantCulture);
        return new CoordinatorRecord(key, new StreamsGroupMetadataValue
        {
            Epoch = group.Epoch,
            MetadataHash = group.TopicsHash,
            ValidatedTopologyEpoch = group.ValidatedTopologyEpoch,
            LastAssignmentConfigs = [new() { Key = StandbyReplicasKey, Value = standbyReplicas }],
        });
    }

    public static CoordinatorRecord OfTopology(string groupId, Topology? topology) =>
        new(new StreamsGroupTopologyKey { GroupId = groupId }, topology?.Record);

    public static CoordinatorRecord OfAssignment(string groupId, StreamsGroup? group)
    {
        var key = new StreamsGroupTargetAssignmentMetadataKey { GroupId = groupId };
        if (group is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        return new CoordinatorRecord(key, new StreamsGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = group.AssignmentEpoch,
            AssignmentTimestamp = group.AssignedAtMs,
        });
    }

    public static CoordinatorRecord OfTarget(string groupId, string memberId, TaskSet? target)
    {
        var key = new StreamsGroupTargetAssignmentMemberKey { GroupId = groupId, MemberId = memberId };
        if (target is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        return new CoordinatorRecord(key, new StreamsGroupTargetAssignmentMemberValue
        {
            ActiveTasks = TaskSet.GroupBySubtopology(target.Active, ToTaskIds),
            StandbyTasks = TaskSet.GroupBySubtopology(target.Standby, ToTaskIds),
        });

        static StreamsGroupTargetAssignmentMemberValue.TaskIds ToTaskIds(string subtopology, List<int> partitions) =>
            new() { SubtopologyId = subtopology, Partitions = partitions };
    }

    public static CoordinatorRecord OfProfile(string groupId, string memberId, MemberProfile? profile)
    {
        var key = new StreamsGroupMemberMetadataKey { GroupId = groupId, MemberId = memberId };
        if (profile is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        return new CoordinatorRecord(key, new StreamsGroupMemberMetadataValue
        {
            InstanceId = null,
            RackId = profile.Rack,
            ClientId = profile.ClientId,
            ClientHost = profile.ClientHost,
            RebalanceTimeoutMs = profile.RebalanceTimeoutMs,
            TopologyEpoch = profile.TopologyEpoch,
            ProcessId = profile.ProcessId,
            UserEndpoint = profile.Endpoint is { } endpoint
                ? new() { Host = endpoint.Host, Port = endpoint.Port }
                : null,
            ClientTags =
            [
                .. profile.Tags.Select(
                    tag => new StreamsGroupMemberMetadataValue.KeyValue { Key = tag.Key, Value = tag.Value }),
            ],
        });
    }

    /// <summary>The record of a member's current assignment.</summary>
    public static CoordinatorRecord OfCurrentAssignment(string groupId, string memberId, StreamsMember? member)
    {
        var key = new StreamsGroupCurrentMemberAssignmentKey { GroupId = groupId, MemberId = memberId };
        if (member is null)
        {
            return new CoordinatorRecord(key, Value: null);
        }

        return new CoordinatorRecord(key, new StreamsGroupCurrentMemberAssignmentValue
        {
            MemberEpoch = member.Epoch,
            PreviousMemberEpoch = member.PreviousEpoch,
            State = (sbyte)(member.State + FirstState),
            ActiveTasks = TaskSet.GroupBySubtopology(member.Tasks.Active, ToActiveIds),
            StandbyTasks = TaskSet.GroupBySubtopology(member.Tasks.Standby, ToStandbyIds),
            ActiveTasksPendingRevocation = TaskSet.GroupBySubtopology(member.Revoking.Active, ToActiveIds),
            StandbyTasksPendingRevocation = TaskSet.GroupBySubtopology(member.Revoking.Standby, ToStandbyIds),
        });

        StreamsGroupCurrentMemberAssignmentValue.TaskIds ToActiveIds(string subtopology, List<int> partitions) => new()
        {
            SubtopologyId = subtopology,
            Partitions = partitions,
            AssignmentEpochs = partitions.ConvertAll(partition => member.Since[new TaskId(subtopology, partition)]),
        };

        static StreamsGroupCurrentMemberAssignmentValue.TaskIds ToStandbyIds(
            string subtopology, List<int> partitions) =>
            new() { SubtopologyId = subtopology, Partitions = partitions };
    }

    /// <summary>Appends the tombstones of a member, in the order that Kafka requires on replay.</summary>
    public static void DeleteMember(string groupId, string memberId, CoordinatorEffects effects)
    {
        effects.Append(OfCurrentAssignment(groupId, memberId, member: null));
        effects.Append(OfTarget(groupId, memberId, target: null));
        effects.Append(OfProfile(groupId, memberId, profile: null));
    }

    /// <summary>Appends the tombstones of an empty group.</summary>
    public static void Delete(StreamsGroup group, CoordinatorEffects effects)
    {
        effects.Append(OfAssignment(group.Id, group: null));
        effects.Append(OfEpoch(group.Id, group: null));
        effects.Append(OfTopology(group.Id, topology: null));
    }

    /// <summary>Returns an upper bound for the size of a record in a batch.</summary>
    public static long SizeOf(CoordinatorRecord record) =>
        RecordSizes.MaxOverheadBytes + Encode(record.Key).Length
        + (record.Value is null ? 0 : Encode(record.Value).Length);

    /// <summary>
    /// Encodes a message in version 0, the only one that messages and records of streams groups have.
    /// </summary>
    public static byte[] Encode(IMessage message) => MessageBuffer.Encode(message, 0);
}

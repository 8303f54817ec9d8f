using System.Collections.Immutable;
using System.Globalization;
using Milena.Coordinators.Groups.Assigned;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>Replays the records of streams groups.</summary>
internal sealed class StreamsReplay : GroupReplay<StreamsGroup>
{
    public StreamsReplay(GroupTable groups)
        : base(groups, id => new StreamsGroup(id))
    {
        On<StreamsGroupMetadataKey, StreamsGroupMetadataValue>(ApplyEpoch);
        On<StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue>(ApplyCurrentAssignment);
        On<StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue>(ApplyProfile);
        On<StreamsGroupTopologyKey, StreamsGroupTopologyValue>(ApplyTopology);
        On<StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue>(ApplyAssignmentEpoch);
        On<StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue>(ApplyTargetAssignment);
    }

    private static void ApplyAssignmentEpoch(
        StreamsGroup group,
        StreamsGroupTargetAssignmentMetadataKey key,
        StreamsGroupTargetAssignmentMetadataValue? recorded)
    {
        group.AssignmentEpoch = recorded?.AssignmentEpoch ?? StreamsGroup.FirstEpoch;
        group.AssignedAtMs = recorded?.AssignmentTimestamp ?? 0;
    }

    private static void ApplyTargetAssignment(
        StreamsGroup group,
        StreamsGroupTargetAssignmentMemberKey key,
        StreamsGroupTargetAssignmentMemberValue? recorded)
    {
        if (recorded is null)
        {
            group.SetTarget(key.MemberId, null);
            return;
        }

        var tasks = TaskSet.Of(recorded.ActiveTasks, recorded.StandbyTasks, ids => (ids.SubtopologyId, ids.Partitions));
        group.SetTarget(key.MemberId, tasks);
    }

    /// <summary>
    /// Restores a group's topology. A stored topology that fails this broker's validation is dropped. The members then
    /// have to rejoin, and receive the validation error.
    /// </summary>
    private static void ApplyTopology(
        StreamsGroup group, StreamsGroupTopologyKey key, StreamsGroupTopologyValue? recorded)
    {
        if (recorded is null)
        {
            group.Topology = null;
            return;
        }

        var topology = new Topology(recorded);
        var isValid = topology.FindProblem() is null;
        group.Topology = isValid ? topology : null;
    }

    private static void ApplyProfile(
        StreamsGroup group, StreamsGroupMemberMetadataKey key, StreamsGroupMemberMetadataValue? recorded)
    {
        if (recorded is null)
        {
            group.RemoveMember(key.MemberId, out _);
            return;
        }

        if (!group.TryGetMember(key.MemberId, out var member))
        {
            member = StreamsMember.CreatePlaceholder(key.MemberId);
        }

        group.Set(member with
        {
            Profile = new MemberProfile(
                recorded.ClientId,
                recorded.ClientHost,
                recorded.RackId,
                recorded.RebalanceTimeoutMs,
                recorded.TopologyEpoch,
                recorded.ProcessId,
                recorded.UserEndpoint is { } endpoint ? new UserEndpoint(endpoint.Host, endpoint.Port) : null,
                [.. recorded.ClientTags.Select(tag => (tag.Key, tag.Value))]),
        });
    }

    private static void ApplyCurrentAssignment(
        StreamsGroup group,
        StreamsGroupCurrentMemberAssignmentKey key,
        StreamsGroupCurrentMemberAssignmentValue? recorded)
    {
        group.TryGetMember(key.MemberId, out var member);
        if (recorded is null)
        {
            // Clear only the assignment. A later tombstone removes the member itself.
            if (member is not null)
            {
                group.Set(new StreamsMember(key.MemberId, member.Profile));
            }

            return;
        }

        var assignmentEpochs = ImmutableSortedDictionary.CreateBuilder<TaskId, int>();
        foreach (var ids in recorded.ActiveTasks.Concat(recorded.ActiveTasksPendingRevocation))
        {
            var epochs = ids.AssignmentEpochs;
            foreach (var (index, partition) in ids.Partitions.Index())
            {
                var epoch = epochs is not null && index < epochs.Count ? epochs[index] : recorded.MemberEpoch;
                assignmentEpochs[new TaskId(ids.SubtopologyId, partition)] = epoch;
            }
        }

        member ??= StreamsMember.CreatePlaceholder(key.MemberId);
        group.Set(member with
        {
            Epoch = recorded.MemberEpoch,
            PreviousEpoch = recorded.PreviousMemberEpoch,
            State = (MemberState)(recorded.State - StreamsRecords.FirstState),
            Tasks = TaskSet.Of(recorded.ActiveTasks, recorded.StandbyTasks, ids => (ids.SubtopologyId, ids.Partitions)),
            Revoking = TaskSet.Of(
                recorded.ActiveTasksPendingRevocation,
                recorded.StandbyTasksPendingRevocation,
                ids => (ids.SubtopologyId, ids.Partitions)),
            Since = assignmentEpochs.ToImmutable(),
        });
    }

    private void ApplyEpoch(StreamsGroup group, StreamsGroupMetadataKey key, StreamsGroupMetadataValue? recorded)
    {
        if (recorded is null)
        {
            Forget(group);
            return;
        }

        group.Epoch = recorded.Epoch;
        group.TopicsHash = recorded.MetadataHash;
        group.ValidatedTopologyEpoch = recorded.ValidatedTopologyEpoch;
        var replicasText =
            recorded.LastAssignmentConfigs?.Find(config => config.Key == StreamsRecords.StandbyReplicasKey)?.Value;
        var isValid = int.TryParse(replicasText, NumberStyles.None, CultureInfo.InvariantCulture, out var count);
        group.StandbyReplicas = isValid ? count : 0;
    }
}

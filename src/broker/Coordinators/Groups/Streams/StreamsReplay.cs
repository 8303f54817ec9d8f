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
        On<StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue>(ApplyPosition);
        On<StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue>(ApplyProfile);
        On<StreamsGroupTopologyKey, StreamsGroupTopologyValue>(ApplyTopology);
        On<StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue>((group, _, recorded) =>
        {
            group.AssignmentEpoch = recorded?.AssignmentEpoch ?? StreamsGroup.FirstEpoch;
            group.AssignedAtMs = recorded?.AssignmentTimestamp ?? 0;
        });
        On<StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue>((group, key, recorded) => group.SetTarget(
            key.MemberId,
            recorded is null ? null : TaskSet.Of(recorded.ActiveTasks, recorded.StandbyTasks, ids => (ids.SubtopologyId, ids.Partitions))));
    }

    /// <summary>A topology that this version refuses counts as none: the members then join again, and learn what is wrong with it.</summary>
    private static void ApplyTopology(StreamsGroup group, StreamsGroupTopologyKey key, StreamsGroupTopologyValue? recorded)
    {
        var topology = recorded is null ? null : new Topology(recorded);
        group.Topology = topology?.FindProblem() is null ? topology : null;
    }

    private static void ApplyProfile(StreamsGroup group, StreamsGroupMemberMetadataKey key, StreamsGroupMemberMetadataValue? recorded)
    {
        if (recorded is null)
        {
            group.RemoveMember(key.MemberId, out _);
            return;
        }

        group.Set((group.TryGetMember(key.MemberId, out var member) ? member : StreamsMember.Unknown(key.MemberId)) with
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

    private static void ApplyPosition(
        StreamsGroup group, StreamsGroupCurrentMemberAssignmentKey key, StreamsGroupCurrentMemberAssignmentValue? recorded)
    {
        group.TryGetMember(key.MemberId, out var member);
        if (recorded is null)
        {
            // The tombstone of the member itself follows.
            if (member is not null)
            {
                group.Set(new StreamsMember(key.MemberId, member.Profile));
            }

            return;
        }

        var since = ImmutableSortedDictionary.CreateBuilder<TaskId, int>();
        foreach (var ids in recorded.ActiveTasks.Concat(recorded.ActiveTasksPendingRevocation))
        {
            foreach (var (index, partition) in ids.Partitions.Index())
            {
                since[new TaskId(ids.SubtopologyId, partition)] =
                    index < ids.AssignmentEpochs?.Count ? ids.AssignmentEpochs[index] : recorded.MemberEpoch;
            }
        }

        group.Set((member ?? StreamsMember.Unknown(key.MemberId)) with
        {
            Epoch = recorded.MemberEpoch,
            PreviousEpoch = recorded.PreviousMemberEpoch,
            State = (MemberState)(recorded.State - StreamsRecords.FirstState),
            Tasks = TaskSet.Of(recorded.ActiveTasks, recorded.StandbyTasks, ids => (ids.SubtopologyId, ids.Partitions)),
            Revoking = TaskSet.Of(
                recorded.ActiveTasksPendingRevocation, recorded.StandbyTasksPendingRevocation, ids => (ids.SubtopologyId, ids.Partitions)),
            Since = since.ToImmutable(),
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
        var copies = recorded.LastAssignmentConfigs?.Find(config => config.Key == StreamsRecords.StandbyReplicasKey)?.Value;
        group.StandbyReplicas = int.TryParse(copies, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : 0;
    }
}

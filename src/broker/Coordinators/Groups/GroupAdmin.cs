using Milena.Coordinators.Groups.Classic;
using Milena.Coordinators.Groups.Offsets;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups;

/// <summary>ListGroups, versions 0 to 5, and DeleteGroups, versions 0 to 2.</summary>
/// <remarks>The caller hides the groups that the principal may not see.</remarks>
internal sealed class GroupAdmin(GroupSettings settings, GroupTable groups)
{
    public void Handle(in CoordinatorRequest envelope, ListGroupsRequest request, in Step step)
    {
        var response = new ListGroupsResponse();
        var states = request.StatesFilter.Select(state => state.Trim()).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var types = request.TypesFilter.Select(type => type.Trim()).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var group in groups.All)
        {
            var state = group.State.ToString();
            var matchesState = states.Count == 0 || states.Contains(state);
            var matchesType = types.Count == 0 || types.Contains(group.Type);
            if (matchesState && matchesType)
            {
                response.Groups.Add(new ListGroupsResponse.ListedGroup
                {
                    GroupId = group.Id,
                    ProtocolType = group.ProtocolType ?? "",
                    GroupState = state,
                    GroupType = group.Type,
                });
            }
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    public void Handle(in CoordinatorRequest envelope, DeleteGroupsRequest request, in Step step)
    {
        var response = new DeleteGroupsResponse();
        var remainingBytes = (long)settings.MaxBatchBytes;
        foreach (var groupId in request.GroupsNames)
        {
            response.Results.Add(new DeleteGroupsResponse.DeletableGroupResult
            {
                GroupId = groupId,
                ErrorCode = DeleteGroup(groupId, ref remainingBytes, step),
            });
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    /// <returns>
    /// <see cref="ErrorCode.CoordinatorLoadInProgress"/>, which clients retry, if the group has more offsets than one
    /// batch can remove: each attempt removes as many as fit. The same error is returned while the group's share states
    /// are being deleted. If they stayed, a new group of the same name would start where this one ended.
    /// </returns>
    private ErrorCode DeleteGroup(string groupId, ref long remainingBytes, in Step step)
    {
        if (!groups.TryGet(groupId, out var group))
        {
            return ErrorCode.GroupIdNotFound;
        }

        // A timer may fire milliseconds late. A client that has waited for exactly the session timeout must find the
        // member gone.
        var now = step.Now;
        if (group is ClassicGroup { Members.Count: > 0 } classic
            && classic.Members.All(member => !member.IsAwaitingResponse && member.Deadline <= now))
        {
            var rebalancer = new ClassicRebalancer(settings);
            foreach (var member in classic.Members.ToList())
            {
                rebalancer.SessionTimerFired(classic, member.Id, step);
            }

            remainingBytes -= ClassicRecords.GetMaxRecordBytes(classic);
        }

        if (group.State != GroupState.Empty)
        {
            return ErrorCode.NonEmptyGroup;
        }

        if (!group.IsReadyForDeletion(step))
        {
            return ErrorCode.CoordinatorLoadInProgress;
        }

        // Each offset needs its own tombstone. Otherwise, once compaction has removed the group's tombstone, a replay
        // of the offset records would recreate the group.
        DeleteOffsets(group, ref remainingBytes, step);
        remainingBytes -= OffsetRecords.MaxBytesOfTombstone(groupId, topic: "");
        if (!group.Offsets.IsEmpty || groups.PendingOffsets.HasAny(groupId) || remainingBytes < 0)
        {
            return ErrorCode.CoordinatorLoadInProgress;
        }

        group.Remove(step);
        groups.Remove(groupId);
        return ErrorCode.None;
    }

    private void DeleteOffsets(Group group, ref long remainingBytes, in Step step)
    {
        foreach (var (topic, partitions) in group.Offsets.Topics.ToArray())
        {
            var bytes = OffsetRecords.MaxBytesOfTombstone(group.Id, topic);
            foreach (var partition in partitions.Keys.ToArray())
            {
                if (remainingBytes < bytes)
                {
                    return;
                }

                remainingBytes -= bytes;
                group.Offsets.Remove(topic, partition);
                groups.PendingOffsets.Supersede(group.Id, topic, partition);
                step.Effects.Append(OffsetRecords.OffsetTombstone(group.Id, topic, partition));
            }
        }

        // Also delete the offsets of open transactions, or they would reappear when those transactions commit.
        foreach (var (topic, partition) in groups.PendingOffsets.GetPendingPartitions(group.Id))
        {
            remainingBytes -= OffsetRecords.MaxBytesOfTombstone(group.Id, topic);
            if (remainingBytes < 0)
            {
                return;
            }

            groups.PendingOffsets.Supersede(group.Id, topic, partition);
            step.Effects.Append(OffsetRecords.OffsetTombstone(group.Id, topic, partition));
        }
    }
}

using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Groups.Classic;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// StreamsGroupHeartbeat, version 0: members use it to join with their topology, report and receive tasks, and leave.
/// </summary>
/// <remarks>
/// The caller creates the internal topics that are missing (<see cref="CoordinatorRequest.TopicsToCreate"/>).
/// </remarks>
internal sealed class StreamsHeartbeats(GroupSettings settings, GroupTable groups, StreamsMembership membership)
{
    // One heartbeat may append topology and member records as well as a target assignment. The assignment may use half
    // of the batch; CheckRecordSizes limits the other records to the other half.
    private readonly TargetTaskAssignments _targets = new(settings.Streams, settings.MaxBatchBytes / 2);

    public void Handle(in CoordinatorRequest envelope, StreamsGroupHeartbeatRequest request, in Step step)
    {
        var response = new StreamsGroupHeartbeatResponse { MemberId = request.MemberId, Status = [] };
        var error = ProcessRequest(envelope, request, response, step);
        if (error is { } rejected)
        {
            response = new StreamsGroupHeartbeatResponse
            {
                ErrorCode = rejected.Error,
                ErrorMessage = ErrorText.Clip(rejected.Message),
                Status = [],
            };
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    private GroupError? ProcessRequest(
        in CoordinatorRequest envelope,
        StreamsGroupHeartbeatRequest request,
        StreamsGroupHeartbeatResponse response,
        in Step step)
    {
        if (!settings.Streams.IsServed)
        {
            return new GroupError(
                ErrorCode.UnsupportedVersion,
                "group.coordinator.rebalance.protocols of the broker does not name streams.");
        }

        if (StreamsChecks.Check(request, envelope.ClientId) is { } error)
        {
            return error;
        }

        if (request.MemberEpoch == StreamsChecks.JoinEpoch)
        {
            return HandleJoin(envelope, request, response, step);
        }

        return HandleHeartbeatOrLeave(envelope, request, response, step);
    }

    private static MemberProfile UpdateProfile(
        in CoordinatorRequest envelope, StreamsGroupHeartbeatRequest request, MemberProfile former)
    {
        var sentTags = request.ClientTags?
            .Select(tag => (tag.Key, tag.Value))
            .OrderBy(tag => tag.Key, StringComparer.Ordinal)
            .ToList();
        var tags = former.Tags;
        if (sentTags is not null && !sentTags.SequenceEqual(former.Tags))
        {
            tags = [.. sentTags];
        }

        var endpoint = former.Endpoint;
        if (request.UserEndpoint is { } sentEndpoint)
        {
            endpoint = new UserEndpoint(sentEndpoint.Host, sentEndpoint.Port);
        }
        else if (request.MemberEpoch == StreamsChecks.JoinEpoch)
        {
            endpoint = null;
        }

        return new MemberProfile(
            envelope.ClientId,
            envelope.ClientHost,
            request.RackId ?? former.Rack,
            request.RebalanceTimeoutMs < 0 ? former.RebalanceTimeoutMs : request.RebalanceTimeoutMs,
            request.Topology?.Epoch ?? former.TopologyEpoch,
            request.ProcessId ?? former.ProcessId,
            endpoint,
            tags);
    }

    /// <summary>Adds or updates a member. No record is appended if the member's profile is unchanged.</summary>
    /// <returns>Whether the group has changed.</returns>
    private static bool WriteMemberIfChanged(StreamsGroup group, StreamsMember member, in Step step)
    {
        if (group.TryGetMember(member.Id, out var former) && former.Profile == member.Profile)
        {
            return false;
        }

        group.Set(member);
        step.Effects.Append(StreamsRecords.OfProfile(group.Id, member.Id, member.Profile));
        return true;
    }

    private static void AddStatus(StreamsGroupHeartbeatResponse response, StreamsStatus status, string detail) =>
        response.Status!.Add(new() { StatusCode = (sbyte)status, StatusDetail = ErrorText.Clip(detail) });

    /// <summary>Admits a member. All checks run first, so that a rejected join leaves the group unchanged.</summary>
    private GroupError? HandleJoin(
        in CoordinatorRequest envelope, StreamsGroupHeartbeatRequest request, StreamsGroupHeartbeatResponse response,
        in Step step)
    {
        var topology = Topology.From(request.Topology!);
        if (topology.FindProblem() is { } problem)
        {
            return new GroupError(ErrorCode.StreamsInvalidTopology, problem);
        }

        if (groups.TryGet(request.GroupId, out var existing)
            && existing is not (StreamsGroup or ClassicGroup { State: GroupState.Empty }))
        {
            return CreateGroupNotFoundError(request.GroupId);
        }

        var group = existing as StreamsGroup ?? new StreamsGroup(request.GroupId);
        if (!group.TryGetMember(request.MemberId, out var former) && group.Members.Count >= settings.Streams.MaxSize)
        {
            return new GroupError(
                ErrorCode.GroupMaxSizeReached,
                $"The group is full: group.streams.max.size allows {settings.Streams.MaxSize} members.");
        }

        var isNewTopology = ShouldReplaceTopology(group.Topology, topology);
        if (isNewTopology && group.Topology is not null && group.Members.Count > 0)
        {
            return new GroupError(
                ErrorCode.InvalidRequest,
                "Topology updates are not supported while the group has members. Stop all instances, then start new ones.");
        }

        var member = former ?? StreamsMember.CreatePlaceholder(request.MemberId);
        member = member with { Profile = UpdateProfile(envelope, request, member.Profile) };
        if (CheckRecordSizes(group, member, topology) is { } tooLarge)
        {
            return tooLarge;
        }

        if (existing is ClassicGroup classic)
        {
            // The application ran with the classic protocol before. Its offsets stay.
            classic.Remove(step);
        }

        groups.Set(group);
        if (group.Members.Count == 0)
        {
            group.InitialDelayEnd = step.Now + settings.Streams.InitialDelayOf(group.Id, step.Cluster);
        }

        if (isNewTopology)
        {
            group.Topology = topology;
            step.Effects.Append(StreamsRecords.OfTopology(group.Id, topology));
        }

        var isProfileChanged = WriteMemberIfChanged(group, member, step);
        return ReconcileAndRespond(
            envelope, group, member, TaskSet.Empty, isProfileChanged || isNewTopology, response, step);
    }

    private static bool ShouldReplaceTopology(Topology? current, Topology proposed)
    {
        if (current is null)
        {
            return true;
        }

        // A member with an older topology may join, and is notified that it is behind.
        return proposed.Epoch >= current.Epoch && !proposed.IsSameAs(current);
    }

    private GroupError? HandleHeartbeatOrLeave(
        in CoordinatorRequest envelope,
        StreamsGroupHeartbeatRequest request,
        StreamsGroupHeartbeatResponse response,
        in Step step)
    {
        if (!groups.TryGet(request.GroupId, out StreamsGroup? group))
        {
            return CreateGroupNotFoundError(request.GroupId);
        }

        if (!group.TryGetMember(request.MemberId, out var member) || group.Topology is null)
        {
            return new GroupError(
                ErrorCode.UnknownMemberId,
                $"The group {group.Id} has no member {request.MemberId}. It has to join again.");
        }

        if (request.MemberEpoch < 0)
        {
            if (request.ShutdownApplication)
            {
                group.ShutdownRequestedBy ??= member.Id;
            }

            response.MemberEpoch = request.MemberEpoch;
            membership.Remove(group, member, step);
            return null;
        }

        TaskSet? owned = null;
        if (request.ActiveTasks is not null)
        {
            owned = TaskSet.Of(request.ActiveTasks, request.StandbyTasks!, ids => (ids.SubtopologyId, ids.Partitions));
        }

        var updatedMember = member with { Profile = UpdateProfile(envelope, request, member.Profile) };
        var claimsUnassignedTasks = owned is not null && !owned.IsSubsetOf(member.Tasks.Union(member.Revoking));
        var error = group.CheckEpoch(member, request.MemberEpoch, claimsUnassignedTasks);
        if (error is null && updatedMember.Profile != member.Profile)
        {
            error = CheckRecordSizes(group, updatedMember, topology: null);
        }

        if (error is not null)
        {
            return error;
        }

        var isProfileChanged = WriteMemberIfChanged(group, updatedMember, step);
        return ReconcileAndRespond(envelope, group, updatedMember, owned, isProfileChanged, response, step);
    }

    /// <summary>
    /// Brings the group's assignment up to date, moves the member one step toward it, and fills in the response.
    /// </summary>
    private GroupError? ReconcileAndRespond(
        in CoordinatorRequest envelope,
        StreamsGroup group,
        StreamsMember former,
        TaskSet? owned,
        bool isChanged,
        StreamsGroupHeartbeatResponse response,
        in Step step)
    {
        var request = (StreamsGroupHeartbeatRequest)envelope.Request;
        membership.RenewSession(group, former, step);
        if (request.ShutdownApplication)
        {
            group.ShutdownRequestedBy ??= former.Id;
        }

        var plan = _targets.BumpEpochIfChanged(group, isChanged, step);
        var assignmentError = _targets.Assign(group, plan, step);
        if (assignmentError is not null)
        {
            return assignmentError;
        }

        var mayAdvance = group.MayAdvance(former, request.MemberEpoch, owned is not null, step.Now);
        var member = mayAdvance ? membership.ReconcileMember(group, former, owned, step) : former;
        if (member.Epoch == former.Epoch && !member.Tasks.IsSubsetOf(former.Tasks))
        {
            group.Unconfirmed.Add(member.Id, step.Now);
        }

        response.MemberEpoch = member.Epoch;
        response.HeartbeatIntervalMs = (int)Math.Ceiling(
            GetHeartbeatInterval(envelope, group, member, plan, step).TotalMilliseconds);
        var reportsOtherTasks = owned is not null && owned != member.Tasks;
        var mayHaveMissedResponse = request.MemberEpoch != former.Epoch
            || member.State == MemberState.Revoking
            || group.Unconfirmed.Contains(member.Id)
            || reportsOtherTasks;
        if (request.MemberEpoch == StreamsChecks.JoinEpoch || member.Tasks != former.Tasks || mayHaveMissedResponse)
        {
            response.ActiveTasks = TaskSet.GroupBySubtopology(member.Tasks.Active, ToTaskIds);
            response.StandbyTasks = TaskSet.GroupBySubtopology(member.Tasks.Standby, ToTaskIds);
            response.WarmupTasks = [];
        }

        var endpoints = group.GetEndpoints(step.Cluster);
        response.EndpointInformationEpoch = endpoints.Epoch;
        response.PartitionsByUserEndpoint = request.EndpointInformationEpoch == endpoints.Epoch
            ? null
            : endpoints.Partitions;
        ReportStatus(group, member, plan, response, step);
        envelope.TopicsToCreate?.AddRange(plan.TopicsToCreate);
        return null;
    }

    private static StreamsGroupHeartbeatResponse.TaskIds ToTaskIds(string subtopologyId, List<int> partitions) =>
        new() { SubtopologyId = subtopologyId, Partitions = partitions };

    private void ReportStatus(
        StreamsGroup group, StreamsMember member, TopicPlan plan, StreamsGroupHeartbeatResponse response, in Step step)
    {
        if (member.Profile.TopologyEpoch < group.Topology!.Epoch)
        {
            AddStatus(
                response,
                StreamsStatus.StaleTopology,
                $"The group runs topology epoch {group.Topology.Epoch}, and this member still has {member.Profile.TopologyEpoch}. Upgrade this "
                    + "instance.");
        }

        // The Java client reads AssignmentDelayed as "the group is not ready", so members with tasks must not get it.
        if (member.Tasks.Count == 0 && _targets.GetAssignmentDelay(group, step) > TimeSpan.Zero)
        {
            var cause = step.Now < group.InitialDelayEnd ? "initial rebalance delay" : "assignment interval";
            AddStatus(response, StreamsStatus.AssignmentDelayed, $"Tasks are assigned once the {cause} has passed.");
        }

        if (plan.NotReadyReason is { } reason)
        {
            AddStatus(response, reason.Status, reason.Detail);
        }

        if (group.ShutdownRequestedBy is { } requesterId)
        {
            AddStatus(
                response,
                StreamsStatus.ShutdownApplication,
                $"Member {requesterId} has asked all instances of the application to stop. Its log tells why.");
        }
    }

    /// <summary>
    /// Shortens the interval until the group is settled, or to the moment when a delayed assignment is due.
    /// </summary>
    private TimeSpan GetHeartbeatInterval(
        in CoordinatorRequest envelope, StreamsGroup group, StreamsMember member, TopicPlan plan, in Step step)
    {
        var interval = settings.Streams.HeartbeatIntervalOf(group.Id, step.Cluster);
        var isReconciled = group.Epoch == group.AssignmentEpoch
            && member.Epoch == group.AssignmentEpoch
            && member.State == MemberState.Stable;
        var isSettled = isReconciled && _targets.GetRemainingInterval(group, step) == TimeSpan.Zero;

        // The Java client fails if its source topics are still missing after two heartbeat intervals. The interval
        // must therefore not be shortened while the topics are not ready.
        if (isSettled || plan.NotReadyReason is not null)
        {
            return interval;
        }

        var delay = member.State == MemberState.Stable ? _targets.GetAssignmentDelay(group, step) : TimeSpan.Zero;
        return HeartbeatIntervals.WhileReconciling(envelope, interval, delay);
    }

    private GroupError? CheckRecordSizes(StreamsGroup group, StreamsMember member, Topology? topology)
    {
        var bytes = StreamsRecords.SizeOf(StreamsRecords.OfProfile(group.Id, member.Id, member.Profile))
            + StreamsRecords.SizeOf(StreamsRecords.OfTopology(group.Id, topology))
            + StreamsRecords.SizeOf(StreamsRecords.OfEpoch(group.Id, group))
            + StreamsRecords.SizeOf(StreamsRecords.OfAssignment(group.Id, group));
        if (bytes <= settings.MaxBatchBytes / 2)
        {
            return null;
        }

        return new GroupError(
            ErrorCode.InvalidRequest,
            $"The member and its topology take {bytes} bytes, more than half of what a batch may have (message.max.bytes).");
    }

    private GroupError CreateGroupNotFoundError(string groupId) =>
        new(ErrorCode.GroupIdNotFound, groups.GetNotFoundMessage(groupId, StreamsGroup.TypeName));
}

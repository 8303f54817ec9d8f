using Milena.Coordinators.Groups.Assigned;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>
/// ShareGroupHeartbeat, version 1: members use it to join, subscribe, receive their partitions and leave.
/// </summary>
internal sealed class ShareHeartbeats(ShareMembershipSettings settings, GroupTable groups, ShareWork work)
{
    /// <summary>The timer that fires when a member has sent no heartbeat within its session timeout.</summary>
    public const string SessionTimer = "share-session";

    private const int JoinEpoch = 0;
    private const int LeaveEpoch = -1;

    /// <summary>The start offset that leaves the choice to the group's settings.</summary>
    private const long UnsetStartOffset = -1;

    private static readonly SimpleAssignor Assignor = new();

    private readonly Sessions _sessions = new(SessionTimer);

    public static string AssignorName => Assignor.Name;

    public void Handle(in CoordinatorRequest envelope, ShareGroupHeartbeatRequest request, in Step step)
    {
        var response = new ShareGroupHeartbeatResponse();
        var error = ProcessRequest(envelope, request, response, step);
        if (error is { } rejected)
        {
            response = new ShareGroupHeartbeatResponse
            {
                ErrorCode = rejected.Error,
                ErrorMessage = ErrorText.Clip(rejected.Message),
            };
        }

        step.Effects.Reply(envelope.ReplyTo, response);
    }

    public void Loaded(in Step step)
    {
        foreach (var group in groups.All.OfType<ShareGroup>())
        {
            group.Unchecked = group.Initialized;
            foreach (var member in group.Members)
            {
                RenewSession(group, member, step);
            }
        }
    }

    public bool TryFire(TimerName timer, in Step step)
    {
        if (timer.Kind != SessionTimer)
        {
            return false;
        }

        if (_sessions.TryExpire(timer, step)
            && groups.TryGet(timer.Owner, out ShareGroup? group)
            && group.TryGetMember(timer.Member, out var member))
        {
            RemoveMember(group, member, step);
        }

        return true;
    }

    private GroupError? ProcessRequest(
        in CoordinatorRequest envelope,
        ShareGroupHeartbeatRequest request,
        ShareGroupHeartbeatResponse response,
        in Step step)
    {
        if (CheckFields(request, envelope.ClientId) is { } message)
        {
            return new GroupError(ErrorCode.InvalidRequest, message);
        }

        if (request.MemberEpoch == LeaveEpoch)
        {
            return HandleLeave(request, response, step);
        }

        return HandleHeartbeat(envelope, request, response, step);
    }

    private static string? CheckFields(ShareGroupHeartbeatRequest request, string clientId)
    {
        if (string.IsNullOrWhiteSpace(request.GroupId))
        {
            return "GroupId can't be empty.";
        }

        if (string.IsNullOrWhiteSpace(request.MemberId))
        {
            return "MemberId can't be empty.";
        }

        if (request.RackId is { } rack && string.IsNullOrWhiteSpace(rack))
        {
            return "RackId can't be empty.";
        }

        if (request.MemberEpoch < LeaveEpoch)
        {
            return "MemberEpoch is invalid.";
        }

        if (request.MemberEpoch == JoinEpoch && request.SubscribedTopicNames is not { Count: > 0 })
        {
            return "A heartbeat that joins needs SubscribedTopicNames.";
        }

        var hasOverlongName = Names.IsTooLong(request.GroupId)
            || Names.IsTooLong(request.MemberId)
            || Names.IsTooLong(request.RackId)
            || Names.IsTooLong(clientId);
        return hasOverlongName ? $"No name may have more than {Names.MaxBytes} bytes." : null;
    }

    private GroupError? HandleLeave(
        ShareGroupHeartbeatRequest request, ShareGroupHeartbeatResponse response, in Step step)
    {
        if (FindMember(request, out var group, out var member) is { } error)
        {
            return error;
        }

        response.MemberId = member.Id;
        response.MemberEpoch = LeaveEpoch;
        RemoveMember(group, member, step);
        return null;
    }

    private GroupError? HandleHeartbeat(
        in CoordinatorRequest envelope, ShareGroupHeartbeatRequest request, ShareGroupHeartbeatResponse response,
        in Step step)
    {
        if (AdmitOrFindMember(request, out var group, out var former) is { } error)
        {
            return error;
        }

        var member = former with
        {
            ClientId = envelope.ClientId,
            ClientHost = envelope.ClientHost,
            Rack = request.RackId ?? former.Rack,
            Topics = request.SubscribedTopicNames is { } names
                ? [.. names.Distinct().Order(StringComparer.Ordinal)]
                : former.Topics,
        };
        groups.Set(group);
        UpdateSubscription(group, member, step);
        InitializeStates(group, step);
        if (member.Epoch == group.Epoch && !member.Share.Equals(GetInitializedTarget(group, member)))
        {
            // A member confirms an assignment only by echoing its epoch. Handing out partitions whose states have just
            // been created therefore requires a new epoch.
            BumpEpochIfChanged(group, isChanged: true, step);
        }

        UpdateTargetAssignment(group, step);
        if (group.MayAdvance(member, request.MemberEpoch, reportsOwned: false, step.Now))
        {
            member = ReconcileMember(group, member, step);
        }

        RenewSession(group, member, step);
        response.MemberId = member.Id;
        response.MemberEpoch = member.Epoch;
        response.HeartbeatIntervalMs = (int)GetHeartbeatInterval(envelope, group, member, step).TotalMilliseconds;
        // A member that sends its subscription again, or its previous epoch, has missed a response.
        if (request.SubscribedTopicNames is not null
            || request.MemberEpoch != former.Epoch
            || !member.Share.Equals(former.Share))
        {
            response.Assignment = new ShareGroupHeartbeatResponse.AssignmentStruct
            {
                TopicPartitions = [.. member.Share.ByTopic.Select(
                    topic => new ShareGroupHeartbeatResponse.TopicPartitionsStruct
                    {
                        TopicId = topic.Topic,
                        Partitions = topic.Partitions
                    })],
            };
        }

        return null;
    }

    private GroupError? AdmitOrFindMember(
        ShareGroupHeartbeatRequest request, out ShareGroup group, out ShareMember member)
    {
        if (request.MemberEpoch != JoinEpoch)
        {
            return FindMember(request, out group, out member) ?? CheckEpoch(member, request.MemberEpoch);
        }

        member = null!;
        if (FindOrCreateGroup(request.GroupId, out group!) is { } rejection)
        {
            return rejection;
        }

        if (group.TryGetMember(request.MemberId, out member!))
        {
            return null;
        }

        if (group.Members.Count >= settings.MaxSize)
        {
            return new GroupError(
                ErrorCode.GroupMaxSizeReached,
                $"The group is full: group.share.max.size allows {settings.MaxSize} members.");
        }

        member = ShareMember.CreatePlaceholder(request.MemberId);
        return null;
    }

    /// <summary>Finds or creates the share group to join. Refuses the id of a group of another kind.</summary>
    private GroupError? FindOrCreateGroup(string groupId, out ShareGroup? group)
    {
        if (groups.TryGet(groupId, out group))
        {
            return null;
        }

        if (groups.TryGet(groupId, out var other))
        {
            return new(ErrorCode.GroupIdNotFound, $"Group {groupId} is not a share group, but a {other.Type} group.");
        }

        group = new ShareGroup(groupId, work);
        return null;
    }

    private GroupError? FindMember(ShareGroupHeartbeatRequest request, out ShareGroup group, out ShareMember member)
    {
        member = null!;
        if (!groups.TryGet(request.GroupId, out group!))
        {
            return new GroupError(ErrorCode.GroupIdNotFound, $"Share group {request.GroupId} not found.");
        }

        if (!group.TryGetMember(request.MemberId, out member!))
        {
            return new GroupError(
                ErrorCode.UnknownMemberId,
                $"The group {group.Id} has no member {request.MemberId}. It has to join again.");
        }

        return null;
    }

    /// <summary>
    /// Also accepts the previous epoch: a member that repeats its last request has not learned its new epoch yet.
    /// </summary>
    private static GroupError? CheckEpoch(ShareMember member, int epoch)
    {
        if (epoch == member.Epoch || epoch == member.PreviousEpoch)
        {
            return null;
        }

        return new GroupError(
            ErrorCode.FencedMemberEpoch,
            $"The member's epoch is {member.Epoch}, and not {epoch}. It has to release its partitions and join again with epoch 0.");
    }

    private static void UpdateSubscription(ShareGroup group, ShareMember member, in Step step)
    {
        var isChanged = !group.TryGetMember(member.Id, out var former) || !member.HasSameTopics(former);
        if (former is null || !member.HasSameMetadata(former))
        {
            step.Effects.Append(ShareGroupRecords.OfMember(group.Id, member));
        }

        group.Set(member);
        BumpEpochIfChanged(group, isChanged, step);
    }

    private static void BumpEpochIfChanged(ShareGroup group, bool isChanged, in Step step)
    {
        if (group.HaveTopicsChanged(step.Cluster, isChanged, out var hash) || isChanged)
        {
            group.Epoch++;
            group.TopicsHash = hash;
            step.Effects.Append(ShareGroupRecords.OfEpoch(group));
        }
    }

    /// <summary>
    /// Asks the share coordinators to create the states of partitions that the group has not consumed yet.
    /// </summary>
    private void InitializeStates(ShareGroup group, in Step step)
    {
        if (work.IsBusy(group.Id))
        {
            return;
        }

        var cluster = step.Cluster;
        var topics = group.SubscribedTopics.Select(cluster.FindTopic).OfType<TopicImage>();
        var partitions = topics.SelectMany(
            topic => Enumerable.Range(0, topic.Partitions.Length).Select(index => new PartitionId(topic.Id, index)));
        var missing = PartitionSet.Of(partitions.Where(partition => !group.Initialized.Contains(partition)));
        if (missing.Count > 0)
        {
            // The states of deleted topics were deleted with the topics.
            group.Initialized = group.Initialized.Where(partition => cluster.FindTopic(partition.Topic) is not null);
            group.Initializing = missing;
            step.Effects.Append(ShareGroupRecords.OfStates(group, cluster));
            var startOffsets = missing.Select(partition => (partition, GetStartOffset(group, partition)));
            work.StartCall(new ShareStateCall(group.Id, ShareStateAction.Begin, group.Epoch, [.. startOffsets]), step);
        }
        else if (group.Unchecked.Count > 0)
        {
            var unverified = group.Unchecked.Intersect(group.Initialized)
                .Where(partition => cluster.FindTopic(partition.Topic) is not null);
            group.Unchecked = PartitionSet.Empty;
            var startOffsets = unverified.Select(partition => (partition, UnsetStartOffset));
            work.StartCall(
                new ShareStateCall(group.Id, ShareStateAction.Restore, group.Epoch, [.. startOffsets]), step);
        }
    }

    /// <summary>
    /// A partition that is added to a topic that the group already consumes starts at offset 0, because producers may
    /// write to it before a consumer reads. For other partitions, the group's settings decide.
    /// </summary>
    private static long GetStartOffset(ShareGroup group, PartitionId partition) =>
        group.Initialized.Any(id => id.Topic == partition.Topic) ? 0 : UnsetStartOffset;

    private bool HasAssignmentIntervalElapsed(ShareGroup group, in Step step)
    {
        // Use the absolute difference: the previous coordinator's clock may have been ahead.
        var assignmentAgeMs = Math.Abs(step.WallTimeMs - group.AssignedAtMs);
        return assignmentAgeMs >= settings.AssignmentIntervalOf(group.Id, step.Cluster).TotalMilliseconds;
    }

    private void UpdateTargetAssignment(ShareGroup group, in Step step)
    {
        var isDue = group.Members.Count == 1 || HasAssignmentIntervalElapsed(group, step);
        if (group.Epoch <= group.AssignmentEpoch || !isDue)
        {
            return;
        }

        var subscribers = new List<Subscriber>();
        foreach (var member in group.Members)
        {
            var topics = member.Topics.Select(step.Cluster.FindTopic).OfType<TopicImage>();
            subscribers.Add(new Subscriber(member.Id, InstanceId: null, [.. topics], group.GetTarget(member.Id)));
        }

        var targets = Assignor.Assign(subscribers);
        foreach (var (memberId, target) in targets.Where(target => !target.Value.Equals(group.GetTarget(target.Key))))
        {
            group.SetTarget(memberId, target);
            step.Effects.Append(ShareGroupRecords.OfTarget(group.Id, memberId, target));
        }

        group.AssignmentEpoch = group.Epoch;
        group.AssignedAtMs = step.WallTimeMs;
        step.Effects.Append(ShareGroupRecords.OfAssignment(group));
    }

    /// <summary>The member's target partitions whose states exist.</summary>
    private static PartitionSet GetInitializedTarget(ShareGroup group, ShareMember member) =>
        group.GetTarget(member.Id).Intersect(group.Initialized);

    /// <summary>Moves a member to the epoch of the assignment. Share groups need no revocation first.</summary>
    private static ShareMember ReconcileMember(ShareGroup group, ShareMember member, in Step step)
    {
        if (member.Epoch == group.AssignmentEpoch)
        {
            return member;
        }

        var reconciled = member with
        {
            Epoch = group.AssignmentEpoch,
            PreviousEpoch = member.Epoch,
            Share = GetInitializedTarget(group, member),
        };
        step.Effects.Append(ShareGroupRecords.OfCurrentAssignment(group.Id, reconciled));
        group.Set(reconciled);
        return reconciled;
    }

    private void RenewSession(ShareGroup group, ShareMember member, in Step step) =>
        _sessions.Begin(group.Id, member.Id, settings.SessionTimeoutOf(group.Id, step.Cluster), step);

    private void RemoveMember(ShareGroup group, ShareMember member, in Step step)
    {
        _sessions.End(group.Id, member.Id, step);
        ShareGroupRecords.DeleteMember(group.Id, member.Id, step.Effects);
        group.SetTarget(member.Id, null);
        group.RemoveMember(member.Id, out _);
        BumpEpochIfChanged(group, isChanged: true, step);
    }

    private TimeSpan GetHeartbeatInterval(
        in CoordinatorRequest envelope, ShareGroup group, ShareMember member, in Step step)
    {
        var interval = settings.HeartbeatIntervalOf(group.Id, step.Cluster);
        var isSettled = group.Epoch == group.AssignmentEpoch
            && member.Share.Count == group.GetTarget(member.Id).Count
            && HasAssignmentIntervalElapsed(group, step);
        return isSettled ? interval : HeartbeatIntervals.WhileReconciling(envelope, interval);
    }
}

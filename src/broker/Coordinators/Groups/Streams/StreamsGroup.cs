using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Milena.Coordinators.Groups.Assigned;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// The stream threads of one application (KIP-1071). An active task has at most one owner, also while it is being
/// revoked.
/// </summary>
internal sealed class StreamsGroup : EpochGroup<StreamsMember>
{
    public const string TypeName = "streams";

    /// <summary>
    /// The epoch of a new group and of its empty assignment, as in Kafka. Members have it until the first assignment is
    /// made.
    /// </summary>
    public const int FirstEpoch = 1;

    /// <summary>The value of <see cref="ValidatedTopologyEpoch"/> while topics are missing or misconfigured.</summary>
    public const int NotValidated = -1;

    /// <summary>From this version on, a commit carries the member epoch.</summary>
    private const short FirstCommitVersionWithMemberEpoch = 9;

    private readonly Dictionary<string, TaskSet> _targets = new(StringComparer.Ordinal);

    /// <summary>The ids of the members that have a task, in any role, or are revoking it.</summary>
    private readonly Dictionary<TaskId, List<string>> _holders = [];

    private (Topology Topology, ImmutableDictionary<string, TopicImage> Topics, TopicPlan Plan, long Hash)? _cachedPlan;
    private Endpoints? _endpoints;

    public StreamsGroup(string id)
        : base(id)
    {
        ProtocolType = TypeName;
        Epoch = FirstEpoch;
        AssignmentEpoch = FirstEpoch;
    }

    public override string Type => TypeName;

    public override GroupState State
    {
        get
        {
            if (Members.Count == 0)
            {
                return GroupState.Empty;
            }

            if (Topology?.Epoch != ValidatedTopologyEpoch || ValidatedTopologyEpoch == NotValidated)
            {
                return GroupState.NotReady;
            }

            if (Epoch > AssignmentEpoch)
            {
                return GroupState.Assigning;
            }

            var isReconciled = Members.All(
                member => member.State == MemberState.Stable && member.Epoch == AssignmentEpoch);
            return isReconciled ? GroupState.Stable : GroupState.Reconciling;
        }
    }

    /// <summary>Null only if the log has no valid topology for the group.</summary>
    public Topology? Topology { get; set; }

    /// <summary>
    /// The epoch of the topology, if all its topics existed with the right partition counts in the current group epoch.
    /// </summary>
    public int ValidatedTopologyEpoch { get; set; } = NotValidated;

    /// <summary>The number of standby copies, as of the group's epoch.</summary>
    public int StandbyReplicas { get; set; }

    /// <summary>
    /// The end of the initial rebalance delay, in which the first members wait for others. Not recorded.
    /// </summary>
    public DateTimeOffset InitialDelayEnd { get; set; }

    /// <summary>
    /// The member that has asked all members to stop. Kept only in memory, and cleared when the group becomes empty.
    /// </summary>
    public string? ShutdownRequestedBy { get; set; }

    public TaskSet GetTarget(string memberId) => _targets.GetValueOrDefault(memberId, TaskSet.Empty);

    public void SetTarget(string memberId, TaskSet? tasks)
    {
        if (tasks is null)
        {
            _targets.Remove(memberId);
        }
        else
        {
            _targets[memberId] = tasks;
        }
    }

    /// <summary>
    /// The plan for the cluster's topics as they are now, and the hash of those topics. The group must have a topology.
    /// </summary>
    public (TopicPlan Plan, long Hash) GetTopicPlan(MetadataImage cluster)
    {
        var topology = Topology ?? throw new InvalidOperationException($"Streams group {Id} has no topology.");
        if (_cachedPlan is not { } planned
            || planned.Topology != topology
            || !ReferenceEquals(planned.Topics, cluster.TopicsByName))
        {
            planned = (topology, cluster.TopicsByName, new TopicPlan(topology, cluster),
                ComputeTopicsHash(topology.Topics, cluster));
            _cachedPlan = planned;
            _endpoints = null;
        }

        return (planned.Plan, planned.Hash);
    }

    public Endpoints GetEndpoints(MetadataImage cluster)
    {
        var (plan, _) = GetTopicPlan(cluster);
        return _endpoints ??= Endpoints.Of(Members, Topology!, plan);
    }

    public override void Set(StreamsMember member)
    {
        if (TryGetMember(member.Id, out var former))
        {
            ReleaseTasks(former);
        }

        base.Set(member);
        foreach (var task in member.Tasks.All.Concat(member.Revoking.All))
        {
            _holders.TryAdd(task, []);
            _holders[task].Add(member.Id);
        }

        _endpoints = null;
    }

    public override bool RemoveMember(string memberId, [NotNullWhen(true)] out StreamsMember? member)
    {
        if (!base.RemoveMember(memberId, out member))
        {
            return false;
        }

        ReleaseTasks(member);
        _endpoints = null;
        return true;
    }

    /// <summary>
    /// Whether a member may get a task. No other thread of its process may have it in any role, because they share the
    /// task's directory. For an active task, no other member at all may be running it.
    /// </summary>
    public bool IsFree(TaskId task, bool asActive, StreamsMember member)
    {
        if (!_holders.TryGetValue(task, out var holderIds))
        {
            return true;
        }

        foreach (var holderId in holderIds)
        {
            if (holderId == member.Id)
            {
                continue;
            }

            if (!TryGetMember(holderId, out var holder) || holder.Profile.ProcessId == member.Profile.ProcessId)
            {
                return false;
            }

            // Only active tasks have an assignment epoch.
            if (asActive && holder.Since.ContainsKey(task))
            {
                return false;
            }
        }

        return true;
    }

    public override bool IsSubscribedTo(string topic) => Members.Count > 0 && Topology?.ReadersOf(topic).Any() == true;

    public override ErrorCode CheckCommit(OffsetCommitRequest request, short version)
    {
        // A commit without an epoch comes from an administrator. It is allowed only while the group is empty.
        if (request.GenerationIdOrMemberEpoch < 0 && Members.Count == 0)
        {
            return ErrorCode.None;
        }

        if (!TryGetMember(request.MemberId, out var member))
        {
            return ErrorCode.UnknownMemberId;
        }

        if (version < FirstCommitVersionWithMemberEpoch)
        {
            return ErrorCode.UnsupportedVersion;
        }

        return HasValidEpoch(member, request) ? ErrorCode.None : ErrorCode.StaleMemberEpoch;
    }

    public override ErrorCode CheckTransactionalCommit(OffsetCommitRequest request)
    {
        if (!TryGetMember(request.MemberId, out var member))
        {
            return ErrorCode.UnknownMemberId;
        }

        // Clients do not understand STALE_MEMBER_EPOCH in a TxnOffsetCommit response.
        return HasValidEpoch(member, request) ? ErrorCode.None : ErrorCode.IllegalGeneration;
    }

    public override ErrorCode CheckFetch(string? memberId, int memberEpoch) =>
        CheckMemberOfFetch(memberId, memberEpoch);

    public override void Remove(in Step step) => StreamsRecords.Delete(this, step.Effects);

    public override GroupSnapshot Snapshot() => CreateSnapshot(
        member => $"{member} target={GetTarget(member.Id)}",
        $"copies={StandbyReplicas}, validated={ValidatedTopologyEpoch} "
            + Convert.ToHexString(Topology is null ? [] : StreamsRecords.Encode(Topology.Record)));

    /// <summary>
    /// Whether a commit carries the member's epoch, or an older epoch in which the member already ran the tasks of all
    /// the partitions. In that case the member has not learned its new epoch yet.
    /// </summary>
    private bool HasValidEpoch(StreamsMember member, OffsetCommitRequest commit)
    {
        var epoch = commit.GenerationIdOrMemberEpoch;
        if (epoch >= member.Epoch)
        {
            return epoch == member.Epoch;
        }

        foreach (var topic in commit.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                if (!WasTaskOwnedInEpoch(member, topic.Name, partition.PartitionIndex, epoch))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private bool WasTaskOwnedInEpoch(StreamsMember member, string topic, int partition, int epoch)
    {
        foreach (var subtopology in Topology?.ReadersOf(topic) ?? [])
        {
            var task = new TaskId(subtopology, partition);
            if (member.Since.TryGetValue(task, out var assignmentEpoch) && assignmentEpoch <= epoch)
            {
                return true;
            }
        }

        return false;
    }

    private void ReleaseTasks(StreamsMember member)
    {
        foreach (var task in member.Tasks.All.Concat(member.Revoking.All))
        {
            if (!_holders.TryGetValue(task, out var holders))
            {
                continue;
            }

            var wasRemoved = holders.Remove(member.Id);
            if (wasRemoved && holders.Count == 0)
            {
                _holders.Remove(task);
            }
        }
    }
}

using System.Diagnostics.CodeAnalysis;
using Milena.Coordinators.Groups.Assigned;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// A group of the consumer protocol (KIP-848). Each partition belongs to at most one member, also while it is being
/// revoked.
/// </summary>
internal sealed class ConsumerGroup : AssignedGroup<ConsumerMember>
{
    public const string TypeName = "consumer";

    /// <summary>The epoch of a new group, as in Kafka. The first member that joins raises it.</summary>
    public const int FirstEpoch = 1;

    /// <summary>
    /// From this version on, a commit carries the member epoch, and clients can handle STALE_MEMBER_EPOCH.
    /// </summary>
    private const short FirstCommitVersionWithMemberEpoch = 9;

    private readonly Dictionary<string, string> _memberIdsByInstanceId = new(StringComparer.Ordinal);
    private readonly Dictionary<PartitionId, string> _owners = [];

    /// <summary>True if the cached state must be computed again.</summary>
    private bool _isStateStale;

    public ConsumerGroup(string id)
        : base(id) => ProtocolType = TypeName;

    public override string Type => TypeName;

    public override GroupState State
    {
        get
        {
            if (_isStateStale)
            {
                _isStateStale = false;
                base.State = ComputeState();
            }

            return base.State;
        }
    }

    /// <summary>The topics that the members' regular expressions match.</summary>
    public TopicPatterns Patterns { get; } = new();

    /// <summary>Notes that the epochs have changed, so that the state is computed again.</summary>
    public void InvalidateState() => _isStateStale = true;

    public override void Set(ConsumerMember member)
    {
        if (TryGetMember(member.Id, out var former))
        {
            ReleasePartitions(former);
        }

        base.Set(member);
        if (member.InstanceId is not null)
        {
            _memberIdsByInstanceId[member.InstanceId] = member.Id;
        }

        foreach (var partition in member.Held)
        {
            _owners[partition] = member.Id;
        }

        _isStateStale = true;
    }

    public override bool RemoveMember(string memberId, [NotNullWhen(true)] out ConsumerMember? member)
    {
        if (!base.RemoveMember(memberId, out member))
        {
            return false;
        }

        ReleasePartitions(member);
        if (member.InstanceId is not null && _memberIdsByInstanceId.GetValueOrDefault(member.InstanceId) == memberId)
        {
            _memberIdsByInstanceId.Remove(member.InstanceId);
        }

        _isStateStale = true;
        return true;
    }

    /// <summary>True if no other member owns the partition or may still be reading it.</summary>
    public bool IsFree(PartitionId partition, string memberId) =>
        !_owners.TryGetValue(partition, out var owner) || owner == memberId;

    public bool TryGetStaticMember(string instanceId, [NotNullWhen(true)] out ConsumerMember? member)
    {
        member = null;
        return _memberIdsByInstanceId.TryGetValue(instanceId, out var memberId) && TryGetMember(memberId, out member);
    }

    /// <summary>Stores the topics that a regular expression matches. Null removes the expression.</summary>
    public void SetPattern(string pattern, ResolvedPattern? resolved)
    {
        Patterns.Set(pattern, resolved);
        RecountSubscribers();
    }

    public override ErrorCode CheckCommit(OffsetCommitRequest request, short version)
    {
        // A commit without an epoch comes from an administrator, or from a consumer that assigns its partitions itself.
        // It is allowed only while the group is empty.
        if (request.GenerationIdOrMemberEpoch < 0 && Members.Count == 0)
        {
            return ErrorCode.None;
        }

        if (!TryGetMember(request.MemberId, out var member))
        {
            return ErrorCode.UnknownMemberId;
        }

        if (HasValidEpoch(member, request))
        {
            return ErrorCode.None;
        }

        if (member.Classic is not null)
        {
            return ErrorCode.IllegalGeneration;
        }

        return version >= FirstCommitVersionWithMemberEpoch ? ErrorCode.StaleMemberEpoch : ErrorCode.UnsupportedVersion;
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

    public override void Remove(in Step step) => ConsumerRecords.Delete(this, step.Effects);

    public override GroupSnapshot Snapshot() => CreateSnapshot(
        member =>
            $"{member with { Topics = [] }} topics={string.Join(',', member.Topics)} target={GetTarget(member.Id)}",
        string.Join(',', SubscribedTopics.Order(StringComparer.Ordinal)));

    protected override IEnumerable<string> TopicsOf(ConsumerMember member) =>
        member.Pattern is null
            ? member.Topics
            : member.Topics.Union(Patterns.TopicsOf(member.Pattern), StringComparer.Ordinal);

    /// <summary>All topics that a member subscribes to, those of its regular expression included.</summary>
    public IEnumerable<string> GetSubscribedTopics(ConsumerMember member) => TopicsOf(member);

    /// <summary>
    /// Whether a commit carries the member's epoch, or an older epoch in which the member already owned all the
    /// partitions. In that case the member has not learned its new epoch yet.
    /// </summary>
    private static bool HasValidEpoch(ConsumerMember member, OffsetCommitRequest commit)
    {
        var epoch = commit.GenerationIdOrMemberEpoch;
        if (epoch == member.Epoch)
        {
            return true;
        }

        var isOlderEpoch = epoch > 0 && epoch < member.Epoch;
        if (member.Classic is not null || !isOlderEpoch)
        {
            return false;
        }

        foreach (var topic in commit.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                if (!member.Since.WasOwnedInEpoch(new PartitionId(topic.TopicId, partition.PartitionIndex), epoch))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private GroupState ComputeState()
    {
        if (Members.Count == 0)
        {
            return GroupState.Empty;
        }

        if (Epoch > AssignmentEpoch)
        {
            return GroupState.Assigning;
        }

        var isReconciled = Members.All(member => member.State == MemberState.Stable && member.Epoch == AssignmentEpoch);
        return isReconciled ? GroupState.Stable : GroupState.Reconciling;
    }

    private void ReleasePartitions(ConsumerMember member)
    {
        foreach (var partition in member.Held)
        {
            if (_owners.GetValueOrDefault(partition) == member.Id)
            {
                _owners.Remove(partition);
            }
        }
    }
}

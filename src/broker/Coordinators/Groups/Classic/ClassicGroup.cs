using System.Diagnostics.CodeAnalysis;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Classic;

/// <summary>
/// One classic group: its members, state, generation and offsets. Holds the rules that need no clock and send no
/// response.
/// </summary>
/// <remarks>
/// Members are kept in join order, so that elections are deterministic. Invariants: the leader is a member, or null if
/// the group is empty; each static instance id maps to one member; and the cached counts of protocols and of waiting
/// members match the members.
/// </remarks>
internal sealed class ClassicGroup(string id) : Group(id)
{
    public const string TypeName = "classic";

    private readonly OrderedDictionary<string, ClassicMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _staticMembers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _protocolCounts = new(StringComparer.Ordinal);

    public override string Type => TypeName;

    public GroupState PreviousState { get; private set; } = GroupState.Dead;

    /// <summary>
    /// When the state began, UTC milliseconds since 1970; null for a group that only ever committed offsets.
    /// </summary>
    public long? StateTimestampMs { get; set; }

    public int Generation { get; set; }

    /// <summary>The assignor chosen for this generation.</summary>
    public string? ProtocolName { get; set; }

    public string? LeaderId { get; set; }

    public IReadOnlyList<ClassicMember> Members => (IReadOnlyList<ClassicMember>)_members.Values;

    public int MembersAwaitingJoin { get; private set; }

    /// <summary>
    /// Member ids that were issued with MEMBER_ID_REQUIRED and are not used yet, with the time at which each expires.
    /// </summary>
    public Dictionary<string, DateTimeOffset> PendingJoins { get; } = new(StringComparer.Ordinal);

    /// <summary>Members that have received the generation and have not sent SyncGroup yet.</summary>
    public HashSet<string> PendingSyncs { get; } = new(StringComparer.Ordinal);

    /// <summary>The topics that members of the consumer protocol subscribe to; null where that is not known.</summary>
    public IReadOnlySet<string>? SubscribedTopics { get; private set; }

    /// <summary>The deadline of the join phase; null outside PreparingRebalance.</summary>
    public DateTimeOffset? JoinDeadline { get; set; }

    /// <summary>
    /// The delay of an empty group's first rebalance, while it may still be extended; otherwise null.
    /// </summary>
    public InitialDelay? InitialDelay { get; set; }

    public DateTimeOffset? SyncDeadline { get; set; }

    /// <summary>The group was read from the log.</summary>
    public bool IsRestored { get; init; }

    /// <summary>
    /// Whether the group was loaded before its first rebalance completed. Member ids that the previous coordinator had
    /// issued by then are not in the log.
    /// </summary>
    public bool WasForming => IsRestored && Generation == 0;

    public bool UsesConsumerProtocol => ProtocolType == "consumer";

    /// <summary>
    /// Offset retention counts from when the last member left. If the group has members, or never had any, it counts
    /// from the commit.
    /// </summary>
    public override long? EmptySinceMs =>
        ProtocolType is not null && State == GroupState.Empty ? StateTimestampMs : null;

    /// <remarks>The first join and the leave make one generation each.</remarks>
    public override bool HasRejoined => Generation > 2;

    public override bool IsAwaited => PendingJoins.Count > 0;

    /// <summary>
    /// A group with members keeps its offsets, except for topics that no member of a stable consumer group subscribes
    /// to any more.
    /// </summary>
    public override bool KnowsSubscriptions => State switch
    {
        GroupState.Empty => true,
        GroupState.Stable => UsesConsumerProtocol && SubscribedTopics is not null,
        _ => false,
    };

    public override bool AllowsOffsetDeletion => State == GroupState.Empty || UsesConsumerProtocol;

    public bool HasAllMembersJoined => MembersAwaitingJoin == _members.Count && PendingJoins.Count == 0;

    public bool CanRebalance => State is GroupState.Empty or GroupState.CompletingRebalance or GroupState.Stable;

    /// <summary>The longest rebalance timeout of all members.</summary>
    public TimeSpan RebalanceTimeout
    {
        get
        {
            var longest = 0;
            foreach (var member in _members.Values)
            {
                longest = Math.Max(longest, member.RebalanceTimeoutMs);
            }

            return TimeSpan.FromMilliseconds(longest);
        }
    }

    public void TransitionTo(GroupState state, long nowMs)
    {
        PreviousState = State;
        State = state;
        StateTimestampMs = nowMs;
    }

    /// <summary>Takes the state over from a record, without a transition.</summary>
    public void Restore(GroupState state, long? stateTimestampMs)
    {
        State = state;
        StateTimestampMs = stateTimestampMs;
    }

    public bool TryGetMember(string memberId, [NotNullWhen(true)] out ClassicMember? member) =>
        _members.TryGetValue(memberId, out member);

    public bool HasMember(string memberId) => _members.ContainsKey(memberId);

    public bool TryGetStaticMember(string instanceId, [NotNullWhen(true)] out ClassicMember? member)
    {
        member = null;
        return _staticMembers.TryGetValue(instanceId, out var memberId) && _members.TryGetValue(memberId, out member);
    }

    public bool IsLeader(ClassicMember member) => LeaderId == member.Id;

    /// <summary>
    /// Checks that the sender of a request is a current member, and that its instance id belongs to its member id.
    /// </summary>
    public ErrorCode Validate(string memberId, string? instanceId)
    {
        if (instanceId is not null)
        {
            if (!_staticMembers.TryGetValue(instanceId, out var current))
            {
                return ErrorCode.UnknownMemberId;
            }

            if (current != memberId)
            {
                return ErrorCode.FencedInstanceId;
            }
        }

        return _members.ContainsKey(memberId) ? ErrorCode.None : ErrorCode.UnknownMemberId;
    }

    public void Add(ClassicMember member)
    {
        if (_members.Count == 0)
        {
            LeaderId = null;
        }

        _members.Add(member.Id, member);
        if (member.InstanceId is not null)
        {
            _staticMembers[member.InstanceId] = member.Id;
        }

        LeaderId ??= member.Id;
        AdjustProtocolCounts(member.Protocols, 1);
        PendingJoins.Remove(member.Id);
    }

    public void Remove(string memberId)
    {
        PendingJoins.Remove(memberId);
        PendingSyncs.Remove(memberId);
        if (!_members.Remove(memberId, out var member))
        {
            return;
        }

        AdjustProtocolCounts(member.Protocols, -1);
        if (member.AwaitingJoin is not null)
        {
            MembersAwaitingJoin--;
        }

        if (member.InstanceId is not null)
        {
            _staticMembers.Remove(member.InstanceId);
        }

        if (IsLeader(member))
        {
            LeaderId = _members.Count == 0 ? null : _members.GetAt(0).Value.Id;
        }
    }

    /// <summary>
    /// Replaces a static member that has rejoined under a new id. It keeps its position and its assignment.
    /// </summary>
    public ClassicMember Replace(ClassicMember old, string newMemberId)
    {
        var member = new ClassicMember(newMemberId, old.InstanceId, old.ClientId, old.ClientHost)
        {
            RebalanceTimeoutMs = old.RebalanceTimeoutMs,
            SessionTimeoutMs = old.SessionTimeoutMs,
            Protocols = old.Protocols,
            Assignment = old.Assignment,
        };
        var index = _members.IndexOf(old.Id);
        _members.RemoveAt(index);
        _members.Insert(index, newMemberId, member);
        _staticMembers[old.InstanceId!] = newMemberId;
        if (PendingSyncs.Remove(old.Id))
        {
            PendingSyncs.Add(newMemberId);
        }

        if (IsLeader(old))
        {
            LeaderId = newMemberId;
        }

        return member;
    }

    public void SetProtocols(ClassicMember member, IReadOnlyList<GroupProtocol> protocols)
    {
        AdjustProtocolCounts(member.Protocols, -1);
        member.Protocols = protocols;
        AdjustProtocolCounts(protocols, 1);
    }

    public void SetAwaitingJoin(ClassicMember member, ParkedRequest? waiting)
    {
        if (member.AwaitingJoin is not null)
        {
            MembersAwaitingJoin--;
        }

        if (waiting is not null)
        {
            MembersAwaitingJoin++;
        }

        member.AwaitingJoin = waiting;
    }

    /// <summary>
    /// Whether a member with these protocols may join: it must offer an assignor that all current members support.
    /// </summary>
    public bool Supports(string protocolType, IReadOnlyList<GroupProtocol> protocols)
    {
        if (State == GroupState.Empty)
        {
            return protocolType.Length > 0 && protocols.Count > 0;
        }

        return ProtocolType == protocolType
            && protocols.Any(protocol => _protocolCounts.GetValueOrDefault(protocol.Name) == _members.Count);
    }

    /// <summary>
    /// Each member votes for the first of its protocols that all members know; most votes win, and the earlier voter
    /// breaks a tie.
    /// </summary>
    /// <returns>Null if the members have no common protocol, which <see cref="Supports"/> prevents.</returns>
    public string? SelectProtocol()
    {
        var votes = new OrderedDictionary<string, int>(StringComparer.Ordinal);
        foreach (var member in _members.Values)
        {
            foreach (var protocol in member.Protocols)
            {
                if (_protocolCounts.GetValueOrDefault(protocol.Name) == _members.Count)
                {
                    votes[protocol.Name] = votes.GetValueOrDefault(protocol.Name) + 1;
                    break;
                }
            }
        }

        return votes.Count == 0 ? null : votes.MaxBy(vote => vote.Value).Key;
    }

    /// <summary>
    /// Replaces a leader that did not rejoin with a member that did, because the leader must be present to assign.
    /// </summary>
    /// <returns>False if no member joined.</returns>
    public bool ElectLeaderAmongJoined()
    {
        if (LeaderId is not null && _members.TryGetValue(LeaderId, out var leader) && leader.AwaitingJoin is not null)
        {
            return true;
        }

        var elected = _members.Values.FirstOrDefault(member => member.AwaitingJoin is not null);
        LeaderId = elected?.Id ?? LeaderId;
        return elected is not null;
    }

    public void BeginGeneration(long nowMs)
    {
        Generation++;
        ProtocolName = _members.Count == 0 ? null : SelectProtocol();
        SubscribedTopics = Subscriptions.ReadSubscribedTopics(this);
        TransitionTo(_members.Count == 0 ? GroupState.Empty : GroupState.CompletingRebalance, nowMs);
        PendingSyncs.Clear();
    }

    public void ReadSubscriptions() => SubscribedTopics = Subscriptions.ReadSubscribedTopics(this);

    /// <summary>If the subscriptions are unreadable, a consumer group is assumed to subscribe to every topic.</summary>
    public override bool IsSubscribedTo(string topic) => SubscribedTopics?.Contains(topic) ?? UsesConsumerProtocol;

    public override ErrorCode CheckCommit(OffsetCommitRequest request, short version)
    {
        var generation = request.GenerationIdOrMemberEpoch;

        // A commit without a generation comes from an administrator, or from a consumer that assigns its partitions
        // itself. It is allowed only while the group is empty.
        if (generation < 0 && State == GroupState.Empty)
        {
            return ErrorCode.None;
        }

        if (generation < 0 && request.MemberId.Length == 0 && request.GroupInstanceId is null)
        {
            return ErrorCode.UnknownMemberId;
        }

        var error = Validate(request.MemberId, request.GroupInstanceId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (generation != Generation)
        {
            return ErrorCode.IllegalGeneration;
        }

        return State == GroupState.CompletingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    /// <summary>
    /// Members may continue their transaction while the group rebalances: a new assignment waits for open transactions
    /// (KIP-447).
    /// </summary>
    public override ErrorCode CheckTransactionalCommit(OffsetCommitRequest request)
    {
        var error = Validate(request.MemberId, request.GroupInstanceId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        return Generation == request.GenerationIdOrMemberEpoch ? ErrorCode.None : ErrorCode.IllegalGeneration;
    }

    public override void RenewSession(string memberId, in Step step)
    {
        if (TryGetMember(memberId, out var member))
        {
            ClassicRebalancer.RenewSession(this, member, step);
        }
    }

    public override void Remove(in Step step)
    {
        foreach (var memberId in PendingJoins.Keys)
        {
            step.Effects.CancelTimer(TimerKinds.SessionOf(Id, memberId));
        }

        step.Effects.Append(ClassicRecords.Tombstone(Id));
    }

    public override GroupSnapshot Snapshot() => ClassicSnapshots.Of(this);

    private void AdjustProtocolCounts(IReadOnlyList<GroupProtocol> protocols, int delta)
    {
        foreach (var protocol in protocols)
        {
            var count = _protocolCounts.GetValueOrDefault(protocol.Name) + delta;
            if (count == 0)
            {
                _protocolCounts.Remove(protocol.Name);
            }
            else
            {
                _protocolCounts[protocol.Name] = count;
            }
        }
    }
}

/// <summary>
/// The delay before an empty group's first rebalance (KIP-134). It is extended while new members join, up to the
/// rebalance timeout.
/// </summary>
/// <param name="Current">The length of the current waiting period.</param>
/// <param name="Remaining">The time by which the delay may still be extended.</param>
/// <param name="MemberAdded">Whether a member joined during the current period.</param>
internal readonly record struct InitialDelay(TimeSpan Current, TimeSpan Remaining, bool MemberAdded);

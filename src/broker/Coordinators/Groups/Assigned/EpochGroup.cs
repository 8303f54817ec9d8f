using System.Diagnostics.CodeAnalysis;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>A member that follows the assignments of its group, epoch by epoch.</summary>
internal interface IEpochMember
{
    string Id { get; }

    /// <summary>
    /// The epoch of the assignment that the member has reached. It grows until it equals the group's.
    /// </summary>
    int Epoch { get; }

    /// <summary>The member's previous epoch, used to recognize a repeated request.</summary>
    int PreviousEpoch { get; }
}

/// <summary>The members and epochs of a group whose partitions or tasks the coordinator assigns.</summary>
/// <remarks>
/// The group epoch grows with each change of members, subscriptions or subscribed topics. A target assignment is
/// computed for an epoch, and each member reaches it through its own heartbeats. The class uses no clock and writes no
/// records: the caller must record what it changes.
/// </remarks>
internal abstract class EpochGroup<TMember>(string id) : Group(id)
    where TMember : class, IEpochMember
{
    /// <summary>The multiplier of the topic hash. Any odd number with well-spread bits works.</summary>
    private const ulong HashMultiplier = 0x9E3779B97F4A7C15;

    private readonly OrderedDictionary<string, TMember> _members = new(StringComparer.Ordinal);
    private long? _emptySinceMs;

    /// <summary>The members, in the order in which they joined.</summary>
    public IReadOnlyList<TMember> Members => (IReadOnlyList<TMember>)_members.Values;

    public int Epoch { get; set; }

    /// <summary>The group epoch that the target assignment was made for.</summary>
    public int AssignmentEpoch { get; set; }

    /// <summary>When the target assignment was made, UTC milliseconds since 1970; 0 where it is not known.</summary>
    public long AssignedAtMs { get; set; }

    /// <summary>
    /// A hash of the topics that members subscribe to, as of the group's epoch; 0 where there are none.
    /// </summary>
    public long TopicsHash { get; set; }

    public UnconfirmedAssignments Unconfirmed { get; } = new();

    /// <remarks>
    /// The log does not record this time, so it counts from the moment the coordinator loaded the group.
    /// </remarks>
    public override long? EmptySinceMs => Members.Count == 0 ? _emptySinceMs : null;

    /// <remarks>A group begins with epoch 1, and the first join and the leave add one each.</remarks>
    public override bool HasRejoined => Epoch > 3;

    public override bool KnowsSubscriptions => true;

    public override bool AllowsOffsetDeletion => true;

    public bool TryGetMember(string memberId, [NotNullWhen(true)] out TMember? member) =>
        _members.TryGetValue(memberId, out member);

    /// <summary>Notes that the last member has left, or that the group was loaded without members.</summary>
    public void MarkEmpty(long nowMs) => _emptySinceMs = nowMs;

    /// <summary>Adds a member, or replaces the member that has the same id.</summary>
    public virtual void Set(TMember member) => _members[member.Id] = member;

    /// <summary>Takes a member out. Its target assignment stays until it is removed too.</summary>
    public virtual bool RemoveMember(string memberId, [NotNullWhen(true)] out TMember? member)
    {
        Unconfirmed.Remove(memberId);
        return _members.Remove(memberId, out member);
    }

    /// <summary>
    /// Whether a member may take its next reconciliation step. A member that may have missed the last response gets the
    /// same assignment again instead, so that it is never more than one step behind.
    /// </summary>
    /// <param name="epoch">The member epoch of the heartbeat; 0 if the member joins.</param>
    /// <param name="reportsOwned">Whether the heartbeat says what the member owns.</param>
    public bool MayAdvance(TMember member, int epoch, bool reportsOwned, DateTimeOffset now)
    {
        if (reportsOwned)
        {
            Unconfirmed.Remove(member.Id);
        }

        var isJoining = epoch == 0;
        if (isJoining)
        {
            return true;
        }

        return epoch == member.Epoch && !Unconfirmed.IsAwaited(member.Id, now);
    }

    /// <summary>Checks the member epoch of a heartbeat. A fenced member has lost its assignment.</summary>
    /// <param name="claimsMore">
    /// Whether the member claims to own a partition or task that is neither assigned to it nor pending revocation.
    /// </param>
    public GroupError? CheckEpoch(TMember member, int epoch, bool claimsMore)
    {
        if (epoch == member.Epoch)
        {
            return null;
        }

        // A member still sends its previous epoch if the response with the new epoch was lost.
        if (epoch == member.PreviousEpoch && epoch < member.Epoch && !claimsMore)
        {
            return null;
        }

        return new GroupError(
            ErrorCode.FencedMemberEpoch,
            $"The member sent epoch {epoch}, and has epoch {member.Epoch} in the {Type} group. It has to release its partitions and join again with "
                + "epoch 0.");
    }

    /// <summary>
    /// A hash that is equal on all nodes and independent of the order of the names. It covers only what an assignor
    /// sees: the topics and their partition counts.
    /// </summary>
    protected static long ComputeTopicsHash(IEnumerable<string> topics, MetadataImage cluster)
    {
        var sum = 0UL;
        Span<byte> id = stackalloc byte[16];
        foreach (var name in topics)
        {
            if (cluster.FindTopic(name) is { } topic)
            {
                topic.Id.TryWriteBytes(id);
                var hash = BitConverter.ToUInt64(id) ^ (BitConverter.ToUInt64(id[8..]) * 31)
                    ^ (uint)topic.Partitions.Length;
                hash = (hash ^ (hash >> 33)) * HashMultiplier;
                sum += hash ^ (hash >> 29);
            }
        }

        return unchecked((long)sum);
    }

    /// <param name="details">Additional state that is specific to the group type.</param>
    protected GroupSnapshot CreateSnapshot(Func<TMember, string> describe, string details)
    {
        var lines = Members.OrderBy(member => member.Id, StringComparer.Ordinal).Select(describe)
            .Append($"assignment={AssignmentEpoch} at {AssignedAtMs}, topics={TopicsHash}, {details}");
        return new(
            Id, State, Epoch, ProtocolType, ProtocolName: null, LeaderId: null, StateTimestampMs: null,
            string.Join('\n', lines));
    }

    /// <summary><see cref="Group.CheckFetch"/> for groups whose members commit offsets.</summary>
    protected ErrorCode CheckMemberOfFetch(string? memberId, int memberEpoch)
    {
        if (memberId is null || memberEpoch < 0)
        {
            return ErrorCode.None;
        }

        if (!TryGetMember(memberId, out var member))
        {
            return ErrorCode.UnknownMemberId;
        }

        return member.Epoch == memberEpoch ? ErrorCode.None : ErrorCode.StaleMemberEpoch;
    }
}

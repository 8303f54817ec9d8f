using Milena.Coordinators.Groups.Offsets;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups;

/// <summary>A group of any kind: what offsets and administration have to know of it.</summary>
internal abstract class Group(string id)
{
    public string Id { get; } = id;

    /// <summary>The kind's name, as clients see it in lists of groups.</summary>
    public abstract string Type { get; }

    public virtual GroupState State { get; protected set; } = GroupState.Empty;

    /// <summary>What the members speak with each other, or with the coordinator; null until somebody joins.</summary>
    public string? ProtocolType { get; set; }

    public GroupOffsets Offsets { get; private set; } = new();

    /// <summary>Since when the group has no members, UTC milliseconds since 1970, if its offsets are kept from then on; null where they are kept from their commits on.</summary>
    public virtual long? EmptySinceMs => null;

    /// <summary>Whether a client is about to join, so that an empty group must not be removed.</summary>
    public virtual bool IsAwaited => false;

    /// <summary>Whether offsets of topics that no member subscribes to may be removed now.</summary>
    public abstract bool KnowsSubscriptions { get; }

    /// <summary>Whether single offsets may be deleted though the group has members.</summary>
    public abstract bool AllowsOffsetDeletion { get; }

    public abstract bool IsSubscribedTo(string topic);

    /// <summary>Whether the sender of an OffsetCommit may commit. Outside of transactions.</summary>
    /// <param name="version">Of the request.</param>
    public abstract ErrorCode CheckCommit(OffsetCommitRequest request, short version);

    /// <summary>Whether the sender of a TxnOffsetCommit may commit, if it says which member it is.</summary>
    public abstract ErrorCode CheckTransactionalCommit(OffsetCommitRequest request);

    /// <summary>Whether a member that names itself in an OffsetFetch may read (KIP-848).</summary>
    /// <param name="memberId">Null where the sender is no member.</param>
    public virtual ErrorCode CheckFetch(string? memberId, int memberEpoch) => ErrorCode.None;

    /// <summary>A member has committed offsets: it is alive.</summary>
    public virtual void HeardOf(string memberId, in Step step)
    {
    }

    /// <summary>Called before an administrator's deletion of the group, again with each attempt.</summary>
    /// <returns>False while something has to be done elsewhere first, which has begun.</returns>
    public virtual bool IsReadyToGo(in Step step) => true;

    /// <summary>The group is removed: appends the tombstones of its own records, and cancels its timers. Its offsets are gone already.</summary>
    public abstract void Remove(in Step step);

    /// <summary>What the log says of the group, without its offsets.</summary>
    public abstract GroupSnapshot Snapshot();

    /// <summary>A new record describes the group, or it is of another kind now; its offsets have records of their own, and stay.</summary>
    public void TakeOffsets(Group former) => Offsets = former.Offsets;
}

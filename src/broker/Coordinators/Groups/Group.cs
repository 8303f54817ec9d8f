using Milena.Coordinators.Groups.Offsets;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups;

/// <summary>The base class of all group types. It exposes what offset handling and admin requests need.</summary>
internal abstract class Group(string id)
{
    public string Id { get; } = id;

    /// <summary>The name of the group type, as ListGroups reports it.</summary>
    public abstract string Type { get; }

    public virtual GroupState State { get; protected set; } = GroupState.Empty;

    /// <summary>The state in the last <see cref="GroupStateChanged"/>.</summary>
    public GroupState PublishedState { get; set; } = GroupState.Empty;

    /// <summary>
    /// The protocol that the members use with each other or with the coordinator; null until a member joins.
    /// </summary>
    public string? ProtocolType { get; set; }

    public StoredGroupOffsets Offsets { get; private set; } = new();

    /// <summary>
    /// When the group became empty, in UTC milliseconds since 1970, if offset retention counts from then. Null if
    /// retention counts from each commit.
    /// </summary>
    public virtual long? EmptySinceMs => null;

    /// <summary>Whether the group has rebalanced more often than for one member that joins and leaves.</summary>
    public abstract bool HasRejoined { get; }

    /// <summary>Whether a client is about to join, so that an empty group must not be removed.</summary>
    public virtual bool IsAwaited => false;

    /// <summary>Whether offsets of topics that no member subscribes to may be removed now.</summary>
    public abstract bool KnowsSubscriptions { get; }

    /// <summary>Whether single offsets may be deleted though the group has members.</summary>
    public abstract bool AllowsOffsetDeletion { get; }

    public abstract bool IsSubscribedTo(string topic);

    /// <summary>Checks whether the sender of an OffsetCommit may commit. Not used for transactions.</summary>
    /// <param name="version">The version of the request.</param>
    public abstract ErrorCode CheckCommit(OffsetCommitRequest request, short version);

    /// <summary>Checks whether the member that a TxnOffsetCommit request identifies may commit.</summary>
    public abstract ErrorCode CheckTransactionalCommit(OffsetCommitRequest request);

    /// <summary>Checks whether the member that an OffsetFetch request identifies may read offsets (KIP-848).</summary>
    /// <param name="memberId">Null if the sender is not a member.</param>
    public virtual ErrorCode CheckFetch(string? memberId, int memberEpoch) => ErrorCode.None;

    /// <summary>Called when a member commits offsets, which shows that the member is alive.</summary>
    public virtual void RenewSession(string memberId, in Step step)
    {
    }

    /// <summary>Called before each attempt of an administrator to delete the group.</summary>
    /// <returns>
    /// False while state on other coordinators must be deleted first. That work has then been started.
    /// </returns>
    public virtual bool IsReadyForDeletion(in Step step) => true;

    /// <summary>
    /// Appends the tombstones of the group's own records and cancels its timers. The caller is responsible for the
    /// group's offsets.
    /// </summary>
    public abstract void Remove(in Step step);

    /// <summary>The recorded state of the group, without its offsets.</summary>
    public abstract GroupSnapshot Snapshot();

    /// <summary>
    /// Takes over the offsets of the group that this one replaces, after a new record or a change of kind. Offsets have
    /// their own records, so they stay.
    /// </summary>
    public void TakeOffsets(Group former) => Offsets = former.Offsets;
}

using Milena.Model;

namespace Milena.Client;

/// <summary>A consumer's membership in its group, for either rebalance protocol.</summary>
internal interface IGroupMember
{
    /// <summary>The current member id and generation (or member epoch).</summary>
    MemberGeneration Place { get; }

    /// <summary>Whether the member continues to read the partitions that it keeps during a rebalance.</summary>
    bool IsCooperative { get; }

    /// <summary>Whether the group is rebalancing, or this member was removed from it.</summary>
    bool MustJoin { get; }

    /// <summary>Whether the member was removed from the group. Other members may already read its partitions.</summary>
    bool IsLost { get; }

    /// <summary>Takes part in a rebalance, however long it takes.</summary>
    /// <param name="owned">The partitions that this member still owns.</param>
    /// <returns>
    /// The new assignment. Null if the member was removed from the group meanwhile: it must then revoke all partitions
    /// before it joins again.
    /// </returns>
    /// <exception cref="ClientException">The group refuses this member.</exception>
    Task<IReadOnlyCollection<TopicPartition>?> JoinAsync(
        IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned);

    /// <summary>Triggers a rebalance, if the protocol lets members do so.</summary>
    void Rejoin();

    /// <summary>Call it when the reader has applied the assignment from <see cref="JoinAsync"/>.</summary>
    /// <param name="owned">The partitions that the member now owns.</param>
    /// <param name="hasGivenUp">Whether applying the assignment has revoked any partitions.</param>
    void Applied(IReadOnlyCollection<TopicPartition> owned, bool hasGivenUp);

    /// <summary>Leaves the group, so that other members take over at once. A static member stays registered.</summary>
    Task LeaveAsync(CancellationToken cancellation);
}

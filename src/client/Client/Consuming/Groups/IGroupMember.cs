using Milena.Model;

namespace Milena.Client;

/// <summary>A consumer's place in its group, by the protocol of either kind of group.</summary>
internal interface IGroupMember
{
    GroupPlace Place { get; }

    /// <summary>Whether the partitions that stay are read on during a rebalance.</summary>
    bool IsCooperative { get; }

    /// <summary>Whether the group shares its partitions out again, or this member has lost its place.</summary>
    bool MustJoin { get; }

    /// <summary>Whether it has lost its place, and others may read its partitions already.</summary>
    bool IsLost { get; }

    /// <summary>Takes part in the sharing out, for as long as that takes.</summary>
    /// <param name="owned">What this member still reads.</param>
    /// <returns>What it is to read from now on; null when it has lost its place meanwhile, and has to give up what it owns before it joins again.</returns>
    /// <exception cref="ClientException">The group refuses this member.</exception>
    Task<IReadOnlyCollection<TopicPartition>?> JoinAsync(IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned);

    /// <summary>Has the group share out again, where a member may ask for it.</summary>
    void Rejoin();

    /// <summary>The reader has done what <see cref="JoinAsync"/> said.</summary>
    /// <param name="owned">What it reads now.</param>
    void Applied(IReadOnlyCollection<TopicPartition> owned, bool hasGivenUp);

    /// <summary>Leaves the group for good, so that others take over at once. A static member keeps its place.</summary>
    Task LeaveAsync(CancellationToken cancellation);
}

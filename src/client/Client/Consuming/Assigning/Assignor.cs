using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Assigns the partitions of a group's topics to its members. The group leader runs it for all members.
/// </summary>
/// <remarks>
/// The four built-in assignors use the wire formats of Java's and librdkafka's, so any of these clients may be the
/// leader. A custom assignor works if all members of the group offer it. An assignor has no state: all it needs to know
/// about a member is in the member's subscription.
/// </remarks>
public abstract class Assignor
{
    /// <summary>
    /// Gives each member a contiguous range of each topic's partitions. Partitions with the same number in equally
    /// sized topics go to the same member.
    /// </summary>
    public static Assignor Range { get; } = new RangeAssignor();

    /// <summary>Distributes the partitions of all topics to the members in round-robin order.</summary>
    public static Assignor RoundRobin { get; } = new RoundRobinAssignor();

    /// <summary>
    /// Balances as evenly as possible, then prefers members in a replica's rack, then moves as few partitions as
    /// possible. All members stop reading during a rebalance.
    /// </summary>
    public static Assignor Sticky { get; } = new StickyAssignor();

    /// <summary>Like <see cref="Sticky"/>, but members continue to read the partitions that they keep.</summary>
    public static Assignor CooperativeSticky { get; } = new CooperativeStickyAssignor();

    /// <summary>The assignor's name in the group protocol.</summary>
    public abstract string Name { get; }

    /// <summary>
    /// Whether members keep their partitions during a rebalance. A partition that moves is then unassigned for one
    /// rebalance before its new owner gets it.
    /// </summary>
    public virtual bool IsCooperative => false;

    /// <summary>Data that this member sends to the leader's assignor.</summary>
    /// <param name="assigned">The member's previous assignment; null before its first one.</param>
    /// <param name="generation">The generation of that assignment; -1 for none.</param>
    public virtual byte[]? UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation) => null;

    /// <summary>Divides the partitions among the members of a group. Only the group's leader calls it.</summary>
    /// <param name="members">All members of the group.</param>
    /// <param name="topics">The topics that they read, without those that do not exist.</param>
    /// <returns>The partitions of every member.</returns>
    public abstract Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics);

    /// <summary>
    /// Does the I/O that must precede the synchronous <see cref="Assign"/>. The group leader calls it with the same
    /// topics.
    /// </summary>
    internal virtual Task PrepareAsync(IReadOnlyDictionary<string, AssignableTopic> topics) => Task.CompletedTask;

    /// <summary>
    /// Sorts static members first, by instance id so that a restart does not change the order, and then the other
    /// members by member id.
    /// </summary>
    private protected static IEnumerable<MemberSubscription> SortMembers(IEnumerable<MemberSubscription> members) =>
        members.OrderBy(member => member.InstanceId is null)
            .ThenBy(member => member.InstanceId ?? member.MemberId, StringComparer.Ordinal);
}

/// <summary>The subscription that a member sends to the group leader.</summary>
public sealed record MemberSubscription(string MemberId, IReadOnlyList<string> Topics)
{
    /// <summary>The name of a static member; null for others.</summary>
    public string? InstanceId { get; init; }

    /// <summary>The member's rack; null if it reports none.</summary>
    public string? Rack { get; init; }

    /// <summary>The data from the member's assignor.</summary>
    public ReadOnlyMemory<byte>? UserData { get; init; }

    /// <summary>The partitions that the member still owns.</summary>
    public IReadOnlyList<TopicPartition> Owned { get; init; } = [];

    /// <summary>The generation in which it got these partitions; -1 for none.</summary>
    public int Generation { get; init; } = -1;
}

/// <summary>A topic whose partitions are to be assigned.</summary>
/// <param name="Partitions">The number of partitions.</param>
public sealed record AssignableTopic(int Partitions)
{
    /// <summary>The racks that hold a replica, for each partition; null if brokers have no racks.</summary>
    public IReadOnlyList<IReadOnlySet<string>>? Racks { get; init; }
}

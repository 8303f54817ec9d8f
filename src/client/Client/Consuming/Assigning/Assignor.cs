using Milena.Model;

namespace Milena.Client;

/// <summary>Shares the partitions of a group's topics out among its members. The group's leader does it for all of them.</summary>
/// <remarks>
/// The four that are built in give what the Java client's give, so that it makes no difference which client leads. One of your own works in a group whose members all offer it.
/// An assignor keeps no state: what it needs to know of a member travels in the member's subscription.
/// </remarks>
public abstract class Assignor
{
    /// <summary>Each topic by itself: the first partitions to the first member, and so on. Equal partitions of several topics meet in one member.</summary>
    public static Assignor Range { get; } = new RangeAssignor();

    /// <summary>All partitions of all topics in turn.</summary>
    public static Assignor RoundRobin { get; } = new RoundRobinAssignor();

    /// <summary>As evenly as can be, moving as little as possible. All members stop reading meanwhile.</summary>
    public static Assignor Sticky { get; } = new StickyAssignor();

    /// <summary>As <see cref="Sticky"/>, and members go on reading the partitions that stay with them.</summary>
    public static Assignor CooperativeSticky { get; } = new CooperativeStickyAssignor();

    /// <summary>What members of the group call it.</summary>
    public abstract string Name { get; }

    /// <summary>Whether members keep their partitions while the group shares out anew. A partition that moves is then free for one round before it is given away.</summary>
    public virtual bool IsCooperative => false;

    /// <summary>Bytes that the leader's assignor is to know of this member.</summary>
    /// <param name="assigned">What the member was given last; null before the first time.</param>
    /// <param name="generation">The generation that gave it, -1 for none.</param>
    public virtual byte[]? UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation) => null;

    /// <param name="members">All members of the group.</param>
    /// <param name="topics">The topics that they read, without those that do not exist.</param>
    /// <returns>The partitions of every member.</returns>
    public abstract Dictionary<string, List<TopicPartition>> Assign(IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics);

    /// <summary>Static members by their names, so that a restart changes nothing, then the others by their ids.</summary>
    private protected static IEnumerable<MemberSubscription> InOrder(IEnumerable<MemberSubscription> members) =>
        members.OrderBy(member => member.InstanceId is null).ThenBy(member => member.InstanceId ?? member.MemberId, StringComparer.Ordinal);
}

/// <summary>What a member of a group tells the group's leader.</summary>
public sealed record MemberSubscription(string MemberId, IReadOnlyList<string> Topics)
{
    /// <summary>The name of a static member; null for others.</summary>
    public string? InstanceId { get; init; }

    /// <summary>Where the member is; null where it does not say.</summary>
    public string? Rack { get; init; }

    /// <summary>What its assignor had to say.</summary>
    public ReadOnlyMemory<byte>? UserData { get; init; }

    /// <summary>The partitions that it reads still.</summary>
    public IReadOnlyList<TopicPartition> Owned { get; init; } = [];

    /// <summary>The generation that gave it these; -1 for none.</summary>
    public int Generation { get; init; } = -1;
}

/// <summary>A topic whose partitions are to be shared out.</summary>
/// <param name="Partitions">How many it has.</param>
public sealed record AssignableTopic(int Partitions)
{
    /// <summary>The racks that hold a replica, for each partition; null where brokers have no racks.</summary>
    public IReadOnlyList<IReadOnlySet<string>>? Racks { get; init; }
}

using System.Collections.Immutable;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>The goal of a balancing plan.</summary>
/// <param name="Leaving">The brokers that must be emptied.</param>
/// <param name="Even">
/// Whether to even out replicas, bytes and leaders among the other brokers, and to replace brokers that are no
/// longer registered.
/// </param>
public sealed record BalanceGoal(ImmutableSortedSet<int> Leaving, bool Even)
{
    /// <summary>Brokers that keep their replicas and receive no new ones.</summary>
    public ImmutableSortedSet<int> Resting { get; init; } = [];

    /// <summary>Whether a partition, by topic id and index, must not move.</summary>
    public Func<Guid, int, bool> IsHeld { get; init; } = (_, _) => false;

    /// <summary>The brokers whose filling disks are to be relieved.</summary>
    internal ImmutableSortedSet<int> Filling { get; init; } = [];

    /// <summary>Whether a partition has recently left a broker. It returns only to empty a leaving broker.</summary>
    internal Func<Guid, int, int, bool> HasLeft { get; init; } = (_, _, _) => false;
}

/// <param name="UnplacedByBroker">For each leaving broker, how many of its replicas fit on no other broker.</param>
/// <param name="Unrelieved">The brokers with a disk that stays too full.</param>
internal sealed record BalancePlan(
    ImmutableArray<PartitionMove> Moves, IReadOnlyDictionary<int, int> UnplacedByBroker, IReadOnlyList<int> Unrelieved);

/// <summary>A planned change of one partition: other replicas, or the same replicas in another order.</summary>
/// <param name="From">The replicas at the time of planning.</param>
/// <param name="To">The new replicas: at least as many as before, the preferred leader first.</param>
public sealed record PartitionMove(
    Guid TopicId, string Topic, int Partition, ImmutableArray<int> From, ImmutableArray<int> To)
{
    /// <summary>Whether records have to be copied.</summary>
    public bool Copies => To.Any(id => !From.Contains(id));
}

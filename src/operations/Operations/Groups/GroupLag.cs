using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>How far a group is behind in a partition.</summary>
/// <param name="Committed">The offset of the next record that the group reads.</param>
/// <param name="End">The offset that the next record written will have; null where the partition has no leader to tell it, or is deleted.</param>
/// <param name="UnreadSince">When the first record that the group has not read yet was written; null where there is none, where it was not asked for, and where it could not be read in time.</param>
public sealed record PartitionLag(TopicPartition Partition, long Committed, long? End, DateTimeOffset? UnreadSince = null)
{
    /// <summary>How many records the group has not read yet; null where <see cref="End"/> is.</summary>
    public long? Records => End is { } end ? Math.Max(0, end - Committed) : null;
}

/// <summary>How far a group is behind.</summary>
/// <param name="Partitions">All that the group has committed offsets for, by topic and number.</param>
public sealed record GroupLag(string Group, IReadOnlyList<PartitionLag> Partitions)
{
    /// <summary>How many records the group has not read yet, without those of partitions that do not tell it.</summary>
    public long Records { get; } = Partitions.Sum(partition => partition.Records ?? 0);

    /// <summary>When the oldest of them was written; null as in <see cref="PartitionLag.UnreadSince"/>.</summary>
    public DateTimeOffset? UnreadSince { get; } = Partitions.Min(partition => partition.UnreadSince);

    /// <summary>How long that was ago: the group's lag in time. Zero where all is read; null where the time is not known.</summary>
    public TimeSpan? Age(DateTimeOffset now) =>
        UnreadSince is { } since ? (now > since ? now - since : TimeSpan.Zero) : Records == 0 ? TimeSpan.Zero : null;
}

using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>How far a group is behind in a partition.</summary>
/// <param name="Committed">The offset of the next record that the group reads.</param>
/// <param name="End">
/// The offset of the next record to be written; null if the partition has no leader or is deleted.
/// </param>
/// <param name="UnreadSince">
/// The timestamp of the first unread record; null if there is none, it was not requested, or it could not be read in
/// time.
/// </param>
public sealed record PartitionLag(
    TopicPartition Partition, long Committed, long? End, DateTimeOffset? UnreadSince = null)
{
    /// <summary>How many records the group has not read yet; null if <see cref="End"/> is null.</summary>
    public long? Records => End is { } end ? Math.Max(0, end - Committed) : null;
}

/// <summary>How far a group is behind.</summary>
/// <param name="Partitions">The partitions with committed offsets, sorted by topic and partition number.</param>
public sealed record GroupLag(string Group, IReadOnlyList<PartitionLag> Partitions)
{
    /// <summary>
    /// How many records the group has not read yet, not counting partitions whose end offset is unknown.
    /// </summary>
    public long Records { get; } = Partitions.Sum(partition => partition.Records ?? 0);

    /// <summary>
    /// The lag to display. Null if the group has no committed offsets, or if a lag of zero is unreliable because an end
    /// offset is unknown.
    /// </summary>
    public long? KnownRecords
    {
        get
        {
            var mayHideLag = Records == 0 && Partitions.Any(partition => partition.End is null);
            return Partitions.Count == 0 || mayHideLag ? null : Records;
        }
    }

    /// <summary>
    /// The timestamp of the oldest unread record; null as for <see cref="PartitionLag.UnreadSince"/>.
    /// </summary>
    public DateTimeOffset? UnreadSince { get; } = Partitions.Min(partition => partition.UnreadSince);

    /// <summary>
    /// The age of the oldest unread record: the group's lag in time. Zero if all is read; null if the age is unknown.
    /// </summary>
    public TimeSpan? Age(DateTimeOffset now)
    {
        if (UnreadSince is { } since)
        {
            return now > since ? now - since : TimeSpan.Zero;
        }

        return KnownRecords == 0 ? TimeSpan.Zero : null;
    }
}

namespace Milena.Model;

/// <summary>An order to remove the end of a partition's log, of which a mirror has saved a copy.</summary>
/// <param name="LeaderEpoch">The leader epoch in which the copy was read.</param>
/// <param name="Offset">The first offset to remove.</param>
/// <param name="SavedEndOffset">The end of the copy. A log that ends later is not truncated.</param>
internal sealed record PartitionTruncation(int LeaderEpoch, long Offset, long SavedEndOffset);

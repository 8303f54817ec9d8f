namespace Milena.Operations.Mirrors.Positions;

/// <summary>The offsets between which a position of the source is valid in a partition of this cluster.</summary>
/// <param name="Start">The log start offset here.</param>
/// <param name="SharedEnd">
/// Below this offset both clusters are known to have the same records. Unbounded while the partition follows.
/// </param>
/// <param name="HasFlowedBack">
/// Whether failback has started. The clusters may then have more records in common than this node knows.
/// </param>
internal readonly record struct PartitionBounds(long Start, long SharedEnd, bool HasFlowedBack = false);

/// <summary>Decides where a reader of the source continues in this cluster. No I/O.</summary>
internal static class PositionRule
{
    /// <summary>The offset to store here for a reader of the source.</summary>
    /// <param name="source">The reader's offset at the source.</param>
    /// <param name="released">The reader's newest offset whose output is mirrored; null if unknown.</param>
    /// <param name="stored">The reader's offset in the local cluster, if any.</param>
    public static long Choose(long source, long? released, long? stored, PartitionBounds bounds)
    {
        // An offset below the log start would trigger the reader's reset policy, which may skip to the end.
        var processed = Math.Min(source, Math.Max(released ?? stored ?? bounds.Start, bounds.Start));
        if (!bounds.HasFlowedBack)
        {
            return Math.Min(processed, bounds.SharedEnd);
        }

        // The source's offset may be a local offset that failback copied there. The output for that offset exists
        // locally even if the source lost it, so do not move below the offset that both clusters have reached.
        return Math.Max(Math.Min(processed, bounds.SharedEnd), Math.Min(source, stored ?? 0));
    }

    /// <summary>Where a reader continues in a partition that gets no more records of the source.</summary>
    /// <param name="stored">The reader's offset in the local cluster, if any.</param>
    public static long AtSwitch(long? stored, PartitionBounds bounds) =>
        Math.Min(stored ?? bounds.Start, bounds.SharedEnd);
}

namespace Milena.Operations.Mirrors.Positions;

/// <summary>The offsets between which a position of the source is valid in a partition of this cluster.</summary>
/// <param name="Start">The log start offset here.</param>
/// <param name="SharedEnd">
/// Below this offset both clusters are known to have the same records. Unbounded while the partition follows.
/// </param>
/// <param name="HasFlowedBack">
/// Whether records have flowed to the source. The clusters may then share more than this node knows.
/// </param>
internal readonly record struct PartitionBounds(long Start, long SharedEnd, bool HasFlowedBack = false);

/// <summary>Decides where a reader of the source continues in this cluster. No I/O.</summary>
internal static class PositionRule
{
    /// <summary>The offset to store here for a reader of the source.</summary>
    /// <param name="source">The reader's offset at the source.</param>
    /// <param name="released">Its newest offset whose results have arrived; null if none is known.</param>
    /// <param name="stored">Its offset here; null for none.</param>
    public static long Choose(long source, long? released, long? stored, PartitionBounds bounds)
    {
        // An offset below the log start would trigger the reader's reset policy, which may skip to the end.
        var processed = Math.Min(source, Math.Max(released ?? stored ?? bounds.Start, bounds.Start));
        if (!bounds.HasFlowedBack)
        {
            return Math.Min(processed, bounds.SharedEnd);
        }

        // The source's offset may be this cluster's own, which has flowed back. Its results are here, whatever the
        // source has lost.
        return Math.Max(Math.Min(processed, bounds.SharedEnd), Math.Min(source, stored ?? 0));
    }

    /// <summary>Where a reader continues in a partition that gets no more records of the source.</summary>
    /// <param name="stored">Its offset here; null for none.</param>
    public static long AtSwitch(long? stored, PartitionBounds bounds) =>
        Math.Min(stored ?? bounds.Start, bounds.SharedEnd);
}

namespace Milena.Metadata.Controller;

/// <summary>
/// A cluster jumps to a later range of producer ids when its logs may hold batches that its coordinators do not know:
/// with its first mirror, and in a forced recovery.
/// </summary>
/// <remarks>
/// A transactional id then gets a new producer id. With the old one, its next epoch could be one that a partition has
/// seen already, and the partition would drop new batches as duplicates.
/// </remarks>
public static class ProducerIdRanges
{
    public const long Size = 1L << 30;

    /// <summary>Whether a producer id must not be given out again, because the cluster has left its range.</summary>
    /// <param name="laterId">An id that the cluster has allocated since, or will allocate next.</param>
    public static bool IsRetired(long producerId, long laterId) => producerId / Size < laterId / Size;
}

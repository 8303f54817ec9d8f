using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>The survivors of a forced recovery that have not been unfenced since.</summary>
/// <remarks>
/// They have the most advanced logs, and are about to start. So their partitions have no automatic unclean election,
/// which would choose whichever replica starts first.
/// </remarks>
public static class AwaitedSurvivors
{
    public static IMessage CreateAwaitRecord(int brokerId) =>
        new AwaitedSurvivorRecord { BrokerId = brokerId, IsAwaited = true };

    /// <returns>No record if the broker is not awaited.</returns>
    public static IEnumerable<IMessage> EndWait(MetadataImage image, int brokerId) =>
        IsAwaited(image, brokerId) ? [new AwaitedSurvivorRecord { BrokerId = brokerId, IsAwaited = false }] : [];

    /// <summary>Whether an awaited survivor has the partition's most complete log.</summary>
    internal static bool HoldPartition(MetadataImage image, PartitionRegistration partition) =>
        partition.Isr.Concat(partition.EligibleLeaderReplicas)
            .Concat(partition.LastKnownElr)
            .Any(id => IsAwaited(image, id));

    public static bool IsAwaited(MetadataImage image, int brokerId) =>
        image.Bookkeeping.AwaitedSurvivors.Contains(brokerId);
}

using System.Globalization;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>The survivors of a forced recovery that have not been unfenced since.</summary>
/// <remarks>
/// They have the most advanced logs, and are about to start. So their partitions have no automatic unclean election,
/// which would choose whichever replica starts first. Stored as config records that no request reads or writes.
/// </remarks>
public static class AwaitedSurvivors
{
    private static readonly ConfigResource Resource = new(ConfigResourceType.BrokerLogger, "awaited-survivors");

    public static IMessage CreateAwaitRecord(int brokerId) => CreateRecord(brokerId, "true");

    /// <returns>No record if the broker is not awaited.</returns>
    public static IEnumerable<IMessage> EndWait(MetadataImage image, int brokerId) =>
        IsAwaited(image, brokerId) ? [CreateRecord(brokerId, value: null)] : [];

    /// <summary>Whether an awaited survivor has the partition's most complete log.</summary>
    internal static bool HoldPartition(MetadataImage image, PartitionRegistration partition) =>
        partition.Isr.Concat(partition.EligibleLeaderReplicas)
            .Concat(partition.LastKnownElr)
            .Any(id => IsAwaited(image, id));

    public static bool IsAwaited(MetadataImage image, int brokerId) =>
        image.ConfigOf(Resource).ContainsKey(FormatId(brokerId));

    private static string FormatId(int brokerId) => brokerId.ToString(CultureInfo.InvariantCulture);

    private static ConfigRecord CreateRecord(int brokerId, string? value) => new()
    {
        ResourceType = (sbyte)Resource.Type,
        ResourceName = Resource.Name,
        Name = FormatId(brokerId),
        Value = value,
    };
}

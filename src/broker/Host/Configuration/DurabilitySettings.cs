using System.Globalization;
using Milena.Model;
using Milena.Replication;
using Milena.Settings;
using Milena.Storage;

namespace Milena.Host.Configuration;

/// <summary>
/// The node's settings for the durability of acknowledged records, and for finding and repairing damaged records.
/// </summary>
public static class DurabilitySettings
{
    /// <summary>May only be true, which is how every node works.</summary>
    public const string DurableAcks = "milena.durable-acks";

    public const string ScrubBytesPerSecond = "milena.scrub.bytes-per-second";
    public const string ScrubIntervalMs = "milena.scrub.interval-ms";

    /// <summary>
    /// The damaged records that may be dropped if no replica has an intact copy: <c>topic-0:5-7</c> for the offsets 5
    /// to 7, or <c>topic-0</c> for all of a partition.
    /// </summary>
    public const string AcceptLoss = "milena.repair.accept-loss";

    internal static IReadOnlyList<string> Keys { get; } =
        [DurableAcks, ScrubBytesPerSecond, ScrubIntervalMs, AcceptLoss];

    internal static RepairSettings ReadRepair(Dictionary<string, string> settings)
    {
        var defaults = ScrubSettings.Default;
        var bytesPerSecond = settings.Number(ScrubBytesPerSecond, defaults.BytesPerSecond, min: 0, max: long.MaxValue);
        var intervalMs = settings.Number(
            ScrubIntervalMs, (long)defaults.Interval.TotalMilliseconds, min: 1, max: int.MaxValue);
        var scrub = new ScrubSettings(bytesPerSecond, TimeSpan.FromMilliseconds(intervalMs));
        var losses = SettingDefinition.SplitList(settings.GetValueOrDefault(AcceptLoss) ?? "");
        var wholePartitions = losses.Where(loss => !HasOffsets(loss)).Select(ParsePartition);
        return new RepairSettings(scrub, wholePartitions.ToHashSet())
        {
            AcceptedRanges = [.. losses.Where(HasOffsets).Select(ParseRange)],
        };
    }

    internal static void CheckDurableAcks(Dictionary<string, string> nodeSettings)
    {
        if (!nodeSettings.Flag(DurableAcks, @default: true))
        {
            throw new StartupException(
                $"{DurableAcks}=false is not supported: acknowledgements wait for the disk. Remove the setting. If a "
                + $"power cut may take the records of the last second, set {TopicSettingRules.AcceptableLoss}=1000.");
        }
    }

    private static bool HasOffsets(string loss) => loss.Contains(':', StringComparison.Ordinal);

    private static TopicPartition ParsePartition(string name)
    {
        if (!TopicPartition.TryParse(name, out var partition))
        {
            throw CreateAcceptLossError(name);
        }

        return partition;
    }

    private static AcceptedLoss ParseRange(string text)
    {
        if (text.Split(':') is not [var name, var offsets] || offsets.Split('-') is not [var firstText, var lastText])
        {
            throw CreateAcceptLossError(text);
        }

        if (!TryParseOffset(firstText, out var first) || !TryParseOffset(lastText, out var last) || last < first)
        {
            throw CreateAcceptLossError(text);
        }

        return new AcceptedLoss(ParsePartition(name), first, last);
    }

    private static bool TryParseOffset(string text, out long offset) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out offset);

    private static StartupException CreateAcceptLossError(string text) => new(
        $"'{text}' is no value for {AcceptLoss}: it takes offsets such as orders-0:5-7, or whole partitions such as "
        + "orders-0, with commas in between.");
}

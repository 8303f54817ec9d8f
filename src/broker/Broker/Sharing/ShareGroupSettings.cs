using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Broker.Sharing;

/// <summary>
/// Resolves the effective settings of a share group: its own values, clamped to the broker's limits (KIP-1240).
/// </summary>
public sealed class ShareGroupSettings(StaticSettings broker)
{
    /// <summary>The setting for the offset at which a group starts to consume a partition.</summary>
    public const string OffsetReset = "share.auto.offset.reset";

    public const string IsolationLevel = "share.isolation.level";

    /// <summary>A Milena-specific setting. With <c>key</c>, records with the same key are processed in order.</summary>
    public const string Ordering = "share.ordering";

    /// <summary>A Milena-specific setting: the delay before a released record is delivered again.</summary>
    public const string ReleaseBackoff = "share.release.backoff.ms";

    /// <inheritdoc cref="ReleaseBackoff"/>
    public const string MaxReleaseBackoff = "share.release.backoff.max.ms";

    private const string Earliest = "earliest";
    private const int DefaultReleaseBackoffMs = 1_000;
    private const int DefaultMaxReleaseBackoffMs = 60_000;

    public ShareLimits LimitsOf(MetadataImage image, string group)
    {
        var groupConfig = GetGroupConfig(image, group);
        var maxRecordLocks = GetClampedSetting(
            groupConfig,
            "share.partition.max.record.locks",
            defaultSetting: "group.share.partition.max.record.locks",
            minSetting: "group.share.min.partition.max.record.locks",
            maxSetting: "group.share.max.partition.max.record.locks");
        var maxDeliveries = GetClampedSetting(
            groupConfig,
            "share.delivery.count.limit",
            defaultSetting: "group.share.delivery.count.limit",
            minSetting: "group.share.min.delivery.count.limit",
            maxSetting: "group.share.max.delivery.count.limit");
        var lockMs = GetClampedSetting(
            groupConfig,
            "share.record.lock.duration.ms",
            defaultSetting: "group.share.record.lock.duration.ms",
            minSetting: "group.share.min.record.lock.duration.ms",
            maxSetting: "group.share.max.record.lock.duration.ms");
        return new ShareLimits(maxRecordLocks, maxDeliveries, lockMs)
        {
            ReleaseBackoffMs = FindIntSetting(groupConfig, ReleaseBackoff) ?? DefaultReleaseBackoffMs,
            MaxReleaseBackoffMs = FindIntSetting(groupConfig, MaxReleaseBackoff) ?? DefaultMaxReleaseBackoffMs,
            KeepsDeadLetters = groupConfig.GetValueOrDefault(DeadLetterTarget.TopicSetting) is not "",
            OrdersByKey = groupConfig.GetValueOrDefault(Ordering) == "key",
        };
    }

    public static bool SeesOnlyCommitted(MetadataImage image, string group) =>
        GetGroupConfig(image, group).GetValueOrDefault(IsolationLevel) != "read_uncommitted";

    public static string OffsetResetOf(MetadataImage image, string group) =>
        GetGroupConfig(image, group).GetValueOrDefault(OffsetReset) ?? Earliest;

    public static bool MayRenew(MetadataImage image, string group) =>
        GetGroupConfig(image, group).GetValueOrDefault("share.renew.acknowledge.enable") != "false";

    private static ImmutableSortedDictionary<string, string> GetGroupConfig(MetadataImage image, string group) =>
        image.ConfigOf(new ConfigResource(ConfigResourceType.Group, group));

    private int GetClampedSetting(
        ImmutableSortedDictionary<string, string> groupConfig,
        string name,
        string defaultSetting,
        string minSetting,
        string maxSetting)
    {
        if (FindIntSetting(groupConfig, name) is not { } value)
        {
            return broker.GetInt(defaultSetting);
        }

        return Math.Max(broker.GetInt(minSetting), Math.Min(broker.GetInt(maxSetting), value));
    }

    private static int? FindIntSetting(ImmutableSortedDictionary<string, string> groupConfig, string name)
    {
        if (!groupConfig.TryGetValue(name, out var text))
        {
            return null;
        }

        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
    }
}

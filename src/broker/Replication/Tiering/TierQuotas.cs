using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;

namespace Milena.Replication;

/// <summary>How fast this broker may copy to the tiered storage, and read from there for consumers (KIP-956).</summary>
internal sealed class TierQuotas(ConfigResolver configs, TimeProvider time)
{
    public ReplicationQuota Copies { get; } =
        CreateQuota(
            configs,
            time,
            "remote.log.manager.copy.quota.window.num",
            "remote.log.manager.copy.quota.window.size.seconds");

    public ReplicationQuota Reads { get; } =
        CreateQuota(
            configs,
            time,
            "remote.log.manager.fetch.quota.window.num",
            "remote.log.manager.fetch.quota.window.size.seconds");

    /// <summary>Applies the settings of a committed image.</summary>
    public void ApplySettings(MetadataImage image)
    {
        Copies.BytesPerSecond = GetLongSetting(configs, image, "remote.log.manager.copy.max.bytes.per.second");
        Reads.BytesPerSecond = GetLongSetting(configs, image, "remote.log.manager.fetch.max.bytes.per.second");
    }

    private static ReplicationQuota CreateQuota(
        ConfigResolver configs, TimeProvider time, string countSetting, string sizeSetting)
    {
        var windowCount = (int)GetLongSetting(configs, MetadataImage.Empty, countSetting);
        var windowSeconds = GetLongSetting(configs, MetadataImage.Empty, sizeSetting);
        return new(time, windowCount, TimeSpan.FromSeconds(windowSeconds));
    }

    private static long GetLongSetting(ConfigResolver configs, MetadataImage image, string name) =>
        long.Parse(configs.BrokerValue(image, name)!, CultureInfo.InvariantCulture);
}

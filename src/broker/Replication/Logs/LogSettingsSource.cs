using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using Milena.Metadata.Configs;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Settings;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Resolves a topic's settings, with broker settings and defaults, into the settings of its logs and replicas.
/// </summary>
public sealed class LogSettingsSource(MetadataStore metadata, ConfigResolver configs)
{
    /// <summary>
    /// A cache for each image, because each partition reads its topic's settings several times at its start.
    /// </summary>
    private readonly ConditionalWeakTable<MetadataImage, ConcurrentDictionary<string, LogSettings>> _settingsByImage =
        [];

    public LogSettings Of(string topic)
    {
        var image = metadata.Current;
        return _settingsByImage.GetOrCreateValue(image).GetOrAdd(topic, ResolveLogSettings, image);
    }

    private LogSettings ResolveLogSettings(string topic, MetadataImage image)
    {
        var codec = ParseCompressionCodec(GetString("compression.type"));
        var policies = ParseCleanupPolicies(GetString("cleanup.policy"));
        var isTiered = bool.Parse(GetString("remote.storage.enable"));
        // A tiered log is never compacted, regardless of the broker's default. Its local segments are deleted even if
        // its records are kept for ever.
        var keepsRecordsForever = isTiered && !policies.HasFlag(CleanupPolicies.Delete);
        var effectivePolicies = isTiered ? CleanupPolicies.Delete : policies;
        return new LogSettings
        {
            SegmentBytes = (int)GetLong("segment.bytes"),
            SegmentMs = GetLong("segment.ms"),
            SegmentJitterMs = GetLong("segment.jitter.ms"),
            SegmentIndexBytes = (int)GetLong("segment.index.bytes"),
            IndexIntervalBytes = (int)GetLong("index.interval.bytes"),
            Preallocate = bool.Parse(GetString("preallocate")),
            FileDeleteDelayMs = GetLong("file.delete.delay.ms"),
            RetentionMs = GetRetentionLimit("retention.ms"),
            RetentionByTimestamp = bool.Parse(GetString("milena.retention.by.timestamp")),
            RetentionBytes = GetRetentionLimit("retention.bytes"),
            RemoteStorageEnable = isTiered,
            RemoteLogCopyDisable = bool.Parse(GetString("remote.log.copy.disable")),
            LocalRetentionMs = GetLong("local.retention.ms"),
            LocalRetentionBytes = GetLong("local.retention.bytes"),
            AcceptableLossMs = HoldsServiceState() ? 0 : GetLong(TopicSettingRules.AcceptableLoss),
            FlushMessages = GetLong("flush.messages"),
            FlushMs = GetLong("flush.ms"),
            CleanupPolicy = effectivePolicies,
            MinCleanableDirtyRatio = double.Parse(GetString("min.cleanable.dirty.ratio"), CultureInfo.InvariantCulture),
            MinCompactionLagMs = GetLong("min.compaction.lag.ms"),
            MaxCompactionLagMs = GetLong("max.compaction.lag.ms"),
            DeleteRetentionMs = GetLong("delete.retention.ms"),
            MessageTimestampType = ParseTimestampType(GetString("message.timestamp.type")),
            MessageTimestampBeforeMaxMs = GetLong("message.timestamp.before.max.ms"),
            MessageTimestampAfterMaxMs = GetLong("message.timestamp.after.max.ms"),
            MaxMessageBytes = (int)GetLong("max.message.bytes"),
            CompressionType = codec,
            CompressionLevel = GetCompressionLevel(),
            KeyIndex = bool.Parse(GetString(KeyIndexes.Setting)),
            KeyConditionalOnly = bool.Parse(GetString(KeyIndexes.ConditionalOnlySetting)),
            ProducerIdExpirationMs = long.Parse(
                configs.BrokerValue(image, "producer.id.expiration.ms") ?? "86400000", CultureInfo.InvariantCulture),
            MayShareProducerIds = MirrorIdentities.SlotOf(image) is not null,
        };

        string GetString(string name) =>
            configs.TopicValue(image, topic, name)
            ?? throw new InvalidOperationException($"The setting {name} has no value.");

        long GetLong(string name) => long.Parse(GetString(name), CultureInfo.InvariantCulture);

        bool HoldsServiceState() =>
            TopicNames.IsInternal(topic)
            || bool.Parse(GetString(TopicSettingRules.ServiceTopic))
            || StatefulFeatures.FindTopic(topic) is not null;

        long GetRetentionLimit(string name) => keepsRecordsForever ? LogSettings.Unlimited : GetLong(name);

        int? GetCompressionLevel() => codec switch
        {
            CompressionCodec.Gzip => (int)GetLong("compression.gzip.level"),
            CompressionCodec.Lz4 => (int)GetLong("compression.lz4.level"),
            CompressionCodec.Zstd => (int)GetLong("compression.zstd.level"),
            _ => null,
        };
    }

    private static TimestampType ParseTimestampType(string text) =>
        text == "LogAppendTime" ? TimestampType.LogAppendTime : TimestampType.CreateTime;

    /// <summary>Null keeps the producer's codec.</summary>
    private static CompressionCodec? ParseCompressionCodec(string compressionType) => compressionType switch
    {
        "uncompressed" => CompressionCodec.None,
        "gzip" => CompressionCodec.Gzip,
        "snappy" => CompressionCodec.Snappy,
        "lz4" => CompressionCodec.Lz4,
        "zstd" => CompressionCodec.Zstd,
        _ => null,
    };

    private static CleanupPolicies ParseCleanupPolicies(string cleanupPolicy)
    {
        var policies = CleanupPolicies.None;
        foreach (var policy in SettingDefinition.SplitList(cleanupPolicy))
        {
            policies |= policy switch
            {
                "delete" => CleanupPolicies.Delete,
                "compact" => CleanupPolicies.Compact,
                _ => CleanupPolicies.None,
            };
        }

        return policies;
    }
}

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

/// <summary>Resolves a topic's settings, with broker settings and defaults, into the settings of its logs and replicas.</summary>
public sealed class LogSettingsSource(MetadataStore metadata, ConfigResolver configs)
{
    /// <summary>Each partition of a topic asks several times while it starts.</summary>
    private readonly ConditionalWeakTable<MetadataImage, ConcurrentDictionary<string, LogSettings>> _resolved = [];

    public LogSettings Of(string topic)
    {
        var image = metadata.Current;
        return _resolved.GetOrCreateValue(image).GetOrAdd(topic, Resolve, image);
    }

    private LogSettings Resolve(string topic, MetadataImage image)
    {
        string Text(string name) =>
            configs.TopicValue(image, topic, name) ?? throw new InvalidOperationException($"The setting {name} has no value.");
        long Number(string name) => long.Parse(Text(name), CultureInfo.InvariantCulture);
        var codec = CodecOf(Text("compression.type"));
        var policies = PoliciesOf(Text("cleanup.policy"));
        var isTiered = bool.Parse(Text("remote.storage.enable"));
        // A tiered log is never compacted, regardless of the broker's default. Its local segments are deleted even if its records are kept for ever.
        var keepsAll = isTiered && !policies.HasFlag(CleanupPolicies.Delete);
        return new LogSettings
        {
            SegmentBytes = (int)Number("segment.bytes"),
            SegmentMs = Number("segment.ms"),
            SegmentJitterMs = Number("segment.jitter.ms"),
            SegmentIndexBytes = (int)Number("segment.index.bytes"),
            IndexIntervalBytes = (int)Number("index.interval.bytes"),
            Preallocate = bool.Parse(Text("preallocate")),
            FileDeleteDelayMs = Number("file.delete.delay.ms"),
            RetentionMs = keepsAll ? LogSettings.Unlimited : Number("retention.ms"),
            RetentionBytes = keepsAll ? LogSettings.Unlimited : Number("retention.bytes"),
            RemoteStorageEnable = isTiered,
            RemoteLogCopyDisable = bool.Parse(Text("remote.log.copy.disable")),
            LocalRetentionMs = Number("local.retention.ms"),
            LocalRetentionBytes = Number("local.retention.bytes"),
            FlushMessages = Number("flush.messages"),
            FlushMs = Number("flush.ms"),
            CleanupPolicy = isTiered ? CleanupPolicies.Delete : policies,
            MinCleanableDirtyRatio = double.Parse(Text("min.cleanable.dirty.ratio"), CultureInfo.InvariantCulture),
            MinCompactionLagMs = Number("min.compaction.lag.ms"),
            MaxCompactionLagMs = Number("max.compaction.lag.ms"),
            DeleteRetentionMs = Number("delete.retention.ms"),
            MessageTimestampType = Text("message.timestamp.type") == "LogAppendTime" ? TimestampType.LogAppendTime : TimestampType.CreateTime,
            MessageTimestampBeforeMaxMs = Number("message.timestamp.before.max.ms"),
            MessageTimestampAfterMaxMs = Number("message.timestamp.after.max.ms"),
            MaxMessageBytes = (int)Number("max.message.bytes"),
            CompressionType = codec,
            CompressionLevel = codec is CompressionCodec.Gzip or CompressionCodec.Lz4 or CompressionCodec.Zstd
                ? (int)Number($"compression.{codec.ToString()!.ToLowerInvariant()}.level")
                : null,
            KeyIndex = bool.Parse(Text(KeyIndexes.Setting)),
            KeyConditionalOnly = bool.Parse(Text(KeyIndexes.ConditionalOnlySetting)),
            ProducerIdExpirationMs = long.Parse(configs.BrokerValue(image, "producer.id.expiration.ms") ?? "86400000", CultureInfo.InvariantCulture),
            MayShareProducerIds = MirrorIdentities.SlotOf(image) is not null,
        };
    }

    public int MinInSyncReplicas(MetadataImage image, string topic) =>
        int.Parse(configs.TopicValue(image, topic, "min.insync.replicas") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Null keeps the producer's codec.</summary>
    private static CompressionCodec? CodecOf(string compressionType) => compressionType switch
    {
        "uncompressed" => CompressionCodec.None,
        "gzip" => CompressionCodec.Gzip,
        "snappy" => CompressionCodec.Snappy,
        "lz4" => CompressionCodec.Lz4,
        "zstd" => CompressionCodec.Zstd,
        _ => null,
    };

    private static CleanupPolicies PoliciesOf(string cleanupPolicy)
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

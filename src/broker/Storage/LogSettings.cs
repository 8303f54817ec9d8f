using Milena.Model;

namespace Milena.Storage;

[Flags]
public enum CleanupPolicies
{
    /// <summary>An empty <c>cleanup.policy</c>: records are kept for ever.</summary>
    None = 0,
    Delete = 1,
    Compact = 2,
}

/// <summary>
/// The topic settings that concern one partition's log, with Kafka's defaults. Each is named as its topic setting.
/// </summary>
public sealed record LogSettings
{
    public const long Unlimited = -1;

    /// <summary>A value for the local retention settings that means: use the total retention's value.</summary>
    public const long AsRetention = -2;

    public int SegmentBytes { get; init; } = 1 << 30;
    public long SegmentMs { get; init; } = 7 * 24 * 3_600_000L;
    public long SegmentJitterMs { get; init; }
    public int SegmentIndexBytes { get; init; } = 10 << 20;
    public int IndexIntervalBytes { get; init; } = 4096;
    public bool Preallocate { get; init; }
    public long FileDeleteDelayMs { get; init; } = 60_000;

    /// <summary><see cref="Unlimited"/> keeps records whatever their age.</summary>
    public long RetentionMs { get; init; } = 7 * 24 * 3_600_000L;

    /// <summary>Whether only timestamps decide a record's age, as in Kafka, and not its arrival too.</summary>
    public bool RetentionByTimestamp { get; init; }

    /// <summary><see cref="Unlimited"/> keeps records whatever the log's size.</summary>
    public long RetentionBytes { get; init; } = Unlimited;

    /// <summary>
    /// Sealed segments are copied to tiered storage, and deleted locally only after that: see
    /// <see cref="Log.DeleteExpiredSegments"/>.
    /// </summary>
    public bool RemoteStorageEnable { get; init; }

    /// <summary>
    /// With <see cref="RemoteStorageEnable"/>: nothing more is copied, and records stay on the local disk for the whole
    /// retention.
    /// </summary>
    public bool RemoteLogCopyDisable { get; init; }

    /// <summary>With <see cref="RemoteStorageEnable"/>, how long records stay on the local disk.</summary>
    public long LocalRetentionMs { get; init; } = AsRetention;

    /// <summary>With <see cref="RemoteStorageEnable"/>, how many bytes stay on the local disk.</summary>
    public long LocalRetentionBytes { get; init; } = AsRetention;

    /// <summary>
    /// <c>milena.acceptable.loss.ms</c>: how long an acknowledged record may stay unsynced. A topic's default is 0.
    /// This default is for logs whose owner decides when to flush.
    /// </summary>
    public long AcceptableLossMs { get; init; } = long.MaxValue;

    public long FlushMessages { get; init; } = long.MaxValue;
    public long FlushMs { get; init; } = long.MaxValue;
    public CleanupPolicies CleanupPolicy { get; init; } = CleanupPolicies.Delete;

    /// <summary>
    /// Compaction waits until uncompacted records make up more than this fraction of the log's bytes.
    /// </summary>
    public double MinCleanableDirtyRatio { get; init; } = 0.5;

    /// <summary>Records younger than this are not compacted.</summary>
    public long MinCompactionLagMs { get; init; }

    /// <summary>Records older than this are compacted regardless of the dirty ratio.</summary>
    public long MaxCompactionLagMs { get; init; } = long.MaxValue;

    /// <summary>How long a tombstone stays once compaction has seen it.</summary>
    public long DeleteRetentionMs { get; init; } = 86_400_000;
    public TimestampType MessageTimestampType { get; init; }
    public long MessageTimestampBeforeMaxMs { get; init; } = long.MaxValue;
    public long MessageTimestampAfterMaxMs { get; init; } = 3_600_000;
    public int MaxMessageBytes { get; init; } = 1_048_588;

    /// <summary>Null stands for the value <c>producer</c>, which keeps the producer's codec.</summary>
    public CompressionCodec? CompressionType { get; init; }

    /// <summary>Null is the codec's default.</summary>
    public int? CompressionLevel { get; init; }

    /// <summary>
    /// Whether the topic has a key index. Compaction then keeps the last tombstone of a key, whose offset is the key's
    /// version.
    /// </summary>
    public bool KeyIndex { get; init; }

    /// <summary>With <see cref="KeyIndex"/>: whether plain producers are rejected.</summary>
    public bool KeyConditionalOnly { get; init; }

    /// <summary>The broker's <c>producer.id.expiration.ms</c>.</summary>
    public long ProducerIdExpirationMs { get; init; } = 86_400_000;

    /// <summary>
    /// The first leader epoch written by this cluster's own producers; 0 for a partition that was never mirrored.
    /// Earlier batches came from another cluster, whose producer ids are unrelated to local ones. The log tracks those
    /// producers only while they have an open transaction.
    /// </summary>
    public int OwnFromEpoch { get; init; }

    /// <summary>
    /// Whether producers may have their ids from another cluster. A batch is then a duplicate only if its records are
    /// the same.
    /// </summary>
    public bool MayShareProducerIds { get; init; }

    /// <summary>Whether no record is acknowledged before it is durable.</summary>
    public bool SyncsEveryRecord => AcceptableLossMs == 0 || FlushMessages == 1;

    /// <summary>The retention limits that apply to the local disk.</summary>
    internal (long Ms, long Bytes) RetentionHere
    {
        get
        {
            if (!RemoteStorageEnable || RemoteLogCopyDisable)
            {
                return (RetentionMs, RetentionBytes);
            }

            return (GetStricterLimit(LocalRetentionMs, RetentionMs),
                GetStricterLimit(LocalRetentionBytes, RetentionBytes));
        }
    }

    /// <summary>The time from which retention counts, for records with this largest timestamp and arrival.</summary>
    public long GetRetentionStartMs(long timestampMs, long arrivalMs) =>
        RetentionByTimestamp ? timestampMs : Math.Max(timestampMs, arrivalMs);

    /// <summary>The lower of two limits, where a negative value sets no limit of its own.</summary>
    private static long GetStricterLimit(long localLimit, long totalLimit)
    {
        if (localLimit < 0)
        {
            return totalLimit;
        }

        if (totalLimit < 0)
        {
            return localLimit;
        }

        return Math.Min(localLimit, totalLimit);
    }

    /// <summary>The rules that a batch sent to this log now has to pass.</summary>
    public BatchRules Rules(long nowMs) => new()
    {
        NowMs = nowMs,
        MaxMessageBytes = MaxMessageBytes,
        Compacted = CleanupPolicy.HasFlag(CleanupPolicies.Compact),
        TimestampType = MessageTimestampType,
        TimestampBeforeMaxMs = MessageTimestampBeforeMaxMs,
        TimestampAfterMaxMs = MessageTimestampAfterMaxMs,
        TargetCodec = CompressionType,
        CompressionLevel = CompressionLevel,
    };
}

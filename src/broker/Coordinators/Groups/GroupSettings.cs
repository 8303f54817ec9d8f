using Milena.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups.Sharing;
using Milena.Coordinators.Groups.Streams;
using Milena.Settings;

namespace Milena.Coordinators.Groups;

/// <summary>The broker settings for groups and their offsets, with Kafka's defaults.</summary>
public sealed record GroupSettings
{
    private const int MaxIdleOffsetsOfCluster = 1_000_000;

    public static readonly GroupSettings Default = new();

    /// <summary><c>group.min.session.timeout.ms</c></summary>
    public TimeSpan MinSessionTimeout { get; init; } = TimeSpan.FromMilliseconds(6_000);

    /// <summary><c>group.max.session.timeout.ms</c></summary>
    public TimeSpan MaxSessionTimeout { get; init; } = TimeSpan.FromMilliseconds(1_800_000);

    /// <summary>
    /// <c>group.initial.rebalance.delay.ms</c>: how long an empty group waits for more members before its first
    /// rebalance.
    /// </summary>
    public TimeSpan InitialRebalanceDelay { get; init; } = TimeSpan.FromMilliseconds(3_000);

    /// <summary><c>group.max.size</c>, in members.</summary>
    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary><c>offset.metadata.max.bytes</c>; counted in characters, as Kafka counts.</summary>
    public int OffsetMetadataMaxBytes { get; init; } = 4_096;

    /// <summary><c>offsets.retention.minutes</c></summary>
    public TimeSpan OffsetsRetention { get; init; } = TimeSpan.FromMinutes(10_080);

    /// <summary><c>offsets.retention.check.interval.ms</c></summary>
    public TimeSpan OffsetsRetentionCheckInterval { get; init; } = TimeSpan.FromMilliseconds(600_000);

    /// <summary>
    /// How many offsets one coordinator keeps beyond <see cref="OffsetsRetention"/>. Each of their groups also counts,
    /// as <see cref="Offsets.OffsetExpiry.OffsetsPerGroup"/> offsets.
    /// </summary>
    public int MaxIdleOffsets { get; init; } = 20_000;

    /// <summary>
    /// The most that one batch of the offsets topic may hold, in bytes: its <c>max.message.bytes</c>. A commit that
    /// would be larger is refused before it changes the state.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 1_048_588;

    /// <summary>The settings for groups of the consumer protocol.</summary>
    public ConsumerGroupSettings Consumer { get; init; } = new();

    /// <summary>The settings for members of share groups.</summary>
    public ShareMembershipSettings Share { get; init; } = new();

    /// <summary>The settings for streams groups.</summary>
    public StreamsGroupSettings Streams { get; init; } = new();

    public static GroupSettings From(StaticSettings settings) => new()
    {
        MinSessionTimeout = settings.GetMs("group.min.session.timeout.ms"),
        MaxSessionTimeout = settings.GetMs("group.max.session.timeout.ms"),
        InitialRebalanceDelay = settings.GetMs("group.initial.rebalance.delay.ms"),
        MaxSize = settings.GetInt("group.max.size"),
        OffsetMetadataMaxBytes = settings.GetInt("offset.metadata.max.bytes"),
        OffsetsRetention = TimeSpan.FromMinutes(settings.GetInt("offsets.retention.minutes")),
        OffsetsRetentionCheckInterval = settings.GetMs("offsets.retention.check.interval.ms"),
        MaxIdleOffsets = MaxIdleOffsetsOfCluster / settings.GetInt("offsets.topic.num.partitions"),
        MaxBatchBytes = Math.Min(settings.GetInt("message.max.bytes"), settings.GetInt("offsets.topic.segment.bytes")),
        Consumer = ConsumerGroupSettings.From(settings),
        Share = ShareMembershipSettings.From(settings),
        Streams = StreamsGroupSettings.From(settings),
    };

    /// <summary>Whether <c>group.coordinator.rebalance.protocols</c> names a protocol.</summary>
    internal static bool IsProtocolEnabled(StaticSettings settings, string protocol) =>
        settings.GetString("group.coordinator.rebalance.protocols")
            .Split(',', StringSplitOptions.TrimEntries)
            .Contains(protocol, StringComparer.OrdinalIgnoreCase);
}

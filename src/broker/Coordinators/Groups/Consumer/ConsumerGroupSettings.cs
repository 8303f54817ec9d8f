using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Between which protocols a group may change while it has members (<c>group.consumer.migration.policy</c>).
/// </summary>
public enum MigrationPolicy
{
    Disabled,
    Upgrade,
    Downgrade,
    Bidirectional,
}

/// <summary>The broker settings for groups of the consumer protocol, with Kafka's defaults.</summary>
public sealed record ConsumerGroupSettings : EpochGroupSettings
{
    /// <summary>Whether <c>group.coordinator.rebalance.protocols</c> names <c>consumer</c>.</summary>
    public bool IsServed { get; init; } = true;

    /// <summary><c>group.consumer.max.size</c>, in members.</summary>
    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary>
    /// <c>group.consumer.assignors</c>: the first is the default for groups whose members ask for none.
    /// </summary>
    public IReadOnlyList<string> Assignors { get; init; } = [UniformAssignor.AssignorName, RangeAssignor.AssignorName];

    /// <summary><c>group.consumer.migration.policy</c></summary>
    public MigrationPolicy MigrationPolicy { get; init; } = MigrationPolicy.Bidirectional;

    public static ConsumerGroupSettings From(StaticSettings settings) => new()
    {
        BrokerId = settings.NodeId,
        IsServed = GroupSettings.IsProtocolEnabled(settings, ConsumerGroup.TypeName),
        SessionTimeout = BoundedSetting.From(
            settings,
            "group.consumer.session.timeout.ms",
            "group.consumer.min.session.timeout.ms",
            "group.consumer.max.session.timeout.ms"),
        HeartbeatInterval = BoundedSetting.From(
            settings,
            "group.consumer.heartbeat.interval.ms",
            "group.consumer.min.heartbeat.interval.ms",
            "group.consumer.max.heartbeat.interval.ms"),
        AssignmentInterval = BoundedSetting.From(
            settings, "group.consumer.assignment.interval.ms", "group.consumer.min.assignment.interval.ms",
            "group.consumer.max.assignment.interval.ms"),
        MaxSize = settings.GetInt("group.consumer.max.size"),
        Assignors = settings.GetString("group.consumer.assignors")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
        MigrationPolicy = Enum.Parse<MigrationPolicy>(
            settings.GetString("group.consumer.migration.policy"), ignoreCase: true),
    };

    public TimeSpan SessionTimeoutOf(string groupId, MetadataImage cluster) =>
        SessionTimeout.GetDurationForGroup("consumer.session.timeout.ms", groupId, cluster);

    public TimeSpan HeartbeatIntervalOf(string groupId, MetadataImage cluster) =>
        HeartbeatInterval.GetDurationForGroup("consumer.heartbeat.interval.ms", groupId, cluster);

    public TimeSpan AssignmentIntervalOf(string groupId, MetadataImage cluster) =>
        AssignmentInterval.WithDynamicDefault("group.consumer.assignment.interval.ms", BrokerId, cluster)
            .GetDurationForGroup("consumer.assignment.interval.ms", groupId, cluster);
}

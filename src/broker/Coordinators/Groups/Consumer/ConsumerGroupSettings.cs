using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Between which protocols a group may change while it has members (<c>group.consumer.migration.policy</c>).</summary>
public enum MigrationPolicy
{
    Disabled,
    Upgrade,
    Downgrade,
    Bidirectional,
}

/// <summary>The broker settings for groups of the consumer protocol, with Kafka's defaults.</summary>
public sealed record ConsumerGroupSettings
{
    /// <summary>Whether <c>group.coordinator.rebalance.protocols</c> names <c>consumer</c>.</summary>
    public bool IsServed { get; init; } = true;

    /// <summary><c>group.consumer.session.timeout.ms</c>; a group's own is <c>consumer.session.timeout.ms</c>.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary><c>group.consumer.min.session.timeout.ms</c></summary>
    public TimeSpan MinSessionTimeout { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary><c>group.consumer.max.session.timeout.ms</c></summary>
    public TimeSpan MaxSessionTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary><c>group.consumer.heartbeat.interval.ms</c>; a group's own is <c>consumer.heartbeat.interval.ms</c>.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary><c>group.consumer.min.heartbeat.interval.ms</c></summary>
    public TimeSpan MinHeartbeatInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary><c>group.consumer.max.heartbeat.interval.ms</c></summary>
    public TimeSpan MaxHeartbeatInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// <c>group.consumer.assignment.interval.ms</c>: how long an assignment lasts before the next is made. A group's own is
    /// <c>consumer.assignment.interval.ms</c>.
    /// </summary>
    public TimeSpan AssignmentInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary><c>group.consumer.min.assignment.interval.ms</c></summary>
    public TimeSpan MinAssignmentInterval { get; init; } = TimeSpan.Zero;

    /// <summary><c>group.consumer.max.assignment.interval.ms</c></summary>
    public TimeSpan MaxAssignmentInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary><c>group.consumer.max.size</c>, in members.</summary>
    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary><c>group.consumer.assignors</c>: the first is the default for groups whose members ask for none.</summary>
    public IReadOnlyList<string> Assignors { get; init; } = [UniformAssignor.AssignorName, RangeAssignor.AssignorName];

    /// <summary><c>group.consumer.migration.policy</c></summary>
    public MigrationPolicy MigrationPolicy { get; init; } = MigrationPolicy.Bidirectional;

    /// <summary>The broker whose run-time settings count.</summary>
    public int BrokerId { get; init; } = -1;

    public static ConsumerGroupSettings From(StaticSettings settings) => new()
    {
        BrokerId = settings.NodeId,
        IsServed = GroupSettings.Serves(settings, ConsumerGroup.TypeName),
        SessionTimeout = settings.GetMs("group.consumer.session.timeout.ms"),
        MinSessionTimeout = settings.GetMs("group.consumer.min.session.timeout.ms"),
        MaxSessionTimeout = settings.GetMs("group.consumer.max.session.timeout.ms"),
        HeartbeatInterval = settings.GetMs("group.consumer.heartbeat.interval.ms"),
        MinHeartbeatInterval = settings.GetMs("group.consumer.min.heartbeat.interval.ms"),
        MaxHeartbeatInterval = settings.GetMs("group.consumer.max.heartbeat.interval.ms"),
        AssignmentInterval = settings.GetMs("group.consumer.assignment.interval.ms"),
        MinAssignmentInterval = settings.GetMs("group.consumer.min.assignment.interval.ms"),
        MaxAssignmentInterval = settings.GetMs("group.consumer.max.assignment.interval.ms"),
        MaxSize = settings.GetInt("group.consumer.max.size"),
        Assignors = settings.GetString("group.consumer.assignors").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
        MigrationPolicy = Enum.Parse<MigrationPolicy>(settings.GetString("group.consumer.migration.policy"), ignoreCase: true),
    };

    public TimeSpan SessionTimeoutOf(string groupId, MetadataImage cluster) =>
        Own(groupId, cluster, "consumer.session.timeout.ms", MinSessionTimeout, MaxSessionTimeout) ?? SessionTimeout;

    public TimeSpan HeartbeatIntervalOf(string groupId, MetadataImage cluster) =>
        Own(groupId, cluster, "consumer.heartbeat.interval.ms", MinHeartbeatInterval, MaxHeartbeatInterval) ?? HeartbeatInterval;

    public TimeSpan AssignmentIntervalOf(string groupId, MetadataImage cluster) =>
        Own(groupId, cluster, "consumer.assignment.interval.ms", MinAssignmentInterval, MaxAssignmentInterval)
        ?? (ConfigResolver.DynamicValue(cluster, BrokerId, "group.consumer.assignment.interval.ms") is { } ms
            ? TimeSpan.FromMilliseconds(int.Parse(ms, CultureInfo.InvariantCulture))
            : AssignmentInterval);

    /// <summary>The value that <c>kafka-configs</c> has set for the group, clamped to the broker's bounds, which may have changed since.</summary>
    private static TimeSpan? Own(string groupId, MetadataImage cluster, string name, TimeSpan min, TimeSpan max) =>
        cluster.ConfigOf(new ConfigResource(ConfigResourceType.Group, groupId)).TryGetValue(name, out var text)
        && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var ms)
            ? TimeSpan.FromTicks(Math.Max(min.Ticks, Math.Min(max.Ticks, TimeSpan.FromMilliseconds(ms).Ticks)))
            : null;
}

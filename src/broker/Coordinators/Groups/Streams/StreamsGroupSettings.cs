using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>
/// The broker settings for streams groups, with Kafka's defaults. A group's own settings lack the prefix <c>group.</c>
/// </summary>
public sealed record StreamsGroupSettings : EpochGroupSettings
{
    /// <summary>Whether <c>group.coordinator.rebalance.protocols</c> names <c>streams</c>.</summary>
    public bool IsServed { get; init; } = true;

    /// <summary>
    /// <c>group.streams.initial.rebalance.delay.ms</c>: how long the first member of an empty group waits for others.
    /// </summary>
    public BoundedSetting InitialDelay { get; init; } = new(Default: 3_000, Min: 0, Max: int.MaxValue);

    /// <summary>
    /// <c>group.streams.num.standby.replicas</c>: how many copies of a task's state are kept beside the active one.
    /// </summary>
    public BoundedSetting StandbyReplicas { get; init; } = new(Default: 0, Min: 0, Max: 2);

    /// <summary><c>group.streams.max.size</c>, in members.</summary>
    public int MaxSize { get; init; } = int.MaxValue;

    public static StreamsGroupSettings From(StaticSettings settings) => new()
    {
        BrokerId = settings.NodeId,
        IsServed = GroupSettings.IsProtocolEnabled(settings, StreamsGroup.TypeName),
        SessionTimeout = BoundedSetting.From(
            settings,
            "group.streams.session.timeout.ms",
            "group.streams.min.session.timeout.ms",
            "group.streams.max.session.timeout.ms"),
        HeartbeatInterval = BoundedSetting.From(
            settings,
            "group.streams.heartbeat.interval.ms",
            "group.streams.min.heartbeat.interval.ms",
            "group.streams.max.heartbeat.interval.ms"),
        AssignmentInterval = BoundedSetting.From(
            settings,
            "group.streams.assignment.interval.ms",
            "group.streams.min.assignment.interval.ms",
            "group.streams.max.assignment.interval.ms"),
        InitialDelay = new(settings.GetInt("group.streams.initial.rebalance.delay.ms"), Min: 0, Max: int.MaxValue),
        StandbyReplicas = new(
            settings.GetInt("group.streams.num.standby.replicas"),
            Min: 0,
            settings.GetInt("group.streams.max.standby.replicas")),
        MaxSize = settings.GetInt("group.streams.max.size"),
    };

    public TimeSpan SessionTimeoutOf(string groupId, MetadataImage cluster) =>
        SessionTimeout.GetDurationForGroup("streams.session.timeout.ms", groupId, cluster);

    public TimeSpan HeartbeatIntervalOf(string groupId, MetadataImage cluster) =>
        HeartbeatInterval.GetDurationForGroup("streams.heartbeat.interval.ms", groupId, cluster);

    public TimeSpan AssignmentIntervalOf(string groupId, MetadataImage cluster) =>
        AssignmentInterval.WithDynamicDefault("group.streams.assignment.interval.ms", BrokerId, cluster)
            .GetDurationForGroup("streams.assignment.interval.ms", groupId, cluster);

    public TimeSpan InitialDelayOf(string groupId, MetadataImage cluster) =>
        InitialDelay.GetDurationForGroup("streams.initial.rebalance.delay.ms", groupId, cluster);

    public int StandbyReplicasOf(string groupId, MetadataImage cluster) =>
        StandbyReplicas.GetForGroup("streams.num.standby.replicas", groupId, cluster);
}
